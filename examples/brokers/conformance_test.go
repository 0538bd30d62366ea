package main

import (
	"context"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"shop/examples/internal/exampledb"
	"shop/examples/internal/exampletest"
	"shop/internal/outbox"
)

// TestMain lets the test binary act as the command, with additional subcommands that misbehave.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_COMMAND") == "" {
		os.Exit(m.Run())
	}
	ctx, url := context.Background(), os.Args[2]
	pool, err := exampledb.Open(ctx, os.Getenv("DATABASE_URL"), "")
	if err != nil {
		log.Fatal(err)
	}
	p := &publisher{url: url}

	switch os.Args[1] {
	case "relay-and-crash":
		relay(ctx, pool, func(ctx context.Context, tx pgx.Tx, messages []outbox.Message) error {
			return crashOnSuccess(p.dispatch(ctx, tx, messages))
		})
	case "consume-and-crash":
		n := newNotifier(pool, os.Args[3])
		consume(ctx, url, func(ctx context.Context, body []byte) error { return crashOnSuccess(n.handle(ctx, body)) })
	case "publish":
		for _, body := range os.Args[3:] {
			for p.publish(ctx, [][]byte{[]byte(body)}) != nil {
				log.Print("retrying")
			}
		}
	default:
		main()
	}
}

func crashOnSuccess(err error) error {
	if err != nil {
		return err
	}
	_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	select {}
}

func TestConformance(t *testing.T) {
	for name, start := range map[string]func(*testing.T) broker{
		"RabbitMQ": startRabbitMQ, "Kafka": startKafka, "SQS": startSQS, "PubSub": startPubSub,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			testConformance(t, newFixture(t, start(t)))
		})
	}
}

func testConformance(t *testing.T, f *fixture) {
	const pending = `outbox_messages WHERE dispatched_at IS NULL AND attempts = 0`

	t.Log("the relay is killed between publish and commit")
	f.enqueue("first", 1)
	exampletest.WaitFor(t, "the crash", f.run("relay-and-crash", f.topic).Exited)
	require.Equal(t, 1, f.count(pending))

	t.Log("the broker restarts with that message; the consumer is killed between effect and acknowledgment")
	f.stop()
	f.start()
	exampletest.WaitFor(t, "the crash", f.run("consume-and-crash", f.subscription, f.provider).Exited)
	require.Equal(t, 1, f.count(`notifications`))
	relay, consumer := f.run("relay", f.topic), f.run("consume", f.subscription, f.provider)
	f.waitForRows(1, `operations WHERE replays >= 2`) // one redelivery, and one second publish

	t.Log("later messages overtake a slow one, whose consumer is killed while it holds the lease")
	f.enqueue("slow", 1)
	exampletest.WaitFor(t, "the slow call", f.slowCalled.Load)
	f.enqueue("fast", 5)
	f.waitForRows(f.expected-1, `notifications`)
	consumer.Kill()
	f.releaseSlow()
	f.setLease("1 hour") // so that even a late redelivery finds it held
	a, b := f.run("consume", f.subscription, f.provider), f.run("consume", f.subscription, f.provider)
	exampletest.WaitFor(t, "a redelivery", func() bool {
		return strings.Contains(a.Output()+b.Output(), once.ErrLeaseHeld.Error())
	})
	f.setLease("0")
	f.waitForRows(f.expected, `notifications`)

	t.Log("two consumers share the work")
	exampletest.WaitFor(t, "both consumers", func() bool {
		f.enqueue(fmt.Sprint("shared", f.expected), 10)
		f.waitForRows(f.expected, `notifications`)
		// Every message needs two attempts, and a broker that alternates gives one consumer all the second ones.
		return strings.Contains(a.Output(), "shared") && strings.Contains(b.Output(), "shared")
	})

	t.Log("they receive poison messages, and duplicates in opposite orders")
	poison := []string{
		"not JSON", `{"id":"nul","payload":"\u0000"}`, `{"id":"first-0","payload":"changed"}`,
		`{"id":"zone","created_at":"2026-01-01T00:00:00+24:00"}`,
	}
	args := append([]string{"publish", f.topic}, poison...)
	for _, id := range "aabbccddeeedcba" {
		args = append(args, fmt.Sprintf(`{"id":"%c","payload":{}}`, id))
	}
	f.expected += 5
	exampletest.WaitFor(t, "the publisher", f.run(args...).Exited)
	f.waitForRows(len(poison), `parked_messages`)
	f.waitForRows(f.expected, `notifications`)

	t.Log("the provider rejects a message, which stays stuck until an operator retries it")
	f.enqueue("rejected", 1)
	f.waitForRows(1, `once_operations WHERE state = 'stuck'`)
	exampletest.WaitFor(t, "every acknowledgment", f.drained)
	f.acceptAll.Store(true)
	require.NoError(t, newNotifier(f.pool, f.provider).retry(t.Context(), "rejected-0"))

	t.Log("the broker is down")
	f.stop()
	logged := len(relay.Output())
	f.enqueue("outage", 20)
	exampletest.WaitFor(t, "a failed publish", func() bool {
		return strings.Contains(relay.Output()[logged:], "outbox relay failed")
	})
	require.Equal(t, 20, f.count(pending+` AND subject_id LIKE 'outage%'`))
	f.start()

	f.waitForRows(0, pending)
	f.waitForRows(f.expected, `notifications`)
	exampletest.WaitFor(t, "every acknowledgment", f.drained)
	require.Equal(t, f.expected, f.count(`notifications`))
	require.Equal(t, f.expected, f.count(`(SELECT DISTINCT id FROM notifications) ids`))
	effects := 0
	for key := range f.sent.Range {
		_, accepted := f.accepted.Load(key)
		require.True(t, accepted, "the provider never accepted %s", key)
		effects++
	}
	require.Equal(t, f.expected, effects)
	t.Logf("%d messages, %d effects, %d poison messages parked", f.expected, effects, len(poison))
}

