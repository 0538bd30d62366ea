package jobs_test

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
)

const bankCard = "pm_card_threeDSecure2Required"

// charge is the newest charge of an order.
func (s *shop) charge(o orders.Order) operations.Operation {
	s.t.Helper()
	op, ok, err := payments.LastCharge(context.Background(), s.ops, s.pool, o.ID)
	require.NoError(s.t, err)
	require.True(s.t, ok)
	return op
}

// atTheBank waits until the newest attempt of an order waits for its shopper,
// and returns its PaymentIntent.
func (s *shop) atTheBank(o orders.Order, attempt int) payments.PaymentIntent {
	s.t.Helper()
	require.Eventually(s.t, func() bool {
		return s.count(`SELECT count(*) FROM operations WHERE kind = 'charge' AND subject_id = $1 AND (identity->>'attempt')::int = $2
			AND wait_reason = 'customer action'`, fmt.Sprint(o.ID), attempt) == 1
	}, 60*time.Second, 20*time.Millisecond)
	return s.intent(*s.charge(o).ProviderRef)
}

func (s *shop) intent(id string) payments.PaymentIntent {
	s.t.Helper()
	pi, _, err := s.gateway.RetrieveIntent(context.Background(), id)
	require.NoError(s.t, err)
	return pi
}

// decide plays the shopper at the bank's page, who then closes the browser.
func (s *shop) decide(pi payments.PaymentIntent, result string) {
	s.t.Helper()
	require.NotEmpty(s.t, pi.ActionURL)
	resp, err := http.PostForm(pi.ActionURL, url.Values{"result": {result}, "stay": {"1"}})
	require.NoError(s.t, err)
	require.NoError(s.t, resp.Body.Close())
	require.Equal(s.t, http.StatusOK, resp.StatusCode)
}

// timeIsUp lets the time pass that the shopper had.
func (s *shop) timeIsUp(o orders.Order) {
	s.t.Helper()
	tag, err := s.pool.Exec(context.Background(), `UPDATE operations SET retry_at = clock_timestamp(),
		result = jsonb_set(result, '{at}', to_jsonb(clock_timestamp() - interval '1 second')) WHERE op_key = $1 AND state = 'waiting'`, s.charge(o).Key)
	require.NoError(s.t, err)
	require.EqualValues(s.t, 1, tag.RowsAffected())
}

// anotherCard is what the shopper does after a payment that was refused.
func (s *shop) anotherCard(o orders.Order, failed int, method string) {
	s.t.Helper()
	ok, err := payments.Retry(context.Background(), s.pool, s.orders, s.ops, o, failed, payments.Method{PaymentMethod: method, ShopURL: "http://shop.example"})
	require.NoError(s.t, err)
	require.True(s.t, ok)
	s.relay.Wake()
}

func (s *shop) requirePaidWithOneReceipt(o orders.Order) {
	s.t.Helper()
	s.settled()
	require.Equal(s.t, 1, s.count(`SELECT count(*) FROM orders WHERE id = $1 AND state = 'paid'`, o.ID))
	require.Equal(s.t, 1, s.charges())
	require.Len(s.t, s.letters(o.Email, "Once: receipt"), 1)
	s.requireInvariants()
}

// docs/peers.md row 48: the shopper confirms with the bank, closes the browser
// and never returns. An event alone, a comparison alone and the sweeper alone
// each make the order paid.
func TestRow48_TheShopperNeverReturns(t *testing.T) {
	t.Parallel()
	for name, tell := range map[string]func(*shop, orders.Order, payments.PaymentIntent) error{
		"an event": func(s *shop, _ orders.Order, pi payments.PaymentIntent) error {
			return s.events.Receive(context.Background(), payments.Event{ID: "evt_1", Type: "payment_intent.succeeded", APIVersion: "2023-10-16", Object: pi.ID, PaymentIntent: pi.ID})
		},
		"a comparison": func(s *shop, _ orders.Order, _ payments.PaymentIntent) error {
			_, err := s.reconciler.Run(context.Background())
			return err
		},
		"the sweeper": func(s *shop, o orders.Order, _ payments.PaymentIntent) error {
			s.timeIsUp(o)
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.run()
			o := s.place("ada@example.com", bankCard)
			pi := s.atTheBank(o, 1)
			require.Empty(t, s.letters("ada@example.com", "Once:"), "nothing is paid before the bank has said so")
			s.decide(pi, "approve")
			require.NoError(t, tell(s, o, pi))
			s.relay.Wake()
			s.requirePaidWithOneReceipt(o)
		})
	}
}

