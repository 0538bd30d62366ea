package oncestripe

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
)

// suspended is a context whose deadline passed without its timer firing.
type suspended struct{ context.Context }

func (suspended) Deadline() (time.Time, bool) { return time.Now().Add(-25 * time.Hour), true }

func TestTransport_NeedsNeitherADeadlineNorABaseTransport(t *testing.T) {
	url := serve(t, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(`{}`)) })
	_, err := newAPI("sk_test_a", Config{URL: url, HTTPClient: &http.Client{}}).Refunds.Get("re_1", nil)
	require.NoError(t, err)
}

func TestTransport_RefusesRequestAfterSuspension(t *testing.T) {
	url := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the request was sent") })
	for _, client := range []*http.Client{nil, {}} {
		_, err := newAPI("sk_test_a", Config{URL: url, HTTPClient: client}).Refunds.New(
			&stripe.RefundParams{Params: stripe.Params{Context: suspended{t.Context()}}})
		require.ErrorIs(t, err, context.DeadlineExceeded)
	}
}
