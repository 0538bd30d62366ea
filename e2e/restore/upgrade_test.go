package restore

import (
	"encoding/json"
	"flag"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"once/stripesim"
	"shop/internal/dev/fault"
	"shop/internal/platform/postgres"
)

var recordRelease = flag.String("record-release", "", "first record the upgrade fixture of this version")

// positions selects how far each of Stripe's lists has been read.
const positions = `
	SELECT array_agg(position ORDER BY position)
	FROM (
		SELECT (scope, read_from, read_to, current_at)::text FROM once_stripe_scans
		UNION ALL
		SELECT (scope, route, event_type, read_to)::text FROM once_stripe_cursors
		UNION ALL
		SELECT (name, at)::text FROM reconciliation_cursors
	) lists (position)`

// Each directory in testdata holds the database of one release and the Stripe simulator's state at the same moment.
// They are never edited: if this test fails, a change has broken the upgrade from that release.
func TestUpgrade_FinishesTheWorkOfEachRelease(t *testing.T) {
	t.Parallel()
	if *recordRelease != "" {
		recordFixture(t, filepath.Join("testdata", *recordRelease))
	}
	releases, err := os.ReadDir("testdata")
	require.NoError(t, err)
	require.NotEmpty(t, releases)

	for _, release := range releases {
		t.Run(release.Name(), func(t *testing.T) {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", release.Name()))))
			// Stripe starts in 1970. At today's date, it would expire the fixture's authorizations.
			started := time.Now()
			now := func() time.Time { return time.Unix(0, 0).Add(time.Since(started)) }
			s := newStoppedShop(t, startStripe(t, dir, now))
			s.loadFixture(dir)

			before := s.query(positions)
			s.run("migrate")
			require.Equal(t, before, s.query(positions), "in a restored backup, a later position would skip lost work")
			s.setClocksAfterLastOperation(10 * time.Minute)
			s.start("--with-worker")
			want := totals{
				captured: 4*price + 1000 + 300, // four orders, a capture and a tip
				refunded: 500 + 200,
				emails:   5 + 1 + 2 + 2 + 1 + 1, // orders, the tip, refunds, confirmations, a cancellation, a shipment
			}
			s.requireTotals(want)

			// The keys that the old release accepted still lead to the same objects.
			paid := s.order("paid", "automatic")
			s.post("crashed", "/charges/"+s.payment(paid, "public_id")+"/refunds", `{"amount":500}`)
			s.requireTotals(want)
		})
	}
}

// A fixture cannot show that a checkpoint is still read, because a lookup at Stripe usually reaches the same result.
// This test stores a value of the wrong type under each name that a release writes, which only a reader would reject.
// Never remove a name, unless a migration converts it: operations in flight have it.
func TestUpgrade_ReadsTheCheckpointsOfEachRelease(t *testing.T) {
	t.Parallel()
	client, err := oncestripe.New("sk_test_unused", "test", nil)
	require.NoError(t, err)
	for _, path := range []string{
		"charge.payment", "charge.payment_intent", "charge.generation", "charge.adopted", "charge.replacing",
		"charge.authenticate_by", "charge.failure.outcome", "charge.failure.type", "charge.failure.code",
		"charge.failure.detail", "charge.account", "charge.spent_keys",
		"settled:refund.fence", "settled:refund.amount", "oncestripe:refund",
	} {
		names := strings.Split(path, ".")
		checkpoint := `{"` + strings.Join(names, `":{"`) + `":[]` + strings.Repeat("}", len(names))
		op := &once.Op{Operation: once.Operation{Checkpoint: json.RawMessage(checkpoint)}}
		op.Adapter().AcceptAbandon() // as the shop does; an Op without a lease cannot have steps

		var err error
		assert.NotPanics(t, func() { // op has no lease, so a run that gets past the checkpoint cannot go on
			if names[0] == "charge" {
				_, err = client.Charge(t.Context(), op, oncestripe.Payment{ID: "pay_1", Customer: "cus_1"})
			} else {
				_, err = client.Refund(t.Context(), op, oncestripe.RefundParams{PaymentIntent: "pi_1"})
			}
		}, "%s is no longer read", path)
		assert.ErrorContains(t, err, "decoding the checkpoint", "%s is no longer read", path)
	}
}

