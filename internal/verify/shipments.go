package verify

var shipmentsCheck = check{
	Invariant: Invariant{NoDuplicateShipments, "No duplicate shipments",
		"Each shipped order has one shipment, one email and one merchant event, and other orders have none."},
	count:   `SELECT count(*) FROM orders WHERE shipped_at >= @since`,
	queries: []string{miscountedShipments, repeatedShipmentEvents},
}

// miscountedShipments leaves a missing email or event to NoLostMessages, which follows the order.shipped message.
const miscountedShipments = `
	WITH recent AS (
		SELECT id FROM orders WHERE shipped_at >= @since
		UNION
		SELECT subject_id::bigint
		FROM operations
		WHERE kind IN (@shipment, @email) AND created_at >= @since
			AND (kind = @shipment OR identity ->> 'template' = 'shipped')
	)
	SELECT 'order ' || o.id, format('has %s %s, expected %s', n, effect, expected), false
	FROM recent
	JOIN orders o USING (id),
	LATERAL (SELECT (shipped_at IS NOT NULL)::int AS expected) e,
	LATERAL (
		SELECT 'shipments', count(*), true
		FROM operations
		WHERE subject_type = 'order' AND subject_id = o.id::text AND kind = @shipment AND outcome = 'succeeded'
		UNION ALL
		SELECT 'shipment emails', count(*), false
		FROM operations
		WHERE subject_type = 'order' AND subject_id = o.id::text AND kind = @email
			AND identity ->> 'template' = 'shipped'
		UNION ALL
		SELECT 'order.shipped messages', count(*), o.shipped_at >= @retained
		FROM outbox_messages
		WHERE subject_type = 'order' AND subject_id = o.id::text AND topic = @shipped
	) effects (effect, n, required)
	WHERE n > expected OR n < expected AND required`

const repeatedShipmentEvents = `
	SELECT 'order ' || (body::json #>> '{data,number}'), format('has %s order.shipped events', count(*)), false
	FROM merchant_events
	WHERE type = @shipped AND created_at >= @since
	GROUP BY 1
	HAVING count(*) > 1`
