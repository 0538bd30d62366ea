package idempotency_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// newPool returns a database with a table in which effects leave a mark.
func newPool(t *testing.T) *pgxpool.Pool {
	t.Helper()
	pool := dbtest.New(t)
	_, err := pool.Exec(context.Background(), `CREATE TABLE marks (key text NOT NULL, made_by text NOT NULL)`)
	require.NoError(t, err)
	return pool
}

func newRequests(pool *pgxpool.Pool, process int, patience time.Duration) *idempotency.Requests {
	return idempotency.New(operations.NewStore(pool, operations.Options{Owner: fmt.Sprint("web/", process)}), idempotency.Times{Patience: patience})
}

// how a client fares with one try.
type fate int

const (
	answered   fate = iota
	lostBefore      // it goes away while the request is under way
	lostAfter       // the answer is lost on the way back
	crashed         // the process dies in the middle: its connection goes with it
	failing         // a fault of ours in the middle
	fates
)

// Any interleaving of clients, repeats and crashes over one key yields one
// effect and one answer.
func TestOneKeyIsOneEffectAndOneAnswer(t *testing.T) {
	t.Parallel()
	pool := newPool(t)
	round := 0
	rapid.Check(t, func(rt *rapid.T) {
		round++
		key := fmt.Sprint("round ", round)
		clients := rapid.SliceOfN(rapid.SliceOfN(rapid.IntRange(0, int(fates)-1), 1, 3), 2, 5).Draw(rt, "clients")
		refuses, waits := rapid.Bool().Draw(rt, "refuses"), rapid.Bool().Draw(rt, "waits")
		var mu sync.Mutex
		answers := map[string]int{}
		var wg sync.WaitGroup
		for client, tries := range clients {
			wg.Go(func() {
				// Each client has a process of its own, and sends until it was answered.
				s := newRequests(pool, client, 10*time.Second)
				for n := 0; ; n++ {
					how := answered
					if n < len(tries) {
						how = fate(tries[n])
					}
					o, err := try(s, key, client, how, refuses, waits)
					if err == nil && how != lostAfter && how != lostBefore {
						mu.Lock()
						answers[fmt.Sprintf("%d %s %s", o.Status, o.Body, o.RequestID)]++
						mu.Unlock()
						return
					}
					if n > 50 {
						mu.Lock()
						answers[fmt.Sprint("never answered: ", err)]++
						mu.Unlock()
						return
					}
				}
			})
		}
		wg.Wait()
		if len(answers) != 1 {
			rt.Fatalf("%d answers: %v", len(answers), answers)
		}
		var marks, done int
		err := pool.QueryRow(context.Background(), `SELECT (SELECT count(*) FROM marks WHERE key = $1),
			(SELECT count(*) FROM operations WHERE identity ->> 'key' = $1 AND state = 'done')`, key).Scan(&marks, &done)
		want := 1
		if refuses {
			want = 0
		}
		if err != nil || marks != want || done != 1 {
			rt.Fatalf("%d effects and %d operations done: %v", marks, done, err)
		}
	})
}

// try sends the request once, with the given fate. One that waits settles its
// answer afterwards, unless its process dies in between.
func try(s *idempotency.Requests, key string, client int, how fate, refuses, waits bool) (idempotency.Outcome, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	o, err := s.Once(ctx, idempotency.Request{ID: fmt.Sprint("req of ", client), Credential: "key_1", Merchant: "store", Endpoint: "POST /x", Key: key, Body: []byte(`{}`), Open: waits},
		func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
			if _, err := tx.Exec(ctx, `INSERT INTO marks (key, made_by) VALUES ($1, $2)`, key, fmt.Sprint(client)); err != nil {
				return idempotency.Answer{}, err
			}
			switch how {
			case lostBefore:
				cancel()
			case crashed:
				if err := tx.Conn().PgConn().Conn().Close(); err != nil {
					return idempotency.Answer{}, err
				}
			case failing:
				return idempotency.Answer{}, errors.New("a fault of ours")
			}
			if refuses {
				return idempotency.Answer{}, apperr.New(apperr.Conflict, "No.")
			}
			return idempotency.Answer{Status: 201, ContentType: "application/json", Body: fmt.Sprintf(`{"made_by":%d}`, client)}, nil
		},
		func(err error) idempotency.Answer {
			return idempotency.Answer{Status: 409, ContentType: "application/problem+json", Body: err.Error()}
		})
	if err != nil || !o.Open || how == lostAfter {
		return o, err
	}
	return s.Finish(ctx, o, fmt.Sprintf(`{"settled_by":%d}`, client))
}

// A key lives for a day by the database's clock, to the second, and what it
// named before stays.
func TestAKeyLivesForADay(t *testing.T) {
	t.Parallel()
	pool := newPool(t)
	ctx := context.Background()
	require.NoError(t, postgres.MakeClockMovable(ctx, pool))
	// A process keeps what it answered at hand for ten seconds, so each of these comes to another one.
	try := func(client int) (idempotency.Outcome, error) {
		return try(newRequests(pool, client, time.Second), "k", client, answered, false, false)
	}
	first, err := try(1)
	require.NoError(t, err)
	require.NoError(t, postgres.MoveClock(ctx, pool, 24*time.Hour-time.Minute))
	again, err := try(2)
	require.NoError(t, err)
	require.True(t, again.Replayed)
	require.Equal(t, first.Body, again.Body)
	require.Equal(t, first.ExpiresAt, again.ExpiresAt)
	require.NoError(t, postgres.MoveClock(ctx, pool, time.Minute))
	next, err := try(3)
	require.NoError(t, err)
	require.False(t, next.Replayed)
	require.NotEqual(t, first.Operation, next.Operation)
	last, err := try(4)
	require.NoError(t, err)
	require.Equal(t, next.Body, last.Body)
	var operationsKept, generation int
	require.NoError(t, pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM operations), (SELECT generation FROM operation_generations)`).Scan(&operationsKept, &generation))
	require.Equal(t, 2, operationsKept)
	require.Equal(t, 2, generation)
}
