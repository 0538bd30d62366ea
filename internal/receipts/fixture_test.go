package receipts_test

import (
	"context"
	"fmt"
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
	"shop/internal/platform/installation"
	"shop/internal/platform/mail"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

const from = "Once <orders@once.example>"

var ctx = context.Background()

// fixture has a $36 order by ada@example.com whose receipt is planned. It sends over SMTP by default.
type fixture struct {
	t         *testing.T
	pool      *pgxpool.Pool
	ops       *once.Client
	orders    *orders.Store
	inst      installation.Installation
	inbox     string
	transport mail.Transport
	config    receipts.Config
	order     orders.Order
	receipt   once.Key
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	pool := dbtest.New(t)
	inbox, addr := simtest.Inbox(t)
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + addr, From: from})
	require.NoError(t, err)
	inst, err := installation.Load(ctx, pool)
	require.NoError(t, err)
	f := &fixture{
		t: t, pool: pool, inst: inst, inbox: inbox, transport: transport, orders: orders.NewStore(pool),
		ops: once.NewClient(pool, &once.Config{LeaseTTL: time.Hour, Hooks: fault.Hooks}),
	}
	require.NoError(t, f.orders.Seed(ctx, "usd"))
	f.order, f.receipt = f.place("ada@example.com")
	return f
}

func (f *fixture) useResend() *fixture {
	var err error
	f.transport, err = mail.NewResend("re_test", f.inbox, from)
	require.NoError(f.t, err)
	return f
}

func eachTransport(t *testing.T, test func(*testing.T, *fixture)) {
	t.Parallel()
	t.Run("smtp", func(t *testing.T) { test(t, newFixture(t)) })
	t.Run("resend", func(t *testing.T) { test(t, newFixture(t).useResend()) })
}

// place creates an order whose public ID depends only on email, and plans its receipt.
func (f *fixture) place(email string) (order orders.Order, receipt once.Key) {
	require.NoError(f.t, postgres.InTx(ctx, f.pool, func(tx pgx.Tx) (err error) {
		order, err = f.orders.Place(ctx, tx, orders.Request{
			PublicID: f.inst.DeriveID("ord", email), Buyer: orders.Buyer{Email: email, Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: []byte(`{}`),
		})
		return err
	}))
	payload := fmt.Appendf(nil, `{"order_id":%d,"public_id":%q}`, order.ID, order.PublicID)
	return order, f.plan(receipts.PaymentRequestFor(payload))
}

func (f *fixture) plan(request once.Request, err error) once.Key {
	require.NoError(f.t, err)
	var results []once.Enqueued
	require.NoError(f.t, postgres.InTx(ctx, f.pool, func(tx pgx.Tx) error {
		results, err = f.ops.EnqueueManyTx(ctx, tx, request)
		return err
	}))
	require.NoError(f.t, results[0].Err)
	return results[0].Key
}

func (f *fixture) service() *receipts.Service {
	return receipts.NewService(f.pool, f.orders, receipts.NewSender(f.transport, from, f.inst), f.config)
}

// worker returns a client that sends with the fixture's current transport and configuration.
func (f *fixture) worker() *once.Client {
	client := once.NewClient(f.pool, new(f.ops.Config()))
	f.service().Register(client)
	return client
}

const makeOverdue = `UPDATE operations SET due_at = '2000-01-01' WHERE due_at IS NOT NULL`

// do ends any wait or lease and makes one attempt.
func (f *fixture) do(ctx context.Context, key once.Key) (once.Operation, error) {
	f.exec(makeOverdue)
	return f.worker().Run(ctx, key, nil)
}

// send retries an email until it is done or stuck.
func (f *fixture) send(key once.Key) once.Operation {
	f.t.Helper()
	for {
		op, err := f.do(ctx, key)
		require.NoError(f.t, err)
		if op.State != once.Waiting {
			return op
		}
		require.Less(f.t, op.Claims, int64(100))
	}
}

// crash claims the receipt and abandons the lease.
func (f *fixture) crash() {
	f.exec(makeOverdue)
	_, err := f.ops.Claim(ctx, f.receipt, nil)
	require.NoError(f.t, err)
}

func (f *fixture) retry(op once.Operation) {
	var consent *onceadmin.Consent
	if op.Reason == receipts.ReasonPossiblyDelivered {
		now, err := postgres.Now(ctx, f.pool)
		require.NoError(f.t, err)
		consent = &onceadmin.Consent{By: "ada", Token: onceadmin.Available(op, now).Retry.ConsentToken}
	}
	require.NoError(f.t, onceadmin.NewCommands(f.pool).Retry(ctx, op, consent))
}

func (f *fixture) fail(kind string, count int) { simtest.MailFault(f.t, f.inbox, kind, count) }

func (f *fixture) emails() []simtest.Email { return simtest.Emails(f.t, f.inbox, f.order.Email) }

func (f *fixture) records() []receipts.Sent {
	sent, err := receipts.NewReader(f.pool).List(ctx, receipts.ListFilter{Limit: 100})
	require.NoError(f.t, err)
	return sent
}

func (f *fixture) exec(sql string) {
	_, err := f.pool.Exec(ctx, sql)
	require.NoError(f.t, err)
}
