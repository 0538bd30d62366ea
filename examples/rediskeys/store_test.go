package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncehttp"
	"shop/examples/internal/exampletest"
	"shop/internal/dev/testutil/dbtest"
)

type fixture struct {
	*testing.T
	pool   *pgxpool.Pool
	store  *oncehttp.Store
	redis  *redis.Client
	server *exampletest.Process
}

func onPostgres(t *testing.T, ttl time.Duration) *fixture {
	t.Parallel()
	f := &fixture{T: t, pool: dbtest.New(t)}
	_, err := f.pool.Exec(t.Context(), schema)
	require.NoError(t, err)
	f.store = oncehttp.NewStore(once.NewClient(f.pool, nil), &oncehttp.Options{TTL: ttl})
	return f
}

func onRedis(t *testing.T, ttl time.Duration) *fixture {
	f := onPostgres(t, ttl)
	addr, server := exampletest.Redis(t)
	f.redis, f.server = redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: time.Minute}), server
	t.Cleanup(func() { _ = f.redis.Close() })
	f.store = oncehttp.NewCustomStore(&Backend{Redis: f.redis, Pool: f.pool, ClaimTTL: time.Hour, TTL: ttl})
	return f
}

// post sends a request, always with the same key. Its handler inserts a row, then responds with status().
func (f *fixture) post(body string, status func() int) *httptest.ResponseRecorder {
	handler := func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, _ once.Key) {
		var id int
		assert.NoError(f, tx.QueryRow(r.Context(), `INSERT INTO tickets DEFAULT VALUES RETURNING id`).Scan(&id))
		w.WriteHeader(status())
		fmt.Fprint(w, id)
	}
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	r.Header.Set("Idempotency-Key", "k")
	oncehttp.Middleware(f.store, func(*http.Request) string { return "account" }, handler).ServeHTTP(w, r)
	return w
}

func created() int { return http.StatusCreated }

func (f *fixture) effects() (n int) {
	require.NoError(f, f.pool.QueryRow(f.Context(), `SELECT count(*) FROM tickets`).Scan(&n))
	return n
}

func (f *fixture) expireClaim() {
	keys := f.redis.Keys(f.Context(), "*").Val()
	require.Len(f, keys, 1)
	require.True(f, f.redis.ExpireXX(f.Context(), keys[0], 0).Val(), "the claim has no TTL")
}

func TestContract_PostgreSQL(t *testing.T) { testContract(t, onPostgres) }
func TestContract_Redis(t *testing.T)      { testContract(t, onRedis) }

func testContract(t *testing.T, setup func(*testing.T, time.Duration) *fixture) {
	t.Run("first use, replay and mismatch", func(t *testing.T) {
		f := setup(t, time.Hour)
		for _, replayed := range []string{"", "true"} {
			w := f.post(`{"a":1}`, created)
			require.Equal(t, http.StatusCreated, w.Code)
			require.Equal(t, "1", w.Body.String())
			require.Equal(t, replayed, w.Header().Get("Idempotent-Replayed"))
		}
		require.Equal(t, http.StatusUnprocessableEntity, f.post(`{"a":2}`, created).Code)
		require.Equal(t, 1, f.effects())
	})
	t.Run("in flight", func(t *testing.T) {
		f := setup(t, time.Hour)
		f.post(`{}`, func() int {
			require.Equal(t, http.StatusConflict, f.post(`{}`, created).Code)
			return http.StatusCreated
		})
		require.Equal(t, 1, f.effects())
	})
	t.Run("concurrent duplicates", func(t *testing.T) {
		f := setup(t, time.Hour)
		var wg sync.WaitGroup
		for range 20 {
			wg.Go(func() { f.post(`{}`, created) })
		}
		wg.Wait()
		require.Equal(t, 1, f.effects())
	})
	t.Run("a refusal is stored but an invitation to retry is not", func(t *testing.T) {
		f := setup(t, time.Hour)
		f.post(`{}`, func() int { return http.StatusBadGateway })
		f.post(`{}`, func() int { return http.StatusTooManyRequests })
		f.post(`{}`, func() int { return http.StatusForbidden })
		require.Equal(t, http.StatusForbidden, f.post(`{}`, created).Code)
		require.Zero(t, f.effects())
	})
	t.Run("expiry", func(t *testing.T) {
		f := setup(t, 100*time.Millisecond)
		f.post(`{"a":1}`, created)
		exampletest.WaitFor(t, "expiry", func() bool { return f.post(`{"a":2}`, created).Code == http.StatusCreated })
		require.Equal(t, 2, f.effects())
	})
}

func TestRedis_FailsClosed(t *testing.T) {
	f := onRedis(t, time.Hour)
	f.server.Kill()
	require.Equal(t, http.StatusServiceUnavailable, f.post(`{}`, created).Code)
	require.Zero(t, f.effects())
}

func TestRedis_ReleasesTheClaimIfPostgreSQLIsDown(t *testing.T) {
	f := onRedis(t, time.Hour)
	f.pool.Close()
	require.Equal(t, http.StatusInternalServerError, f.post(`{}`, created).Code)
	require.Empty(t, f.redis.Keys(t.Context(), "*").Val())
}

func TestRedis_OnlyTheOwnerCompletesOrReleases(t *testing.T) {
	for _, status := range []int{http.StatusCreated, http.StatusBadGateway} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			f := onRedis(t, time.Hour)
			f.post(`{}`, func() int {
				f.expireClaim()
				f.post(`{}`, created)
				return status
			})
			require.Equal(t, "2", f.post(`{}`, created).Body.String())
		})
	}
}

// This is what Redis gives up. In PostgreSQL, a response that cannot be stored rolls the effect back.
func TestRedis_RepeatsTheEffectIfTheResponseIsNotStored(t *testing.T) {
	f := onRedis(t, time.Hour)
	f.post(`{}`, func() int {
		require.NoError(t, f.redis.ConfigSet(t.Context(), "maxmemory", "1").Err()) // writes now fail
		return http.StatusCreated
	})
	require.NoError(t, f.redis.ConfigSet(t.Context(), "maxmemory", "0").Err())
	require.Equal(t, http.StatusConflict, f.post(`{}`, created).Code)

	f.expireClaim()
	f.post(`{}`, created)
	require.Equal(t, 2, f.effects())
}
