package stripe

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
)

func testIntent(payment string, generation int) CreateParams {
	return CreateParams{
		Payment: payment, Generation: generation,
		Amount: 3600, Currency: "usd", Description: "Test", MethodTypes: []string{"card"},
	}
}

func newTestGateway(baseURL, installation string) *Gateway {
	return NewGateway(Config{SecretKey: "sk_test_gateway", BaseURL: baseURL, Installation: installation, PageSize: 2})
}

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func createIntent(t *testing.T, g *Gateway, payment string) string {
	t.Helper()
	pi, _, err := g.CreateIntent(t.Context(), testIntent(payment, 1))
	require.NoError(t, err)
	return pi.ID
}

func listIntents(t *testing.T, g *Gateway) (ids []string) {
	t.Helper()
	require.NoError(t, g.PaymentIntents(t.Context(), Range{}, func(pi PaymentIntent) error {
		ids = append(ids, pi.ID)
		return nil
	}))
	return ids
}

// https://github.com/stripe/stripe-mock/issues/25
func TestCreateIntent_ReplaysOnlyIdenticalRequests(t *testing.T) {
	g := newTestGateway(simtest.Stripe(t), "a")
	id := createIntent(t, g, "ord_1")

	pi, call, err := g.CreateIntent(t.Context(), testIntent("ord_1", 1))
	require.NoError(t, err)
	require.Equal(t, id, pi.ID)
	require.True(t, call.Replayed)
	require.Equal(t, fmt.Sprintf("a.%x:create-1", sha256.Sum256([]byte(`payment:{"paymentId":"ord_1"}`))), call.Key)

	changed := testIntent("ord_1", 1)
	changed.Amount++
	_, _, err = g.CreateIntent(t.Context(), changed)
	require.Equal(t, "idempotency_error", AsError(err).Type)
	require.Equal(t, []string{id}, listIntents(t, g))

	next, _, err := g.CreateIntent(t.Context(), testIntent("ord_1", 2))
	require.NoError(t, err)
	require.NotEqual(t, id, next.ID)
	require.Equal(t, "ord_1", next.Payment)
	require.Equal(t, 2, next.Generation)
}

func TestGateway_IsolatesInstallations(t *testing.T) {
	simulator := simtest.Stripe(t)
	a, b := newTestGateway(simulator, "a"), newTestGateway(simulator, "b")
	first := createIntent(t, a, "ord_1")
	createIntent(t, newTestGateway(simulator, ""), "ord_1") // another application's

	found, _, err := b.FindIntents(t.Context(), FindParams{Payment: "ord_1"})
	require.NoError(t, err)
	require.Zero(t, found)

	second := createIntent(t, b, "ord_1")
	require.NotEqual(t, first, second)
	require.Equal(t, []string{first}, listIntents(t, a))
	require.Equal(t, []string{second}, listIntents(t, b))
}

func TestFindIntents_ResumesFromCursor(t *testing.T) {
	simulator := simtest.Stripe(t)
	g := newTestGateway(simulator, "")
	oldest := createIntent(t, g, "ord_1")
	for _, payment := range []string{"a", "b", "c"} {
		createIntent(t, g, payment)
	}
	newest, _, err := g.CreateIntent(t.Context(), testIntent("ord_1", 2))
	require.NoError(t, err)
	require.Len(t, listIntents(t, g), 5)

	for payment, want := range map[string][]string{"ord_1": {newest.ID, oldest}, "missing": nil} {
		var result FindResult
		var found []string
		for page := range 3 {
			require.Equal(t, page > 0, result.Next != "")
			restarted := newTestGateway(simulator, "")
			result, _, err = restarted.FindIntents(t.Context(), FindParams{Payment: payment, Cursor: result.Next})
			require.NoError(t, err)
			for _, pi := range result.Intents {
				found = append(found, pi.ID)
			}
		}
		require.Empty(t, result.Next)
		require.Equal(t, want, found)
	}
}

// https://github.com/stripe/stripe-node/issues/877
func TestTransport_RefusesPostWithoutKey(t *testing.T) {
	g := newTestGateway(serve(t, func(http.ResponseWriter, *http.Request) { t.Error("request was sent") }), "")
	_, err := g.api.PaymentIntents.Confirm("pi_1", nil)
	require.True(t, AsError(err).NotSent)
	require.Equal(t, ClassInvalid, Classify(err, 1))
}

// suspended is a context whose deadline passed without its timer firing.
type suspended struct{ context.Context }

