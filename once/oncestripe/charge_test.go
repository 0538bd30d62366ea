package oncestripe

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/optest"
	"once/onceadmin"
	"once/oncetest"
	"once/stripesim"
)

type card struct {
	PaymentMethod, Customer string
	Since                   time.Time
}

// invoice is one payment, for which tests try several cards.
type invoice struct {
	*oncetest.Env
	t      *testing.T
	sim    *stripesim.Sim
	kind   once.Kind[card, any]
	before func(request int) // called before each request to Stripe, which it counts from 1
}

func newInvoice(t *testing.T) *invoice {
	in := &invoice{Env: oncetest.New(t), t: t, sim: stripesim.Start(t), before: func(int) {}}
	in.Connect(in.sim)
	in.kind = once.NewKind[card, any]("charge", func(c card) once.ID { return once.ID{"card": c.PaymentMethod} })
	in.kind.Handle(in.Client, func(ctx context.Context, op *once.Op, c card) (any, error) {
		requests := 0
		client := newClient(in.sim, Config{Around: func(_ context.Context, send func() (once.CallInfo, *Error)) *Error {
			requests++
			in.before(requests)
			_, err := send()
			return err
		}})
		_, err := client.Charge(ctx, op, Payment{
			ID: "inv_1", Amount: 900, Currency: "usd",
			PaymentMethod: c.PaymentMethod, Customer: c.Customer, Since: c.Since,
		})
		return nil, err
	})
	return in
}

func (in *invoice) try(c card) once.Operation {
	in.t.Helper()
	key, err := in.kind.Enqueue(in.t.Context(), in.Client, c, nil)
	require.NoError(in.t, err)
	op, err := in.Client.Driver().ForceRun(in.t.Context(), key, &once.RunOptions{Early: true})
	require.NoError(in.t, err)
	return op
}

func (in *invoice) newCustomer() string {
	customer, err := in.sim.API.Customers.New(&stripe.CustomerParams{})
	require.NoError(in.t, err)
	return customer.ID
}

func TestCharge_IsStuckIfAGuestHasPaidBeforeBecomingACustomer(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	require.Equal(t, once.Declined, in.try(card{PaymentMethod: declinedCard, Since: in.Now()}).Outcome)
	backup := in.Backup()
	require.True(t, in.try(card{PaymentMethod: goodCard, Since: in.Now()}).Succeeded())
	in.Restore(backup)
	in.Advance(25 * time.Hour)
	in.Exec(`UPDATE once_stripe_scans SET scope = 'rotated' WHERE scope <> ''`)

	op := in.try(card{PaymentMethod: goodCard, Customer: in.newCustomer()})
	require.Equal(t, []any{once.Stuck, ReasonCustomerMismatch}, []any{op.State, op.Reason})
	require.Len(t, in.sim.Charges(), 1)
}

// The restore erases every sign of the first attempt, and that the service needs the scan.
func TestCharge_FindsAnErasedAttemptByItsSinceWhateverItsCustomer(t *testing.T) {
	t.Parallel()
	for _, hasCustomer := range []bool{false, true} {
		in := newInvoice(t)
		first, backup := card{PaymentMethod: goodCard, Since: in.Now()}, in.Backup()
		if hasCustomer {
			first.Customer = in.newCustomer()
		}
		require.True(t, in.try(first).Succeeded())
		in.Restore(backup)
		in.Advance(25 * time.Hour)

		op := in.try(card{PaymentMethod: goodCard, Customer: in.newCustomer(), Since: first.Since})
		require.Len(t, in.sim.Charges(), 1)
		require.Equal(t, []any{once.Stuck, ReasonCustomerMismatch}, []any{op.State, op.Reason})
	}
}

func TestCharge_FindsAGuestsAttemptFromBeforeTheScanExisted(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	since := in.Now()
	require.True(t, in.try(card{PaymentMethod: goodCard, Since: since}).Succeeded())
	in.Advance(48 * time.Hour)
	in.Exec(`DELETE FROM operations;
		DELETE FROM once_stripe_intents;
		UPDATE once_stripe_scans
		SET read_from = extract(epoch FROM now()), read_to = extract(epoch FROM now()), current_at = now()`)

	op := in.try(card{PaymentMethod: goodCard, Customer: in.newCustomer(), Since: since})
	require.Len(t, in.sim.Charges(), 1)
	require.Equal(t, ReasonCustomerMismatch, op.Reason)
}

func TestCharge_IsStuckIfAnotherCustomerHasItsID(t *testing.T) {
	t.Parallel()
	for _, delay := range []time.Duration{0, 25 * time.Hour} {
		in := newInvoice(t)
		require.True(t, in.try(card{PaymentMethod: "pm_card_visa", Customer: in.newCustomer()}).Succeeded())
		in.Advance(delay)
		second := in.try(card{PaymentMethod: "pm_card_mastercard", Customer: in.newCustomer()})
		require.Equal(t, []any{once.Stuck, ReasonCustomerMismatch}, []any{second.State, second.Reason}, delay)

		var given *onceadmin.Consent // only the second time
		for range 2 {
			err := onceadmin.NewCommands(in.Pool).Abandon(t.Context(), second, given)
			require.NoError(t, err)
			second, err = in.Client.Run(t.Context(), second.Key, nil)
			require.NoError(t, err)
			given = optest.Consent(t, in.Pool, second)
		}
		require.Equal(t, once.Canceled, second.Outcome)
		require.Len(t, in.sim.Charges(), 1)
	}
}

