package actions_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/verify"
)

var (
	quiet = slog.New(slog.NewTextHandler(io.Discard, nil))
	ada   = auth.Actor{ID: "usr_ada", Name: "Ada", Role: auth.Operator}
	bob   = auth.Actor{ID: "usr_bob", Name: "Bob", Role: auth.Operator}
	vic   = auth.Actor{ID: "usr_vic", Name: "Vic", Role: auth.Viewer}
)

const account = "actions" // of the secret key sk_test_actions

// world is a shop on real PostgreSQL, HTTP and SMTP that moves only when told.
type world struct {
	t             *testing.T
	pool          *pgxpool.Pool
	orders        *orders.Store
	ops           *operations.Store
	relay         *outbox.Relay
	gateway       *payments.Gateway
	pay           *payments.Service
	refunds       *payments.Refunds
	holds         *payments.Holds
	send          *receipts.Service
	events        *payments.Events
	actions       *actions.Service
	stripe, inbox string // origins
}

func newWorld(t *testing.T, c actions.Config) *world {
	t.Helper()
	w := &world{t: t, pool: dbtest.New(t)}
	for _, who := range []auth.Actor{ada, bob, vic} {
		w.exec(`INSERT INTO users (id, email, name, role) VALUES ($1, $1 || '@example.com', $2, $3)`, who.ID, who.Name, who.Role)
	}
	w.orders = orders.NewStore(w.pool)
	require.NoError(t, w.orders.Seed(context.Background(), "usd"))
	w.ops = operations.NewStore(w.pool, operations.Options{Owner: "worker/1", TTL: time.Minute})
	inserter, err := jobs.NewInserter(w.pool, quiet)
	require.NoError(t, err)
	w.relay = outbox.NewRelay(w.pool, jobs.NewDispatcher(w.ops, inserter).Dispatch, 0, quiet)

	w.stripe = simtest.Stripe(t)

	var smtpAddr string
	w.inbox, smtpAddr = simtest.Inbox(t)

	w.gateway = payments.NewGateway(payments.GatewayConfig{SecretKey: "sk_test_" + account, BaseURL: w.stripe, Timeout: 5 * time.Second})
	w.pay = payments.NewService(w.ops, w.orders, w.gateway, payments.Policy{}, quiet)
	w.refunds = payments.NewRefunds(w.pool, w.ops, w.gateway, payments.Policy{}, quiet)
	w.holds = payments.NewHolds(w.pool, w.ops, w.orders, w.gateway, payments.Policy{}, quiet)
	w.events = payments.NewEvents(w.pool, w.ops, quiet)
	mailer, err := receipts.NewSMTP("smtp://"+smtpAddr, "Once <orders@once.example>")
	require.NoError(t, err)
	w.send = receipts.NewService(w.ops, w.orders, mailer, receipts.Config{ShopURL: "http://shop.example", From: "Once <orders@once.example>"}, quiet)
	w.actions = actions.NewService(w.pool, w.ops, w.orders, w.events, c, nil, quiet)
	return w
}

// place orders two mugs and lets the relay plan the charge.
func (w *world) place(method string) orders.Order {
	w.t.Helper()
	return w.placeWith(payments.Method{PaymentMethod: method, ShopURL: "http://shop.example"})
}

func (w *world) placeWith(m payments.Method) orders.Order {
	w.t.Helper()
	ctx := context.Background()
	payment, err := json.Marshal(m)
	require.NoError(w.t, err)
	var order orders.Order
	require.NoError(w.t, pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) (err error) {
		order, err = w.orders.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: payment})
		return err
	}))
	w.pass()
	return order
}

func (w *world) pass() {
	w.t.Helper()
	_, err := w.relay.RunOnce(context.Background())
	require.NoError(w.t, err)
}

// work does what a worker does with an operation, once.
func (w *world) work(op operations.Operation) {
	w.t.Helper()
	do := map[string]func(context.Context, operations.Key, operations.ClaimOptions) error{
		payments.ChargeKind: w.pay.Charge, payments.RefundKind: w.refunds.Refund, payments.ReturnKind: w.refunds.Return,
		payments.CaptureKind: w.holds.Capture, payments.VoidKind: w.holds.Void, payments.EventKind: func(ctx context.Context, key operations.Key, _ operations.ClaimOptions) error {
			return w.events.Apply(ctx, key)
		}}[op.Kind]
	if do == nil {
		do = w.send.Send // the kinds of letters
	}
	require.NoError(w.t, do(context.Background(), op.Key, operations.ClaimOptions{Source: operations.SourceQueue}))
}

