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
)

func probeStatus(handler http.Handler, path string) int {
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w.Code
}

func TestReadiness_BusyThenDraining(t *testing.T) {
	t.Parallel()
	db := &DB{Pool: dbtest.New(t), log: slog.New(slog.DiscardHandler)}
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

		`DELETE FROM goose_db_version WHERE version_id > 3`: false,
		`DELETE FROM river_migration WHERE version > 5`:     false,
	} {
		pool := dbtest.New(t)
		_, err := pool.Exec(t.Context(), sql)
		require.NoError(t, err)
		require.Equal(t, ready, checkReady(t.Context(), pool) == nil, sql)
	}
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