func (suspended) Deadline() (time.Time, bool) { return time.Now().Add(-25 * time.Hour), true }

func TestTransport_RefusesRequestAfterSuspension(t *testing.T) {
	request := httptest.NewRequestWithContext(suspended{t.Context()}, http.MethodPost, "/v1/refunds", nil)
	request.Header.Set("Idempotency-Key", "op:refund")
	_, err := keyedTransport{}.RoundTrip(request)
	require.ErrorIs(t, err, context.DeadlineExceeded)
}

func TestClassify_Responses(t *testing.T) {
	respond := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
			_, _ = io.WriteString(w, body)
		}
	}
	invalid := func(status int, code, param string) http.HandlerFunc {
		const body = `{"error":{"type":"invalid_request_error","message":"sk_test_gateway","code":%q,"param":%q}}`
		return respond(status, fmt.Sprintf(body, code, param))
	}
	const (
		apiError = `{"error":{"type":"api_error"}}`
		declined = `{"error":{"type":"card_error","payment_intent":{"id":"pi_1","client_secret":"pi_1_secret_x"}}}`
		usedCard = `{"error":{"type":"invalid_request_error","message":"The provided PaymentMethod was used"}}`
	)

	type classes struct{ first, retry Class }
	for want, handlers := range map[classes]map[string]http.HandlerFunc{
		{ClassDeclined, ClassDeclined}: {
			"card error":    respond(402, declined),
			"used card":     respond(400, usedCard),
			"used token":    invalid(400, "payment_intent_confirmation_token_invalid", ""),
			"unknown token": invalid(404, "resource_missing", "confirmation_token"),
			"unknown card":  invalid(400, "resource_missing", "payment_method"),
		},
		{ClassUnexpectedState, ClassUnexpectedState}: {"state": invalid(400, "payment_intent_unexpected_state", "")},
		{ClassRetryable, ClassUnknown}: {
			"rate limit":   invalid(429, "rate_limit", ""),
			"bare 429":     invalid(429, "", ""),
			"lock timeout": invalid(429, "lock_timeout", ""),
			"bad API key":  invalid(401, "", ""),
			"forbidden":    invalid(403, "", ""),
		},
		{ClassInvalid, ClassUnknown}: {"key reused": respond(400, `{"error":{"type":"idempotency_error"}}`)},
		{ClassInvalid, ClassInvalid}: {
			"unknown parameter": invalid(400, "parameter_unknown", "x"),
			"amount too small":  invalid(400, "amount_too_small", "amount"),
			"unknown intent":    invalid(404, "resource_missing", "intent"),
		},
		{ClassUnknown, ClassUnknown}: {
			"key in use":  invalid(409, "idempotency_key_in_use", ""),
			"424":         respond(424, apiError),
			"500":         respond(500, apiError),
			"503":         respond(503, apiError),
			"HTML 502":    respond(502, "<html>"),
			"HTML 200":    respond(200, "<html>"),
			"broken JSON": respond(200, `{"client_secret":"pi_1_secret_x","status":"succ`),
			"empty body":  respond(200, ""),
			"closed":      func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
			"truncated": func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Length", "1000")
				_, _ = io.WriteString(w, `{"id":"pi_1","status":"succeeded"}`)
			},
			"timeout": func(_ http.ResponseWriter, r *http.Request) {
				_ = r.ParseForm()
				<-r.Context().Done()
			},
		},
	} {
		for name, handler := range handlers {
			t.Run(name, func(t *testing.T) {
				g := newTestGateway(serve(t, handler), "")
				if name == "timeout" {
					g.timeout = 50 * time.Millisecond
				}
				_, call, err := g.ConfirmIntent(t.Context(), "op", ConfirmParams{PaymentIntent: "pi_1"})
				require.EqualError(t, err, call.Error)
				require.Equal(t, "confirm", call.Name)
				require.Equal(t, want, classes{Classify(err, 0), Classify(err, 1)})
				require.NotRegexp(t, "_secret_x|sk_test_gateway", fmt.Sprintf("%#v", err))

				_, _, err = g.RefundsOf(t.Context(), "pi_1")
				require.Error(t, err, "a failed list must not look empty")
			})
		}
	}
}

func TestRedact(t *testing.T) {
	require.Equal(t, `"pi_1[redacted]" [redacted] [redacted] [redacted]`,
		Redact(`"pi_1_secret_Abc123" sk_live_abc whsec_abc+/= rk_test_1`))
}
