package oncestripe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v76"
)

// A search must return every PaymentIntent of a payment whose create key may have expired. It may omit the others,
// because the create request replays them, but only if none of the payment's keys has expired.
//
// A customer's list is short, so it is read every time. Without a customer, only the account's list will do. All
// charges share one scan of it, and look their payment up in what that has recorded.

// depth is how much a search must find.
type depth int

const (
	expiredKeys depth = iota // a create request follows, which finds the rest
	complete                 // no create request follows
	anyCustomer              // also complete; a create key has been used with other parameters
)

const (
	// clockMargin covers the skew between the database's clock and Stripe's.
	clockMargin = time.Hour
	// maxKeyAge is a generous bound on how long Stripe keeps a key. It documents only the minimum of 24 hours.
	maxKeyAge = 7 * 24 * time.Hour
)

// search returns the IDs of the payment's PaymentIntents.
func (a *attempt) search(ctx context.Context, d depth) ([]string, error) {
	if a.payment.Customer != "" && d != anyCustomer {
		if err := a.awaitOtherCustomers(ctx); err != nil {
			return nil, err
		}
		return a.listCustomer(ctx)
	}
	if err := a.awaitScan(ctx, d); err != nil {
		return nil, err
	}
	return a.recorded(ctx)
}

// awaitOtherCustomers makes sure that a payment is found if it was first tried as a guest, or with another customer.
// It is then either recorded, or its create key is still in use. A service that never sets Since needs no scan. The
// stored state alone cannot show that, because a restore may have erased the first use.
func (a *attempt) awaitOtherCustomers(ctx context.Context) error {
	s, needed, hasSince := a.scanner(), goal{maxAge: a.config.KeyWindow}, !a.payment.Since.IsZero()
	if hasSince && a.isOld() {
		needed.from = scanFrom(a.payment.Since)
	}
	state, err := s.load(ctx)
	if err != nil || !hasSince && !state.InUse && !a.needsScan.Load() {
		return err
	}
	if needed.isMet(state) {
		s.keepCurrent()
		return nil
	}
	return s.await(ctx, needed)
}

// awaitScan waits until the scan is complete for the payment.
func (a *attempt) awaitScan(ctx context.Context, d depth) error {
	s := a.scanner()
	if d == expiredKeys && !a.isOld() {
		// Our records cannot prove that nothing was sent, because a restore may have erased it, along with the
		// payment's true age. But whatever a restore has erased is newer than the scan. So if both the payment and the
		// scan are within the key window, then so is every key that the scan has not seen.
		return s.await(ctx, goal{maxAge: a.config.KeyWindow})
	}

	// Only a pass that starts after the claim is sure to follow any restore.
	if a.neededPass == 0 || d != expiredKeys { // a complete answer also covers what others have done since the claim
		state, err := s.load(ctx)
		if err != nil {
			return err
		}
		a.neededPass = state.PassesStarted + 1
	}
	since := a.payment.Since
	if oldest := a.op.UpdatedAt.Add(-maxKeyAge); a.payment.Customer != "" && since.Before(oldest) {
		since = oldest // the customer's list has the rest
	}
	return s.await(ctx, goal{pass: a.neededPass, from: scanFrom(since)})
}

// scanFrom returns the earliest creation time of a PaymentIntent whose payment dates from since.
//
// It rounds up, because a new scan starts at the nearest second. Otherwise the fraction would decide whether a payment
// of that second needs another request, and oncetest.Run could not repeat a test.
func scanFrom(since time.Time) int64 {
	return max(since.Add(-clockMargin).Unix()+1, 1) // 0 would ask for nothing
}

// isOld reports whether one of the payment's keys may have expired.
func (a *attempt) isOld() bool { return a.op.UpdatedAt.Sub(a.payment.Since) > a.config.KeyWindow }

func (a *attempt) scanner() scanner { return scanner{a.Client, a.op, dbOf(a.op.Adapter().Client())} }

func (a *attempt) listCustomer(ctx context.Context) ([]string, error) {
	params := &stripe.PaymentIntentListParams{Customer: &a.payment.Customer}
	ids, err := a.recorded(ctx)
	if err != nil {
		return nil, err
	}
	for cursor := ""; ; {
		page, err := a.listIntents(ctx, a.op, params, cursor)
		if err != nil {
			return nil, err
		}
		for _, intent := range page.Items {
			if a.paymentOf(intent) == a.payment.ID && generationOf(intent) >= a.payment.history.Generation {
				ids = append(ids, intent.ID)
			}
		}
		if cursor = page.Next; cursor == "" {
			return slices.Compact(slices.Sorted(slices.Values(ids))), nil
		}
	}
}

// recorded returns the payment's PaymentIntents that the scan or the caller knows of. It leaves out those that an
// earlier attempt has dealt with, even if that meant returning their money.
func (a *attempt) recorded(ctx context.Context) ([]string, error) {
	rows, _ := dbOf(a.op.Adapter().Client()).Query(ctx, `
		SELECT intent_id COLLATE "default"
		FROM /* schema */once_stripe_intents
		WHERE scope = $1 AND payment_id = $2 AND generation >= $4
		UNION
		SELECT id
		FROM unnest($3::text[]) id
		WHERE $4 = 0
			OR (SELECT state FROM /* schema */operations WHERE provider_ref = id LIMIT 1) IS DISTINCT FROM 'done'`,
		a.scope, a.payment.ID, a.payment.history.Known, a.payment.history.Generation)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, fmt.Errorf("reading the PaymentIntents of payment %s: %w", a.payment.ID, err)
	}
	return ids, nil
}
