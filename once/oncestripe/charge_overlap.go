package oncestripe

import (
	"cmp"
	"context"
	"fmt"

	"github.com/stripe/stripe-go/v76"

	"once/internal/store"
)

// The search alone does not make a PaymentIntent safe to confirm or cancel: another attempt may be running at the same
// time, or the scan may have skipped the PaymentIntent. This file has the checks for those cases. See "The charge
// protocol" and "The search and the scan" in once/DESIGN.md.

// holder says which other attempts hold a PaymentIntent, which means that they have checkpointed it and are unfinished.
//
// ByAnother is set if any other attempt holds it. ByNewer is set if such an attempt is newer than ours, and is neither
// stuck nor abandoned. The newer attempt has the later RunAt or, if those times are equal, started later.
type holder struct{ ByAnother, ByNewer bool }

// holderOf reports whether another unfinished attempt has checkpointed the PaymentIntent with the given ID, and whether
// such an attempt is newer than ours (see holder). The answer misses any attempt that a restore has erased. That is
// safe, because the answer decides only whose card is tried, and is not what prevents a second charge.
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

// record adds the attempt's PaymentIntent to the scan's table, and reports whether it was missing there.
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

// wasMissed records the attempt's PaymentIntent, and reports whether the scan (see scan.go) had skipped it. That can
// happen if a create request outlasts our timeout: Stripe may date the PaymentIntent from the start of the request, but
// lists it only at the end. A payment with a customer is not affected, because the customer's list is read in full.
//
// A skipped PaymentIntent must not be confirmed. A restore could erase our record of it without rewinding the scan.
// Once the idempotency key had expired, the payment could then be charged again.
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

// hasRival reports whether the payment has a rival: another PaymentIntent that is paid, or can still be paid.
//
// If a create key expires while two attempts overlap, each attempt can create its own PaymentIntent, and both could
// pay. Each attempt therefore records its PaymentIntent before it looks for a rival, so at least one attempt sees the
// other.
func (a *attempt) hasRival(ctx context.Context) (bool, error) {
	if a.payment.Customer == "" && !a.isOld() {
		return false, nil
	}
	if _, err := a.record(ctx); err != nil {
		return false, err
	}
	list := a.recorded
	if a.payment.Customer != "" {
		// attempt.recorded sees only what clients with our Config.ScanName have recorded. The customer's list at Stripe
		// also shows a rival that any other client has created.
		list = a.listCustomer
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
