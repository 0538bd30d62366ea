package payments_test

import (
	"context"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/payments"
)

func TestMoneyThatNobodyAskedForIsListedAndNotBooked(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	foreign := payments.ChargeParams{Amount: 999, Currency: "usd", MethodTypes: []string{"card"}, Method: payments.Method{PaymentMethod: "pm_card_visa"}}
	pi, _, err := w.gateway.CreateIntent(ctx, "foreign", foreign)
	require.NoError(t, err)
	open, _, err := w.gateway.CreateIntent(ctx, "open", foreign)
	require.NoError(t, err)
	_, _, err = w.gateway.ConfirmIntent(ctx, "foreign", pi.ID, foreign)
	require.NoError(t, err)
	for range 2 {
		report, err := w.reconciler().Since(ctx, time.Time{})
		require.NoError(t, err)
		require.Equal(t, []string{pi.ID}, report.Orphans)
		require.NotContains(t, report.Orphans, open.ID, "no money has moved there")
	}
	require.Equal(t, 1, w.count(`SELECT count(*) FROM orphan_payments WHERE provider_ref = $1 AND amount = 999`, pi.ID))
	require.Zero(t, w.count(`SELECT count(*) FROM payments`))
	orphans, err := payments.OrphanPayments(ctx, w.pool, payments.ExceptionFilter{Limit: 10})
	require.NoError(t, err)
	require.Len(t, orphans, 1)
	require.Equal(t, "$9.99", orphans[0].Amount.String())
	require.NotEmpty(t, orphans[0].Note)
}

// An orphan is put right at the provider: once all of it has gone back it is on
// no list, also when that is long after the comparisons have passed it. When the
// refund fails it is an orphan again.
func TestAnOrphanThatWentBackIsSettled(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	paid := url.Values{"amount": {"777"}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "payment_method": {"pm_card_visa"}, "confirm": {"true"}}
	var foreign, held, refund struct{ ID string }
	w.api(http.MethodPost, "/v1/payment_intents", paid, &foreign)
	paid.Set("capture_method", "manual")
	w.api(http.MethodPost, "/v1/payment_intents", paid, &held)
	open := func(since time.Time) (ids []string) {
		report, err := w.reconciler().Since(ctx, since)
		require.NoError(t, err)
		orphans, err := payments.OrphanPayments(ctx, w.pool, payments.ExceptionFilter{Limit: 10})
		require.NoError(t, err)
		for _, o := range orphans {
			ids = append(ids, o.Intent)
		}
		if since.IsZero() {
			require.ElementsMatch(t, ids, report.Orphans)
		}
		return ids
	}
	require.ElementsMatch(t, []string{foreign.ID, held.ID}, open(time.Time{}))
	later := time.Now().Add(time.Hour)
	w.api(http.MethodPost, "/v1/refunds", url.Values{"payment_intent": {foreign.ID}, "amount": {"700"}}, &refund)
	require.ElementsMatch(t, []string{foreign.ID, held.ID}, open(later), "not all of it is back")
	w.api(http.MethodPost, "/v1/refunds", url.Values{"payment_intent": {foreign.ID}}, &refund)
	require.Equal(t, []string{held.ID}, open(later))
	require.Equal(t, []string{held.ID}, open(time.Time{}))
	w.api(http.MethodPost, "/v1/payment_intents/"+held.ID+"/cancel", url.Values{}, &held)
	require.Empty(t, open(later))
	require.Empty(t, open(time.Time{}))
	require.Equal(t, 2, w.count(`SELECT count(*) FROM orphan_payments WHERE finalized_at IS NOT NULL`), "they stay as what has been")
}

// Whoever was charged for nothing turns to the bank, and wins: nothing is kept.
func TestAnOrphanThatTheBankTookBackIsSettled(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	var foreign struct{ ID string }
	w.api(http.MethodPost, "/v1/payment_intents", url.Values{"amount": {"777"}, "currency": {"usd"}, "payment_method_types[]": {"card"},
		"payment_method": {"pm_card_createDispute"}, "confirm": {"true"}}, &foreign)
	open := func() int {
		_, err := w.reconciler().Since(ctx, time.Now().Add(time.Hour))
		require.NoError(t, err)
		return w.count(`SELECT count(*) FROM orphan_payments WHERE finalized_at IS NULL`)
	}
	_, err := w.reconciler().Since(ctx, time.Time{})
	require.NoError(t, err)
	require.Equal(t, 1, open(), "the bank has not decided")
	var closed struct{ Status string }
	w.stripeAPI(http.MethodPost, "/v1/disputes/"+w.disputeID(foreign.ID)+"/close", &closed)
	require.Zero(t, open())
	report, err := w.reconciler().All(ctx)
	require.NoError(t, err)
	require.Empty(t, report.Orphans, "it is not opened again")
	require.Zero(t, open())
}

// A charge that is paid and whose operation another PaymentIntent names as well is
// a second charge of one order. The comparison finds it, and so does its event.
func TestASecondPaymentOfOneChargeIsAnOrphan(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"automatic", "manual"} {
		for _, byEvent := range []bool{false, true} {
			w := newWorld(t)
			ctx := context.Background()
			order, key := w.place("pm_card_visa")
			w.charge(key)
			w.requirePaidOnce(order, key)
			var second struct{ ID string }
			w.api(http.MethodPost, "/v1/payment_intents", url.Values{"amount": {"3600"}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "capture_method": {method},
				"payment_method": {"pm_card_visa"}, "confirm": {"true"}, "metadata[operation]": {string(key)}}, &second)
			if byEvent {
				require.NoError(t, w.events().Receive(ctx, w.event("evt_1", "payment_intent.succeeded", second.ID, key)))
				w.syncSeen(second.ID)
			} else {
				report, err := w.reconciler().Since(ctx, time.Time{})
				require.NoError(t, err)
				require.Equal(t, []string{second.ID}, report.Orphans)
				require.Contains(t, report.Left(), second.ID)
			}
			orphans, err := payments.OrphanPayments(ctx, w.pool, payments.ExceptionFilter{Limit: 10})
			require.NoError(t, err)
			require.Len(t, orphans, 1)
			require.Equal(t, order.Total, orphans[0].Amount)
			require.Contains(t, orphans[0].Note, "for a charge whose payment is "+*w.op(key).ProviderRef)
			require.Equal(t, 1, w.count(`SELECT count(*) FROM payments`))

			var back operations.Key
			require.NoError(t, pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) (err error) {
				back, err = payments.EnterReturn(ctx, tx, w.ops, second.ID, "act_1")
				return err
			}))
			require.NoError(t, w.refunds().Return(ctx, back, operations.ClaimOptions{}))
			require.True(t, w.op(back).Succeeded())
			w.requireInvariants()
		}
	}
}

// syncSeen does what the message refund.seen about a PaymentIntent leads to.
func (w *world) syncSeen(intent string) {
	w.t.Helper()
	require.Positive(w.t, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = 'refund.seen' AND payload ->> 'payment_intent' = $1`, intent))
	require.NoError(w.t, w.refunds().Sync(context.Background(), intent))
}
