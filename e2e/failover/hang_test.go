//go:build slow

package failover

import (
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHang_FailsFastAndRecovers(t *testing.T) {
	s := newShop(t)
	finish := s.startLoad()
	s.primary.awaitMorePayments()

	resume := s.primary.freeze()
	var requests sync.WaitGroup
	for n := range 20 {
		requests.Go(func() { assert.Empty(t, s.order(1_000_000+n)) })
	}
	requests.Wait()
	s.awaitStatus("/readyz", http.StatusServiceUnavailable)
	s.awaitStatus("/healthz", http.StatusOK)
	for _, path := range []string{"/", "/orders/ord_aaaaaaaaaaaaaaaaaaaaaaaaaa"} {
		resp, err := client.Get(s.web[0].URL() + path)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusServiceUnavailable, resp.StatusCode, path)
	}

	resume()
	s.awaitStatus("/readyz", http.StatusOK)
	s.primary.awaitMorePayments()
	ids := finish()
	s.primary.awaitIdle()
	require.ElementsMatch(t, ids, s.primary.column(`SELECT public_id FROM orders WHERE state = 'paid'`))
}

func TestHang_LockedTableFailsRequestsButStaysReady(t *testing.T) {
	s := newShop(t)
	tx, err := s.primary.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), `LOCK TABLE orders`)
	require.NoError(t, err)

	var requests sync.WaitGroup
	for n := range 30 { // enough to fill both pools
		requests.Go(func() { assert.Empty(t, s.order(n)) })
	}
	done := make(chan struct{})
	go func() { requests.Wait(); close(done) }()
	for next := time.Tick(tick); ; {
		select {
		case <-done:
			return
		case <-next:
		}
		if resp, err := client.Get(s.web[0].URL() + "/readyz"); assert.NoError(t, err) {
			assert.NoError(t, resp.Body.Close())
			assert.Equal(t, http.StatusOK, resp.StatusCode)
		}
	}
}

// freeze stops the postmaster and its backends with SIGSTOP. Their connections stay open.
func (s server) freeze() (resume func()) {
	dir := s.column(`SELECT current_setting('data_directory')`)[0]
	pidFile, err := os.ReadFile(filepath.Join(dir, "postmaster.pid"))
	require.NoError(s.t, err)
	postmaster, _, _ := strings.Cut(string(pidFile), "\n")

	// Stop the postmaster first, so that the list of backends is complete.
	conn, err := s.pool.Acquire(s.t.Context())
	require.NoError(s.t, err)
	defer conn.Release()
	pid, err := strconv.Atoi(postmaster)
	require.NoError(s.t, err)
	pids := []int{pid}
	signal := func(sig syscall.Signal) {
		for _, pid := range pids {
			_ = syscall.Kill(pid, sig) // a backend may have exited
		}
	}
	resume = sync.OnceFunc(func() { signal(syscall.SIGCONT) })
	s.t.Cleanup(resume)
	signal(syscall.SIGSTOP)
	require.NoError(s.t, conn.QueryRow(s.t.Context(),
		`SELECT $1::int || ARRAY(SELECT pid FROM pg_stat_activity)`, pid).Scan(&pids))
	signal(syscall.SIGSTOP)
	return resume
}
