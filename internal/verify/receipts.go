package verify

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// checkReceipts is I5: our ledger, and the inbox when there is one to look into.
// What an operator sends again is a letter of its own, held to the same: each
// request is one letter.
func checkReceipts(ctx context.Context, l *look, r *Result) error {
	if err := l.count(ctx, r, `SELECT count(*) FROM operations WHERE kind = ANY(@letters) AND created_at >= @since`); err != nil {
		return err
	}
	if err := l.tally(ctx, r, `
		WITH entered AS (SELECT op_key, count(*) AS n FROM receipts WHERE sent_at >= @since GROUP BY op_key),
		sent AS (SELECT op_key, subject_id FROM operations WHERE kind = ANY(@letters) AND created_at >= @since AND state = 'done' AND outcome = 'succeeded')
		SELECT 'order ' || coalesce(s.subject_id, 'unknown'), format('operation %s sent its letter, and the ledger has %s of it', s.op_key, coalesce(e.n, 0)), false
		FROM sent s LEFT JOIN entered e ON e.op_key = s.op_key WHERE e.n IS DISTINCT FROM 1
		UNION ALL
		SELECT 'order ' || c.order_id, format('the ledger has receipt %s, and operation %s did not send one', c.message_id, c.op_key), false
		FROM receipts c WHERE c.sent_at >= @since
		  AND NOT EXISTS (SELECT FROM operations s WHERE s.op_key = c.op_key AND s.kind = ANY(@letters) AND s.state = 'done' AND s.outcome = 'succeeded')
		UNION ALL
		SELECT 'order ' || c.order_id, format('receipt %s is for an order that is %s', c.message_id, o.state), false
		FROM receipts c JOIN orders o ON o.id = c.order_id WHERE c.sent_at >= @since AND c.kind = 'paid' AND o.state <> 'paid'
		UNION ALL
		SELECT 'order ' || c.order_id, format('the ledger has %s receipts of the kind %s', count(*), trim(c.kind || ' ' || c.about)), false
		FROM receipts c WHERE c.order_id IN (SELECT order_id FROM receipts WHERE sent_at >= @since) GROUP BY c.order_id, c.kind, c.about HAVING count(*) > 1
		UNION ALL
		SELECT 'order ' || c.order_id, format('the ledger has receipt %s for refund %s, which is not here', c.message_id, c.about), false
		FROM receipts c WHERE c.sent_at >= @since AND c.kind IN ('refund', 'refund_failed')
		  AND NOT EXISTS (SELECT FROM refunds f WHERE f.public_id = c.about AND f.order_id = c.order_id)
		UNION ALL
		SELECT 'order ' || c.order_id, format('the ledger has receipt %s for charge %s, which took nothing', c.message_id, c.about), false
		FROM receipts c WHERE c.sent_at >= @since AND c.kind = 'charge'
		  AND NOT EXISTS (SELECT FROM additional_charges f WHERE f.public_id = c.about AND f.order_id = c.order_id AND f.state = 'succeeded')
		ORDER BY 1`); err != nil {
		return err
	}
	if l.InboxURL == "" {
		r.note("the inbox was not looked into")
		return nil
	}
	return l.checkInbox(ctx, r)
}

