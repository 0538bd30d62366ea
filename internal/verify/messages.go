package verify

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// checkMessages is I4. A message that is pending has not been lost, however
// often it could not be dispatched. One that was dispatched long ago has been
// deleted; the operation to which it led is then the proof that it arrived. A fact
// about which no message was ever written is lost as well.
func checkMessages(ctx context.Context, l *look, r *Result) error {
	if err := l.count(ctx, r, `SELECT count(*) FROM orders WHERE placed_at >= @since`); err != nil {
		return err
	}
	if err := l.tally(ctx, r, `
		SELECT 'order ' || o.id, format('it is %s, and there is neither a message %s about it nor a %s operation', o.state, t.topic, t.kind), false
		FROM orders o CROSS JOIN (VALUES (@placed::text, @charge::text), (@paid::text, @receipt::text)) AS t (topic, kind)
		WHERE o.placed_at >= @since AND (t.topic = @placed OR o.state = 'paid')
		  AND NOT EXISTS (SELECT FROM outbox_messages m WHERE m.topic = t.topic AND m.subject_type = 'order' AND m.subject_id = o.id::text)
		  AND NOT EXISTS (SELECT FROM operations c WHERE c.kind = t.kind AND c.subject_type = 'order' AND c.subject_id = o.id::text)
		ORDER BY o.id`); err != nil {
		return err
	}
	if err := l.tally(ctx, r, `
		WITH asked AS (
			SELECT 'refund' AS what, public_id, order_id, op_key, @refund_requested AS topic, 'refund_id' AS member FROM refunds WHERE op_key IS NOT NULL AND created_at >= @since
			UNION ALL
			SELECT action, public_id, order_id, op_key, CASE action WHEN 'void' THEN @void_requested ELSE @capture_requested END, 'id' FROM captures WHERE op_key IS NOT NULL AND created_at >= @since
			UNION ALL
			SELECT 'charge', public_id, order_id, op_key, @charge_requested, 'id' FROM additional_charges WHERE created_at >= @since
		)
		SELECT 'order ' || a.order_id, format('%s %s was asked for, and there is neither a message about it nor operation %s', a.what, a.public_id, a.op_key), false
		FROM asked a
		WHERE NOT EXISTS (SELECT FROM operations c WHERE c.op_key = a.op_key)
		  AND NOT EXISTS (SELECT FROM outbox_messages m WHERE m.topic = a.topic AND m.subject_type = 'order'
		                  AND m.subject_id = a.order_id::text AND m.payload ->> a.member = a.public_id)
		ORDER BY a.what, a.public_id`); err != nil {
		return err
	}
	for _, sql := range []string{toldNobody, toldNoMerchant, disputesUnread} {
		if err := l.tally(ctx, r, sql); err != nil {
			return err
		}
	}
	for after := int64(0); ; {
		page, err := l.dispatchedAfter(ctx, after)
		if err != nil || len(page) == 0 {
			return err
		}
		if err := l.followMessages(ctx, r, page); err != nil {
			return err
		}
		after = page[len(page)-1].ID
	}
}

// page is how many of our rows are in memory at a time.
const page = 1000

type dispatched struct {
	ID      int64
	Topic   outbox.Topic
	Payload []byte
}

func (l *look) dispatchedAfter(ctx context.Context, id int64) ([]dispatched, error) {
	rows, _ := l.tx.Query(ctx, `SELECT id, topic, payload FROM outbox_messages
		WHERE id > $1 AND dispatched_at >= $3 ORDER BY id LIMIT $2`, id, page, l.Since)
	return pgx.CollectRows(rows, pgx.RowToStructByPos[dispatched])
}

// followMessages looks whether what the messages lead to is there.
func (l *look) followMessages(ctx context.Context, r *Result, messages []dispatched) error {
	leads := make(map[int64]operations.Key, len(messages))
	keys := make([]string, 0, len(messages))
	for _, m := range messages {
		key, err := leadsTo(m)
		if err != nil {
			r.add(Violation{Subject: fmt.Sprintf("message %d", m.ID), Detail: err.Error()}, false)
		}
		if key != "" {
			leads[m.ID] = key
			keys = append(keys, string(key))
		}
	}
	r.Checked += int64(len(messages))
	rows, _ := l.tx.Query(ctx, `SELECT op_key FROM operations WHERE op_key = ANY($1)`, keys)
	found, err := pgx.CollectRows(rows, pgx.RowTo[operations.Key])
	if err != nil {
		return err
	}
	here := make(map[operations.Key]bool, len(found))
	for _, key := range found {
		here[key] = true
	}
	for _, m := range messages {
		if key := leads[m.ID]; key != "" && !here[key] {
			r.add(Violation{Subject: fmt.Sprintf("message %d", m.ID),
				Detail: fmt.Sprintf("it was dispatched as %s, and operation %s, to which it leads, is not here", m.Topic, key)}, false)
		}
	}
	return nil
}

// leadsTo is the operation that a message asks for, derived again from what it
// says; none when its topic asks for nothing. That a webhook is to be sent again is
// planned with its message, and forgotten after a month.
func leadsTo(m dispatched) (operations.Key, error) {
	switch m.Topic {
	case orders.TopicPlaced:
		in, err := payments.ChargeIntent(m.Payload)
		return in.Key, err
	case payments.TopicRetry:
		in, err := payments.RetryIntent(m.Payload)
		return in.Key, err
	case payments.TopicChargeRequested:
		in, err := payments.FurtherIntent(m.Payload)
		return in.Key, err
	case payments.TopicCaptureRequested:
		in, err := payments.CaptureIntent(m.Payload)
		return in.Key, err
	case payments.TopicVoidRequested:
		in, err := payments.VoidIntent(m.Payload)
		return in.Key, err
	case payments.TopicRefundRequested:
		in, err := payments.RefundIntent(m.Payload)
		return in.Key, err
	case orders.TopicPaid:
		in, err := receipts.Intent(m.Payload)
		return in.Key, err
	case payments.TopicRefunded:
		in, _, err := receipts.RefundIntent(m.Payload)
		return in.Key, err
	case payments.TopicCharged:
		in, _, err := receipts.ChargeIntent(m.Payload)
		return in.Key, err
	case payments.TopicRefundFailed:
		in, _, err := receipts.FailureIntent(m.Payload)
		return in.Key, err
	case webhooks.TopicDisabled:
		in, err := webhooks.NoticeIntent(m.Payload)
		return in.Key, err
	}
	var other struct {
		OpKey operations.Key `json:"op_key"`
	}
	if err := json.Unmarshal(m.Payload, &other); err != nil {
		return "", fmt.Errorf("reading a %s message: %w", m.Topic, err)
	}
	return other.OpKey, nil
}
