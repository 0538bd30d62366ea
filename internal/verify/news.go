package verify

import "time"

// surelyKept is how old a message or an event of a merchant may be and is not yet
// deleted: that happens after 30 days.
const surelyKept = 29 * 24 * time.Hour

// toldNobody: what has become of a refund or a further charge is told in the
// transaction that enters it, and the shopper's letter hangs on that.
const toldNobody = `
	WITH ended AS (
		SELECT 'refund' AS what, public_id, order_id, finalized_at AS at, @refunded AS topic, 'refund_id' AS member FROM refunds WHERE state = 'succeeded'
		UNION ALL
		SELECT 'refund', public_id, order_id, reversed_at, @refund_failed, 'refund_id' FROM refunds WHERE reversed_at IS NOT NULL
		UNION ALL
		SELECT 'charge', public_id, order_id, finalized_at, @charged, 'id' FROM additional_charges WHERE state = 'succeeded'
	)
	SELECT 'order ' || e.order_id, format('%s %s has ended, and there is no message %s about it', e.what, e.public_id, e.topic), false
	FROM ended e
	WHERE e.at >= @since AND e.at >= @kept AND NOT EXISTS (SELECT FROM outbox_messages m WHERE m.topic = e.topic AND m.subject_type = 'order'
	                  AND m.subject_id = e.order_id::text AND m.payload ->> e.member = e.public_id)
	ORDER BY e.what, e.public_id`

// toldNoMerchant: a merchant who is not told that an order is paid never sends it.
// The event is written in the transaction that marks the message as dispatched. A
// database may be older than these events, so what was before the first says nothing.
const toldNoMerchant = `
	SELECT 'message ' || m.id, format('it was dispatched as %s of order %s, and there is no event for the merchant', m.topic, m.subject_id), false
	FROM outbox_messages m
	WHERE m.dispatched_at >= @since AND m.created_at >= @kept AND m.topic = ANY(@public) AND m.subject_type = 'order'
	  AND m.created_at > (SELECT min(created_at) FROM merchant_events) AND NOT EXISTS (SELECT FROM merchant_events e WHERE e.message_id = m.id)
	ORDER BY m.id`

// disputesUnread: a dispute has to be answered within days. Who reads it asks again
// for a day while the provider is down, and gives up then; publishing the message
// again begins anew.
const disputesUnread = `
	SELECT 'message ' || m.id, format('it was dispatched as %s, and dispute %s of order %s is not here', m.topic, m.payload ->> 'dispute', p.order_id),
	       m.dispatched_at > @seen::timestamptz - interval '1 day'
	FROM outbox_messages m JOIN payments p ON p.provider_ref = m.payload ->> 'payment_intent'
	WHERE m.topic = @dispute_seen AND m.dispatched_at >= @since AND NOT EXISTS (SELECT FROM disputes d WHERE d.provider_ref = m.payload ->> 'dispute')
	ORDER BY m.id`
