package stripe

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
)

// These tests run on synctest's fake clock.

func TestPacer_SharesRateLimit(t *testing.T) {
	const limit, seconds, workers = 25, 80, 32
	for _, processes := range []int{1, 2, 4} {
		t.Run(fmt.Sprint(processes), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var mu sync.Mutex
				sent := map[int64]int{} // by second
				request := func() (once.CallInfo, *oncestripe.Error) {
					mu.Lock()
					sent[time.Now().Unix()]++
					n := sent[time.Now().Unix()]
					mu.Unlock()
					if n > limit {
						return once.CallInfo{}, errRateLimit
					}
					time.Sleep(300 * time.Millisecond)
					return once.CallInfo{Status: http.StatusOK}, nil
				}

				ctx, cancel := context.WithTimeout(t.Context(), seconds*time.Second)
				defer cancel()
				var wg sync.WaitGroup
				for range processes {
					g := NewGateway(Config{})
					for range workers {
						wg.Go(func() {
							for ctx.Err() == nil {
								_ = g.send(ctx, request)
							}
						})
					}
				}
				wg.Wait()

				var accepted, rejected int
				for _, n := range sent {
					accepted, rejected = accepted+min(n, limit), rejected+max(n-limit, 0)
				}
				t.Logf("%d accepted, %d rejected", accepted, rejected)
				require.Greater(t, accepted, limit*seconds*8/10)
				require.Less(t, rejected, accepted/5)
			})
		})
	}
}

func TestPacer_TimesOutAndRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := NewGateway(Config{})
		g.pacer.record(errRateLimit)
		g.pacer.turn <- struct{}{}

		_, call, err := g.RetrieveIntent(t.Context(), "pi_1")
		require.True(t, oncestripe.AsError(err).Throttled)
		require.Zero(t, call)

		time.Sleep(pacingPeriod)
		require.True(t, g.pacer.wait(t.Context()))
	})
}
