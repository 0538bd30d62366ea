package verify_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/webhooks"
)

// message names the newest message of a topic about an order, as a report does.
func (w *world) message(o orders.Order, topic outbox.Topic) string {
	w.t.Helper()
	var id int64
	require.NoError(w.t, w.pool.QueryRow(context.Background(), `SELECT max(id) FROM outbox_messages WHERE topic = $1 AND subject_id = $2`, topic, fmt.Sprint(o.ID)).Scan(&id))
	return fmt.Sprintf("message %d", id)
}

func TestI4_TheReceiptOfATipThatWasNeverPlanned(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	w.tip(order, 300)
	s := w.sources()
	require.NoError(t, w.run(s).Err())
	s.InboxURL = "" // it has the letter, whose operation is about to go
	w.exec(`DELETE FROM receipts WHERE kind = 'charge'`)
	w.exec(`DELETE FROM operations WHERE kind = 'charge-receipt'`)
	w.requireBroken(s, "I4", w.message(order, payments.TopicCharged))
}

// Nobody is told of a refund or a tip whose message was never written.
func TestI4_AnEndThatWasNeverTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, _ := w.refunded()
	w.tip(order, 300)
	w.exec(`DELETE FROM outbox_messages WHERE topic = 'refund.succeeded'`)
	broken := w.requireBroken(w.sources(), "I4", name(order))
	require.Contains(t, broken.Violations[0].Detail, "refund rfd_1 has ended")
	w.exec(`DELETE FROM outbox_messages WHERE topic = 'charge.succeeded'`)
	w.requireBroken(w.sources(), "I4", name(order), name(order))
	w.exec(`UPDATE refunds SET finalized_at = finalized_at - interval '30 days'`)
	w.exec(`UPDATE additional_charges SET finalized_at = finalized_at - interval '30 days'`)
	require.NoError(t, w.run(w.sources()).Err(), "old messages are deleted")
}

// tellMerchants writes the events of all messages, as the dispatcher of a shop does.
func (w *world) tellMerchants() {
	w.t.Helper()
	ctx := context.Background()
	require.NoError(w.t, pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, `SELECT id, topic, subject_type, subject_id, payload, created_at, attempts FROM outbox_messages ORDER BY id`)
		messages, err := pgx.CollectRows(rows, pgx.RowToStructByName[outbox.Message])
		if err != nil {
			return err
		}
		_, err = webhooks.Publish(ctx, tx, messages)
		return err
	}))
}

// The merchant of this order does not know that it is paid, and never sends it.
func TestI4_AMerchantWhoIsNotTold(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.paid()
	w.tellMerchants()
	order := w.paid()
	w.tellMerchants()
	require.NoError(t, w.run(w.sources()).Err())
	w.exec(`DELETE FROM merchant_events WHERE type = 'order.paid' AND order_id = $1`, order.ID)
	broken := w.requireBroken(w.sources(), "I4", w.message(order, orders.TopicPaid))
	require.Contains(t, broken.Violations[0].Detail, "no event for the merchant")
	w.exec(`DELETE FROM merchant_events`)
	require.NoError(t, w.run(w.sources()).Err(), "what was before the first event was told to nobody")
}

func TestI4_ADisputeThatWasNeverRead(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	require.NoError(t, pgx.BeginFunc(context.Background(), w.pool, func(tx pgx.Tx) error {
		return outbox.Append(context.Background(), tx, payments.TopicDisputeSeen, orders.SubjectType, fmt.Sprint(order.ID),
			payments.DisputeSeen{Dispute: "du_1", PaymentIntent: *w.operation(order, payments.ChargeKind).ProviderRef})
	}))
	w.pass()
	seen := w.message(order, payments.TopicDisputeSeen)
	report := w.run(w.sources())
	require.NoError(t, report.Err(), "the provider may be down")
	require.Equal(t, []string{seen}, unsettled(result(t, report, "I4")))
	w.exec(`UPDATE outbox_messages SET dispatched_at = dispatched_at - interval '25 hours' WHERE topic = 'dispute.seen'`)
	broken := w.requireBroken(w.sources(), "I4", seen)
	require.Contains(t, broken.Violations[0].Detail, "dispute du_1 of "+name(order))
}
