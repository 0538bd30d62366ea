package main

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
)

// lockedBuffer can be read while a program writes to it.
type lockedBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.b.String()
}

// A worker says at its start in which order its deadlines nest; one in which they
// do not has ended with both values before (TestAWrongSettingIsExplained).
func TestAWorkerPrintsHowItsDeadlinesNest(t *testing.T) {
	t.Parallel()
	stripe := simtest.Stripe(t)
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var log lockedBuffer
	ended := make(chan int, 1)
	url := dbtest.Clone(t)
	go func() {
		ended <- run(ctx, []string{"worker", "--database-url", url, "--stripe-secret-key", "sk_test_x", "--stripe-api-base", stripe,
			"--smtp-url", "smtp://127.0.0.1:1", "--stripe-timeout", "7s", "--lease", "11s", "--job-timeout", "50s", "--action-time", "20m"}, io.Discard, &log)
	}()
	require.Eventually(t, func() bool {
		return bytes.Contains([]byte(log.String()), []byte("stripe_timeout=7s lease=11s job_timeout=50s reconcile_timeout=4m0s rescue_after=5m0s action_time=20m0s"))
	}, 60*time.Second, 20*time.Millisecond, "%s", log.String())
	stop()
	select {
	case code := <-ended:
		require.Equal(t, exitOK, code, log.String())
	case <-time.After(60 * time.Second):
		t.Fatal("the worker does not stop")
	}
}

// docs/peers.md row 92: a worker that is told to stop ends the charge that it has
// begun. Had River the context of the signal, it would cut off every job at once.
func TestRow92_ASignalDuringAChargeLetsItEnd(t *testing.T) {
	t.Parallel()
	ctx, signal := context.WithCancel(context.Background())
	defer signal()
	pool, url := dbtest.Open(t)
	store, stripe := orders.NewStore(pool), simtest.Stripe(t)
	require.NoError(t, store.Seed(ctx, "usd"))
	require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		_, err := store.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: json.RawMessage(`{"payment_method":"pm_card_visa"}`)})
		return err
	}))
	slow, err := http.Post(stripe+"/_sim/faults", "application/json", strings.NewReader(`{"kind":"slow","delay_ms":700,"count":1,"match":{"endpoint":"POST /v1/payment_intents"}}`))
	require.NoError(t, err)
	require.NoError(t, slow.Body.Close())
	require.Less(t, slow.StatusCode, 300)

	var log lockedBuffer
	ended := make(chan int, 1)
	go func() {
		ended <- run(ctx, []string{"worker", "--database-url", url, "--stripe-secret-key", "sk_test_x", "--stripe-api-base", stripe,
			"--smtp-url", "smtp://127.0.0.1:1"}, io.Discard, &log)
	}()
	charges := func(condition string) (n int) {
		require.NoError(t, pool.QueryRow(context.Background(), `SELECT count(*) FROM operations WHERE kind = 'charge' AND claims = 1 AND `+condition).Scan(&n))
		return n
	}
	require.Eventually(t, func() bool { return charges("true") == 1 }, 60*time.Second, 5*time.Millisecond, "%s", log.String())
	signal()
	require.Equal(t, exitOK, <-ended, log.String())
	require.Equal(t, 1, charges("outcome = 'succeeded'"), log.String())
	var state orders.State
	require.NoError(t, pool.QueryRow(context.Background(), `SELECT state FROM orders`).Scan(&state))
	require.Equal(t, orders.Paid, state)
}
