package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/payments"
)

func TestWaterfall_KeepsTakeoverVisibleAmongRetries(t *testing.T) {
	t.Parallel()
	now := time.Now()
	op := once.Operation{Kind: payments.ChargeKind, CreatedAt: now}
	var events []onceadmin.Event
	add := func(after time.Duration, eventType, owner string, fence int64, detail string) {
		now = now.Add(after)
		events = append(events,
			onceadmin.Event{At: now, Type: eventType, Owner: owner, Fence: fence, Detail: []byte(detail)})
	}
	draw := func() (text []string, lastWidth float64) {
		for _, row := range (&timeline{histories: []history{newHistory(op, events, now)}}).waterfall().Rows {
			text, lastWidth = append(text, row.Label+" | "+row.Note), row.Marks[0].Width
		}
		return text, lastWidth
	}

	for i := range int64(50) {
		add(time.Hour, onceadmin.EventClaimed, "a", i+1, "")
		add(time.Second, onceadmin.EventProviderCall, "a", i+1,
			`{"call":"confirm","key":"k","status":502,"error":"x"}`)
		add(0, onceadmin.EventWaiting, "a", i+1, "")
	}
	add(time.Hour, onceadmin.EventClaimed, "a", 51, "")
	add(5*time.Second, onceadmin.EventTakenOver, "b", 52, "")
	text, _ := draw()
	require.Contains(t, text, "b | Fencing token 52: running after 0 ms")

	add(50*time.Millisecond, onceadmin.EventCompleted, "b", 52, `{"outcome":"succeeded"}`)
	add(72*time.Hour, onceadmin.EventFencedOff, "a", 51, "")
	text, width := draw()
	require.Equal(t, []string{
		"a | 51 leases. Fencing token 51: expired after 5.0 s",
		"Stripe: confirm | Stripe returned 502; outcome unknown (50 times)",
		"Write rejected | stale fencing token",
		"b | Fencing token 52: succeeded after 50 ms",
	}, text)
	require.Greater(t, width, 18.0)
}