// docs/peers.md row 47: two different events about one payment, the return of
// the shopper and the comparison, many times over, are one receipt.
func TestRow47_DifferentEventsAboutOnePaymentAreOneReceipt(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", bankCard)
	pi := s.atTheBank(o, 1)
	s.decide(pi, "approve")
	ctx := context.Background()
	for i := range 10 {
		for _, kind := range []string{"payment_intent.succeeded", "charge.succeeded", "payment_intent.created"} {
			require.NoError(t, s.events.Receive(ctx, payments.Event{ID: fmt.Sprintf("evt_%s_%d", kind, i), Type: kind, APIVersion: "2023-10-16", Object: pi.ID, PaymentIntent: pi.ID}))
		}
		charge := s.charge(o)
		require.NoError(t, s.inTx(func(ctx context.Context, tx pgx.Tx) error { return payments.NoteReturn(ctx, tx, charge) }))
		s.relay.Wake()
	}
	s.requirePaidWithOneReceipt(o)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM receipts`))
}

// docs/peers.md row 51: the time of an order at the bank is over, and the
// shopper confirms while the PaymentIntent is being canceled. The cancel is
// refused, and the order is paid and not given up, whatever tidies up meanwhile.
func TestRow51_AConfirmationDuringTheCancelIsPaid(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", bankCard)
	pi := s.atTheBank(o, 1)
	ctx := context.Background()
	tidier := jobs.NewTidier(s.pool, s.orders, s.ops, auth.NewStore(s.pool), jobs.TidyTimes{ExpireAfter: time.Nanosecond}, quiet)
	require.NoError(t, tidier.RunOnce(ctx))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM orders WHERE state = 'placed'`), "what is at the bank is not given up")
	s.postJSON(s.stripe+"/_sim/faults", map[string]any{"kind": "slow", "delay_ms": 2000, "count": 1, "match": map[string]string{"endpoint": "POST /v1/payment_intents/{id}/cancel"}})
	s.timeIsUp(o)
	require.Eventually(t, func() bool {
		// It has been looked up under this lease, and the cancel is on its way.
		return s.count(`SELECT count(*) FROM operations o WHERE kind = 'charge' AND state = 'running' AND EXISTS (SELECT FROM operation_events e
			WHERE e.op_key = o.op_key AND e.fence = o.fence AND e.type = 'provider_call' AND e.detail->>'call' = 'retrieve')`) == 1
	}, 60*time.Second, 2*time.Millisecond)
	s.decide(pi, "approve")
	s.requirePaidWithOneReceipt(o)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operation_events WHERE type = 'provider_call' AND detail->>'call' = 'cancel' AND detail->>'status' = '400'`))
	require.NoError(t, tidier.RunOnce(ctx))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM orders WHERE state = 'paid'`))
}

// docs/peers.md row 52: three confirmations that fail, and one that does not.
func TestRow52_ThreeFailedConfirmationsAndOneThatSucceeds(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", bankCard)
	var failed []string
	for attempt := 1; attempt <= 3; attempt++ {
		pi := s.atTheBank(o, attempt)
		failed = append(failed, pi.ID)
		s.decide(pi, "fail")
		require.NoError(t, s.events.Receive(context.Background(), payments.Event{ID: fmt.Sprintf("evt_%d", attempt), Type: "payment_intent.payment_failed", APIVersion: "2023-10-16", Object: pi.ID, PaymentIntent: pi.ID}))
		s.relay.Wake()
		s.settled()
		require.Equal(t, 1, s.count(`SELECT count(*) FROM orders WHERE state = 'payment_failed'`))
		s.anotherCard(o, attempt, bankCard)
	}
	pi := s.atTheBank(o, 4)
	s.decide(pi, "approve")
	require.NoError(t, s.events.Receive(context.Background(), payments.Event{ID: "evt_4", Type: "payment_intent.succeeded", APIVersion: "2023-10-16", Object: pi.ID, PaymentIntent: pi.ID}))
	s.relay.Wake()
	s.requirePaidWithOneReceipt(o)
	for _, id := range failed {
		require.Equal(t, "canceled", s.intent(id).Status)
	}
}

// docs/peers.md row 65: whoever leaves the bank's page may come back and finish,
// or start over later: the abandoned PaymentIntent is canceled by then.
func TestRow65_AnAbandonedConfirmationDoesNotStandInTheWay(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	late := s.place("late@example.com", bankCard)
	pi := s.atTheBank(late, 1)
	s.timeIsUp(late)
	s.settled()
	require.Equal(t, "canceled", s.intent(pi.ID).Status)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM orders WHERE state = 'payment_failed'`))
	resp, err := http.PostForm(pi.ActionURL, url.Values{"result": {"approve"}, "stay": {"1"}}) // too late
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Zero(t, s.charges())
	s.anotherCard(late, 1, "pm_card_visa")
	s.requirePaidWithOneReceipt(late)
	require.Equal(t, "canceled", s.intent(pi.ID).Status)
}
