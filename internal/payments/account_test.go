package payments_test

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
)

const restrictedKey = "rk_test_" + paymentstest.Account

func accountKey(baseURL, secret string) payments.AccountKey {
	config := stripe.Config{SecretKey: secret, BaseURL: baseURL, Timeout: time.Minute, Locked: true}
	return payments.AccountKey{Gateway: stripe.NewGateway(config), Fingerprint: secret}
}

// requireBind checks that a key is accepted or refused as want says, and that only an accepted key is unlocked.
func requireBind(f *paymentstest.Fixture, key payments.AccountKey, want error) {
	f.T.Helper()
	require.ErrorIs(f.T, key.Check(f.T.Context(), f.Pool), want)
	require.ErrorIs(f.T, key.Bind(f.T.Context(), f.Pool), want)
	require.Equal(f.T, want != nil, key.Gateway.Locked())
}

// interceptAccount returns the URL of a simulator whose GET /v1/account first passes through fn.
func interceptAccount(f *paymentstest.Fixture, fn func(http.ResponseWriter) (handled bool)) string {
	target, err := url.Parse(f.StripeURL)
	require.NoError(f.T, err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/account" || !fn(w) {
			httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
		}
	}))
	f.T.Cleanup(server.Close)
	return server.URL
}

func TestAccountKey_AcceptsOnlyFirstAccountAndMode(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	first := accountKey(f.StripeURL, "sk_test_other")
	first.Live = true
	require.NoError(t, first.Check(t.Context(), f.Pool), "Check must not bind")
	requireBind(f, accountKey(f.StripeURL, restrictedKey), nil)
	requireBind(f, accountKey(f.StripeURL, paymentstest.SecretKey), nil)
	requireBind(f, accountKey(f.StripeURL, "sk_test_other"), payments.ErrWrongAccount)
	requireBind(f, accountKey(f.StripeURL, "rk_test_other"), payments.ErrWrongAccount)

	f.Fault("unavailable", "", 0) // neither a known key nor another mode needs Stripe
	requireBind(f, accountKey(f.StripeURL, restrictedKey), nil)
	live := accountKey(f.StripeURL, "sk_live_x")
	live.Live = true
	requireBind(f, live, payments.ErrWrongAccount)
}

func TestAccountKey_RecognizesUnnamedAccountByPayment(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	unnamed := interceptAccount(f, func(w http.ResponseWriter) bool {
		http.Error(w, `{"error":{"type":"invalid_request_error","message":"Denied."}}`, http.StatusForbidden)
		return true
	})
	requireBind(f, accountKey(unnamed, restrictedKey), nil)
	requireBind(f, accountKey(f.StripeURL, "sk_test_other"), payments.ErrWrongAccount)

	f.Paid()
	requireBind(f, accountKey(f.StripeURL, "sk_test_other"), payments.ErrWrongAccount)
	requireBind(f, accountKey(unnamed, "rk_test_other"), payments.ErrWrongAccount)
	requireBind(f, accountKey(unnamed, paymentstest.SecretKey), nil)

	// A later key names the account, and the one after it does not.
	for _, baseURL := range []string{f.StripeURL, unnamed} {
		rotated := accountKey(baseURL, paymentstest.SecretKey)
		rotated.Fingerprint += baseURL
		requireBind(f, rotated, nil)
	}
}

func TestAccountKey_LosesRaceForFirstUse(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	overtaken := interceptAccount(f, func(http.ResponseWriter) bool {
		return accountKey(f.StripeURL, paymentstest.SecretKey).Bind(t.Context(), f.Pool) != nil
	})
	require.ErrorIs(t, accountKey(overtaken, "sk_test_other").Bind(t.Context(), f.Pool), payments.ErrWrongAccount)
}
