package api_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/localpg"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
)

// BenchmarkPost measures what the contract of the Idempotency-Key costs: the
// same order placed by the API, by a bare handler that keeps no contract, and
// again by the API under a key that was used. They take turns in one run, so
// that what else the machine does falls on all alike: once on a database that
// is durable, as in production, and once on one that waits for no disk, where
// nothing hides what the contract computes.
//
//	go test -run '^$' -bench BenchmarkPost -benchtime 1000x ./internal/web/api
func BenchmarkPost(b *testing.B) {
	b.Run("durable", func(b *testing.B) { measurePost(b, newWorld(b, options{still: true, pool: durable(b)})) })
	b.Run("no-disk", func(b *testing.B) { measurePost(b, newWorld(b, options{still: true})) })
}

func measurePost(b *testing.B, w *world) {
	bare := httptest.NewServer(w.bare())
	b.Cleanup(bare.Close)
	client := &http.Client{}
	post := func(url, key string) time.Duration {
		req, err := http.NewRequest(http.MethodPost, url, strings.NewReader(good))
		require.NoError(b, err)
		req.Header.Set("Authorization", "Bearer shop_house")
		req.Header.Set("Idempotency-Key", key)
		start := time.Now()
		resp, err := client.Do(req)
		require.NoError(b, err)
		_, err = io.Copy(io.Discard, resp.Body)
		took := time.Since(start)
		require.NoError(b, err)
		require.NoError(b, resp.Body.Close())
		require.Equal(b, http.StatusCreated, resp.StatusCode)
		return took
	}
	api := w.url + "/api/v1/orders"
	w.serve() // another process, which has to ask the database about a repeat
	elsewhere := w.url + "/api/v1/orders"
	for i := range 50 { // statements are prepared and connections opened
		post(api, fmt.Sprint("warm", i))
		post(api, fmt.Sprint("warm", i))
		post(elsewhere, fmt.Sprint("warm", i))
		post(bare.URL, "")
	}
	var first, replay, distant, without []time.Duration
	for i := 0; b.Loop(); i++ {
		key := fmt.Sprint("k", i)
		without = append(without, post(bare.URL, ""))
		first = append(first, post(api, key))
		replay = append(replay, post(api, key))
		distant = append(distant, post(elsewhere, key))
	}
	// The quickest tenth is what a machine does that is left alone.
	report := func(name string, times []time.Duration) (quick, median, p99 time.Duration) {
		slices.Sort(times)
		quick, median, p99 = times[len(times)/10], times[len(times)/2], times[len(times)*99/100]
		b.ReportMetric(float64(quick.Microseconds()), name+"-p10-µs")
		b.ReportMetric(float64(median.Microseconds()), name+"-median-µs")
		b.ReportMetric(float64(p99.Microseconds()), name+"-p99-µs")
		return quick, median, p99
	}
	withoutQuick, withoutMedian, withoutP99 := report("bare", without)
	firstQuick, firstMedian, firstP99 := report("first", first)
	replayQuick, replayMedian, _ := report("replay", replay)
	_, distantMedian, _ := report("replay-elsewhere", distant)
	b.ReportMetric(float64((firstQuick - withoutQuick).Microseconds()), "added-p10-µs")
	b.ReportMetric(float64((firstMedian - withoutMedian).Microseconds()), "added-median-µs")
	b.ReportMetric(float64((firstP99 - withoutP99).Microseconds()), "added-p99-µs")
	b.ReportMetric(float64(firstQuick)/float64(replayQuick), "first/replay-p10")
	b.ReportMetric(float64(firstMedian)/float64(replayMedian), "first/replay-median")
	b.ReportMetric(float64(firstMedian)/float64(distantMedian), "first/replay-elsewhere")
}

// durable returns a pool on a database that keeps what it has committed.
func durable(b *testing.B) *pgxpool.Pool {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "shop-bench-")
	require.NoError(b, err)
	cluster, err := localpg.Start(ctx, localpg.Config{DataDir: dir, BinDir: os.Getenv("SHOP_PG_BIN"), Tether: true, Ephemeral: true})
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, cluster.Stop(ctx)) })
	require.NoError(b, cluster.EnsureDatabase(ctx, "bench"))
	pool, err := postgres.Open(ctx, cluster.URL("bench"), postgres.Options{Name: "bench"})
	require.NoError(b, err)
	b.Cleanup(pool.Close)
	_, err = migrations.Up(ctx, pool)
	require.NoError(b, err)
	return pool
}

// bare places an order as the API does, without key, stored answer or replay.
func (w *world) bare() http.Handler {
	keys := auth.NewKeyChecker(w.access) // as the API has one
	return http.HandlerFunc(func(rw http.ResponseWriter, req *http.Request) {
		if _, err := keys.CheckKey(req.Context(), strings.TrimPrefix(req.Header.Get("Authorization"), "Bearer ")); err != nil {
			http.Error(rw, err.Error(), http.StatusUnauthorized)
			return
		}
		var body struct {
			Email, Name string
			Lines       []orders.RequestLine
			Method      string `json:"payment_method"`
		}
		payment, err := json.Marshal(payments.Method{PaymentMethod: "pm_card_visa"})
		if err == nil {
			err = json.NewDecoder(req.Body).Decode(&body)
		}
		var order orders.Order
		if err == nil {
			err = pgx.BeginFunc(req.Context(), w.pool, func(tx pgx.Tx) (err error) {
				order, err = w.orders.PlaceRequest(req.Context(), tx, orders.Request{Buyer: orders.Buyer{Email: body.Email, Name: body.Name}, Lines: body.Lines, Payment: payment})
				return err
			})
		}
		if err != nil {
			http.Error(rw, err.Error(), http.StatusInternalServerError)
			return
		}
		rw.WriteHeader(http.StatusCreated)
		_ = json.NewEncoder(rw).Encode(order)
	})
}
