package oncestripe

import (
	"context"
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
)

func requestsThrough(transport http.RoundTripper, config Config) Requests {
	config.URL, config.HTTPClient = "http://127.0.0.1:1", &http.Client{Transport: transport}
	return mustNew("sk_test_a", NoInstallation, &config).Requests()
}

// A request in flight must keep its parameters across releases, or Stripe refuses its idempotency key.
func TestRequests_SendExactlyThePaymentsParameters(t *testing.T) {
	var sent url.Values
	requests := requestsThrough(roundTripFunc(func(r *http.Request) (*http.Response, error) {
		require.NoError(t, r.ParseForm())
		sent = r.PostForm
		return okReply(`{"id":"pi_1"}`).RoundTrip(r)
	}), Config{})

	_, _, err := requests.CreateIntent(t.Context(), booking(), 2)
	require.NoError(t, err)
	require.Equal(t, url.Values{
		"amount": {"9000"}, "currency": {"usd"}, "capture_method": {"manual"}, "payment_method_types[0]": {"card"},
		"metadata[payment_id]": {"bk_1"}, "metadata[generation]": {"2"},
	}, sent)

	for want, p := range map[string]Payment{
		"payment_method=pm_1":                          {PaymentMethod: "pm_1"},
		"off_session=true&payment_method=pm_1":         {PaymentMethod: "pm_1", OffSession: true},
		"confirmation_token=ct_1&use_stripe_sdk=false": {ConfirmationToken: "ct_1"},
		"confirmation_token=ct_1&use_stripe_sdk=true": {
			ConfirmationToken: "ct_1", ConfirmParams: Params{"use_stripe_sdk": "true"},
		},
	} {
		_, _, err := requests.ConfirmIntent(t.Context(), "key", "pi_1", p)
		require.NoError(t, err)
		require.Equal(t, want, sent.Encode())
	}
}

func TestRequests_DescribeAFailedRead(t *testing.T) {
	const no = `"message":"No."`
	for want, reply := range map[string]cannedReply{
		"400: No.":                                       errorReply(400, nil, no),
		"Stripe rejected the API key: 401: No.":          errorReply(401, nil, no),
		"the API key lacks a permission: 403: No.":       errorReply(403, nil, no),
		"Stripe's rate limit was exceeded: 429: No.":     errorReply(429, nil, no),
		"429 lock_timeout: No.":                          errorReply(429, nil, no+`,"code":"lock_timeout"`),
		"Stripe could not process the request: 500: No.": errorReply(500, nil, no),

		"no valid response from Stripe: HTTP 502 with an HTML body": {status: 502, body: "<html>"},
	} {
		_, call, err := requestsThrough(reply, Config{}).RetrieveIntent(t.Context(), "pi_1")
		require.EqualError(t, err, want)
		require.Equal(t, reply.status != 400, IsRetryable(err), want)
		require.False(t, IsNotFound(err), want)
		require.False(t, call.Lost, "a read has no effect")
	}
	require.False(t, IsRetryable(nil))
}

func TestRequests_ThatAroundHoldsBackAreRetryableAndHadNoEffect(t *testing.T) {
	requests := requestsThrough(okReply(`{"id":"pi_1"}`), Config{
		Around: func(context.Context, func() (once.CallInfo, *Error)) *Error { return Throttled(time.Second, "open") },
	})
	_, _, err := requests.ConfirmIntent(t.Context(), "key", "pi_1", booking())
	require.True(t, IsRetryable(err))
	require.False(t, AsError(err).Unavailable())
}
