// Package paymentstest provides a test fixture for the payments packages: a service with its own PostgreSQL database
// and Stripe simulator. No relay or worker runs, so a test decides when each operation is delivered.
package paymentstest

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// Test cards.
const (
	Visa         = "pm_card_visa"
	Declined     = "pm_card_visa_chargeDeclined"
	ThreeDSecure = "pm_card_threeDSecure2Required"
)

// Fixture is one installation of the shop. Its methods fail the test on unexpected errors.
type Fixture struct {
	T            *testing.T
	Pool         *pgxpool.Pool
	Installation installation.Installation
	Ops          *once.Client
	Orders       *orders.Store
	Gateway      *stripe.Gateway
	Service      *payments.Service
	StripeURL    string
	Log          *slog.Logger
	Logs         bytes.Buffer // the output of Log

}

// New returns a Fixture with a catalog in US dollars.
func New(t *testing.T) *Fixture {
	t.Helper()
	return NewWithPool(t, dbtest.New(t))
}

// NewWithPool is like New, for a database that several tests use in turn.
func NewWithPool(t *testing.T, pool *pgxpool.Pool) *Fixture {
	t.Helper()
	f := &Fixture{T: t, Pool: pool, StripeURL: simtest.Stripe(t)}
	f.Log = slog.New(slog.NewTextHandler(&f.Logs, nil))
	f.Ops = once.NewClient(f.Pool, &once.Config{
		Owner: "worker/1", LeaseTTL: time.Minute, Logger: f.Log,
		Hooks: fault.Hooks,
	})
	f.Orders = orders.NewStore(f.Pool)
	require.NoError(t, f.Orders.Seed(t.Context(), "usd"))

	var err error
	f.Installation, err = installation.Load(t.Context(), f.Pool)
	require.NoError(t, err)
	f.Service = new(payments.Service)
	f.Configure(stripe.Config{})
	f.Service.Register(f.Ops)
	f.Events().Register(f.Ops)
	return f
}

// InTx runs fn in a transaction.
func (f *Fixture) InTx(fn func(tx pgx.Tx) error) {
	f.T.Helper()
	require.NoError(f.T, postgres.InTx(f.T.Context(), f.Pool, fn))
}

// Exec runs a statement.
func (f *Fixture) Exec(sql string, args ...any) {
	f.T.Helper()
	_, err := f.Pool.Exec(f.T.Context(), sql, args...)
	require.NoError(f.T, err)
}

// Count returns the integer that a query selects.
func (f *Fixture) Count(sql string, args ...any) (n int) {
	f.T.Helper()
	require.NoError(f.T, f.Pool.QueryRow(f.T.Context(), sql, args...).Scan(&n))
	return n
}

// Messages returns the number of outbox messages with a topic.
func (f *Fixture) Messages(topic outbox.Topic) int {
	f.T.Helper()
	return f.Count(`SELECT count(*) FROM outbox_messages WHERE topic = $1`, topic)
}

// Advance moves the clocks of the database and the simulator forward.
func (f *Fixture) Advance(d time.Duration) {
	f.T.Helper()
	require.NoError(f.T, postgres.MakeClockMovable(f.T.Context(), f.Pool))
	require.NoError(f.T, postgres.MoveClock(f.T.Context(), f.Pool, d))
	f.Sim(http.MethodPost, "/_sim/clock", map[string]any{"advance": d.String()}, nil)
}

// Backup copies the order and payment tables, once per test. The returned function restores them, and rewinds the
// order numbers. The simulator keeps its state.
func (f *Fixture) Backup() (restore func()) {
	f.T.Helper()
	var save, remove, load string
	for _, table := range []string{
		"operations", "operation_events", "outbox_messages", "orders", "order_lines", "payments",
		"charges", "captures", "refunds", "disputes", "settlements", "payment_reviews",
		"unclaimed_intents", "orphan_disputes", "reconciliation_cursors", "once_stripe_intents", "once_stripe_scans",
		"once_stripe_cursors",
	} {
		save += "CREATE TABLE backup_" + table + " AS TABLE " + table + ";"
		remove = "DELETE FROM " + table + ";" + remove
		load += "INSERT INTO " + table + " OVERRIDING SYSTEM VALUE TABLE backup_" + table + ";"
	}
	f.Exec(save)
	return func() { f.Exec(remove + load + `SELECT setval('orders_id_seq', coalesce(max(id), 1000)) FROM orders`) }
}

