package idempotency

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
)

// What a process keeps at hand is only as good as what is stored: it ends with
// the key, and soon in any case.
func TestAnAnswerIsAtHandForSecondsAndNeverBeyondItsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRecent(time.Hour)
		answer := func(age time.Duration, body string) operations.Answer {
			return operations.Answer{Result: json.RawMessage(body), FinishedAt: time.Now().Add(-age)}
		}
		r.add("new", answer(0, "{}"))
		r.add("old", answer(time.Hour-2*time.Second, "{}"))
		r.add("large", answer(0, strings.Repeat("x", recentSize+1)))
		there := func() (keys []operations.Key) {
			for _, key := range []operations.Key{"new", "old", "large"} {
				if _, ok := r.get(key); ok {
					keys = append(keys, key)
				}
			}
			return keys
		}
		require.Equal(t, []operations.Key{"new", "old"}, there())
		time.Sleep(3 * time.Second)
		require.Equal(t, []operations.Key{"new"}, there())
		r.add("new", answer(0, "{}")) // a repeat does not prolong it
		time.Sleep(recentLife - 2*time.Second)
		require.Empty(t, there())
	})
}