// checkInbox counts the letters of each order. A letter belongs to an order by
// the operation in its Message-ID; one with any other Message-ID by its subject
// and recipient, since a sender that makes up a new Message-ID each time is what
// this looks for. Such a stray is one letter too many wherever the shop has sent
// one of the same subject itself. A receipt of the ledger has to be there, unless
// it is older than the oldest letter: somebody may have emptied the inbox.
func (l *look) checkInbox(ctx context.Context, r *Result) error {
	if err := l.count(ctx, r, `SELECT count(*) FROM inbox_mails`); err != nil {
		return err
	}
	if err := l.tally(ctx, r, `
		WITH letters AS (
			SELECT m.message_id, c.kind, coalesce(c.subject_id, substring(m.subject FROM ' for order ([0-9]+)')) AS order_id,
			       CASE c.kind WHEN @receipt THEN 'receipt' ELSE substring(m.subject FROM '(receipt|refund|reminder) for order [0-9]') END AS about,
			       m.recipient, m.received
			FROM inbox_mails m LEFT JOIN operations c ON c.op_key = split_part(m.message_id, '@', 1) AND c.kind = ANY(@letters)
		), owned AS (
			SELECT o.id, t.message_id, t.kind, t.about FROM letters t JOIN orders o ON o.id::text = t.order_id
			WHERE t.kind IS NOT NULL OR (lower(t.recipient) = lower(o.email) AND t.received >= o.placed_at)
		)
		SELECT 'order ' || id, format('%s different receipts reached the inbox: %s', count(DISTINCT message_id),
		       string_agg(DISTINCT message_id, ', ')), false
		FROM owned WHERE about = 'receipt' AND kind IS DISTINCT FROM @resend
		GROUP BY id HAVING count(DISTINCT message_id) > 1
		UNION ALL
		SELECT 'order ' || c.order_id, format('the ledger has receipt %s, and it is not in the inbox', c.message_id), false
		FROM receipts c WHERE c.sent_at >= @since AND c.sent_at > (SELECT min(received) FROM inbox_mails) AND c.sent_at < @seen
		  AND NOT EXISTS (SELECT FROM inbox_mails m WHERE split_part(m.message_id, '@', 1) = c.op_key)
		UNION ALL
		SELECT 'order ' || t.id, format('%s is about a %s and reached the inbox, and no operation here sent it', t.message_id, t.about), false
		FROM owned t WHERE t.kind IS NULL AND t.about IN ('refund', 'reminder')
		  AND EXISTS (SELECT FROM owned s WHERE s.id = t.id AND s.about = t.about AND s.kind IS NOT NULL)
		ORDER BY 1`); err != nil {
		return err
	}
	return l.checkCopies(ctx, r)
}

// checkCopies looks at the letters that reached the inbox more than once under one
// Message-ID. SMTP cannot rule that out where nobody wrote down what became of a
// try: its answer was lost, or whoever had claimed the letter died on the way. Once
// the timeline has it that the mail server took the letter, no later claim sends it
// again. So there may be one copy for each such try, and one for the recorded answer.
func (l *look) checkCopies(ctx context.Context, r *Result) error {
	rows, err := l.tx.Query(ctx, `
		WITH copies AS MATERIALIZED (
			SELECT c.op_key, c.subject_id, m.message_id, count(*) AS n FROM inbox_mails m
			JOIN operations c ON c.op_key = split_part(m.message_id, '@', 1) AND c.kind = ANY(@letters)
			GROUP BY c.op_key, m.message_id HAVING count(*) > 1
		)
		SELECT 'order ' || c.subject_id, c.message_id, c.n, (
			SELECT count(*) FROM (
				SELECT e.fence, bool_or(e.detail ->> 'lost' = 'true') IS TRUE
				           OR bool_or(e.type IN ('claimed', 'taken_over')) AND bool_and(e.type NOT IN ('provider_call', 'waiting', 'released', 'stuck')) AS unanswered,
				       min(CASE WHEN bool_or(e.type = 'provider_call' AND NOT e.detail ? 'problem') THEN e.fence END) OVER () AS taken
				FROM operation_events e WHERE e.op_key = c.op_key GROUP BY e.fence
			) tries WHERE fence = taken OR unanswered AND (taken IS NULL OR fence < taken)
		) FROM copies c ORDER BY 1`, l.args)
	if err != nil {
		return err
	}
	var subject, id string
	var n, explained int64
	_, err = pgx.ForEachRow(rows, []any{&subject, &id, &n, &explained}, func() error {
		if n > explained {
			r.add(Violation{Subject: subject, Detail: fmt.Sprintf("its letter reached the inbox %d times as %s, and by its timeline %d may have left", n, id, explained)}, false)
			return nil
		}
		if l.Strict {
			r.add(Violation{Subject: subject, Detail: "its letter reached the inbox more than once, as " + id}, false)
			return nil
		}
		r.note("%s: its letter reached the inbox %d times under one Message-ID, %s", subject, n, id)
		return nil
	})
	return err
}
