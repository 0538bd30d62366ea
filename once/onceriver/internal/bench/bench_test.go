// Package bench measures how the library delivers operations with its default settings. The workload is a charge and
// an email per order. Each sends one request to a provider on the loopback interface.
//
// Durations end at an operation's finished_at, so PostgreSQL must run on the same host as the benchmarks.
package bench

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/testdb"
	"once/oncemigrate"
	"once/onceriver"
)

var (
	backlog = flag.Int("backlog", 3000, "number of orders in BenchmarkThroughput")

	charge = once.NewKind[int, string]("charge", func(order int) once.ID { return once.ID{"order": order} })
	email  = once.NewKind[int, string]("email", func(order int) once.ID { return once.ID{"order": order} })
)

// BenchmarkSharing reports how many of 160 operations of 0.5 seconds the less busy of two processes runs.
func BenchmarkSharing(b *testing.B) {
	for _, first := range []string{"sweepers", "operations"} {
		b.Run("first="+first, func(b *testing.B) {
			const operations = 160
			smallest := int64(operations)
			for b.Loop() {
				db := newDatabase(b)
				one, two := newProvider(b, 500*time.Millisecond), newProvider(b, 500*time.Millisecond)
				ctx, stop := context.WithCancel(b.Context())
				startOne, startTwo := newProcess(ctx, b, db, one), newProcess(ctx, b, db, two)
				if first == "operations" {
					enqueue(b, db, email, operations)
				}
				startOne()
				startTwo()
				if first == "sweepers" {
					time.Sleep(time.Second) // both become idle
					enqueue(b, db, email, operations)
				}
				waitForSuccess(b, db, operations)
				stop()
				smallest = min(smallest, one.requests.Load(), two.requests.Load())
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(float64(smallest), "smaller-share")
		})
	}
}

// BenchmarkLatency reports the time from the start of Enqueue to the charge's result, at 20 orders per second.
// The client that enqueues is not the one that runs the operations.
func BenchmarkLatency(b *testing.B) {
	for _, queue := range []string{"none", "river"} {
		b.Run("queue="+queue, func(b *testing.B) {
			var latencies []time.Duration
			for b.Loop() {
				db := newDatabase(b)
				producerPool, workerPool := newPool(b, db, nil), newPool(b, db, nil)
				producer, worker := once.NewClient(producerPool, nil), newWorker(workerPool, newProvider(b, 0).URL)
				if queue == "river" {
					migrator, err := rivermigrate.New(riverpgxv5.New(db), nil)
					require.NoError(b, err)
					_, err = migrator.Migrate(b.Context(), rivermigrate.DirectionUp, nil)
					require.NoError(b, err)
					useRiver(b, producerPool, producer)
					jobs := useRiver(b, workerPool, worker)
					require.NoError(b, jobs.Start(b.Context()))
					b.Cleanup(func() { <-jobs.Stopped() })
				}
				stop := startSweeper(b, worker)
				latencies = append(latencies, placeOrders(b, db, producer)...)
				stop()
			}
			slices.Sort(latencies)
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(latencies[(len(latencies)-1)*50/100].Seconds()*1000, "p50-ms")
			b.ReportMetric(latencies[(len(latencies)-1)*99/100].Seconds()*1000, "p99-ms")
		})
	}
}

// placeOrders enqueues 200 charges in about 10 seconds and returns the latency of each. The intervals are random,
// so that they cannot fall into step with a poll.
func placeOrders(b *testing.B, db *pgxpool.Pool, producer *once.Client) (latencies []time.Duration) {
	starts, random, next := make([]time.Time, 200), rand.New(rand.NewPCG(1, 1)), time.Now()
	var orders sync.WaitGroup
	for order := range starts {
		next = next.Add(time.Duration(random.ExpFloat64() * float64(time.Second/20)))
		time.Sleep(time.Until(next))
		orders.Go(func() {
			starts[order] = time.Now()
			_, err := charge.Enqueue(b.Context(), producer, order, nil)
			assert.NoError(b, err)
		})
	}
	orders.Wait()
	waitForSuccess(b, db, 2*len(starts))
	for order, start := range starts {
		key, err := charge.Key(order)
		require.NoError(b, err)
		op, err := producer.Get(b.Context(), key)
		require.NoError(b, err)
		latencies = append(latencies, op.FinishedAt.Sub(start))
	}
	return latencies
}

// BenchmarkThroughput reports how fast one process clears a backlog, with a provider latency of 300 ms and with none.
func BenchmarkThroughput(b *testing.B) {
	clearBacklog := func(latency time.Duration) time.Duration {
		db := newDatabase(b)
		enqueue(b, db, charge, *backlog)
		worker := newWorker(newPool(b, db, nil), newProvider(b, latency).URL)
		start := time.Now()
		defer startSweeper(b, worker)()
		return waitForSuccess(b, db, 2**backlog).Sub(start)
	}
	var fast, slow time.Duration
	for b.Loop() {
		fast += clearBacklog(0)
		slow += clearBacklog(300 * time.Millisecond)
	}
	orders := float64(b.N * *backlog)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(orders/fast.Seconds(), "orders/s-0ms")
	b.ReportMetric(orders/slow.Seconds(), "orders/s-300ms")
	b.ReportMetric(fast.Seconds()/slow.Seconds(), "ratio")
}

// BenchmarkIdle reports how many statements a sweeper sends when there is no work.
func BenchmarkIdle(b *testing.B) {
	var tracer statementCounter
	defer startSweeper(b, newWorker(newPool(b, newDatabase(b), &tracer), newProvider(b, 0).URL))()
	time.Sleep(time.Second) // excludes startup
	tracer.Store(0)
	for b.Loop() {
		time.Sleep(10 * time.Second)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(tracer.Load())/b.Elapsed().Seconds(), "statements/s")
}

// statementCounter is a pgx tracer that counts statements, including each one in a batch.
type statementCounter struct{ atomic.Int64 }

func (*statementCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (*statementCounter) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return ctx
}

func (c *statementCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) { c.Add(1) }
func (c *statementCounter) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {
	c.Add(1)
}
func (*statementCounter) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

// newWorker returns a client with handlers for both kinds.
func newWorker(pool *pgxpool.Pool, providerURL string) *once.Client {
	httpClient := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1000}, Timeout: 30 * time.Second}
	send := once.Step[string]{Name: "send", Send: func(ctx context.Context, call *once.CallInfo) (string, error) {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, providerURL, nil)
		if err != nil {
			return "", err
		}
		request.Header.Set("Idempotency-Key", call.Key)
		response, err := httpClient.Do(request)
		if err != nil {
			return "", err
		}
		return response.Status, response.Body.Close()
	}}
	client := once.NewClient(pool, nil)
	charge.Handle(client, func(ctx context.Context, op *once.Op, order int) (string, error) {
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			_, err := email.EnqueueTx(ctx, client, tx, order, nil)
			return err
		})
		return once.Call(ctx, op, send)
	})
	email.Handle(client, func(ctx context.Context, op *once.Op, _ int) (string, error) {
		return once.Call(ctx, op, send)
	})
	return client
}

