//go:build slow

package interleavings

import (
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// A step is something that the shop, a person or Stripe does. It concerns the newest PaymentIntent.
type step struct {
	name string
	when func(*world) bool // whether it is worth trying, although the shop may refuse it; nil means always
	run  func(*world)
}

var nothing = step{run: func(*world) {}}

// Steps that only lead to a situation.
var (
	lose = step{run: func(w *world) {
		w.do(send)
		for _, e := range w.StripeEvents() {
			w.delivered[e.ID] = true
		}
		w.erase()
	}}
	expireKeys       = step{run: func(w *world) { w.Advance(26 * time.Hour) }}
	payAgainInStripe = step{run: func(w *world) {
		w.payments++
		w.PayInStripe(fmt.Sprintf("amount=3600&payment_method=%s&metadata[order_id]=%s&metadata[payment_id]=%[2]s",
			failingCard, w.publicID))
	}}
)

// Changes at Stripe.
var (
	refundAll = step{"full refund", refundable, func(w *world) {
		pi := w.newest()
		w.RefundInStripe(pi.ID, pi.held())
	}}
	refundPart  = step{"partial refund", refundable, func(w *world) { w.RefundInStripe(w.newestID(), 500) }}
	failRefunds = step{"refunds fail", func(w *world) bool { return w.newest().refunded > 0 }, func(w *world) {
		w.Advance(30 * time.Second) // less than a lease
	}}
	captureAll  = step{"full capture", uncaptured, func(w *world) { w.CaptureInStripe(w.newestID(), 3600) }}
	capturePart = step{"partial capture", uncaptured, func(w *world) { w.CaptureInStripe(w.newestID(), 2000) }}
	cancel      = step{"cancel", uncaptured, func(w *world) {
		w.API(http.MethodPost, "/v1/payment_intents/"+w.newestID()+"/cancel", nil, nil)
	}}
	winDispute = step{"dispute won", func(w *world) bool { return w.newest().disputed() }, func(w *world) {
		w.SetDispute(w.newestID(), "won", 0)
	}}
	loseDispute = step{"dispute lost", func(w *world) bool { return w.newest().disputed() }, func(w *world) {
		w.API(http.MethodPost, "/v1/disputes/"+w.DisputeID(w.newestID())+"/close", nil, nil)
	}}
)

func uncaptured(w *world) bool { return w.newest().Capturable > 0 }

func refundable(w *world) bool {
	pi := w.newest()
	return pi.Received > pi.refunded && (pi.dispute == "" || pi.dispute == "won") &&
		(w.card != closedCard || pi.failed == 0)
}

// What the workers do.
var (
	events     = step{"events", nil, (*world).handleEvents}
	syncIntent = step{"sync", hasIntent, func(w *world) {
		request := payments.SyncRequest{PaymentIntent: w.newestID()}
		err := w.Service.SyncIntent(w.T.Context(), request.PaymentIntent)
		if errors.Is(err, payments.ErrNotRecorded) || errors.Is(err, once.ErrLeaseHeld) {
			err = postgres.InTx(w.T.Context(), w.Pool, func(tx pgx.Tx) error {
				return payments.RequestSync(w.T.Context(), tx, payments.TopicSyncIntent, request)
			})
		}
		require.NoError(w.T, err)
	}}
	reconcileAll = step{"reconcile", hasIntent, func(w *world) { w.reconcile() }}
)

func hasIntent(w *world) bool { return w.newestID() != "" }

func (w *world) reconcile() reconcile.Report {
	report, err := reconcile.New(w.Pool, w.Ops, w.Gateway, w.Installation, w.Log).Since(w.T.Context(), time.Time{})
	require.NoError(w.T, err)
	return report
}

// What the customer does.
var (
	send = step{"order", func(w *world) bool { return w.order.ID == 0 }, func(w *world) {
		var key once.Key
		w.order, key = w.PlaceWith(w.publicID, payments.Method{PaymentMethod: w.card, Capture: w.capture})
		w.run(key)
	}}
	anotherCard = step{"another card", orderFailed, func(w *world) {
		ctx := w.T.Context()
		last, _, err := payments.LastCharge(ctx, w.Pool, w.order.ID)
		require.NoError(w.T, err)
		if w.attempt(func(tx pgx.Tx) error {
			method := payments.Method{PaymentMethod: paymentstest.Visa}
			_, err := payments.RequestRetry(ctx, tx, w.Ops, w.Orders, w.order, last.Attempt, method)
			return err
		}) {
			w.run(payments.InitialChargeKey(w.publicID, last.Attempt+1))
		}
	}}
)

func orderFailed(w *world) bool {
	return w.order.ID != 0 && w.Order(w.order).State == orders.PaymentFailed
}

const refundAmount = 1000

// What an operator does.
var (
	returnOrphan = step{"return", everOrphaned, func(w *world) {
		var key once.Key
		if w.attempt(func(tx pgx.Tx) (err error) {
			key, err = payments.RequestReturn(w.T.Context(), tx, w.Ops, w.newestID(), "act_"+orders.NewToken())
			return err
		}) {
			w.run(key)
		}
	}}
	refund = step{"refund", recorded, func(w *world) {
		request := payments.RefundRequest{
			ID: "rfd_" + orders.NewToken(), OrderID: w.order.ID, Amount: refundAmount, Reason: "damaged", Actor: "ada",
		}
		var r payments.Refund
		if w.attempt(func(tx pgx.Tx) (err error) {
			r, _, err = payments.RequestRefund(w.T.Context(), tx, w.Ops, request)
			return err
		}) {
			w.run(r.OpKey)
		}
	}}
	settle = step{"settle", func(w *world) bool { return everOrphaned(w) || recorded(w) }, func(w *world) {
		pi := w.newest()
		if w.attempt(func(tx pgx.Tx) error {
			u, err := payments.FindUnsettled(w.T.Context(), tx, pi.ID)
			if err != nil {
				return err
			}
			_, err = payments.Settle(w.T.Context(), tx, payments.SettleRequest{
				PaymentIntent: pi.ID, Version: u.Version, Repaid: u.Owed.Amount, Note: "bank transfer", Actor: "ada",
			})
			return err
		}) {
			w.settled = pi
		}
	}}
	undo = step{"undo", func(w *world) bool { return len(w.settlements()) > 0 }, func(w *world) {
		w.attempt(func(tx pgx.Tx) error {
			_, err := payments.UndoSettlement(w.T.Context(), tx, w.settlements()[0].ID, "ada")
			return err
		})
	}}
)

func everOrphaned(w *world) bool {
	return w.Count(`SELECT count(*) FROM unclaimed_intents WHERE note IS NOT NULL`) > 0
}

func recorded(w *world) bool {
	return w.Count(`SELECT count(*) FROM payments WHERE provider_ref = $1`, w.newestID()) > 0
}

// attempt makes a request in a transaction, and reports whether the shop accepted it.
func (w *world) attempt(request func(pgx.Tx) error) bool {
	err := postgres.InTx(w.T.Context(), w.Pool, request)
	if kind := apperr.KindOf(err); kind == apperr.Conflict || kind == apperr.Invalid {
		w.T.Log("refused:", err)
		return false
	}
	require.NoError(w.T, err)
	return true
}
