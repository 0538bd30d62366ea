package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"once/oncestripe"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

// ReconciledCursor names the start time of the last complete scan in reconciliation_cursors. Every PaymentIntent
// created before it has been passed to [Comparer.CompareIntent]. A restore rewinds it along with everything else.
const ReconciledCursor = "stripe"

// searchMargin covers the skew between the database's clock and Stripe's.
const searchMargin = time.Hour

// lookup finds a payment's PaymentIntents for one lease of its charge. Unlike oncestripe's default, it lists only what
// reconciliation has not covered, and it resumes after an error.
type lookup struct {
	*Service
	op     *once.Op
	params ChargeParams
	search search
}

const searchName = "search"

// search is a charge's progress through Stripe's list of PaymentIntents.
type search struct {
	From    time.Time `json:"from,omitzero"`    // older PaymentIntents need not be listed
	Cursor  string    `json:"cursor,omitzero"`  // position of an unfinished pass
	Started time.Time `json:"started,omitzero"` // of that pass
}

func (s *search) skipTo(t time.Time) {
	if t.After(s.From) {
		s.From = t
	}
}

// find is the oncestripe.Payment.Lookup.
//
// Our records cannot prove that nothing was sent, because a restore may have erased the attempt. But if both the
// payment and the last reconciliation are within the key window, then so is everything that a restore has erased.
func (l *lookup) find(ctx context.Context, p oncestripe.LookupParams) ([]string, error) {
	h, err := loadHistory(ctx, l.pool, l.params.paymentID())
	if err != nil {
		return nil, err
	}
	window := l.op.UpdatedAt.Add(-l.stripe.Config().KeyWindow)
	began := cmp.Or(l.params.PlacedAt, l.op.CreatedAt)
	if p.Complete || began.Before(window) || h.reconciledTo.Before(window) {
		if err := l.list(ctx, h.reconciledTo, p.After); err != nil {
			return nil, err
		}
		if h, err = loadHistory(ctx, l.pool, l.params.paymentID()); err != nil {
			return nil, err
		}
	}

	// An earlier attempt has dealt with its own PaymentIntent, even if that meant returning its money.
	var unclaimed []string
	for _, id := range h.intents {
		owner, err := onceadmin.NewQueries(l.pool).Find(ctx, ChargeKind, "", id)
		if err != nil && !errors.Is(err, once.ErrNotFound) {
			return nil, err
		}
		if owner.State != once.Done {
			unclaimed = append(unclaimed, id)
		}
	}
	return unclaimed, nil
}

// list records the order's newer PaymentIntents as reconciliation would.
func (l *lookup) list(ctx context.Context, reconciledTo, after time.Time) error {
	if err := l.op.Load(searchName, &l.search); err != nil {
		return err
	}
	l.search.skipTo(reconciledTo.Add(-searchMargin))
	l.search.skipTo(after)
	if l.search.Cursor != "" { // an interrupted pass misses what has been created since it started
		if err := l.pass(ctx); err != nil {
			return err
		}
	}
	l.search.Started = l.op.UpdatedAt
	return l.pass(ctx)
}

// pass reads the list to its end. It checkpoints each page, so a long search finishes despite errors and restarts.
func (l *lookup) pass(ctx context.Context) error {
	s := &l.search
	for {
		params := stripe.FindParams{Order: l.params.OrderPublicID, Since: s.From, Cursor: s.Cursor}
		page, err := l.findIntents(ctx, l.op, params)
		if err != nil {
			return err
		}
		for _, intent := range page.Intents {
			if err := saveUnclaimed(ctx, l.pool, intent); err != nil {
				return err
			}
		}

		if s.Cursor = page.Next; s.Cursor == "" {
			s.skipTo(s.Started.Add(-searchMargin))
		}
		l.op.Store(searchName, *s)
		if err := l.op.Save(ctx); err != nil || s.Cursor == "" {
			return err
		}
	}
}

func (s *Service) findIntents(ctx context.Context, op *once.Op, p stripe.FindParams) (stripe.FindResult, error) {
	return track(ctx, op, func(ctx context.Context) (stripe.FindResult, once.CallInfo, error) {
		return s.gateway.FindIntents(ctx, p)
	})
}

// syncOtherIntents requests a sync of the other PaymentIntents of a payment that is being recorded. Reconciliation has
// left them to the charge, and one that has funds is now an orphan.
func syncOtherIntents(ctx context.Context, tx pgx.Tx, recorded stripe.PaymentIntent) error {
	h, err := loadHistory(ctx, tx, recorded.Payment)
	if err != nil {
		return err
	}
	for _, id := range h.intents {
		if id == recorded.ID {
			continue
		}
		if err := RequestSync(ctx, tx, TopicSyncRefunds, SyncRequest{PaymentIntent: id}); err != nil {
			return err
		}
	}
	return nil
}

// paymentHistory is what has been listed at Stripe for one payment.
type paymentHistory struct {
	intents      []string  // IDs of the PaymentIntents that a charge may have to adopt or cancel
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
		ON CONFLICT DO NOTHING`, postgres.CleanText(pi.Payment), pi.ID)
	if err != nil {
		return fmt.Errorf("recording unclaimed PaymentIntent %s: %w", pi.ID, err)
	}
	return nil
}
