package oncetest

import (
	"crypto/rand"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once/internal/testdb"
)

// clockSQL defines a clock_timestamp() and a now() that add an offset. The library reads only the first.
const clockSQL = `
	CREATE SCHEMA oncetest;
	CREATE TABLE oncetest.clock (ahead interval NOT NULL);
	INSERT INTO oncetest.clock VALUES ('0');
	CREATE FUNCTION oncetest.clock_timestamp() RETURNS timestamptz LANGUAGE sql VOLATILE
		AS 'SELECT pg_catalog.clock_timestamp() + (SELECT ahead FROM oncetest.clock)';
	CREATE FUNCTION oncetest.now() RETURNS timestamptz LANGUAGE sql STABLE
		AS 'SELECT pg_catalog.now() + (SELECT ahead FROM oncetest.clock)'`

// useClock makes the movable clock shadow the built-in one.
func (e *Env) useClock() {
	e.t.Helper()
	e.Exec(`ALTER DATABASE ` + e.database() + ` SET search_path = public, oncetest, pg_catalog`)
	e.Pool.Reset()
}

func (e *Env) setClock() {
	e.t.Helper()
	e.Exec(`UPDATE oncetest.clock SET ahead = $1`, time.Duration(e.ahead.Load()))
}

// Backup is a copy of an environment's database.
type Backup struct{ database string }

// Backup copies the whole database, including your tables and sequences. It closes all connections to it, so no
// transaction may be open.
func (e *Env) Backup() Backup {
	e.t.Helper()
	b := Backup{"once_test_backup_" + strings.ToLower(rand.Text()[:12])}
	e.Pool.Reset()
	e.must(testdb.ExecOnServer(
		`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE datname = '`+e.database()+`' AND backend_type = 'client backend'`,
		`CREATE DATABASE `+b.database+` TEMPLATE `+e.database()))
	e.t.Cleanup(func() { e.must(testdb.ExecOnServer(`DROP DATABASE ` + b.database)) })
	return b
}

// Restore replaces the database with a backup. Pool reconnects. The clock and the providers do not go back.
func (e *Env) Restore(b Backup) {
	e.t.Helper()
	e.beforeRestore = e.timelines()
	e.Pool.Reset()
	e.must(testdb.ExecOnServer(
		`DROP DATABASE `+e.database()+` WITH (FORCE)`,
		`CREATE DATABASE `+e.database()+` TEMPLATE `+b.database))
	e.useClock()
	e.setClock()
}

func (e *Env) database() string { return e.Pool.Config().ConnConfig.Database }

// advanceSequences uses up some values of every sequence, as other work would.
func (e *Env) advanceSequences() {
	e.t.Helper()
	e.Exec(`SELECT nextval(oid) FROM pg_class, generate_series(1, 100) WHERE relkind = 'S'`)
}

// totalsSQL returns a name and a query for the size of each table other than the library's, and for the sum of each of
// its numeric columns. It leaves out the columns that hold IDs, and the query leaves out Unix times.
const totalsSQL = `
	WITH tables AS (
		SELECT c.oid
		FROM pg_class c
		JOIN pg_namespace n ON n.oid = relnamespace
		WHERE relkind = 'r' AND nspname !~ '^(pg_.*|information_schema|oncetest)$'
			AND relname !~ '^(operations|operation_events|once_.*)$' AND relname <> ALL (coalesce($1::text[], '{}'))
	)
	SELECT format('the number of rows in %s', oid::regclass), format('SELECT count(*)::text FROM %s', oid::regclass)
	FROM tables
	UNION ALL
	SELECT format('the total of %s.%s', oid::regclass, attname),
		format('SELECT coalesce(sum(n), 0)::text FROM (SELECT %I::numeric AS n FROM %s) t
			WHERE NOT EXISTS (
				SELECT FROM unnest(ARRAY[1, 1e3, 1e6, 1e9]) unit
				WHERE abs(n / unit / extract(epoch FROM now()) - 1) < 0.02
			)', attname, oid::regclass)
	FROM tables
	JOIN pg_attribute ON attrelid = oid
	WHERE atttypid = ANY ('{smallint, integer, bigint, numeric, real, double precision, money}'::regtype[])
		AND attname !~ '(^|_)id$'
		AND pg_get_serial_sequence(oid::regclass::text, attname) IS NULL
		AND NOT EXISTS (
			SELECT FROM pg_constraint WHERE conrelid = attrelid AND attnum = ANY (conkey) AND contype IN ('p', 'f', 'u')
		)`

// tableTotals summarizes the test's own tables, so that a change that is repeated or lost shows as a difference.
func (e *Env) tableTotals() map[string]string {
	e.t.Helper()
	rows, _ := e.Pool.Query(e.t.Context(), totalsSQL, e.IgnoreTables)
	queries, err := pgx.CollectRows(rows, pgx.RowToStructByPos[struct{ Name, SQL string }])
	e.must(err)
	totals := map[string]string{}
	for _, q := range queries {
		var total string
		e.must(e.Pool.QueryRow(e.t.Context(), q.SQL).Scan(&total))
		totals[q.Name] = total
	}
	return totals
}
