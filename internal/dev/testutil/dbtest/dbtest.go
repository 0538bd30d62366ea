// Package dbtest gives each test a migrated PostgreSQL database of its own,
// cloned from a template. A failing test keeps its database and prints where
// it is.
package dbtest

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/dev/localpg"
	"shop/internal/platform/postgres"
)

// server is a throwaway cluster for a test binary that was started without
// TEST_DATABASE_URL. It is tethered, so that it ends with this process.
var server = sync.OnceValues(func() (string, error) {
	if u := os.Getenv("TEST_DATABASE_URL"); u != "" {
		return u, nil
	}
	dir, err := os.MkdirTemp("", "shop-test-")
	if err != nil {
		return "", fmt.Errorf("making a folder for the test cluster: %w", err)
	}
	cluster, err := localpg.Start(context.Background(), localpg.Config{DataDir: dir, BinDir: os.Getenv("SHOP_PG_BIN"),
		Tether: true, Ephemeral: true, Settings: map[string]string{"fsync": "off", "synchronous_commit": "off",
			"full_page_writes": "off", "max_connections": "300"}})
	if err != nil {
		return "", err
	}
	return cluster.URL("postgres"), nil
})

// New returns a pool on a database of the test's own.
func New(t testing.TB) *pgxpool.Pool {
	t.Helper()
	pool, _ := Open(t)
	return pool
}

// Untended returns a pool as New does, on a database that no autovacuum tends. For
// tests of plans: one that comes by while a table is filled and vacuumed holds a
// snapshot, and then the pages do not count as visible to everybody, as they soon do.
func Untended(t testing.TB) *pgxpool.Pool {
	t.Helper()
	pool := New(t)
	if _, err := pool.Exec(context.Background(), `DO $$ DECLARE t record; BEGIN
		FOR t IN SELECT format('%I.%I', schemaname, tablename) AS name FROM pg_tables WHERE schemaname = 'public' LOOP
			EXECUTE format('ALTER TABLE %s SET (autovacuum_enabled = false)', t.name);
		END LOOP; END $$`); err != nil {
		t.Fatalf("leaving the tables untended: %v", err)
	}
	return pool
}

// Open returns a pool on a database of the test's own and the URL of that database.
func Open(t testing.TB) (*pgxpool.Pool, string) {
	t.Helper()
	dbURL := Clone(t)
	patient, err := url.Parse(dbURL)
	if err != nil {
		t.Fatalf("reading the address of the test database: %v", err)
	}
	// On a busy machine the database may be silent for longer than the shop waits.
	limits := patient.Query()
	limits.Set("connect_timeout", "60")
	limits.Set("pool_ping_timeout", "60s")
	patient.RawQuery = limits.Encode()
	pool, err := postgres.Open(context.Background(), patient.String(), postgres.Options{Name: "test"})
	if err != nil {
		t.Fatalf("opening the test database: %v", err)
	}
	t.Cleanup(pool.Close)
	return pool, dbURL
}

// InTx enters a request in a transaction of its own, as a command does.
func InTx[R, T any](ctx context.Context, pool *pgxpool.Pool, enter func(context.Context, pgx.Tx, R) (T, bool, error), request R) (made T, repeat bool, err error) {
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		made, repeat, err = enter(ctx, tx, request)
		return err
	})
	return made, repeat, err
}

// ForExample returns a pool on a new database and a function that drops it, for Example tests, which have no
// testing.TB. It panics on error.
func ForExample() (pool *pgxpool.Pool, drop func()) {
	ctx := context.Background()
	c := must(theCopier())
	name := must(c.copy(ctx))
	pool = must(pgxpool.New(ctx, c.url(name)))
	return pool, func() {
		pool.Close()
		must(c.admin.Exec(ctx, `DROP DATABASE `+name+` WITH (FORCE)`))
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
