package payments_test

import (
	"context"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
)

// pass lets time pass for the whole world: for the shop, which lives by the
// clock of its database, and for the provider, which forgets keys by its own.
func (w *world) pass(by time.Duration) {
	w.t.Helper()
	ctx := context.Background()
	require.NoError(w.t, postgres.MakeClockMovable(ctx, w.pool))
	require.NoError(w.t, postgres.MoveClock(ctx, w.pool, by))
	w.moveSimClock(by)
}

// changes lists the endpoints of the requests that meant to change something,
// from the n-th request on.
func (w *world) changes(from int) (endpoints []string) {
	w.t.Helper()
	for _, r := range w.requests()[from:] {
		if r.Method == http.MethodPost {
			endpoints = append(endpoints, r.Endpoint)
		}
	}
	return endpoints
}

const (
	createIntent = "POST /v1/payment_intents"
	confirm      = "POST /v1/payment_intents/{id}/confirm"
	cancel       = "POST /v1/payment_intents/{id}/cancel"
	createRefund = "POST /v1/refunds"
)

// A charge whose answer never came, looked at again within and past the time in
// which its key may be sent, with a provider that really forgets keys after a
// day. Whatever is found, money moves once or not at all.
func TestAnUnknownChargeAcrossTwentyAndTwentyFourHours(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault, at string
		count     int
		after     time.Duration
		ends      operations.State
		outcome   operations.Outcome
		order     orders.State
		sends     []string // what is sent after the pause
	}{
		"create lost, 19 h: the same key":              {"drop_before", createIntent, 1, 19 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, []string{confirm, createIntent}},
		"create lost, 21 h: only a look":               {"drop_before", createIntent, 1, 21 * time.Hour, operations.Stuck, "", orders.Placed, nil},
		"create lost, 25 h: only a look":               {"drop_before", createIntent, 1, 25 * time.Hour, operations.Stuck, "", orders.Placed, nil},
		"create done, 19 h: found and confirmed":       {"html_502_with_effect", createIntent, 1, 19 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, []string{confirm}},
		"create stored as 500, 19 h: found, confirmed": {"error_500_with_effect", createIntent, 1, 19 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, []string{confirm}},
		"create done, 25 h: found and canceled":        {"html_502_with_effect", createIntent, 1, 25 * time.Hour, operations.Done, operations.Canceled, orders.PaymentFailed, []string{cancel}},
		"create stored as 500, 25 h: found, canceled":  {"error_500_with_effect", createIntent, 1, 25 * time.Hour, operations.Done, operations.Canceled, orders.PaymentFailed, []string{cancel}},
		"confirm lost, 19 h: the same key":             {"html_502", confirm, 1, 19 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, []string{confirm}},
		"confirm lost, 25 h: canceled":                 {"html_502", confirm, 1, 25 * time.Hour, operations.Done, operations.Canceled, orders.PaymentFailed, []string{cancel}},
		"confirm done, 21 h: read and booked":          {"html_502_with_effect", confirm, 1, 21 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, nil},
		"confirm done, a week: read and booked":        {"html_502_with_effect", confirm, 1, 7 * 24 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, nil},
		"confirm stored as 500, a week: read, booked":  {"error_500_with_effect", confirm, 1, 7 * 24 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, nil},
		"connection dead after confirm, 25 h: booked":  {"drop_after", confirm, 2, 25 * time.Hour, operations.Done, operations.Succeeded, orders.Paid, nil},
		"connection dead after create, 25 h: canceled": {"drop_after", createIntent, 2, 25 * time.Hour, operations.Done, operations.Canceled, orders.PaymentFailed, []string{cancel}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			order, key := w.place("pm_card_visa")
			w.fault(c.fault, c.at, c.count)
			w.charge(key)
			require.Equal(t, operations.Waiting, w.op(key).State)
			require.True(t, w.op(key).OutcomeUnknown)
			before := len(w.requests())
			w.up()
			w.pass(c.after)
			w.charge(key)
			op := w.op(key)
			require.Equal(t, c.ends, op.State, "%+v", op)
			require.ElementsMatch(t, c.sends, w.changes(before))
			require.Equal(t, c.order, w.order(order.PublicID).State)
			if c.ends == operations.Stuck {
				require.False(t, op.OutcomeUnknown, "the list was read to its end, and nothing is there")
				require.Contains(t, *op.Error, op.FirstSentAt.UTC().Format(time.RFC3339), "the evidence")
				require.Empty(t, w.moved())
				w.giveUp(key)
				second := w.tryAgain(order, 1)
				w.charge(second)
				require.True(t, w.op(second).Succeeded(), "the order can be paid again")
				require.Len(t, w.moved(), 1)
				return
			}
			require.Equal(t, c.outcome, *op.Outcome)
			if c.outcome == operations.Succeeded {
				w.requirePaidOnce(order, key)
				return
			}
			require.Empty(t, w.moved())
			require.Contains(t, w.order(order.PublicID).Reason, "Nothing was charged")
		})
	}
}

