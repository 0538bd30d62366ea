//go:build slow && unix

package pooler

import (
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/platform/postgres"
)

const execMode = "&default_query_exec_mode=exec"

func TestPgBouncer_RunsEveryCommand(t *testing.T) {
	s := newShop(t, map[string]string{})
	pooler := s.startPgBouncer()
	s.env = append(s.env, "DATABASE_URL="+pooler, "DATABASE_DIRECT_URL="+s.directURL)

	s.run("migrate --seed")
	s.run("migrate")
	s.waitFor(0, `SELECT count(*) FROM pg_locks WHERE locktype = 'advisory'`)

	webLog, workerLog := s.startWeb(), s.start(s.command("worker"))
	s.placeOrders(40)
	s.run("refund 1001 --all --reason damaged")
	s.waitFor(1, `SELECT count(*) FROM refunds WHERE state = 'succeeded'`)
	for _, line := range []string{
		"verify --wait 2m", "verify", "reconcile", "apikey add --merchant acme", "apikey list",
		"user add ada@example.com --name Ada", "user disable ada@example.com --reason left", "user list",
		"doctor --smoke",
	} {
		s.run(line)
	}

	s.get("/admin/sign-in?token=" + signInToken)
	for page := range strings.FieldsSeq(`api/overview orders orders.csv operations leases outbox payments refunds
		receipts replays approvals audit users webhooks outgoing jobs/api/jobs jobs/api/states jobs/api/queues`) {
		require.Equal(t, "/admin/"+page, s.get("/admin/"+page))
	}
	require.NotContains(t, webLog()+workerLog(), "prepared statement")

	s.env = append(s.env, "DATABASE_DIRECT_URL=")
	s.run("user list")
	for _, line := range []string{"migrate", "verify", "worker"} {
		s.requireFailure(line, "set DATABASE_DIRECT_URL")
	}
	s.env = append(s.env, "DATABASE_DIRECT_URL="+pooler)
	s.requireFailure("migrate", "DATABASE_DIRECT_URL must lead to the PostgreSQL server itself")
	s.env = append(s.env, "DATABASE_DIRECT_URL="+strings.Replace(s.directURL, "/postgres?", "/template1?", 1))
	for _, line := range []string{"migrate", "verify", "worker", "doctor"} {
		s.requireFailure(line, "must lead to the same database")
	}
}

func TestPgBouncer_OverridesServerDefaults(t *testing.T) {
	s := newShop(t, map[string]string{"default_transaction_isolation": "serializable"})
	ctx, pooler := t.Context(), s.startPgBouncer()+execMode
	pool, err := postgres.Open(ctx, pooler, postgres.Options{Pooler: true})
	require.NoError(t, err)
	defer pool.Close()

	settings := func(db postgres.DB) (values []string) {
		require.NoError(t, db.QueryRow(ctx, `SELECT ARRAY[
			current_setting('transaction_isolation'), current_setting('idle_in_transaction_session_timeout')]`,
		).Scan(&values))
		return values
	}
	require.NoError(t, postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		require.Equal(t, []string{"read committed", "15s"}, settings(tx))
		return nil
	}))
	require.Equal(t, []string{"serializable", "0"}, settings(pool), "settings must not outlive the transaction")

	s.env = append(s.env, "DATABASE_URL="+pooler, "DATABASE_DIRECT_URL="+s.directURL)
	s.run("migrate --seed")
	require.Contains(t, s.startWeb()(), "the default isolation level is serializable")
	s.start(s.command("worker"))
	s.placeOrders(4) // few, because a checkpoint that fails to serialize waits for its lease to expire
	s.run("verify")
}

func TestConnectionLimit_FitsSmallServer(t *testing.T) {
	s := newShop(t, map[string]string{"max_connections": "25"})
	s.run("migrate --seed")
	workerLog := s.start(s.command("worker"))
	s.env = append(s.env, "DATABASE_URL="+s.directURL+execMode)
	webLog := s.startWeb()
	require.Contains(t, webLog(), "SHOP_DB_CONNS is 13")

	s.placeOrders(200)
	refusals := regexp.MustCompile(`.*SQLSTATE 53300.*`).FindAllString(webLog()+workerLog(), 5)
	require.Empty(t, refusals, "the server refused a connection")

	// Idle connections stay open for longer than waitFor waits, so an oversized pool would still show.
	s.waitFor(0, `
		SELECT count(*)
		FROM (SELECT FROM pg_stat_activity WHERE usename = 'app' GROUP BY application_name HAVING count(*) > 10) p`)
}