func startSweeper(b *testing.B, client *once.Client) (stop func()) {
	ctx, cancel := context.WithCancel(b.Context())
	var sweeper sync.WaitGroup
	sweeper.Go(func() { client.RunSweeper(ctx) })
	return func() { cancel(); sweeper.Wait() }
}

// useRiver gives client a queue that is tuned for latency. It only inserts jobs until it is started.
func useRiver(b *testing.B, pool *pgxpool.Pool, client *once.Client) *river.Client[pgx.Tx] {
	workers := river.NewWorkers()
	river.AddWorker(workers, onceriver.NewWorker(client))
	jobs, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		FetchCooldown: river.FetchCooldownMin,
		Logger:        slog.New(slog.DiscardHandler),
		Queues:        map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 100}},
		Workers:       workers,
	})
	require.NoError(b, err)
	client.SetQueue(onceriver.Queue{Client: jobs})
	return jobs
}

type provider struct {
	*httptest.Server
	requests atomic.Int64
}

func newProvider(b *testing.B, latency time.Duration) *provider {
	var p provider
	p.Server = httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		p.requests.Add(1)
		time.Sleep(latency)
	}))
	b.Cleanup(p.Close)
	return &p
}

// newDatabase returns a pool on a new database, for setup and observation.
func newDatabase(b *testing.B) *pgxpool.Pool {
	db := testdb.New(b)
	require.NoError(b, oncemigrate.Up(b.Context(), db, ""))
	return db
}

