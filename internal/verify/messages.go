package verify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/outbox"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
)

var messagesCheck = check{
	Invariant: Invariant{NoLostMessages, "No lost messages",
		"Every change has an outbox message that is pending or has produced its operation and merchant event."},
	count: `
		SELECT (SELECT count(*) FROM orders WHERE placed_at >= @since)
			+ (SELECT count(*) FROM outbox_messages WHERE dispatched_at >= @since)`,
	queries: []string{
		ordersWithoutMessage, requestsWithoutOperation, resultsWithoutMessage, messagesWithoutEvent, unsyncedDisputes,
	},
	extra: (*snapshot).checkDispatched,
}

// ordersWithoutMessage accepts the operation as proof of a message that has been purged.
const ordersWithoutMessage = `
	SELECT 'order ' || o.id, format('%s, but has no %s message and no %s operation', o.state, t.topic, t.kind), false
	FROM orders o, (
		VALUES (@placed::text, @charge::text, NULL), (@paid, @email, 'paid'),
			(@authorized, @email, 'authorized'), (@canceled, @email, 'canceled')
	) AS t (topic, kind, state)
	WHERE o.placed_at >= @since AND (t.topic = @placed OR o.state = t.state)
		AND NOT EXISTS (
			SELECT FROM outbox_messages WHERE topic = t.topic AND subject_type = 'order' AND subject_id = o.id::text
		)
		AND NOT EXISTS (
			SELECT FROM operations
			WHERE kind = t.kind AND subject_type = 'order' AND subject_id = o.id::text
				AND (kind <> @email OR identity ->> 'template' = t.state)
		)`

const requestsWithoutOperation = `
	SELECT 'order ' || order_id, format('%s was requested, but operation %s does not exist', public_id, op_key), false
	FROM (
		SELECT public_id, order_id, op_key, created_at FROM refunds
		UNION ALL
		SELECT public_id, order_id, op_key, created_at FROM captures
		UNION ALL
		SELECT public_id, order_id, op_key, created_at FROM charges
	) r
	WHERE created_at >= @since AND op_key IS NOT NULL AND NOT EXISTS (SELECT FROM operations WHERE op_key = r.op_key)`

const resultsWithoutMessage = `
	SELECT 'order ' || order_id, format('%s has no %s message', public_id, topic), false
	FROM (
		SELECT public_id, order_id, finalized_at, @refunded, 'refund_id' FROM refunds WHERE state = 'succeeded'
		UNION ALL
		SELECT public_id, order_id, reversed_at, @refund_failed, 'refund_id' FROM refunds
		UNION ALL
		SELECT public_id, order_id, finalized_at, @charged, 'id'
		FROM charges
		WHERE purpose <> 'order' AND state = 'succeeded'
	) r (public_id, order_id, at, topic, field)
	WHERE at >= @since AND at >= @retained AND NOT EXISTS (
		SELECT
		FROM outbox_messages
		WHERE topic = r.topic AND subject_type = 'order' AND subject_id = r.order_id::text
			AND payload ->> r.field = r.public_id
	)`

// messagesWithoutEvent ignores messages that predate the oldest retained event.
const messagesWithoutEvent = `
	SELECT 'message ' || id, format('%s for order %s was dispatched without a merchant event', topic, subject_id), false
	FROM outbox_messages m
	WHERE dispatched_at >= @since AND created_at >= @retained
		AND topic = ANY(@merchant_topics) AND subject_type = 'order'
		AND created_at > (SELECT min(created_at) FROM merchant_events)
		AND NOT EXISTS (SELECT FROM merchant_events WHERE message_id = m.id)`

// unsyncedDisputes allows a day for the sync job's retries. It skips a request to sync all of a payment's disputes,
// because there may be none.
const unsyncedDisputes = `
	SELECT 'message ' || m.id,
		format('dispute %s of order %s is not recorded; republish the message', m.payload ->> 'dispute', p.order_id),
		greatest(m.dispatched_at, p.created_at) > @start::timestamptz - interval '1 day'
	FROM outbox_messages m
	JOIN payments p ON p.provider_ref = m.payload ->> 'payment_intent'
	WHERE m.topic = @disputed AND m.dispatched_at >= @since AND m.payload ->> 'dispute' IS NOT NULL
		AND NOT EXISTS (SELECT FROM disputes WHERE provider_ref = m.payload ->> 'dispute')`

// checkDispatched reports dispatched messages whose operation does not exist.
func (s *snapshot) checkDispatched(ctx context.Context, r *Result) error {
	for after := int64(0); ; {
		rows, _ := s.tx.Query(ctx, `
			SELECT id, topic, payload, created_at
			FROM outbox_messages
			WHERE id > $1 AND dispatched_at >= $2
			ORDER BY id
			LIMIT $3`, after, s.Since, pageSize)
		messages, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[outbox.Message])
		if err != nil || len(messages) == 0 {
			return err
		}

		if err := s.checkOperations(ctx, r, messages); err != nil {
			return err
		}
		after = messages[len(messages)-1].ID
	}
}

func (s *snapshot) checkOperations(ctx context.Context, r *Result, messages []outbox.Message) error {
	var keys []once.Key
	var ifMissing []Violation // for each key
	for _, m := range messages {
		subject := fmt.Sprint("message ", m.ID)
		expected, err := s.expectedOperations(m)
		if err != nil {
			r.addViolation(Violation{subject, err.Error()})
		}
		for _, op := range expected {
			detail := fmt.Sprintf("%s was dispatched, but operation %s does not exist", m.Topic, op.Key)
			if op.kind != "" {
				detail += fmt.Sprintf("; republish the message to enqueue its %s", op.kind)
			}
			keys, ifMissing = append(keys, op.Key), append(ifMissing, Violation{subject, detail})
		}
	}
	exists, err := opstore.NewQueries(s.tx).Existing(ctx, keys)
	if err != nil {
		return err
	}
	for i, key := range keys {
		if !exists[key] {
			r.addViolation(ifMissing[i])
		}
	}
	return nil
}

type expectedOperation struct {
	Key  once.Key `json:"op_key"`
	kind string   // set if a route enqueues it
}

// expectedOperations returns the operation that m's payload names, if any, and that of each of its routes.
func (s *snapshot) expectedOperations(m outbox.Message) (expected []expectedOperation, _ error) {
	var named expectedOperation
	if err := json.Unmarshal(m.Payload, &named); err != nil {
		return nil, err
	}
	if named.Key != "" {
		expected = append(expected, named)
	}
	for _, route := range s.Routes.For(m) {
		request, err := route.Request(m.Payload)
		if errors.Is(err, receipts.ErrNoEmail) {
			continue
		}
		if err != nil {
			return expected, err
		}
		key, err := request.Key()
		if err != nil {
			return expected, err
		}
		expected = append(expected, expectedOperation{key, route.Kind()})
	}
	return expected, nil
}