// The same for money on its way back.
func TestAnUnknownRefundAcrossTwentyAndTwentyFourHours(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault   string
		after   time.Duration
		ends    operations.State
		sends   []string
		returns int
	}{
		"lost, 19 h: the same key":     {"html_502", 19 * time.Hour, operations.Done, []string{createRefund}, 1},
		"lost, 21 h: only a look":      {"html_502", 21 * time.Hour, operations.Stuck, nil, 0},
		"lost, 25 h: only a look":      {"html_502", 25 * time.Hour, operations.Stuck, nil, 0},
		"done, 19 h: found":            {"html_502_with_effect", 19 * time.Hour, operations.Done, nil, 1},
		"done, 25 h: found":            {"html_502_with_effect", 25 * time.Hour, operations.Done, nil, 1},
		"stored as 500, 8 days: found": {"error_500_with_effect", 8 * 24 * time.Hour, operations.Done, nil, 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			order := w.paid()
			key := w.ask(order, "rfd_1", 500)
			w.fault(c.fault, createRefund, 1)
			require.Equal(t, operations.Waiting, w.refund(key).State)
			before := len(w.requests())
			w.pass(c.after)
			op := w.refund(key)
			require.Equal(t, c.ends, op.State, "%+v", op)
			require.ElementsMatch(t, c.sends, w.changes(before))
			_, times := w.returned()
			require.Equal(t, c.returns, times)
			if c.ends == operations.Stuck {
				require.False(t, op.OutcomeUnknown, "all refunds of the payment were read")
				require.Contains(t, *op.Error, op.FirstSentAt.UTC().Format(time.RFC3339), "the evidence")
				w.giveUp(key)
				require.True(t, w.refund(w.ask(order, "rfd_2", 3600)).Succeeded(), "its amount is free again")
				return
			}
			require.True(t, op.Succeeded())
		})
	}
}

// A look that somebody asks for later finds what could not be found before: the
// stuck charge goes on through the same door.
func TestAStuckUnknownChargeCanStillBeFound(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	ctx := context.Background()
	order, key := w.place("pm_card_visa")
	w.fault("html_502_with_effect", createIntent, 1)
	w.charge(key)
	w.fault("error_500_without_effect", "GET /v1/payment_intents", 1)
	w.pass(21 * time.Hour)
	w.charge(key)
	require.Equal(t, operations.Waiting, w.op(key).State, "a list that cannot be read proves nothing")
	_, err := w.pool.Exec(ctx, `UPDATE operations SET state = 'stuck', retry_at = NULL, wait_reason = NULL, outcome_unknown = true, error = 'test'`)
	require.NoError(t, err)
	require.NoError(t, w.pay.Charge(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue}))
	require.Equal(t, operations.Stuck, w.op(key).State, "nothing goes on by itself")
	require.NoError(t, w.pay.Charge(ctx, key, operations.ClaimOptions{Source: operations.SourceWebhook, Early: true}))
	require.Equal(t, operations.Canceled, *w.op(key).Outcome)
	require.Empty(t, w.moved())
	require.Equal(t, orders.PaymentFailed, w.order(order.PublicID).State)
}

// While nothing could be sent no time runs: an outage of two days in which the
// breaker was open leaves a charge that was never sent as new as it was.
func TestALongOutageDoesNotAgeWhatWasNeverSent(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.down()
	order, key := w.place("pm_card_visa")
	for range 3 {
		w.cutOff()
		w.charge(key)
		w.pass(16 * time.Hour)
	}
	require.EqualValues(t, 3, w.op(key).IdleClaims)
	require.Nil(t, w.op(key).FirstSentAt)
	w.up()
	require.Eventually(t, func() bool { return !w.gateway.Open() }, 30*time.Second, 50*time.Millisecond)
	w.charge(key)
	w.requirePaidOnce(order, key)
}

// More was sold in that time than one search reads: the time is read in parts, so
// that what is there is found and what is not is known not to be.
func TestASearchIsNotCutShortByWhatElseWasSold(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.gateway = payments.NewGateway(payments.GatewayConfig{SecretKey: secretKey, BaseURL: w.stripe, Timeout: 10 * time.Second, SearchLimit: 5})
	w.pay = payments.NewService(w.ops, w.orders, w.gateway, payments.Policy{}, slog.New(slog.NewTextHandler(w.log, nil)))
	made, key := w.place("pm_card_visa")
	w.fault("html_502_with_effect", createIntent, 1)
	w.charge(key)
	_, never := w.place("pm_card_visa")
	w.fault("html_502", createIntent, 1)
	w.charge(never)
	for range 8 {
		w.pass(time.Hour)
		for range 4 {
			_, other := w.place("pm_card_visa")
			w.charge(other)
		}
	}
	w.pass(14 * time.Hour)
	before := len(w.requests())
	w.charge(key)
	require.Equal(t, operations.Canceled, *w.op(key).Outcome)
	require.Equal(t, orders.PaymentFailed, w.order(made.PublicID).State)
	require.Equal(t, []string{cancel}, w.changes(before))
	w.charge(never)
	require.Equal(t, operations.Stuck, w.op(never).State)
	require.Contains(t, *w.op(never).Error, "lists none")
	cut, whole := 0, 0
	events, err := w.ops.Timeline(context.Background(), never)
	require.NoError(t, err)
	for _, e := range events {
		if strings.Contains(string(e.Detail), "not seen to the end") {
			cut++
		}
		if strings.Contains(string(e.Detail), `"result": "none"`) {
			whole++
		}
	}
	require.Positive(t, cut)
	require.Greater(t, whole, 3)
}
