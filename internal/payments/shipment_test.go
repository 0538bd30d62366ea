package payments_test

import (
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
)

func tryShip(f *pt.Fixture, order orders.Order) error {
	_, _, err := pt.Submit(f, payments.RequestShipment,
		payments.ShipmentRequest{OrderID: order.ID, Actor: "ada", Source: opstore.SourceHTTP})
	return err
}

func latestCapture(f *pt.Fixture, order orders.Order) once.Key {
	captures, err := payments.Captures(f.T.Context(), f.Pool, order.ID)
	require.NoError(f.T, err)
	return captures[len(captures)-1].OpKey
}

func TestShipment_CapturesFirstAndOnceAcrossARestore(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	restore := f.Backup()
	for range 2 {
		restore()
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() { assert.NoError(t, tryShip(f, order)) })
		}
		wg.Wait()
		key := f.RequestShipment(order)
		require.Equal(t, payments.ReasonAwaitingCapture, f.Run(key).Reason)
		require.Zero(t, f.Messages(orders.TopicShipped))

		f.Succeed(latestCapture(f, order))
		f.Succeed(key)
		f.Succeed(f.RequestShipment(order))
		require.Equal(t, []int64{3600}, f.Charged())
		require.Equal(t, 1, f.Messages(orders.TopicShipped))
		f.RequireInvariants()
	}
}

func TestCapture_PublishesAndWakesTheShipmentForItsOwnOrder(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	all := []orders.Order{f.Authorized(), f.Authorized(), f.Authorized()}
	for _, order := range all {
		f.RequestShipment(order)
	}
	f.Exec(`DELETE FROM outbox_messages`)

	own := all[1]
	f.Succeed(latestCapture(f, own))
	const messages = `SELECT count(*) FROM outbox_messages WHERE `
	require.Zero(t, f.Count(messages+`subject_id <> $1`, own.SubjectID()))
	require.Equal(t, 1, f.Count(messages+`topic = 'capture.succeeded'
		AND payload ->> 'order_public_id' = $1 AND payload ->> 'payment_intent' = $2`, own.PublicID, f.IntentID(own)))
	require.Equal(t, 1, f.Count(messages+`topic = $1 AND payload ->> 'op_key' = $2`,
		payments.TopicCheck, payments.ShipmentKey(own.PublicID)))
}

func TestShipment_UsesTheCaptureInProgress(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	capture, key := f.RequestCapture(order, "cap_1", 2000), f.RequestShipment(order)
	f.Succeed(capture)
	f.Succeed(key)
	require.Equal(t, []int64{2000}, f.Charged())
}

func TestShipment_IsStuckWithoutItsPayment(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	failed, expired, refunded := f.Authorized(), f.Authorized(), f.Paid()
	requireStuck := func(order orders.Order, cause func()) {
		key := f.RequestShipment(order)
		cause()
		require.Equal(t, payments.ReasonNotPaid, f.Run(key).Reason)
		require.Equal(t, once.Stuck, f.Retry(key).State)
		require.Equal(t, orders.ShipmentFailed, f.Order(order).Shipment.State)
	}
	requireStuck(refunded, func() { f.Succeed(f.RequestRefund(refunded, "rfd_1", 0)) })
	requireStuck(failed, func() { f.Abandon(latestCapture(f, failed)) })

	retry := f.RequestShipment(failed)
	f.Succeed(latestCapture(f, failed))
	f.Succeed(retry)

	requireStuck(expired, func() { f.Advance(8 * 24 * time.Hour); f.Run(latestCapture(f, expired)) })
	require.ErrorContains(t, tryShip(f, expired), "expired")
	stuck := f.Op(payments.ShipmentKey(expired.PublicID))
	abandoned := onceadmin.Resolution{Outcome: once.Canceled, Note: "expired"}
	require.NoError(t, onceadmin.NewCommands(f.Pool).Resolve(t.Context(), stuck, abandoned))
	require.ErrorContains(t, tryShip(f, expired), "abandoned")
	require.Equal(t, 1, f.Messages(orders.TopicShipped))
	f.RequireInvariants()
}

