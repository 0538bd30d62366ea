package oncestripe

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// suspended is a context whose deadline passed without its timer firing.
type suspended struct{ context.Context }

func (suspended) Deadline() (time.Time, bool) { return time.Now().Add(-25 * time.Hour), true }

func TestTransport_RefusesRequestAfterSuspension(t *testing.T) {
	request := httptest.NewRequestWithContext(suspended{t.Context()}, http.MethodPost, "/v1/refunds", nil)
	_, err := wallClockTransport{}.RoundTrip(request)
	require.ErrorIs(t, err, context.DeadlineExceeded)
}
