package guide

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
)

type order struct {
	ID, Email, Card string
	Shares          map[string]int64 // cents, by seller
}

type share struct {
	Order, Seller string
	Amount        int64
}

var (
	checkout = once.NewKind[order, any]("checkout", func(o order) once.ID { return once.ID{"order": o.ID} })
	payShare = once.NewKind[share, any]("share", func(s share) once.ID {
		return once.ID{"order": s.Order, "seller": s.Seller}
	})
)

// market is made of the recipes in the guide's "Several steps".
type market struct {
	ops      *once.Client
	payments *oncestripe.Client
}

func (s market) checkout(ctx context.Context, op *once.Op, o order) (any, error) {
	payment := oncestripe.Payment{
		ID: o.ID, Amount: 900, Currency: "usd", PaymentMethod: o.Card, Since: op.CreatedAt,
		ReturnURL: "https://example.com",
	}

	due := &once.Options{RunAt: op.CreatedAt}
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		for seller, amount := range o.Shares {
			if _, err := payShare.EnqueueTx(ctx, s.ops, tx, share{o.ID, seller, amount}, due); err != nil {
				return err
			}
		}
		return nil
	})

	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `UPDATE orders SET paid_at = now() WHERE id = $1 AND paid_at IS NULL`, o.ID)
		return err
	})

	op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
		n := notice{ID: "failed " + string(op.Key), To: o.Email, Text: "Your payment has failed"}
		_, err := notify.EnqueueTx(ctx, s.ops, tx, n, nil)
		return err
	})
	_, err := s.payments.Charge(ctx, op, payment)
	if wait, ok := errors.AsType[*once.SnoozeError](err); ok && wait.Reason == oncestripe.ReasonRequiresAction {
		n := notice{ID: "confirm " + string(op.Key), To: o.Email, Text: "Please confirm your payment"}
		if _, err := notify.Enqueue(ctx, s.ops, n, nil); err != nil { // a later run finds it enqueued
			return nil, err
		}
	}
	return nil, err
}

// startCheckout enqueues the payment of an order with three sellers. It then lets two hours pass, so that a notice
// would be dropped if it were dated from the payment.
func (f *fixture) startCheckout(card string) once.Key {
	f.Exec(`CREATE TABLE orders AS SELECT 'ord_1' AS id, NULL::timestamptz AS paid_at`)
	o := order{ID: "ord_1", Card: card, Shares: map[string]int64{"ada": 100, "bob": 200, "eve": 300}}
	key, err := checkout.Enqueue(f.t.Context(), f.ops, o, nil)
	require.NoError(f.t, err)
	f.Advance(2 * time.Hour)
	return key
}

func TestCheckout_SendsANoticeAfterADecline(t *testing.T) {
	f := newFixture(t)
	f.startCheckout("pm_card_visa_chargeDeclined")
	backup := f.Backup()
	f.Drain()
	require.Equal(t, []string{"Your payment has failed"}, f.sent)
	require.Empty(t, f.alerts())

	f.Advance(2 * time.Hour)
	f.Restore(backup)
	f.Drain()
	require.Len(t, f.sent, 2, "a restore repeats the notice, even after its hour")
}

func TestCheckout_SendsANoticeDuring3DSecureAndThenPaysEachShare(t *testing.T) {
	f := newFixture(t)
	var paid []string
	payShare.Handle(f.ops, func(_ context.Context, _ *once.Op, s share) (any, error) {
		if s.Seller == "bob" {
			return nil, once.Decline(errors.New("the account is closed"))
		}
		paid = append(paid, s.Seller)
		return nil, nil
	})
	key := f.startCheckout("pm_card_threeDSecure2Required")
	f.sweep()
	waiting, err := f.ops.Run(t.Context(), key, &once.RunOptions{Early: true})
	require.NoError(t, err)
	f.sweep()
	require.Equal(t, []string{"Please confirm your payment"}, f.sent)

	f.sim.Approve(waiting.ProviderRef)
	byWebhook := f.Now().Add(-time.Minute).Truncate(time.Second)
	f.Exec(`UPDATE orders SET paid_at = $1`, byWebhook)
	require.NoError(t, f.ops.Wake(t.Context(), key))
	f.Drain()
	require.ElementsMatch(t, []string{"ada", "eve"}, paid)
	require.Empty(t, f.alerts())
	var paidAt time.Time
	require.NoError(t, f.Pool.QueryRow(t.Context(), `SELECT paid_at FROM orders`).Scan(&paidAt))
	require.True(t, paidAt.Equal(byWebhook))
}
