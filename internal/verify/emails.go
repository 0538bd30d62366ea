package verify

import (
	"context"

	"github.com/jackc/pgx/v5"
)

var emailsCheck = check{
	Invariant: Invariant{NoDuplicateEmails, "No duplicate emails",
		"Each receipt was recorded once and delivered under a single Message-ID."},
	count: `
		SELECT (SELECT count(*) FROM operations WHERE kind = @email AND created_at >= @since)
			+ (SELECT count(*) FROM inbox)`,
	queries: []string{unrecordedEmails, unfoundedEmails, repeatedEmails, undeliveredEmails, emailsWithOtherID},
	extra:   (*snapshot).checkCopies,
}

const unrecordedEmails = `
	SELECT 'order ' || op.subject_id, format('the email of operation %s is recorded %s times', op_key, count(r.id)),
		false
	FROM operations op
	LEFT JOIN receipts r USING (op_key)
	WHERE op.kind = @email AND op.outcome = 'succeeded' AND op.created_at >= @since
	GROUP BY op.op_key
	HAVING count(r.id) <> 1`

const unfoundedEmails = `
	SELECT 'order ' || r.order_id, format('email %s is recorded, but %s', r.message_id, problem), false
	FROM receipts r
	JOIN orders o ON o.id = r.order_id
	LEFT JOIN operations op ON op.op_key = r.op_key AND op.kind = @email
	LEFT JOIN refunds f ON f.public_id = r.reference AND f.order_id = o.id
	LEFT JOIN charges a ON a.public_id = r.reference AND a.order_id = o.id,
	LATERAL (
		SELECT CASE
			WHEN op.outcome IS DISTINCT FROM 'succeeded' THEN 'its operation did not succeed'
			WHEN r.kind = 'paid' AND o.state <> 'paid' THEN 'the order is ' || o.state
			WHEN r.kind IN ('refund', 'refund_failed') AND f.id IS NULL THEN 'its refund does not exist'
			WHEN r.kind = 'charge' AND a.state IS DISTINCT FROM 'succeeded' THEN 'its charge did not succeed'
		END AS problem
	) finding
	WHERE r.sent_at >= @since AND problem IS NOT NULL`

// repeatedEmails counts an order's receipts in the inbox too, because a second one could not be recorded.
const repeatedEmails = `
	SELECT 'order ' || order_id, format('%s %L emails are recorded', count(*), trim(kind || ' ' || reference)), false
	FROM receipts
	WHERE order_id IN (SELECT order_id FROM receipts WHERE sent_at >= @since)
	GROUP BY order_id, kind, reference
	HAVING count(*) > 1
	UNION ALL
	SELECT 'order ' || op.subject_id, 'several receipts were delivered: ' || string_agg(DISTINCT message_id, ', '),
		false
	FROM inbox
	JOIN operations op USING (op_key)
	WHERE op.kind = @email AND op.identity ->> 'template' IN ('paid', 'authorized', 'canceled')
	GROUP BY op.subject_id, op.identity ->> 'template'
	HAVING count(DISTINCT message_id) > 1 AND max(received) >= @since`

// undeliveredEmails ignores emails older than the whole inbox, which may have been emptied.
const undeliveredEmails = `
	SELECT 'order ' || order_id, format('email %s is recorded, but is not in the inbox', message_id), false
	FROM receipts r
	WHERE sent_at >= @since AND sent_at < @start AND sent_at > (SELECT min(received) FROM inbox)
		AND NOT EXISTS (SELECT FROM inbox WHERE op_key = r.op_key)`

// emailsWithOtherID finds copies of our emails whose Message-ID contains no operation key. Mail clients cannot
// deduplicate them. An ID with an unknown key is accepted, because a restore can erase the operation.
const emailsWithOtherID = `
	SELECT DISTINCT 'order ' || op.subject_id, format('%L was also delivered as %s', subject, other.message_id), false
	FROM inbox ours
	JOIN operations op ON op.op_key = ours.op_key AND op.kind = @email
	JOIN inbox other USING (recipient, subject)
	WHERE other.op_key IS NULL AND other.received >= op.created_at AND other.received >= @since`

// checkCopies reports emails that were delivered more than once with the same Message-ID.
func (s *snapshot) checkCopies(ctx context.Context, r *Result) error {
	if s.InboxURL == "" {
		r.addNote("no inbox was checked")
		return nil
	}
	rows, _ := s.tx.Query(ctx, `
		SELECT 'order ' || op.subject_id, format('delivered %s times with Message-ID %s', count(*), message_id)
		FROM inbox
		JOIN operations op USING (op_key)
		WHERE op.kind = @email
		GROUP BY op.subject_id, message_id
		HAVING count(*) > 1 AND max(received) >= @since
		ORDER BY 1, 2`, s.args)
	var v Violation
	_, err := pgx.ForEachRow(rows, []any{&v.Subject, &v.Detail}, func() error {
		if s.Strict {
			r.addViolation(v)
		} else {
			r.addNote(v.Subject + ": " + v.Detail)
		}
		return nil
	})
	return err
}
