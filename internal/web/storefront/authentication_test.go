package storefront

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestURLCache_FetchesOncePerKeyAndTTL(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var cache urlCache
		var fetches atomic.Int64
		for _, want := range []int64{2, 4} {
			var wg sync.WaitGroup
			for i := range 300 {
				key := []string{"pi_1", "pi_2"}[i%2]
				wg.Go(func() {
					url, err := cache.get(key, func() (string, error) { fetches.Add(1); return "/" + key, nil })
					assert.NoError(t, err)
					assert.Equal(t, "/"+key, url)
				})
			}
			wg.Wait()
			assert.Equal(t, want, fetches.Load())
			time.Sleep(2 * urlCacheTTL) // fake clock
		}
	})
}
