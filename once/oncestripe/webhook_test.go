package oncestripe

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
	"once/onceadmin"
	"once/oncetest"
)

// wakingWebhook returns the webhook of a service without routes.
func wakingWebhook(t require.TestingT, ops *once.Client, secrets ...string) *Webhook {
	events, err := mustNew("sk_test_unused", NoInstallation, nil).ReceiveEvents(context.Background(), ops)
	require.NoError(t, err)
	webhook, err := events.Webhook(secrets...)
	require.NoError(t, err)
	return webhook
}

// authenticating returns a direct charge that waits for 3D Secure, and the platform's client.
func authenticating(t *testing.T) (*scenario, *Client) {
	s := start(t, paid, func(ctx context.Context, c *Client, op *once.Op, _ string) error {
		p := booking()
		p.PaymentMethod, p.ReturnURL = "pm_card_threeDSecure2Required", "https://example.com/return"
		_, err := c.Connected("acct_host").Charge(ctx, op, p)
		return err
	})
	require.Equal(t, ReasonRequiresAction, s.run().Reason)
	return s, newClient(s.sim, Config{})
}

func (s *scenario) get() once.Operation {
	s.t.Helper()
	op, err := s.Client.Get(s.t.Context(), s.key)
	require.NoError(s.t, err)
	return op
}

func TestNextAction_WakesTheChargeOnceTheCustomerHasActed(t *testing.T) {
	s, c := authenticating(t)
	action, err := c.NextAction(t.Context(), s.Client, s.key)
	require.NoError(t, err)
	require.Contains(t, action.ClientSecret, s.get().ProviderRef)
	require.Equal(t, once.Waiting, s.get().State)

	s.sim.Reject(action.RedirectURL)
	action, err = c.NextAction(t.Context(), s.Client, s.key)
	require.NoError(t, err)
	require.Nil(t, action)
	require.Equal(t, once.Pending, s.get().State)

	require.Equal(t, once.Declined, s.run().Outcome)
	action, err = c.NextAction(t.Context(), s.Client, s.key)
	require.NoError(t, err)
	require.Nil(t, action)
}

func TestWebhook_WakesOnlyForASignedEventAboutTheOperation(t *testing.T) {
	s, _ := authenticating(t)
	event := `{"data":{"object":{"id":"` + s.get().ProviderRef + `"}}}`
	post := func(handler http.Handler, body, secret string, age time.Duration) int {
		signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{
			Payload: []byte(body), Secret: secret, Timestamp: time.Now().Add(-age),
		})
		r, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)), httptest.NewRecorder()
		r.Header.Set("Stripe-Signature", signed.Header)
		handler.ServeHTTP(w, r)
		return w.Code
	}
	handler := wakingWebhook(t, s.Client, "", "whsec_old", s.sim.WebhookSecret)
	require.Equal(t, 400, post(handler, event, "whsec_other", 0))
	require.Equal(t, 400, post(handler, event, "", 0))
	require.Equal(t, 400, post(handler, event, "whsec_old", time.Hour))
	require.Equal(t, 400, post(handler, event, "whsec_old", -time.Hour))
	require.Equal(t, 200, post(handler, `{"data":{"object":{"id":"pi_other"}}}`, "whsec_old", 0))
	require.Equal(t, 200, post(handler, `{"object":"v2.core.event","data":[]}`, "whsec_old", 0))
	require.Equal(t, once.Waiting, s.get().State)

	s.sim.Approve(s.get().ProviderRef)
	require.NoError(t, s.sim.DeliverWebhooks(handler, "/"))
	require.Equal(t, once.Pending, s.get().State)
}

func TestWebhook_RefusesBlankSecretsAndLogsWrongOnes(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	ops := once.NewClient(oncetest.New(t).Pool, &once.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	handler := wakingWebhook(t, ops, "\n", "whsec_1\n")
	_, err := handler.events.Webhook("", "\n")
	require.ErrorContains(t, err, "no signing secret")

	receive := func(secret string) error {
		signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: []byte("{}"), Secret: secret})
		return handler.Receive(t.Context(), signed.Payload, signed.Header)
	}
	require.NoError(t, receive("whsec_1"))
	require.Empty(t, log.String())
	require.ErrorIs(t, receive("\n"), ErrSignature)
	require.Contains(t, log.String(), "check the signing secret")
}

func TestVerifySignature_IgnoresABlankSecret(t *testing.T) {
	for _, secret := range []string{"", "\n"} {
		signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: []byte("{}"), Secret: secret})
		require.ErrorIs(t, VerifySignature(signed.Payload, signed.Header, secret), ErrSignature)
	}
}

func TestWebhook_WakesARefundWhoseResponseHasNotArrived(t *testing.T) {
	t.Parallel()
	pending := *paid
	pending.PaymentMethod = stripe.String("pm_card_pendingRefund")
	s := start(t, &pending, refund500)
	handler := wakingWebhook(t, s.Client, s.sim.WebhookSecret)
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		response, err := next.RoundTrip(r)
		require.NoError(t, s.sim.DeliverWebhooks(handler, "/"))
		return response, err
	})
	require.Equal(t, once.Pending, s.run().State)
}

func TestCharge_NeedsAttentionAfterItsProcessingTime(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	var c *Client
	s := start(t, paid, func(ctx context.Context, _ *Client, op *once.Op, _ string) error {
		p := booking()
		p.ManualCapture = false
		_, err := c.Charge(ctx, op, p)
		return err
	})
	c = newClient(s.sim, Config{ProcessingTime: 3 * day})
	settled := false
	s.intercept(func(r *http.Request, next http.RoundTripper) (*http.Response, error) {
		response, err := next.RoundTrip(r)
		if err == nil && !settled { // the simulator has no bank debits
			body, _ := io.ReadAll(response.Body)
			require.NoError(t, response.Body.Close())
			body = bytes.ReplaceAll(body, []byte(`"succeeded"`), []byte(`"processing"`))
			response.Body = io.NopCloser(bytes.NewReader(body))
		}
		return response, err
	})

	for _, want := range []int{0, 0, 1} { // after 0, 2 and 4 days
		require.Equal(t, ReasonProcessing, s.run().Reason)
		groups, err := onceadmin.NewQueries(s.Pool).Attention(t.Context())
		require.NoError(t, err)
		require.Len(t, groups, want)
		s.Advance(2 * day)
	}
	settled = true
	require.True(t, s.run().Succeeded())
}
