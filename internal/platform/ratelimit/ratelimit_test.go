package ratelimit_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/ratelimit"
)

func TestLimiter_RefillsEachKeySeparately(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		limiter := ratelimit.New(0.5, 30)
		drain := func(key string) int {
			var allowed atomic.Int64
			var wg sync.WaitGroup
			for range 100 {
				wg.Go(func() {
					if limiter.Allow(key) {
						allowed.Add(1)
					}
				})
			}
			wg.Wait()
			return int(allowed.Load())
		}

		require.Equal(t, 30, drain("a"))
		require.Equal(t, ratelimit.Result{RetryAfter: 2 * time.Second, Reset: time.Minute}, limiter.Take("a"))
		require.Equal(t, ratelimit.Result{Allowed: true, Remaining: 29, Reset: 2 * time.Second}, limiter.Take("b"))

		time.Sleep(5 * time.Second) // fake clock
		require.Equal(t, 2, drain("a"))
		time.Sleep(time.Hour)
		require.Equal(t, 30, drain("a"))
	})
}

func TestNetworks_GroupsIPv6ByPrefix(t *testing.T) {
	t.Parallel()
	for addr, want := range map[string][2]string{
		"::ffff:203.0.113.7": {"203.0.113.7", "203.0.113.7"},
		"2001:db8:1:2::3":    {"2001:db8:1:2::/64", "2001:db8:1::/48"},
	} {
		network, site := ratelimit.Networks(addr)
		require.Equal(t, want, [2]string{network, site})
	}
}