// poolSize is the default of pgxpool on up to four cores.
const poolSize = 4

// newPool returns a pool on db's database for one client. tracer may be nil.
func newPool(b *testing.B, db *pgxpool.Pool, tracer pgx.QueryTracer) *pgxpool.Pool {
	config := db.Config()
	config.MaxConns, config.ConnConfig.Tracer = poolSize, tracer
	pool, err := pgxpool.NewWithConfig(b.Context(), config)
	require.NoError(b, err)
	b.Cleanup(pool.Close)
	return pool
}

// enqueue records n operations in one transaction.
func enqueue(b *testing.B, db *pgxpool.Pool, kind once.Kind[int, string], n int) {
	requests := make([]once.Request, n)
	for order := range requests {
		requests[order] = kind.Request(order, nil)
	}
	require.NoError(b, pgx.BeginFunc(b.Context(), db, func(tx pgx.Tx) error {
		_, err := once.NewClient(db, nil).EnqueueManyTx(b.Context(), tx, requests...)
		return err
	}))
}

// waitForSuccess waits until every operation is done, checks that want have succeeded, and returns when the last did.
func waitForSuccess(b *testing.B, db *pgxpool.Pool, want int) (last time.Time) {
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	for unfinished := true; unfinished; time.Sleep(250 * time.Millisecond) {
		err := db.QueryRow(ctx, `SELECT EXISTS (SELECT FROM operations WHERE state <> 'done')`).Scan(&unfinished)
		require.NoError(b, err)
	}
	var succeeded int
	require.NoError(b, db.QueryRow(ctx, `
		SELECT count(*), max(finished_at)
		FROM operations
		WHERE outcome = 'succeeded'`).Scan(&succeeded, &last))
	require.Equal(b, want, succeeded)
	return last
}

// newProcess starts a worker process, which is killed when ctx is done. Its sweeper waits for start.
func newProcess(ctx context.Context, b *testing.B, db *pgxpool.Pool, p *provider) (start func()) {
	cmd := exec.CommandContext(ctx, os.Args[0], "-test.run=^TestWorkerProcess$")
	cmd.Env = append(os.Environ(), "BENCH_DATABASE="+db.Config().ConnConfig.Database, "BENCH_PROVIDER="+p.URL)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	require.NoError(b, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(b, err)
	require.NoError(b, cmd.Start())
	b.Cleanup(func() { _ = cmd.Wait() })
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	require.Equal(b, "ready\n", line)
	return func() {
		_, err := fmt.Fprintln(stdin)
		require.NoError(b, err)
	}
}

// TestWorkerProcess is the main function of the process that newProcess starts. Otherwise it does nothing.
func TestWorkerProcess(t *testing.T) {
	if os.Getenv("BENCH_DATABASE") == "" {
		return
	}
	config, err := pgxpool.ParseConfig(os.Getenv("TEST_DATABASE_URL"))
	require.NoError(t, err)
	config.MaxConns, config.ConnConfig.Database = poolSize, os.Getenv("BENCH_DATABASE")
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	require.NoError(t, pool.Ping(t.Context()))
	fmt.Println("ready")
	_, err = os.Stdin.Read(make([]byte, 1))
	require.NoError(t, err)
	go newWorker(pool, os.Getenv("BENCH_PROVIDER")).RunSweeper(t.Context())
	_, _ = io.Copy(io.Discard, os.Stdin) // returns if the parent dies
}
