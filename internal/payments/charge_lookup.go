package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"once"
	"once/onceadmin"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// ReconciledCursor names the start time of the last complete scan in reconciliation_cursors. Every PaymentIntent
// created before it has been passed to [Comparer.CompareIntent]. A restore rewinds it along with everything else.
const ReconciledCursor = "stripe"

// searchMargin covers the skew between the database's clock and Stripe's.
const searchMargin = time.Hour

// findEarlier looks for the payment's PaymentIntents that a create request might not replay. It returns one that is
// paid, authorized or processing, or the zero value if it is safe to create the current generation.
//
// Our records cannot prove that nothing was sent, because a restore may have erased the attempt. But if both the
// payment and the last reconciliation are within the key window, then so is everything that a restore has erased.
func (c *charge) findEarlier(ctx context.Context) (stripe.PaymentIntent, error) {
	h, err := loadHistory(ctx, c.pool, c.params.payment())
	if err != nil {
		return stripe.PaymentIntent{}, err
	}
	now := c.lease.UpdatedAt
	age := now.Sub(cmp.Or(c.params.PlacedAt, c.lease.CreatedAt))
	if age > c.policy.KeyWindow || now.Sub(h.reconciledTo) > c.policy.KeyWindow {
		return c.searchEarlier(ctx)
	}
	return c.resolve(ctx, h.intents)
}

// searchEarlier is like findEarlier, but always lists what reconciliation has not covered.
func (c *charge) searchEarlier(ctx context.Context) (none stripe.PaymentIntent, _ error) {
	h, err := loadHistory(ctx, c.pool, c.params.payment())
	if err != nil {
		return none, err
	}
	if covered := h.reconciledTo.Add(-searchMargin); covered.After(c.saved.Search.From) {
		c.saved.Search.From = covered
	}
	if c.saved.Search.Cursor != "" { // an interrupted pass misses what has been created since it started
		if err := c.searchOnce(ctx); err != nil {
			return none, err
		}
	}
	if err := c.searchOnce(ctx); err != nil {
		return none, err
	}
	if h, err = loadHistory(ctx, c.pool, c.params.payment()); err != nil {
		return none, err
	}
	return c.resolve(ctx, h.intents)
}

// search is a charge's progress through Stripe's list of PaymentIntents.
type search struct {
	From    time.Time `json:"from,omitzero"`    // older PaymentIntents need not be listed
	Cursor  string    `json:"cursor,omitzero"`  // position of an unfinished pass
	Started time.Time `json:"started,omitzero"` // of that pass
}

// searchOnce starts or resumes a pass over the list, and records the payment's PaymentIntents as reconciliation would.
// It checkpoints after each page, so a long search finishes despite errors and restarts.
func (c *charge) searchOnce(ctx context.Context) error {
	s := &c.saved.Search
	if s.Cursor == "" {
		s.Started = c.lease.UpdatedAt
	}
	for {
		params := stripe.FindParams{Payment: c.params.payment(), Since: s.From, Cursor: s.Cursor}
		page, err := call(ctx, c.lease, func(ctx context.Context) (stripe.FindResult, once.CallInfo, error) {
			return c.gateway.FindIntents(ctx, params)
		})
		if err != nil {
			return err
		}
		for _, intent := range page.Intents {
			if err := saveUnclaimed(ctx, c.pool, intent); err != nil {
				return err
			}
		}

		s.Cursor = page.Next
		if covered := s.Started.Add(-searchMargin); s.Cursor == "" && covered.After(s.From) {
			s.From = covered
		}
		if err := c.save(ctx); err != nil || s.Cursor == "" {
			return err
		}
	}
}

// resolve cancels the unpaid PaymentIntents among ids. It adopts one that is paid or authorized, returns one that is
// processing, and otherwise moves above their generations.
//
// It never returns one to be confirmed. Its create key may have expired, and after a restore the same key would then
// create a second PaymentIntent.
func (c *charge) resolve(ctx context.Context, ids []string) (none stripe.PaymentIntent, _ error) {
	var intents []stripe.PaymentIntent
	for _, id := range ids {
		// An earlier attempt has dealt with its own PaymentIntent, even if that meant returning its money.
		owner, err := onceadmin.NewQueries(c.pool).Find(ctx, ChargeKind, "", id)
		if err != nil && !errors.Is(err, once.ErrNotFound) {
			return none, err
		}
		if owner.State == once.Done || id == c.saved.Intent {
			continue
		}

		intent, err := c.resume(ctx, id)
		if err != nil {
			return none, err
		}
		if intent, err = c.retire(ctx, intent); err != nil {
			return none, err
		}
		intents = append(intents, intent)
	}
	if len(intents) == 0 {
		return none, nil
	}

	slices.SortFunc(intents, func(a, b stripe.PaymentIntent) int { return b.Generation - a.Generation })
	if i := slices.IndexFunc(intents, stripe.PaymentIntent.Funded); i >= 0 {
		c.saved.Adopted = true
		return intents[i], c.checkpoint(ctx, intents[i])
	}
	for _, intent := range intents {
		if intent.Status != stripe.StatusCanceled {
			return intent, nil
		}
	}
	c.advancePast(intents[0].Generation)
	if i := slices.IndexFunc(intents, c.endedBy); i >= 0 {
		return none, c.whyCanceled(intents[i])
	}
	return none, nil
}

// paymentHistory is what has been listed at Stripe for one payment.
type paymentHistory struct {
	intents      []string  // IDs of the PaymentIntents that had no charge when they were listed
	reconciledTo time.Time // newer PaymentIntents may be missing
}

// loadHistory uses one statement, so that the cursor is never newer than the findings.
func loadHistory(ctx context.Context, db postgres.DB, payment string) (h paymentHistory, err error) {
	err = db.QueryRow(ctx, `
		SELECT ARRAY(SELECT provider_ref FROM unclaimed_intents WHERE payment = $1),
			coalesce((SELECT at FROM reconciliation_cursors WHERE name = $2), (SELECT created_at FROM installation))`,
		payment, ReconciledCursor).Scan(&h.intents, &h.reconciledTo)
	if err != nil {
		return h, fmt.Errorf("reading the history of payment %s: %w", payment, err)
	}
	return h, nil
}

// saveUnclaimed records a PaymentIntent for the payment in its metadata.
func saveUnclaimed(ctx context.Context, db postgres.DB, pi stripe.PaymentIntent) error {
	_, err := db.Exec(ctx, `
		INSERT INTO unclaimed_intents (payment, provider_ref)
		VALUES ($1, $2)
		ON CONFLICT DO NOTHING`, once.CleanText(pi.Payment), pi.ID)
	if err != nil {
		return fmt.Errorf("recording unclaimed PaymentIntent %s: %w", pi.ID, err)
	}
	return nil
}
