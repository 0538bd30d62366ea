//go:build slow

package failover

import (
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSwitchover_LeavesReadOnlyPrimary(t *testing.T) {
	s := newShop(t)
	finish := s.startLoad()
	s.primary.awaitMorePayments()

	s.primary.set(`default_transaction_read_only = on`)
	// Nothing terminates these connections, which include River's listeners. The shop must close them.
	s.primary.await(`
		SELECT query
		FROM pg_stat_activity
		WHERE application_name LIKE 'shop%' AND query <> '' AND query NOT ILIKE 'show%'`) // ignore new attempts
	s.promote()
	s.requirePaidOnce(finish())
}

func TestFailover_SynchronousStandbyLosesNothing(t *testing.T) {
	s := newShop(t)
	finish := s.startLoad()
	s.primary.awaitMorePayments()

	s.primary.crash()
	s.promote()
	s.requirePaidOnce(finish())
}

func TestFailover_LaggingStandbyPaysNothingTwice(t *testing.T) {
	s := newShop(t)
	finish := s.startLoad()
	s.primary.awaitMorePayments()

	s.primary.set(`synchronous_standby_names = ''`)
	s.standby.set(`primary_conninfo = ''`)
	s.standby.await(`SELECT pid FROM pg_stat_wal_receiver`)
	lost := s.primary.awaitMorePayments()
	s.primary.crash()
	s.promote()
	ids := finish()
	s.standby.awaitIdle()

	survivors := s.standby.column(`SELECT public_id FROM orders`)
	require.NotSubset(t, survivors, lost, "the failover must lose paid orders")
	t.Logf("lost %d of %d orders", len(ids)-len(survivors), len(ids))
	for n, id := range ids {
		require.Equal(t, id, s.orderWithRetries(n))
	}
	s.requirePaidOnce(ids)
}

// promote checks how the shop responds without a primary, and then promotes the standby and waits for recovery.
func (s *shop) promote() {
	s.awaitStatus("/readyz", http.StatusServiceUnavailable)
	s.awaitStatus("/healthz", http.StatusOK)
	for n := range s.web {
		require.Empty(s.t, s.order(1_000_000+n))
	}

	require.Equal(s.t, []string{"true"}, s.standby.column(`SELECT pg_promote()`))
	promoted := time.Now()
	s.awaitStatus("/readyz", http.StatusOK)
	s.t.Logf("ready %s after promotion", time.Since(promoted))
	s.standby.awaitMorePayments()
	s.t.Logf("paid ten new orders %s after promotion", time.Since(promoted))
}

// awaitMorePayments waits until at least ten new orders are placed and paid, and returns their IDs.
func (s server) awaitMorePayments() []string {
	s.t.Helper()
	from := fmt.Sprintf(`FROM orders WHERE state = 'paid' AND id > %s`,
		s.column(`SELECT coalesce(max(id), 0) FROM orders`)[0])
	s.await(`SELECT count(*) >= 10 `+from, "true")
	return s.column(`SELECT public_id ` + from)
}

func (s *shop) orderWithRetries(n int) string {
	for retry := time.Tick(3 * tick); ; <-retry {
		if id := s.order(n); id != "" || s.t.Failed() {
			return id
		}
	}
}

// startLoad places up to ten orders per second from four clients. finish stops them and returns the orders' IDs,
// indexed by their argument to order.
func (s *shop) startLoad() (finish func() []string) {
	var (
		clients sync.WaitGroup
		mu      sync.Mutex
		ids     []string
	)
	stop, next := make(chan struct{}), time.Tick(tick)
	for range 4 {
		clients.Go(func() {
			for !s.t.Failed() {
				select {
				case <-stop:
					return
				case <-next:
				}
				mu.Lock()
				n := len(ids)
				ids = append(ids, "")
				mu.Unlock()

				id := s.orderWithRetries(n)
				mu.Lock()
				ids[n] = id
				mu.Unlock()
			}
		})
	}

	finish = sync.OnceValue(func() []string {
		close(stop)
		clients.Wait()
		return ids
	})
	s.t.Cleanup(func() { finish() })
	return finish
}
