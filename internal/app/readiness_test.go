package app

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/postgres"
	"shop/migrations"
)

func probeStatus(handler http.Handler, path string) int {
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w.Code
}

func openMonitored(t *testing.T) *DB {
	c := DatabaseConfig{DatabaseURL: dbtest.Clone(t) + "&connect_timeout=60", DBConns: 4}
	c.monitor = postgres.NewMonitor()
	db, err := Open(t.Context(), c, "web", slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	t.Cleanup(db.Close)
	return db
}

func TestReadiness_ReportsFullDisk(t *testing.T) {
	t.Parallel()
	db := openMonitored(t)
	_, err := db.Pool.Exec(t.Context(), `DO $$ BEGIN RAISE disk_full; END $$`)
	require.Error(t, err)

	w := httptest.NewRecorder()
	db.healthMux(t.Context()).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/readyz", nil))
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Contains(t, w.Body.String(), "disk is full")
}

func TestReadiness_BusyThenDraining(t *testing.T) {
	t.Parallel()
	db := openMonitored(t)
	ctx, drain := context.WithCancel(t.Context())
	mux := db.healthMux(ctx)
	for range db.Pool.Config().MaxConns {
		conn, err := db.Pool.Acquire(ctx)
		require.NoError(t, err)
		t.Cleanup(conn.Release)
	}
	require.Equal(t, http.StatusOK, probeStatus(mux, "/readyz"))

	drain()
	require.Equal(t, http.StatusServiceUnavailable, probeStatus(mux, "/readyz"))
	require.Equal(t, http.StatusOK, probeStatus(mux, "/healthz"))
	require.Equal(t, http.StatusNotFound, probeStatus(mux, "/"))
}

func TestReadiness_RequiresMigrations(t *testing.T) {
	t.Parallel()
	for sql, ready := range map[string]bool{
		`INSERT INTO goose_db_version (version_id, is_applied) VALUES (9999, true)`: true,

		`DELETE FROM goose_db_version WHERE version_id > 29`: false,
		`DELETE FROM river_migration WHERE version > 5`:      false,
	} {
		pool := dbtest.New(t)
		_, err := pool.Exec(t.Context(), sql)
		require.NoError(t, err)
		require.Equal(t, ready, checkReady(t.Context(), pool) == nil, sql)
	}
}

func TestWatchVersion_StopsOnceTheSchemaRequiresALaterVersion(t *testing.T) {
	t.Parallel()
	db := openMonitored(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	stopped := make(chan error, 1)
	acquired := db.Pool.Stat().AcquireCount()
	go func() { stopped <- db.watchVersion(time.Millisecond)(ctx) }()
	require.Eventually(t, func() bool { return db.Pool.Stat().AcquireCount() > acquired+2 },
		time.Minute, time.Millisecond)
	require.Empty(t, stopped)

	_, err := db.Pool.Exec(ctx, `UPDATE oldest_version SET version = '9.0.0', last_migration = 9999`)
	require.NoError(t, err)
	require.ErrorIs(t, <-stopped, migrations.ErrTooOld)
}

func TestWaitForDatabase_RetriesUnreachableServer(t *testing.T) {
	t.Parallel()
	c := Config{DBWait: time.Hour}
	c.DatabaseURL, c.DBConns = "postgres://127.0.0.1:1/shop", 12
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	require.Error(t, c.waitForDatabase(ctx, "web", slog.New(slog.DiscardHandler)))
	require.Error(t, ctx.Err(), "gave up before the context ended")
}
