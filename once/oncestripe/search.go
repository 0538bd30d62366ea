package oncestripe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v76"
)

// The search finds the PaymentIntents that a payment already has, so that a charge does not collect it again. See "The
// search and the scan" in once/DESIGN.md.
//
// While Stripe still has all of a payment's create keys, the search may miss a PaymentIntent, because the create
// request will replay it. Once any of the keys may have expired, the search must find all of the PaymentIntents.
//
// If the payment has a customer, the search reads that customer's list, which is short. A guest's payment has no
// customer, and appears only in the list of the whole account. All charges share one incremental reading of the
// account's list, called the scan (see scan.go), and look their payment up in what the scan has recorded.

// depth is how much a search must find.
type depth int

const (
	// expiredKeys is for a search before a create request. It may miss what the create keys can still replay.
	expiredKeys depth = iota
	// complete is for a search that no create request follows. It must find even the newest PaymentIntents.
	complete
	// anyCustomer is complete, and reads the account's list even if the payment has a customer. It follows a key
	// conflict on create, which may mean that an earlier attempt had another customer.
	anyCustomer
)

const (
	// clockMargin covers the skew between the database's clock and Stripe's.
	clockMargin = time.Hour
	// maxKeyAge is a generous bound on how long Stripe keeps an idempotency key. Stripe documents only the minimum of
	// 24 hours.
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

// awaitOtherCustomers waits for the scan on behalf of a payment that has a customer. An earlier attempt may have paid
// as a guest or with another customer, and its PaymentIntent is then missing from this customer's list. After the wait,
// either the scan has recorded that PaymentIntent, or its create key is still alive and causes a key conflict.
//
// A service that never sets Payment.Since must keep each payment's customer the same, and should not have to pay for a
// scan. So the wait is skipped unless something shows that the service uses the scan: this payment's Since, scan.InUse,
// or Client.needsScan. The last is kept in memory, so it survives a restore that erases scan.InUse.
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

// awaitScan waits until the scan has read enough for a search of depth d.
func (a *attempt) awaitScan(ctx context.Context, d depth) error {
	s := a.scanner()
	if d == expiredKeys && !a.isOld() {
		// The payment looks new, but it may have an old attempt that a restore has erased. A forward pass that began
		// within the key window covers that case. If the attempt's PaymentIntent was created before the pass, the scan
		// has recorded it. If it was created later, its create key is still alive, and our create request replays it.
		return s.await(ctx, goal{maxAge: a.config.KeyWindow})
	}

	// Here we cannot count on a replay, so a recent pass is not enough: an attempt may have paid after that pass, and
	// been erased by a restore. Wait for a pass that has not started yet, whose number is a.neededPass.
	//
	// Later searches in this run can reuse that pass if their depth is expiredKeys. Any other depth needs a new pass,
	// because it must also find what other attempts have created in the meantime.
	if a.neededPass == 0 || d != expiredKeys {
		state, err := s.load(ctx)
		if err != nil {
			return err
		}
		a.neededPass = state.PassesStarted + 1
	}
	since := a.payment.Since
	if oldest := a.op.UpdatedAt.Add(-maxKeyAge); a.payment.Customer != "" && since.Before(oldest) {
		// A payment with a customer may have no Since, but we need not scan the account's whole history. It gets here
		// only after a conflict on its create key. Stripe still has that key, so the PaymentIntent that the key has
		// created is no older than maxKeyAge.
		since = oldest
	}
	return s.await(ctx, goal{pass: a.neededPass, from: scanFrom(since)})
}

// scanFrom returns how far back the scan must reach for a payment with the given Payment.Since, in Unix seconds.
//
// It rounds up to keep tests repeatable. In a test, Since can be in the same second as the creation of the tables, from
// which a new scan gets its position, rounded to the nearest second. If scanFrom rounded down, such a payment would
// need a backward pass in some runs and not in others, and oncetest.Run would see different requests.
func scanFrom(since time.Time) int64 {
	return max(since.Add(-clockMargin).Unix()+1, 1) // in a goal, 0 means no requirement
}

// isOld reports whether one of the payment's create keys may have expired.
func (a *attempt) isOld() bool { return a.op.UpdatedAt.Sub(a.payment.Since) > a.config.KeyWindow }

func (a *attempt) scanner() scanner { return scanner{a.Client, a.op, dbOf(a.op.Adapter().Client())} }

// listCustomer returns the IDs of the payment's PaymentIntents in its customer's list, together with the IDs that
// attempt.recorded returns.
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

// recorded returns the IDs of the payment's PaymentIntents that are in once_stripe_intents or in History.Known.
//
// If History.Generation is set, it leaves out the PaymentIntents that earlier attempts have dealt with. That includes a
// paid PaymentIntent whose money has gone back to the customer, which must not be adopted again.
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
