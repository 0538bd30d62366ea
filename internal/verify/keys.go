package verify

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
)

// checkKeys is I7: our keys are what our operations derive, and the provider
// has seen no others.
func checkKeys(ctx context.Context, l *look, r *Result) error {
	if err := l.deriveAgain(ctx, r); err != nil {
		return err
	}
	if err := l.count(ctx, r, `SELECT count(*) FROM provider_intents WHERE created >= @since`); err != nil {
		return err
	}
	if err := l.tally(ctx, r, `
		SELECT i.id, CASE
		       WHEN i.operation = '' THEN 'its metadata names no operation'
		       WHEN c.op_key IS NULL THEN format('its metadata names operation %s, which is not here', i.operation)
		       WHEN c.kind <> @charge THEN format('its metadata names operation %s, which is of the kind %s', i.operation, c.kind)
		       ELSE format('its metadata names operation %s, which stands for %s', i.operation, coalesce(c.provider_ref, 'no PaymentIntent'))
		       END, coalesce(c.kind = @charge AND c.provider_ref IS NULL AND c.state IN ('pending', 'running', 'waiting'), false)
		FROM provider_intents i LEFT JOIN operations c ON c.op_key = i.operation
		WHERE i.created >= @since AND i.id NOT IN (`+strangers+`) AND (c.kind IS DISTINCT FROM @charge OR c.provider_ref IS DISTINCT FROM i.id)
		  -- Stripe may make one yet whose charge has ended without it. Nobody confirms it, so no money moves.
		  AND NOT coalesce(c.kind = @charge AND c.provider_ref IS NULL AND c.state = 'done' AND i.status NOT IN ('succeeded', 'requires_capture', 'processing'), false)
		UNION ALL
		SELECT 'operation ' || c.op_key, format('it stands for %s, which the provider does not list', c.provider_ref), c.updated_at >= @seen
		FROM operations c WHERE c.kind = @charge AND c.provider_ref IS NOT NULL AND c.created_at >= @since
		  AND NOT EXISTS (SELECT FROM provider_intents i WHERE i.id = c.provider_ref)
		ORDER BY 1`); err != nil {
		return err
	}
	if l.Simulator.URL == "" {
		r.note("the provider does not tell which keys it saw; they were followed through the metadata")
		return nil
	}
	if err := l.count(ctx, r, `SELECT count(*) FROM provider_requests`); err != nil {
		return err
	}
	return l.tally(ctx, r, `
		SELECT q.id, CASE WHEN q.key = '' THEN format('%s came without an idempotency key', q.endpoint)
		       ELSE format('%s came with the key %s, which no operation here derives', q.endpoint, q.key) END, false
		FROM provider_requests q CROSS JOIN installation s
		-- A key comes after the name of the store that sent it; before there were names it came alone.
		CROSS JOIN LATERAL (SELECT CASE WHEN starts_with(q.key, s.id || '.') THEN substr(q.key, length(s.id) + 2) ELSE q.key END AS call) k
		LEFT JOIN operations o ON o.op_key = split_part(k.call, ':', 1)
		WHERE (o.op_key IS NULL OR k.call !~ '^[0-9a-f]{64}:[a-z0-9_-]+$')
		  -- The keys of another store on the account are for that store to answer for.
		  AND NOT (k.call = q.key AND q.key ~ '^[0-9a-f]{12}[.][0-9a-f]{64}:[a-z0-9_-]+$')
		  -- A refund that somebody made at the provider came with a key of theirs; I8 holds it to the books.
		  AND NOT EXISTS (SELECT FROM refunds f WHERE f.provider_ref = q.object AND f.op_key IS NULL)
		  -- So did the end of a hold that somebody made there; I3 holds it to the books.
		  AND NOT EXISTS (SELECT FROM captures c WHERE c.public_id = q.object AND c.op_key IS NULL AND q.endpoint ~ '/(capture|cancel)$')
		  -- What a stranger made came with keys of theirs, and so did what put it right.
		  AND q.object NOT IN (`+strangers+`)
		  AND NOT EXISTS (SELECT FROM provider_refunds r WHERE r.id = q.object AND r.intent IN (`+strangers+`))
		  AND q.object NOT IN (`+ofOldStrangers+`)
		ORDER BY q.id`)
}

// wentBack names the PaymentIntents that were never booked and of which all that
// was received has gone back, by refunds or by disputes that were lost.
// The amount of a dispute is a little off when rates have changed.
const wentBack = `SELECT n.id FROM provider_intents n JOIN (
		SELECT intent, sum(amount) AS amount, bool_or(disputed) AS disputed FROM (
			SELECT intent, amount, false AS disputed FROM provider_refunds WHERE status NOT IN ('failed', 'canceled')
			UNION ALL SELECT intent, amount, true FROM provider_losses
		) gone GROUP BY intent
	) b ON b.intent = n.id
	WHERE n.status = 'succeeded' AND b.amount >= n.received - CASE WHEN b.disputed THEN n.received / 20 ELSE 0 END AND NOT EXISTS (SELECT FROM payments p WHERE p.provider_ref = n.id)`

// strangers are those that no operation here made and that keep and hold no
// money any more: a person has put them right. One that names an operation which
// made another was on the list of orphans for that.
const strangers = `SELECT x.id FROM provider_intents x WHERE (NOT EXISTS (SELECT FROM operations y WHERE y.op_key = x.operation)
	     OR EXISTS (SELECT FROM orphan_payments n WHERE n.provider_ref = x.id AND n.finalized_at IS NOT NULL))
	AND NOT EXISTS (SELECT FROM operations y WHERE y.provider_ref = x.id) AND (x.status = 'canceled' OR x.id IN (` + wentBack + `))`

// ofOldStrangers are the refunds of PaymentIntents that were made before the time
// that is looked at and are in no book here: whose they were was judged then.
const ofOldStrangers = `SELECT r.id FROM provider_refunds r WHERE NOT EXISTS (SELECT FROM provider_intents x WHERE x.id = r.intent)
	AND NOT EXISTS (SELECT FROM payments p WHERE p.provider_ref = r.intent)`

type keyed struct {
	CreatedAt        time.Time
	Key              operations.Key
	Kind             string
	Identity, Params []byte
	Fingerprint      string
}

// deriveAgain derives the key and the fingerprint of each operation from what
// it is and what it does.
func (l *look) deriveAgain(ctx context.Context, r *Result) error {
	for at, after := l.Since, operations.Key(""); ; {
		rows, _ := l.tx.Query(ctx, `SELECT created_at, op_key, kind, identity, params, fingerprint FROM operations
			WHERE (created_at, op_key) > ($1, $2) ORDER BY created_at, op_key LIMIT $3`, at, after, page)
		ops, err := pgx.CollectRows(rows, pgx.RowToStructByPos[keyed])
		if err != nil || len(ops) == 0 {
			return err
		}
		for _, op := range ops {
			r.Checked++
			if problem := op.problem(); problem != "" {
				r.add(Violation{Subject: "operation " + string(op.Key), Detail: problem}, false)
			}
		}
		last := ops[len(ops)-1]
		at, after = last.CreatedAt, last.Key
	}
}

func (o keyed) problem() string {
	in, err := operations.NewIntent(operations.Spec{Kind: o.Kind, Identity: o.Identity, Params: o.Params})
	switch {
	case err != nil:
		return err.Error()
	case in.Key != o.Key:
		return fmt.Sprintf("its kind %s and identity %s derive the key %s", o.Kind, o.Identity, in.Key)
	case in.Fingerprint != o.Fingerprint:
		return "its parameters are not those that were frozen with the key"
	}
	return ""
}
