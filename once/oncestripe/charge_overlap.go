package oncestripe

import (
	"cmp"
	"context"
	"fmt"

	"github.com/stripe/stripe-go/v76"

	"once/internal/store"
)

// The checks here concern a PaymentIntent that the search could not show, or that belongs to another attempt.

// holder says whether another unfinished attempt has checkpointed a PaymentIntent, and whether that is a later one
// which is making progress. Of two with the same RunAt, the later is the one that started later.
type holder struct{ ByAnother, ByNewer bool }

// holderOf decides only which card is tried, never whether one can be charged, so a restore may erase its answer.
func (a *attempt) holderOf(ctx context.Context, id string) (holder, error) {
	held, err := store.QueryOne[holder](ctx, dbOf(a.op.Adapter().Client()), `
		SELECT count(*) > 0 AS by_another,
			count(*) FILTER (WHERE (created_at, coalesce(first_sent_at, claimed_at)) > ($3, $4)
				AND state <> 'stuck' AND NOT cancel_requested) > 0 AS by_newer
		FROM /* schema */operations
		WHERE provider_ref = $1 AND op_key <> $2 AND finished_at IS NULL`,
		id, a.op.Key, a.op.CreatedAt, cmp.Or(a.op.FirstSentAt, a.op.ClaimedAt))
	if err != nil {
		return held, fmt.Errorf("finding the attempt that has %s: %w", id, err)
	}
	return held, nil
}

// record adds the attempt's PaymentIntent to those that the scan has recorded, and reports whether it was missing.
func (a *attempt) record(ctx context.Context) (added bool, _ error) {
	tag, err := dbOf(a.op.Adapter().Client()).Exec(ctx, `
		INSERT INTO /* schema */once_stripe_intents (scope, payment_id, intent_id, generation)
		VALUES ($1, $2, $3, $4)
		ON CONFLICT DO NOTHING`, a.scope, a.payment.ID, a.intent.ID, generationOf(a.intent))
	if err != nil {
		return false, fmt.Errorf("recording PaymentIntent %s: %w", a.intent.ID, err)
	}
	return tag.RowsAffected() > 0, nil
}

// wasMissed reports whether the scan has passed the attempt's PaymentIntent without seeing it, because its create
// request was still running. Recording it now is not enough to confirm it: a restore could erase that, but not rewind
// the scan.
func (a *attempt) wasMissed(ctx context.Context) (bool, error) {
	if a.payment.Customer != "" {
		return false, nil
	}
	added, err := a.record(ctx)
	if err != nil {
		return false, err
	}
	state, err := a.scanner().load(ctx)
	if state.Pass != nil {
		state.ReadTo = max(state.ReadTo, state.Pass.Newest)
	}
	return added && a.intent.Created < state.ReadTo-a.overlap(), err
}

// hasRival reports whether another of the payment's PaymentIntents can be paid, or has been. After a key has expired,
// overlapping attempts can each create one. Each records its own before it looks, so at least one sees the other.
func (a *attempt) hasRival(ctx context.Context) (bool, error) {
	if a.payment.Customer == "" && !a.isOld() {
		return false, nil
	}
	if _, err := a.record(ctx); err != nil {
		return false, err
	}
	list := a.recorded
	if a.payment.Customer != "" {
		list = a.listCustomer // also has what a client with another Config.ScanName has created
	}
	ids, err := list(ctx)
	if err != nil {
		return false, err
	}
	for _, id := range ids {
		if id == a.intent.ID || a.seenCanceled[id] {
			continue
		}
		other, err := a.retrieve(ctx, a.op, id)
		if err != nil {
			return false, err
		}
		if other.Status != stripe.PaymentIntentStatusCanceled {
			return true, a.checkCustomer(other)
		}
	}
	return false, nil
}
