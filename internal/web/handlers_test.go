package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/alerts"
	"shop/internal/platform/installation"
)

// https://github.com/integrallis/stripe_event/issues/179
func TestStripeWebhook_IgnoresUnfamiliarEvents(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	for i, body := range []string{
		`{"id":"evt_1","object":"v2.core.event","type":"v2.core.event_destination.ping",
			"created":"2026-12-25T00:00:00Z"}`,
		`{"id":"evt_2","type":"v1.billing.meter.no_meter_found","data":{},"related_object":{"id":"mtr_1"}}`,
		`{"id":"evt_3","type":"payment_intent.succeeded","data":{"object":"pi_1"},"request":7}`,
		`{"id":"evt_4","type":"charge.new","data":{"object":{"id":1,"payment_intent":[],"metadata":{"a":{}}}}}`,
		`{"id":"evt_5","type":{},"data":[],"api_version":2,"created":99999999999999999999}`,
		`{"id":"evt_6","data":{"object":{"payment_intent":"` + strings.Repeat("x", 9000) + `"}}}`,
		`{"id":"evt\u0000","type":"\ud800"}`,
		`{}`,
	} {
		for range 2 {
			status, _ := s.deliver([]byte(body), "whsec_a", time.Now())
			require.Equal(t, http.StatusOK, status, body)
		}
		require.Equal(t, i+1, s.countRows(`operations WHERE result ->> 'ignored' = 'true'`), body)
		require.Equal(t, i+1, s.countRows(`event_bodies`), body)
	}
	require.Zero(t, s.countRows(`outbox_messages`))
	require.Zero(t, s.countRows(`alerts`))
}

func TestStripeWebhook_AlertsOnlyIfRealEventsFailVerification(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	inst, err := installation.Load(t.Context(), s.pool)
	require.NoError(t, err)
	const event = `{"id":"evt_1","data":{"object":{"id":"pi_1","metadata":{"installation":%q}}}}`
	for _, want := range []int{0, 0, 1} {
		s.deliver(fmt.Appendf(nil, event, "a guess"), "whsec_other", time.Now()) // not counted
		s.deliver(fmt.Appendf(nil, event, inst.ID), "whsec_other", time.Now())
		s.deliver([]byte(`{}`), "whsec_a", time.Now())

		active, err := alerts.Active(t.Context(), s.pool)
		require.NoError(t, err)
		require.Len(t, active, want)
	}
}
