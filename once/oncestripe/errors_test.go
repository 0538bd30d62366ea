package oncestripe

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
)

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

func TestError_Class(t *testing.T) {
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

	for want, handlers := range map[errorClass]map[string]http.HandlerFunc{
		classDeclined: {
			"card error": respond(402, declined),
			"used card":  respond(400, usedCard),
			"used token": invalid(400, "payment_intent_confirmation_token_invalid", ""),
			"bad token":  invalid(400, "", "confirmation_token"),
			"bad card":   invalid(400, "", "payment_method"),
		},
		classUnexpectedState: {"state": invalid(400, "payment_intent_unexpected_state", "")},
		classRetryable: {
			"rate limit":   invalid(429, "rate_limit", ""),
			"bare 429":     invalid(429, "", ""),
			"lock timeout": invalid(429, "lock_timeout", ""),
			"bad API key":  invalid(401, "", ""),
			"forbidden":    invalid(403, "", ""),
		},
		classInvalid: {
			"key reused":        respond(400, `{"error":{"type":"idempotency_error"}}`),
			"no code":           invalid(400, "", ""),
			"key conflict":      respond(409, `{"error":{"type":"idempotency_error"}}`),
			"unknown parameter": invalid(400, "parameter_unknown", "x"),
			"amount too small":  invalid(400, "amount_too_small", "amount"),
			"unknown token":     invalid(404, "resource_missing", "confirmation_token"),
			"unknown card":      invalid(400, "resource_missing", "payment_method"),
			"unknown intent":    invalid(404, "resource_missing", "intent"),
		},
		classUnknown: {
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
				config := Config{URL: serve(t, handler)}
				if name == "timeout" {
					config.Timeout = 50 * time.Millisecond
				}
				requests := mustNew("sk_test_gateway", NoInstallation, &config).requests
				_, call, err := requests.ConfirmIntent(t.Context(), "key", "pi_1", Payment{})
				require.EqualError(t, err, call.Error)
				require.Equal(t, "confirm", call.Name)
				require.Equal(t, want, AsError(err).class())
				require.Equal(t, want == classUnknown, call.Lost)
				require.NotRegexp(t, "_secret_x|sk_test_gateway", fmt.Sprintf("%#v", err))

				params := &stripe.RefundListParams{}
				_, _, err = listPage(t.Context(), requests, &params.ListParams, "",
					func() *stripe.Iter { return requests.api.Refunds.List(params).Iter },
					func(r *stripe.Refund) string { return r.ID })
				require.Error(t, err, "a failed list must not look empty")
			})
		}
	}
}

func TestAsError_FindsAWrappedErrorOfTheSDK(t *testing.T) {
	declined := &stripe.Error{HTTPStatusCode: http.StatusPaymentRequired, Code: "card_declined"}
	err := errors.Join(io.EOF, fmt.Errorf("%w", error(nil)), &stripe.CardError{}, fmt.Errorf("charging: %w", declined))
	require.Equal(t, "card_declined", AsError(err).Code)
}

func TestRedact(t *testing.T) {
	require.Equal(t, `"pi_1[redacted]" [redacted] [redacted] [redacted]`,
		Redact(`"pi_1_secret_Abc123" sk_live_abc whsec_abc+/= rk_test_1`))
}

func TestDecide_SuspectsTheAPIKeyOnlyIfAnIDIsUnknown(t *testing.T) {
	e := &Error{
		responded: true, Status: http.StatusBadRequest, Type: "invalid_request_error", Code: "resource_missing",
		Message: "This customer has no attached payment source or default payment method.",
	}
	require.NotContains(t, Decide(nil, e).Error(), "keys")
	e.Param, e.Message = "customer", "No such customer: 'cus_1'"
	require.Contains(t, Decide(nil, e).Error(), "keys")
	e.Param, e.Status = "", http.StatusNotFound
	require.Contains(t, Decide(nil, e).Error(), "keys")
	e.Code, e.Message = "", "Unrecognized request URL"
	require.NotContains(t, Decide(nil, e).Error(), "keys")
	require.NoError(t, Decide(nil, AsError(nil)))
}
