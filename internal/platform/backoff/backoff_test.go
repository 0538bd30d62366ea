package backoff_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/backoff"
)

func TestDelay_DoublesUpToMaxWithJitter(t *testing.T) {
	t.Parallel()
	policy := backoff.Policy{Base: time.Second, Max: time.Minute}
	for retries, limit := range map[int]time.Duration{0: time.Second, 3: 8 * time.Second, math.MaxInt: time.Minute} {
		seen := map[time.Duration]bool{}
		for range 100 {
			delay := policy.Delay(retries)
			require.GreaterOrEqual(t, delay, limit/2)
			require.LessOrEqual(t, delay, limit)
			seen[delay] = true
		}
		require.Greater(t, len(seen), 1)
	}
}
