//go:build slow

package interleavings

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// A database serves all interleavings of a situation, because creating it costs far more than one of them.
type database struct {
	pool  *pgxpool.Pool
	erase string // a statement that deletes everything that an interleaving stores
}

func newDatabase(t *testing.T) *database {
	f := paymentstest.New(t)
	require.NoError(t, postgres.MakeClockMovable(t.Context(), f.Pool))
	deletes := []string{`scans AS (DELETE FROM once_stripe_scans WHERE scope <> '')`} // keeps the migration's row
	for _, table := range column(f, `SELECT tablename::text FROM pg_tables WHERE schemaname = 'public'`) {
		if f.Count(`SELECT count(*) FROM `+table) == 0 {
			deletes = append(deletes, "erase_"+table+" AS (DELETE FROM "+table+")")
		}
	}
	return &database{f.Pool, "WITH " + strings.Join(deletes, ", ") + " SELECT"}
}

func column(f *paymentstest.Fixture, sql string, args ...any) []string {
	rows, _ := f.Pool.Query(f.T.Context(), sql, args...)
	values, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(f.T, err)
	return values
}

// A world is a shop and a Stripe account with one order.
type world struct {
	*paymentstest.Fixture
	situation
	db *database

	publicID  string
	order     orders.Order    // as placed; zero before that, and while it is lost
	delivered map[string]bool // by event ID
	payments  int             // how many PaymentIntents may have been paid
	initial   intent          // what Stripe showed at the end of the history
	settled   intent          // what Stripe showed at the last settlement
}

func newWorld(t *testing.T, db *database, s situation) *world {
	w := &world{
		Fixture: paymentstest.NewWithPool(t, db.pool), situation: s, db: db,
		publicID: "ord_" + orders.NewToken(), delivered: map[string]bool{}, payments: 1,
	}
	w.erase()
	w.Exec(`UPDATE movable_clock.ahead SET by = '0'`)
	for _, step := range s.history {
		step.run(w)
		w.finish()
	}
	w.initial = w.newest()
	return w
}

// erase has the effect of restoring a backup from before the order.
func (w *world) erase() {
	require.NoError(w.T, w.Pool.QueryRow(w.T.Context(), w.db.erase).Scan())
	w.order = orders.Order{}
}

func (w *world) possible(steps []step) []step {
	return slices.DeleteFunc(slices.Clone(steps), func(s step) bool { return s.when != nil && !s.when(w) })
}

// do runs each step that is possible when its turn comes.
func (w *world) do(steps ...step) {
	for _, s := range steps {
		if s.when == nil || s.when(w) {
			s.run(w)
		}
	}
}

// holdResponses runs actor, and calls meanwhile after Stripe has produced each response and before the actor receives
// it. The requests that meanwhile causes are not held.
func (w *world) holdResponses(actor step, meanwhile func(response int)) {
	target, err := url.Parse(w.StripeURL)
	require.NoError(w.T, err)
	var (
		proxy     = httputil.NewSingleHostReverseProxy(target)
		bypass    atomic.Bool
		responses int
	)
	w.Intercept(func(out http.ResponseWriter, r *http.Request) bool {
		if bypass.Swap(true) {
			return false
		}
		response := httptest.NewRecorder()
		proxy.ServeHTTP(response, r)
		responses++
		w.T.Logf("response %d: %s %s", responses, r.Method, r.URL.Path)
		meanwhile(responses)
		bypass.Store(false)

		maps.Copy(out.Header(), response.Header())
		out.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(out)
		return true
	})
	actor.run(w)
	w.Configure(stripe.Config{})
}

// handleEvents delivers Stripe's new events, oldest first, and runs the syncs that need not wait.
func (w *world) handleEvents() {
	for _, e := range slices.Backward(w.StripeEvents()) {
		if !w.delivered[e.ID] {
			w.delivered[e.ID] = true
			require.NoError(w.T, w.Events().Receive(w.T.Context(), e))
		}
	}
	// One change has several events. Running their sync once is faster, and gives a faulty sync no second chance.
	w.Exec(`
		DELETE FROM outbox_messages m
		USING outbox_messages earlier
		WHERE m.dispatched_at IS NULL AND earlier.dispatched_at IS NULL AND m.topic ~ 'sync_'
			AND (earlier.topic, earlier.payload) = (m.topic, m.payload) AND earlier.id < m.id`)
	w.RunSyncs()
}

// finish handles events and runs operations, as the workers would, until nothing is left. It never reconciles.
func (w *world) finish() {
	const waitingSyncs = `SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL AND topic ~ 'sync_|check_'`
	for range 6 {
		w.handleEvents()
		keys := column(w.Fixture, `SELECT op_key FROM operations WHERE state <> 'done' ORDER BY created_at`)
		if len(keys) == 0 && w.Count(waitingSyncs) == 0 {
			return
		}
		// Let parked events time out. Advancing the clocks instead would also make refunds fail.
		w.Exec(`
			UPDATE operations
			SET created_at = created_at - interval '10 minutes'
			WHERE kind = $1 AND state <> 'done'`, payments.EventKind)
		for _, key := range keys {
			w.run(once.Key(key))
		}
	}
	w.T.Fatalf("work is left unfinished:\n%s", w.describe())
}

// run delivers an operation, which may be done, stuck or running.
func (w *world) run(key once.Key) {
	if _, err := w.Ops.Run(w.T.Context(), key, &once.RunOptions{Early: true}); !once.IsSkipped(err) {
		require.NoError(w.T, err)
	}
}