// loadFixture replaces the database with the one in dir.
func (s *shop) loadFixture(dir string) {
	dump, err := os.ReadFile(filepath.Join(dir, "database.sql"))
	require.NoError(s.t, err)
	s.exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public;` + string(dump))
	s.pool.Reset() // the dump changes search_path
}

// recordFixture writes a fixture in which workers have crashed after Stripe charged a card and made a refund, the
// mail server is down, a fetched event has been set aside, and other requests are still queued.
func recordFixture(t *testing.T, dir string) {
	require.NoError(t, os.Mkdir(dir, 0o755))
	s := newStoppedShop(t, startStripe(t, dir, time.Now))
	faultsDir := t.TempDir()
	faults, err := fault.OpenDir(faultsDir, "test")
	require.NoError(t, err)
	s.env = append(s.env, "SHOP_FAULTS_DIR="+faultsDir, "SHOP_LEASE=50s", "SMTP_URL=smtp://127.0.0.1:1")
	s.exec(`DROP SCHEMA public CASCADE; CREATE SCHEMA public`) // the binary may be older than this test
	s.run("migrate", "--seed")
	s.start("--with-worker")

	paid, unshipped := s.order("paid", "automatic"), s.order("unshipped", "automatic")
	toCapture, toVoid := s.order("capture", "manual"), s.order("void", "manual")
	require.EventuallyWithT(t, func(c *assert.CollectT) {
		assert.Equal(c, "4", s.query(`SELECT count(*) FROM operations WHERE state = 'waiting'`))
	}, time.Minute, 25*time.Millisecond)
	charge := func(order string) string {
		return "/charges/" + s.query(`
			SELECT p.public_id FROM payments p JOIN orders o ON o.id = order_id WHERE o.public_id = $1`, order)
	}

	crashAt := func(point string, request func()) {
		s.start()
		request()
		require.NoError(t, faults.Arm(fault.Fault{Point: point, Mode: fault.Exit}))
		require.ErrorContains(t, s.command("worker").Run(), "killed")
	}
	crashAt("charge.confirm.after", func() { s.order("crashed", "automatic") })
	crashAt("refund.refund.after", func() { s.post("crashed", charge(paid)+"/refunds", `{"amount":500}`) })

	s.order("queued", "automatic")
	s.post("queued", charge(unshipped)+"/refunds", `{"amount":200}`)
	s.post("queued", charge(toCapture)+"/captures", `{"amount":1000}`)
	s.post("queued", charge(toVoid)+"/voids", `{}`)
	s.post("queued", "/orders/"+unshipped+"/shipments", `{}`)
	s.post("queued", "/orders/"+paid+"/charges", `{"purpose":"tip","amount":300,"payment_method":"pm_card_visa"}`)
	s.kill()

	s.exec(`ALTER TABLE operations ADD CONSTRAINT refused CHECK (params ->> 'type' <> 'refund.created') NOT VALID`)
	s.run("reconcile")
	s.exec(`ALTER TABLE operations DROP CONSTRAINT refused`)
	require.Equal(t, "1", s.query(`SELECT count(*) FROM operations WHERE kind = 'stripe-event-retry:payments'`))
	require.Equal(t, "{charge,refund}", s.query(`
		SELECT array_agg(kind ORDER BY kind) FROM operations WHERE state = 'running' AND kind <> 'receipt-email'`))

	s.runPostgresTool("pg_dump", "--inserts", "--no-owner", "--no-privileges", "--file", s.dumpFile, s.databaseURL)
	dump, err := os.ReadFile(s.dumpFile)
	require.NoError(t, err)
	// Drop blank lines, comments and psql commands, and the host name in worker IDs.
	sql := regexp.MustCompile(`(?m)^(--.*|\\.*)?\n`).ReplaceAllString(string(dump), "")
	host, err := os.Hostname()
	require.NoError(t, err)
	sql = regexp.MustCompile(`\b`+regexp.QuoteMeta(host)+`\b`).ReplaceAllString(sql, "host")
	require.NoError(t, os.WriteFile(filepath.Join(dir, "database.sql"), []byte(sql), 0o644))
}

// startStripe starts a Stripe simulator that keeps its state in dir, and returns its URL.
func startStripe(t *testing.T, dir string, now func() time.Time) string {
	sim, err := stripesim.New(stripesim.Config{
		Journal: filepath.Join(dir, "stripe.journal"), Now: now, Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	server := httptest.NewServer(sim.Handler())
	t.Cleanup(func() { server.Close(); require.NoError(t, sim.Close()) })
	return server.URL
}

// setClocksAfterLastOperation makes the test independent of the fixture's age.
func (s *shop) setClocksAfterLastOperation(downtime time.Duration) {
	ctx := s.t.Context()
	var last time.Time
	require.NoError(s.t, s.pool.QueryRow(ctx, `SELECT max(created_at) FROM operations`).Scan(&last))
	now := last.Add(downtime)

	require.NoError(s.t, postgres.MakeClockMovable(ctx, s.pool))
	require.NoError(s.t, postgres.MoveClock(ctx, s.pool, time.Until(now)))
	set := strings.NewReader(fmt.Sprintf(`{"set":%q}`, now.Format(time.RFC3339)))
	s.body(http.Post(s.stripeURL+"/_sim/clock", "application/json", set))
	// River reads the real clock.
	s.exec(`
		DELETE FROM river_leader;
		UPDATE river_job SET scheduled_at = now(), attempted_at = now() - interval '1 day'`)
}

func (s *shop) exec(sql string) {
	s.t.Helper()
	_, err := s.pool.Exec(s.t.Context(), sql)
	require.NoError(s.t, err)
}