// Place places an order of $36.00 and plans its charge.
func (f *Fixture) Place(card string) (orders.Order, once.Key) {
	f.T.Helper()
	return f.PlaceWith("", payments.Method{PaymentMethod: card, ShopURL: "http://shop.example"})
}

// PlaceWith is Place with a given method and, if not empty, public ID.
func (f *Fixture) PlaceWith(publicID string, m payments.Method) (order orders.Order, key once.Key) {
	f.T.Helper()
	ctx := f.T.Context()
	payment, err := json.Marshal(m)
	require.NoError(f.T, err)
	f.InTx(func(tx pgx.Tx) error {
		order, err = f.Orders.Place(ctx, tx, orders.Request{
			PublicID: cmp.Or(publicID, "ord_"+orders.NewToken()),
			Buyer:    orders.Buyer{Email: "ada@example.com", Name: "Ada"},
			Lines:    []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}},
			Payment:  payment,
		})
		require.NoError(f.T, err)
		messages, err := outbox.NewQueries(tx).BySubject(ctx, orders.SubjectType, order.SubjectID())
		require.NoError(f.T, err)
		request, err := payments.ChargeRequestFor(messages[0].Payload)
		require.NoError(f.T, err)
		results, err := f.Ops.EnqueueManyTx(ctx, tx, request)
		require.NoError(f.T, err)
		require.NoError(f.T, results[0].Err)
		return payments.InsertFirstAttempts(ctx, tx, []outbox.Message{messages[0].Message})
	})
	return order, payments.InitialChargeKey(order.PublicID, 1)
}

// Paid returns a paid order of $36.00.
func (f *Fixture) Paid() orders.Order {
	f.T.Helper()
	order, key := f.Place(Visa)
	f.Succeed(key)
	return f.Order(order)
}

// Authorized returns an order of $36.00 with an open authorization.
func (f *Fixture) Authorized() orders.Order {
	f.T.Helper()
	order, key := f.PlaceWith("", payments.Method{PaymentMethod: Visa, Capture: payments.CaptureManual})
	f.Succeed(key)
	require.Equal(f.T, orders.Authorized, f.Order(order).State)
	return f.Order(order)
}

// Order reloads an order.
func (f *Fixture) Order(order orders.Order) orders.Order {
	f.T.Helper()
	order, err := orders.Get(f.T.Context(), f.Pool, order.ID)
	require.NoError(f.T, err)
	return order
}

// Op reads an operation.
func (f *Fixture) Op(key once.Key) once.Operation {
	f.T.Helper()
	op, err := f.Ops.Get(f.T.Context(), key)
	require.NoError(f.T, err)
	return op
}

// Params returns the parameters of a charge.
func (f *Fixture) Params(key once.Key) (p payments.ChargeParams) {
	f.T.Helper()
	require.NoError(f.T, json.Unmarshal(f.Op(key).Params, &p))
	return p
}

// IntentID returns the PaymentIntent ID of the latest attempt at an order's initial charge.
func (f *Fixture) IntentID(order orders.Order) string {
	f.T.Helper()
	last, _, err := payments.LastCharge(f.T.Context(), f.Pool, order.ID)
	require.NoError(f.T, err)
	return last.PaymentIntent
}

// Run delivers an operation once, even if it is not due yet.
func (f *Fixture) Run(key once.Key) once.Operation {
	f.T.Helper()
	op, err := f.Ops.Run(f.T.Context(), key, &once.RunOptions{Early: true})
	require.NoError(f.T, err)
	return op
}

