package idempotency_test

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/idempotency"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

func post(h http.Handler, account, key, body string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "/notes", strings.NewReader(body))
	r.Header.Set("Account", account)
	r.Header.Set(idempotency.Header, key)
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func account(r *http.Request) string { return r.Header.Get("Account") }

func TestMiddleware(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	_, err := pool.Exec(t.Context(), `CREATE TABLE notes (id text PRIMARY KEY)`)
	require.NoError(t, err)
	store := idempotency.NewStore(once.NewClient(pool, &once.Config{InTx: postgres.InTx, Hook: fault.Hook}), idempotency.Options{TTL: time.Hour})
	var status int
	create := func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key) {
		_, err := tx.Exec(r.Context(), `INSERT INTO notes VALUES ($1)`, key)
		require.NoError(t, err)
		w.WriteHeader(status)
	}
	handler := idempotency.Middleware(store, account, create)

	for _, step := range []struct {
		name, account, key, body string
		respond, want, notes     int
	}{
		{"first use", "a", "k1", `{"x":1,"y":2}`, 201, 201, 1},
		{"equivalent key and body are replayed", "a", `"k1"`, `{"y":2, "x":1}`, 500, 201, 1},
		{"byte order mark is ignored", "a", "k1", "\ufeff" + `{"x":1,"y":2}`, 500, 201, 1},
		{"different body", "a", "k1", `{"x":2}`, 201, 422, 1},
		{"different account", "b", "k1", `{"x":2}`, 201, 201, 2},
		{"4xx rolls back", "a", "k2", ``, 402, 402, 2},
		{"4xx is replayed", "a", "k2", ``, 201, 402, 2},
		{"5xx rolls back", "a", "k3", `{}`, 503, 503, 2},
		{"5xx is retried", "a", "k3", `{}`, 201, 201, 3},
		{"empty key", "a", "", `{}`, 201, 400, 3},
		{"invalid body", "a", "k4", `{`, 201, 400, 3},
	} {
		status = step.respond
		require.Equal(t, step.want, post(handler, step.account, step.key, step.body).Code, step.name)
		var notes int
		require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM notes`).Scan(&notes))
		require.Equal(t, step.notes, notes, step.name)
	}
}

func TestMiddleware_ExpiredKeyRunsAgainUnlessBound(t *testing.T) {
	t.Parallel()
	ops := once.NewClient(dbtest.New(t), &once.Config{InTx: postgres.InTx, Hook: fault.Hook})
	create := func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx, _ once.Key) {
		w.Header().Set("Location", "/notes/1")
		w.WriteHeader(http.StatusCreated)
	}
	for bind, want := range map[bool]int{false: http.StatusCreated, true: http.StatusConflict} {
		store := idempotency.NewStore(ops, idempotency.Options{TTL: time.Microsecond, BindKeys: bind})
		handler, key := idempotency.Middleware(store, account, create), strconv.FormatBool(bind)
		require.Equal(t, http.StatusCreated, post(handler, "a", key, `{"x":1}`).Code)
		again := post(handler, "a", key, `{"x":2}`)
		require.Equal(t, want, again.Code)
		require.Equal(t, "/notes/1", again.Header().Get("Location"))
	}
}

func TestMiddleware_RejectsRetryWhileInFlight(t *testing.T) {
	t.Parallel()
	ops := once.NewClient(dbtest.New(t), &once.Config{InTx: postgres.InTx, Hook: fault.Hook})
	var handler http.Handler
	var retry *httptest.ResponseRecorder
	handler = idempotency.Middleware(idempotency.NewStore(ops, idempotency.Options{MaxWait: time.Millisecond}), account,
		func(http.ResponseWriter, *http.Request, pgx.Tx, once.Key) { retry = post(handler, "a", "k", "") })
	require.Equal(t, http.StatusOK, post(handler, "a", "k", "").Code)
	require.Equal(t, http.StatusConflict, retry.Code)
	require.Equal(t, "1", retry.Header().Get("Retry-After"))
}
