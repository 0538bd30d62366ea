//go:build slow

package e2e

import (
	"context"
	"net/http"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Each part of the system is killed with SIGKILL while API clients place orders. Every order must be paid once.
func TestKill_EveryProcessUnderTraffic(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	tr := startTraffic(t, d)
	var interrupted []order
	// Recovery resends the confirmation, so it must finish before the next call injects another fault.
	inFlight := func() order {
		tr.waitForOrders(t)
		o := d.orderInFlight(t)
		interrupted = append(interrupted, o)
		return o
	}
	restart := func() {
		tr.target.Store(nil) // another server may take the old port
		require.NoError(t, d.start())
		tr.target.Store(&d.ready)
	}

	t.Log("killing a worker and the web server")
	o := inFlight()
	worker := d.charge(t, o).OwnerPID
	kill(t, worker)
	kill(t, d.children(t, " web")[0])
	d.requireRecovered(t, o)
	waitFor(t, "the worker to restart", func() bool {
		workers := d.children(t, " worker")
		return len(workers) == 2 && !slices.Contains(workers, worker)
	})

	t.Log("killing PostgreSQL")
	tr.waitForOrders(t)
	postmaster := d.children(t, "/postgres -D ")[0]
	kill(t, postmaster)
	waitFor(t, "PostgreSQL to restart", func() bool {
		d.db.Reset()
		return d.db.Ping(t.Context()) == nil && !slices.Contains(d.children(t, "/postgres -D "), postmaster)
	})
	tr.waitForOrders(t)

	t.Log("killing the supervisor and restarting it while its children exit")
	o = inFlight()
	tree := d.processTree(t)
	require.True(t, d.signal(os.Kill))
	restart()
	d.requireRecovered(t, o)
	waitForExit(t, tree)

	t.Log("killing all processes at once")
	o = inFlight()
	tree = d.processTree(t)
	retries := tr.retries.Load()
	for _, p := range tree {
		_ = syscall.Kill(p.pid, syscall.SIGKILL) // it may have exited with its parent
	}
	require.True(t, d.signal(os.Kill))
	waitForExit(t, tree)
	waitFor(t, "a request to fail", func() bool { return tr.retries.Load() > retries })
	restart()
	d.requireRecovered(t, o)
	tr.waitForOrders(t)

	tr.stop()
	orders := interrupted
	for email, r := range tr.responses.Range {
		o := d.onlyOrder(t, email.(string))
		require.Equal(t, apiOrder{o.PublicID, o.Total}, decode[apiOrder](t, r.(response)))
		orders = append(orders, o)
	}
	for _, o := range orders {
		d.requirePaidOnce(t, o)
		d.onlyEmail(t, o)
	}
	require.Equal(t, len(orders), d.count(t, "orders"))
	require.Equal(t, len(orders), d.count(t, "payments"))
	require.Len(t, d.ledger(t), len(orders))
	d.requireInvariants(t)
}

func (d *demo) requireInvariants(t *testing.T) {
	t.Helper()
	out, err := d.command(t, "verify", "--wait", timeout.String()).CombinedOutput()
	require.NoError(t, err, "%s", out)
}

type apiOrder struct {
	ID    string `json:"id"`
	Total int64  `json:"total"`
}

// traffic is a set of API clients. Each retries an order with the same key until it gets a final response.
type traffic struct {
	target          atomic.Pointer[ready] // nil during a restart, which changes the ports
	placed, retries atomic.Int64
	responses       sync.Map // by customer email
	stop            func()   // waits for the orders in progress
}

const trafficClients = 3

func startTraffic(t *testing.T, d *demo) *traffic {
	ctx, cancel := context.WithCancel(t.Context())
	var wg sync.WaitGroup
	tr := &traffic{stop: func() { cancel(); wg.Wait() }}
	tr.target.Store(&d.ready)
	t.Cleanup(tr.stop)

	tick := time.Tick(250 * time.Millisecond)
	for range trafficClients {
		wg.Go(func() {
			for ; ctx.Err() == nil; <-tick {
				email := newEmail()
				assert.True(t, poll(func() bool { return tr.try(t.Context(), email) }), "no response for %s", email)
			}
		})
	}
	return tr
}

func (tr *traffic) try(ctx context.Context, email string) (done bool) {
	target := tr.target.Load()
	if target == nil {
		return ctx.Err() != nil
	}
	r, err := target.postOrder(ctx, email, "enamel-mug", methodVisa)
	if err != nil || r.status == http.StatusConflict || r.status >= 500 {
		tr.retries.Add(1)
		return ctx.Err() != nil
	}
	tr.responses.Store(email, r)
	tr.placed.Add(1)
	return true
}

// waitForOrders waits until an order that started after the call has been placed.
func (tr *traffic) waitForOrders(t *testing.T) {
	t.Helper()
	before := tr.placed.Load()
	waitFor(t, "more orders", func() bool { return tr.placed.Load() > before+trafficClients })
}
