package oncestripe

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
)

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// intercept makes fn send the requests of the scenario's client.
func (s *scenario) intercept(fn func(*http.Request, http.RoundTripper) (*http.Response, error)) {
	client := s.sim.HTTPClient()
	next := client.Transport
	client.Transport = roundTripFunc(func(r *http.Request) (*http.Response, error) { return fn(r, next) })
}

// perform runs another operation, with a name of its own, in the scenario's environment.
func (s *scenario) perform(name string, fn func(context.Context, *once.Op) (Object, error)) (object Object) {
	s.t.Helper()
	kind := once.NewKind[string, any](name, func(string) once.ID { return once.ID{"n": 1} })
	kind.Handle(s.Client, func(ctx context.Context, op *once.Op, _ string) (_ any, err error) {
		object, err = fn(ctx, op)
		return nil, err
	})
	key, err := kind.Enqueue(s.t.Context(), s.Client, "", nil)
	require.NoError(s.t, err)
	op, err := s.Client.Run(s.t.Context(), key, nil)
	require.NoError(s.t, err)
	require.True(s.t, op.Succeeded(), op.Error)
	return object
}

func booking() Payment {
	return Payment{
		ID: "bk_1", Since: time.Now().Add(-time.Hour), Amount: 9000, Currency: "usd", PaymentMethod: "pm_card_visa",
		ManualCapture: true,
	}
}

func TestParams_ReachEachRequest(t *testing.T) {
	t.Parallel()
	s := start(t, paid, nil)
	c, p := newClient(s.sim, Config{}), booking()
	p.CreateParams = Params{"transfer_data[destination]": "acct_host", "application_fee_amount": "900"}
	p.ConfirmParams = Params{"receipt_email": "guest@example.com"}

	authorized := s.perform("charge", func(ctx context.Context, op *once.Op) (Object, error) {
		charged, err := c.Charge(ctx, op, p)
		return charged.Object, err
	})
	var intent stripe.PaymentIntent
	require.NoError(t, json.Unmarshal(authorized.JSON, &intent))
	require.Equal(t, "guest@example.com", intent.ReceiptEmail)
	require.Equal(t, "requires_capture", authorized.Status)

	s.perform("capture", func(ctx context.Context, op *once.Op) (Object, error) {
		fee := Params{"application_fee_amount": "800"}
		return c.Capture(ctx, op, CaptureParams{PaymentIntent: intent.ID, Amount: 9000, Extra: fee})
	})
	s.perform("refund", func(ctx context.Context, op *once.Op) (Object, error) {
		reverse := Params{"reverse_transfer": "true"}
		return c.Refund(ctx, op, RefundParams{PaymentIntent: intent.ID, Amount: 1000, Extra: reverse})
	})
	require.Equal(t, "acct_host", s.sim.Charges()[1].Destination)
	require.EqualValues(t, 800, s.sim.Charges()[1].Fee)
	require.True(t, s.sim.Refunds()[0].TransferReversed)
}

func TestParams_ThatTheProtocolOwnsAreRefused(t *testing.T) {
	t.Parallel()
	var try func(context.Context, *Client, *once.Op) error
	s := start(t, held, func(ctx context.Context, c *Client, op *once.Op, _ string) error { return try(ctx, c, op) })
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		t.Errorf("sent %s %s", r.Method, r.URL)
		return next.RoundTrip(r)
	})
	for request, names := range map[string][]string{
		"create":  {"confirm", "metadata[payment_id]", "payment_method_options[card][capture_method]", "[confirm]"},
		"confirm": {"payment_method_data[type]", "capture_method", "receipt_email&amount"},
		"capture": {"final_capture", "amount_to_capture"},
		"refund":  {"expand[0]", "charge", "amount", " amount"},
	} {
		for _, name := range names {
			extra := map[string]Params{request: {name: "1"}}
			try = func(ctx context.Context, c *Client, op *once.Op) (err error) {
				switch request {
				case "capture":
					_, err = c.Capture(ctx, op, CaptureParams{PaymentIntent: s.intent, Extra: extra[request]})
				case "refund":
					_, err = c.Refund(ctx, op, RefundParams{PaymentIntent: s.intent, Amount: 1, Extra: extra[request]})
				default:
					p := booking()
					p.CreateParams, p.ConfirmParams = extra["create"], extra["confirm"]
					_, err = c.Charge(ctx, op, p)
				}
				return err
			}
			op := s.run()
			require.Equal(t, once.ReasonInvalidParams, op.Reason, name)
			require.Contains(t, op.Error, name)
		}
	}
}

func TestConnected_KeepsEveryRequestAndSearchInItsAccount(t *testing.T) {
	t.Parallel()
	s := start(t, paid, nil)
	platform := newClient(s.sim, Config{})
	charge := func(c *Client) func(context.Context, *once.Op) (Object, error) {
		p := booking()
		return func(ctx context.Context, op *once.Op) (Object, error) {
			charged, err := c.Charge(ctx, op, p)
			return charged.Object, err
		}
	}
	other := s.perform("other account", charge(platform.Connected("acct_other")))

	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		require.Equal(t, "acct_host", r.Header.Get("Stripe-Account"), r.URL)
		return next.RoundTrip(r)
	})
	host := platform.Connected("acct_host")
	backup := s.Backup()
	first := s.perform("charge", charge(host))
	require.NotEqual(t, other.ID, first.ID)
	s.Restore(backup)
	s.Advance(25 * time.Hour)
	require.Equal(t, first.ID, s.perform("charge again", charge(host)).ID)

	s.perform("capture", func(ctx context.Context, op *once.Op) (Object, error) {
		return host.Capture(ctx, op, CaptureParams{PaymentIntent: first.ID, Amount: 9000})
	})
	s.perform("refund", func(ctx context.Context, op *once.Op) (Object, error) {
		return host.Refund(ctx, op, RefundParams{PaymentIntent: first.ID, Amount: 1000})
	})
	require.Equal(t, "acct_host", s.sim.Refunds()[0].Account)
}

func TestConnected_NeverFallsBackToThePlatform(t *testing.T) {
	t.Parallel()
	s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Connected("").Charge(ctx, op, booking())
		return err
	})
	require.Equal(t, once.ReasonInvalidParams, s.run().Reason)
	_, _, err := newClient(s.sim, Config{}).Connected("").requests.RetrieveIntent(t.Context(), s.intent)
	require.ErrorContains(t, err, "not the ID of a connected account")
}

func TestConnected_RefusesToMoveAChargeToAnotherAccount(t *testing.T) {
	t.Parallel()
	account := "acct_first"
	s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		_, err := c.Connected(account).Charge(ctx, op, booking())
		return err
	})
	s.sim.FailNext("POST /v1/payment_intents/{id}/confirm", "drop_after")
	require.Equal(t, once.Waiting, s.run().State)

	account = "acct_second"
	require.Equal(t, once.ReasonInvalidParams, s.run().Reason)
	account = "acct_first"
	require.True(t, s.run().Succeeded())
}

func TestParams_ACustomersInvalidValueFailsTheAttempt(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]once.State{"receipt_email": once.Done, "receipt_mail": once.Stuck} {
		s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
			p := booking()
			p.ConfirmParams = Params{name: strings.Repeat("a", 1000)}
			_, err := c.Charge(ctx, op, p)
			return err
		})
		op := s.run()
		require.Equal(t, want, op.State, op.Error)
		require.False(t, op.Succeeded())
	}
}