func TestCharge_IsStuckOnAConfigurationError(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	in.sim.FailNext("POST /v1/payment_intents", "permission_denied")
	require.Equal(t, ReasonPermissionDenied, in.try(card{PaymentMethod: "pm_card_visa", Since: in.Now()}).Reason)

	op := in.try(card{PaymentMethod: "pm_ofanotheraccount", Customer: in.newCustomer()})
	require.Equal(t, once.Stuck, op.State)
	require.Contains(t, op.Error, "same account")
}

func TestCharge_BlamesOnlyACardThatWasJustEntered(t *testing.T) {
	method, token := Payment{PaymentMethod: "pm_x"}, Payment{ConfirmationToken: "ctoken_x", Customer: "cus_1"}
	for _, c := range []struct {
		payment     Payment
		code, param string
		want        bool
	}{
		{method, "resource_missing", "payment_method", true},
		{method, "", "payment_method_types", true},
		{token, "resource_missing", "confirmation_token", true},
		{token, "", "shipping[address][country]", true},
		{token, "url_invalid", "return_url", false},
		{token, "parameter_unknown", "x", false},
		{token, "resource_missing", "intent", false},
		{Payment{PaymentMethod: "pm_x", OffSession: true}, "resource_missing", "payment_method", false},
	} {
		e := &Error{responded: true, Status: 400, Type: "invalid_request_error", Code: c.code, Param: c.param}
		require.Equal(t, c.want, c.payment.enteredCardCaused(e), "%+v", c)
	}
}

// https://docs.stripe.com/error-low-level#server-errors
func TestCharge_KeepsItsPaymentIntentAfterA500(t *testing.T) {
	t.Parallel()
	for _, lateBy := range []time.Duration{time.Millisecond, time.Hour} { // before or after the second confirm
		in := newInvoice(t)
		in.sim.Inject(stripesim.FaultRule{
			Kind: "error_500_with_late_effect", Count: 1, DelayMS: lateBy.Milliseconds(),
			Match: stripesim.FaultMatch{Endpoint: "POST /v1/payment_intents/{id}/confirm"},
		})
		first := in.try(card{PaymentMethod: "pm_card_visa", Since: in.Now()})
		require.True(t, first.OutcomeUnknown)
		in.Drain()
		in.Advance(2 * time.Hour)
		require.Len(t, in.sim.Charges(), 1)
		require.Equal(t, first.ProviderRef, in.sim.Charges()[0].PaymentIntent)
	}
}

func TestCharge_FailsOnAnExecutedError(t *testing.T) {
	a := &attempt{op: &once.Op{}}
	refusal := &Error{responded: true, Status: 400, Type: "invalid_request_error", Code: "charge_exceeds_source_limit"}
	require.Nil(t, a.failureOf(refusal), "a validation error is for an operator")
	refusal.Executed = true
	require.Equal(t, once.Failed, a.failureOf(refusal).Outcome)
}

func TestCharge_RefusesASinceInTheFuture(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	op := in.try(card{PaymentMethod: "pm_card_visa", Since: in.Now().AddDate(0, 0, 14)})
	require.Equal(t, once.ReasonInvalidParams, op.Reason)
	require.Empty(t, in.sim.Charges())
}

// The first attempt has passed a generation whose key has since expired, so the second can create it again.
func TestCharge_OverlappingAttemptsPayOnce(t *testing.T) {
	t.Parallel()
	for overlapAt := 1; overlapAt <= 4; overlapAt++ {
		in := newInvoice(t)
		first := card{PaymentMethod: "pm_card_visa", Since: in.Now()}
		in.sim.Inject(stripesim.FaultRule{
			Kind: "error_500_without_effect", Match: stripesim.FaultMatch{Endpoint: "POST /v1/payment_intents"},
		})
		in.try(first)
		in.try(first)
		in.sim.ClearFaults()
		in.Advance(25 * time.Hour)

		in.before = func(request int) {
			if request == overlapAt {
				in.before = func(int) {}
				in.try(card{PaymentMethod: "pm_card_mastercard", Since: first.Since})
			}
		}
		in.try(first)
		in.Drain()
		require.Len(t, in.sim.Charges(), 1, "the second attempt ran before request %d", overlapAt)
	}
}

func TestCharge_FindsACustomersPaymentWhateverItsSince(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	customer := in.newCustomer()
	backup := in.Backup()
	in.try(card{PaymentMethod: "pm_card_visa", Customer: customer, Since: in.Now()})
	in.Restore(backup)
	in.Advance(25 * time.Hour)
	require.True(t, in.try(card{PaymentMethod: "pm_card_visa", Customer: customer, Since: in.Now()}).Succeeded())
	require.Len(t, in.sim.Charges(), 1)
}

func TestCharge_NextGenerationDoesNotSkipAPayment(t *testing.T) {
	t.Parallel()
	next := 0
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		charged, err := c.Requests().Charge(ctx, op, Payment{
			ID: "inv_1", Amount: 500, Currency: "usd", PaymentMethod: goodCard, Since: op.CreatedAt,
		}, History{Generation: next})
		next = charged.NextGeneration
		return cmp.Or(err, once.Snooze(0))
	})
	s.run()
	s.Exec(`UPDATE operations SET checkpoint = NULL`) // as another attempt would start
	s.run()
	require.Len(t, s.sim.Charges(), 1)
}