type fixture struct {
	broker
	t           *testing.T
	pool        *pgxpool.Pool
	provider    string
	sent        sync.Map // idempotency keys
	accepted    sync.Map // the provider applies one effect per idempotency key
	slowCalled  atomic.Bool
	releaseSlow func()      // until called, the provider does not respond to "slow" messages
	acceptAll   atomic.Bool // until set, the provider refuses "rejected" messages
	expected    int         // distinct valid messages so far
}

func newFixture(t *testing.T, b broker) *fixture {
	pool, databaseURL := exampletest.Database(t, schema)
	b.env = append(b.env, "RUN_COMMAND=1", "DATABASE_URL="+databaseURL)

	released, release := context.WithCancel(t.Context())
	f := &fixture{broker: b, t: t, pool: pool, releaseSlow: release}
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := r.Header.Get("Idempotency-Key")
		_, seen := f.sent.LoadOrStore(key, nil)
		switch body, _ := io.ReadAll(r.Body); {
		case strings.Contains(string(body), "slow") && released.Err() == nil:
			f.slowCalled.Store(true)
			<-released.Done()
		case strings.Contains(string(body), "rejected") && !f.acceptAll.Load():
			w.WriteHeader(http.StatusBadRequest)
		case !seen: // every message needs a retry
			w.WriteHeader(http.StatusBadGateway)
		default:
			f.accepted.Store(key, nil)
		}
	}))
	t.Cleanup(provider.Close)
	f.provider = provider.URL
	return f
}

func (f *fixture) run(args ...string) *exampletest.Process {
	return exampletest.Start(f.t, f.env, os.Args[0], args...)
}

func (f *fixture) enqueue(text string, n int) {
	for i := range n {
		require.NoError(f.t, enqueue(f.t.Context(), f.pool, fmt.Sprint(text, "-", i), text))
	}
	f.expected += n
}

// setLease sets the time left on the slow message's lease.
func (f *fixture) setLease(interval string) {
	_, err := f.pool.Exec(f.t.Context(),
		`UPDATE operations SET due_at = now() + $1::interval WHERE subject_id = 'slow-0'`, interval)
	require.NoError(f.t, err)
}

func (f *fixture) count(from string) (n int) {
	require.NoError(f.t, f.pool.QueryRow(f.t.Context(), `SELECT count(*) FROM `+from).Scan(&n))
	return n
}

func (f *fixture) waitForRows(n int, from string) {
	f.t.Helper()
	exampletest.WaitFor(f.t, fmt.Sprint(n, " ", from), func() bool { return f.count(from) == n })
}
