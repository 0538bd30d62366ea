package oncetest

import (
	"time"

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

// template describes a database whose clock a test can move. Its search path puts the schema oncetest before
// pg_catalog, so queries call the functions of clockSQL instead of PostgreSQL's own. clockSQL must run before the
// migrations, because a column's default keeps calling the function that it found when the column was created.
var template = testdb.Template{SearchPath: "public, oncetest, pg_catalog", Before: clockSQL}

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
	name, err := e.database.Backup()
	e.must(err)
	return Backup{name}
}

// Restore replaces the database with a backup. Pool reconnects. The clock and the providers do not go back, and
// a provider does not resend the events that it has delivered. The tasks of Client.Every become due. If you have
// called [Env.Start], the service starts again, and the tasks run at once.
func (e *Env) Restore(b Backup) {
	e.t.Helper()
	e.restore(b, e.database.Restore)
	e.restart()
	e.startTasks()
}

func (e *Env) restore(b Backup, replace func(backup string) error) {
	e.t.Helper()
	e.beforeRestore, e.effectsBeforeRestore = e.timelines(), e.keyedEffects()
	e.must(replace(b.database))
	e.setClock()
}

// advanceSequences uses up some values of every sequence, as other work would.
func (e *Env) advanceSequences() {
	e.t.Helper()
	e.Exec(`SELECT nextval(oid) FROM pg_class, generate_series(1, 100) WHERE relkind = 'S'`)
}
