package api_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/jobs"
	"shop/internal/platform/postgres"
)

// The clock of the database crosses the day: until then a repeat gets its
// answer, soon after the answer is gone and the row of the request is not, and
// the same key names something new.
func TestAStoredAnswerIsDroppedSoonAfterItsDay(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	require.NoError(t, postgres.MakeClockMovable(ctx, w.pool))
	tidy := func(after time.Duration) {
		t.Helper()
		require.NoError(t, postgres.MoveClock(ctx, w.pool, after))
		require.NoError(t, jobs.Cleanup(ctx, w.pool, jobs.Config{}, quiet))
	}
	answers := func() int {
		return w.count(`SELECT count(*) FROM operations WHERE kind = 'http-request' AND result ?| ARRAY['body', 'content_type', 'location']`)
	}
	first := w.post("/orders", "k", good)
	require.Equal(t, http.StatusCreated, first.status)

	tidy(23*time.Hour + 50*time.Minute)
	require.Equal(t, 1, answers())
	repeat := w.post("/orders", "k", good)
	require.Equal(t, first.raw, repeat.raw)
	require.Equal(t, "true", repeat.header.Get("Idempotent-Replayed"))

	tidy(time.Hour + 20*time.Minute)
	require.Zero(t, answers())
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operations WHERE kind = 'http-request' AND outcome = 'succeeded'`), "the operation remains")
	require.Equal(t, http.StatusOK, w.get("/orders/"+first.text(t, "id")).status, "the order is not the answer")

	second := w.post("/orders", "k", strings.Replace(good, ":2", ":3", 1))
	require.Equal(t, http.StatusCreated, second.status, second.raw)
	require.NotEqual(t, first.text(t, "id"), second.text(t, "id"))
	require.Empty(t, second.header.Get("Idempotent-Replayed"))
	tidy(time.Hour)
	require.Equal(t, 1, answers(), "the new one has its own day")
	require.Equal(t, second.raw, w.post("/orders", "k", strings.Replace(good, ":2", ":3", 1)).raw)
}