// sweep sends round what is due and works it, as a worker process does.
func (w *world) sweep() {
	w.t.Helper()
	var due []operations.Overdue
	_, err := w.ops.Sweep(context.Background(), operations.Kinds{}, 0, 1000, func(_ context.Context, _ pgx.Tx, overdue []operations.Overdue) error {
		due = overdue
		return nil
	})
	require.NoError(w.t, err)
	for _, op := range due {
		w.work(op.Operation)
	}
}

// drain relays and works until nothing is pending.
func (w *world) drain() {
	w.t.Helper()
	for range 10 {
		w.pass()
		pending, err := w.ops.List(context.Background(), operations.Filter{State: operations.Pending, Limit: 1000})
		require.NoError(w.t, err)
		if len(pending) == 0 {
			return
		}
		for _, op := range pending {
			w.work(op)
		}
	}
	w.t.Fatal("there is always something pending")
}

func (w *world) paid() (orders.Order, operations.Operation) {
	w.t.Helper()
	order := w.place("pm_card_visa")
	w.drain()
	charge := w.operation(order, payments.ChargeKind)
	require.True(w.t, charge.Succeeded())
	return order, charge
}

// operation returns the newest operation of a kind that an order has.
func (w *world) operation(o orders.Order, kind string) (last operations.Operation) {
	w.t.Helper()
	all, err := w.ops.BySubject(context.Background(), orders.SubjectType, fmt.Sprint(o.ID))
	require.NoError(w.t, err)
	for _, op := range all {
		if op.Kind == kind {
			last = op
		}
	}
	require.NotEmpty(w.t, last.Key, "order %d has no %s", o.ID, kind)
	return last
}

func (w *world) op(key operations.Key) operations.Operation {
	w.t.Helper()
	op, err := w.ops.Get(context.Background(), key)
	require.NoError(w.t, err)
	return op
}

func (w *world) exec(sql string, args ...any) {
	w.t.Helper()
	_, err := w.pool.Exec(context.Background(), sql, args...)
	require.NoError(w.t, err)
}

func (w *world) count(sql string, args ...any) (n int) {
	w.t.Helper()
	require.NoError(w.t, w.pool.QueryRow(context.Background(), sql, args...).Scan(&n))
	return n
}

// fault arms a fault of the simulator for one endpoint.
func (w *world) fault(kind, endpoint string, count int) {
	w.t.Helper()
	body := fmt.Sprintf(`{"kind":%q,"count":%d,"match":{"endpoint":%q}}`, kind, count, endpoint)
	resp, err := http.Post(w.stripe+"/_sim/faults", "application/json", strings.NewReader(body))
	require.NoError(w.t, err)
	answer, err := io.ReadAll(resp.Body)
	require.NoError(w.t, err)
	require.NoError(w.t, resp.Body.Close())
	require.Less(w.t, resp.StatusCode, 300, string(answer))
}

// may returns an action as it stands now for somebody.
func (w *world) may(key operations.Key, name actions.Name, who auth.Actor) actions.Action {
	w.t.Helper()
	all, err := w.actions.Safe(context.Background(), w.op(key), who)
	require.NoError(w.t, err)
	a, ok := actions.Find(all, name)
	require.True(w.t, ok, "%s is not offered: %+v", name, all)
	return a
}

func ask(name actions.Name, key operations.Key, who auth.Actor) actions.Request {
	return actions.Request{ID: actions.NewID(), Name: name, Key: key, Actor: who, Reason: "ticket 4711", Sure: true}
}

func (w *world) do(r actions.Request) actions.Result {
	w.t.Helper()
	res, err := w.actions.Perform(context.Background(), r)
	require.NoError(w.t, err)
	return res
}

// entries returns the audit log, oldest first.
func (w *world) entries() []audit.Entry {
	w.t.Helper()
	all, err := audit.List(context.Background(), w.pool, audit.Filter{Limit: 1000})
	require.NoError(w.t, err)
	for i, j := 0, len(all)-1; i < j; i, j = i+1, j-1 {
		all[i], all[j] = all[j], all[i]
	}
	return all
}

// requireMovedOnce ends a test: money moved once, whatever was done.
func (w *world) requireMovedOnce() {
	w.t.Helper()
	report, err := verify.Run(context.Background(), verify.Sources{Pool: w.pool, Provider: w.gateway,
		Simulator: verify.Simulator{URL: w.stripe, Account: account}, InboxURL: w.inbox})
	require.NoError(w.t, err)
	require.NoError(w.t, report.Err())
}