// Succeed is Run for an operation that must succeed.
func (f *Fixture) Succeed(key once.Key) once.Operation {
	f.T.Helper()
	op := f.Run(key)
	require.True(f.T, op.Succeeded(), "%s is %s %s: %s", op.Kind, op.State, op.Outcome, op.Error)
	return op
}

// Retry retries a stuck operation as an operator would, and runs it.
func (f *Fixture) Retry(key once.Key) once.Operation {
	f.T.Helper()
	require.NoError(f.T, onceadmin.NewCommands(f.Pool).Retry(f.T.Context(), f.Op(key), nil))
	return f.Run(key)
}

// Abandon requests an operation's cancellation as an operator would, and runs it.
func (f *Fixture) Abandon(key once.Key) once.Operation {
	f.T.Helper()
	op := f.Op(key)
	f.InTx(func(tx pgx.Tx) error { return onceadmin.NewCommands(tx).Abandon(f.T.Context(), op, nil) })
	return f.Run(key)
}

// Submit calls a function such as payments.RequestRefund in its own transaction.
func Submit[R, T any](
	f *Fixture, request func(context.Context, pgx.Tx, *once.Client, R) (T, bool, error), r R,
) (result T, duplicate bool, err error) {
	err = postgres.InTx(f.T.Context(), f.Pool, func(tx pgx.Tx) (err error) {
		result, duplicate, err = request(f.T.Context(), tx, f.Ops, r)
		return err
	})
	return result, duplicate, err
}

// RequestRetry starts the attempt after failedAttempt.
func (f *Fixture) RequestRetry(order orders.Order, failedAttempt int, card string) once.Key {
	f.T.Helper()
	f.InTx(func(tx pgx.Tx) error {
		method := payments.Method{PaymentMethod: card}
		started, err := payments.RequestRetry(f.T.Context(), tx, f.Ops, f.Orders, order, failedAttempt, method)
		require.True(f.T, started, err)
		return err
	})
	return payments.InitialChargeKey(order.PublicID, failedAttempt+1)
}

// RequestCharge requests an additional charge.
func (f *Fixture) RequestCharge(order orders.Order, id string, p payments.Purpose, amount int64) once.Key {
	f.T.Helper()
	charge, _, err := Submit(f, payments.RequestAdditionalCharge, payments.ChargeRequest{
		ID: id, OrderID: order.ID, Purpose: p, Amount: amount, Actor: "ada",
		Method: payments.Method{PaymentMethod: Visa},
	})
	require.NoError(f.T, err)
	return charge.OpKey
}

// RequestRefund requests a refund.
func (f *Fixture) RequestRefund(order orders.Order, id string, amount int64) once.Key {
	f.T.Helper()
	refund, _, err := Submit(f, payments.RequestRefund,
		payments.RefundRequest{ID: id, OrderID: order.ID, Amount: amount, Reason: "damaged", Actor: "ada"})
	require.NoError(f.T, err)
	return refund.OpKey
}

// RequestCapture requests a capture.
func (f *Fixture) RequestCapture(order orders.Order, id string, amount int64) once.Key {
	f.T.Helper()
	capture, _, err := Submit(f, payments.RequestCapture,
		payments.CaptureRequest{ID: id, OrderID: order.ID, Amount: amount, Reason: "shipped", Actor: "ada"})
	require.NoError(f.T, err)
	return capture.OpKey
}

// RequestVoid requests a void.
func (f *Fixture) RequestVoid(order orders.Order, id string) once.Key {
	f.T.Helper()
	void, _, err := Submit(f, payments.RequestVoid,
		payments.VoidRequest{ID: id, OrderID: order.ID, Reason: "out of stock", Actor: "ada"})
	require.NoError(f.T, err)
	return void.OpKey
}

// RequestShipment requests a shipment as an operator would.
func (f *Fixture) RequestShipment(order orders.Order) once.Key {
	f.T.Helper()
	_, _, err := Submit(f, payments.RequestShipment,
		payments.ShipmentRequest{OrderID: order.ID, Actor: "ada", Source: opstore.SourceHTTP, AcceptDoubts: true})
	require.NoError(f.T, err)
	return payments.ShipmentKey(order.PublicID)
}