func TestShipment_RefusesUnpaidOrders(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	placed, _ := f.Place(pt.Visa)
	declined, charge := f.Place(pt.Declined)
	voiding, canceled, refunded := f.Authorized(), f.Authorized(), f.Paid()
	f.Run(charge)
	f.RequestVoid(voiding, "void_1")
	f.Succeed(f.RequestVoid(canceled, "void_2"))
	f.RequestRefund(refunded, "rfd_1", 0)
	for _, order := range []orders.Order{placed, declined, voiding, canceled, refunded} {
		require.Equal(t, apperr.Conflict, apperr.KindOf(tryShip(f, order)))
	}

	f.Succeed(f.RequestShipment(f.Paid()))
	paid := f.Paid()
	unshipped, err := f.Orders.List(t.Context(), orders.Filter{Condition: payments.Unshipped, Limit: 10})
	require.NoError(t, err)
	require.Equal(t, []orders.Order{paid, voiding}, unshipped)
}

func TestShipment_ExcludesAConcurrentVoid(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	for range 5 {
		order, voided := f.Authorized(), make(chan error)
		go func() { voided <- tryVoid(f, order, "void_"+order.SubjectID()) }()
		shipErr, voidErr := tryShip(f, order), <-voided
		require.NotEqual(t, shipErr == nil, voidErr == nil, "ship: %v, void: %v", shipErr, voidErr)
	}
}

func TestShipment_RefusesAnErasedOrder(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	shipped, unshipped := f.Paid(), f.Paid()
	f.Succeed(f.RequestShipment(shipped))
	f.InTx(func(tx pgx.Tx) error { return orders.EraseBuyer(t.Context(), tx, []int64{shipped.ID, unshipped.ID}) })

	require.NoError(t, tryShip(f, shipped), "a duplicate is still recognized")
	require.ErrorContains(t, tryShip(f, unshipped), "erased")
}

func TestShipment_ContinuesWhenItsCaptureEndsDuringARun(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	key := f.RequestShipment(order)
	f.Advance(time.Hour) // an outage, after which the shipment retries every five minutes
	run, err := f.Ops.Claim(t.Context(), key, nil)
	require.NoError(t, err)

	f.Succeed(latestCapture(f, order))
	f.RunSyncs()
	waiting := &once.SnoozeError{After: 5 * time.Minute, Reason: payments.ReasonAwaitingCapture}
	require.NoError(t, run.Finish(t.Context(), nil, waiting))
	require.Equal(t, once.Pending, f.Op(key).State)
}

func TestRequestShipment_IsADuplicateOnlyWithTheSameTracking(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	ship := func(number string) error {
		return requestError(pt.Submit(f, payments.RequestShipment, payments.ShipmentRequest{
			OrderID: order.ID, Tracking: orders.Tracking{Number: number}, Actor: "ada", Source: opstore.SourceHTTP,
		}))
	}
	require.NoError(t, ship("1Z1"))
	for range 2 {
		require.ErrorIs(t, ship("1Z1"), errDuplicateRequest)
		require.ErrorIs(t, ship(""), errDuplicateRequest)
		require.ErrorContains(t, ship("1Z2"), "other tracking")
		f.Succeed(payments.ShipmentKey(order.PublicID))
	}
}

func TestShipment_InspectsAPaymentThatIsCapturedDuringItsRun(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, charge := f.PlaceWith("", payments.Method{PaymentMethod: disputedCard, Capture: payments.CaptureManual})
	f.Succeed(charge)
	key := f.RequestShipment(order)
	afterNextStatement(f, "FROM payments", func() { f.Succeed(latestCapture(f, order)) })

	require.Equal(t, payments.ReasonAwaitingCapture, f.Run(key).Reason)
	require.Equal(t, payments.ReasonDisputed, f.Run(key).Reason)
}
