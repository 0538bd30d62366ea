package payments

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/platform/money"
)

// Reconciler compares what the provider lists with what is here, and fetches
// the events that never arrived. It repairs nothing by itself: what is behind is
// sent through its own door, and what is nobody's is listed for a person.
type Reconciler struct {
	pool    *pgxpool.Pool
	ops     *operations.Store
	gateway *Gateway
	events  *Events
	log     *slog.Logger
}

// NewReconciler returns a reconciler over its stores and the provider.
func NewReconciler(pool *pgxpool.Pool, ops *operations.Store, g *Gateway, log *slog.Logger) *Reconciler {
	return &Reconciler{pool: pool, ops: ops, gateway: g, events: NewEvents(pool, ops, log), log: log}
}

// Reconciliation is what one run has found.
type Reconciliation struct {
	Since    time.Time `json:"since"`
	Compared int       `json:"compared"` // PaymentIntents, refunds and disputes read
	Events   int       `json:"events"`   // events read
	Missed   []string  `json:"missed"`   // events that had not arrived, now handled
	Behind   []string  `json:"behind"`   // those whose operation here is not done, now looked at again
	Refunds  []string  `json:"refunds"`  // PaymentIntents whose refunds are not all here, now compared
	Disputes []string  `json:"disputes"` // those that stand here otherwise, or not at all, now read again
	// What is left for a person.
	Stuck   []string           `json:"stuck"`          // money operations that wait for a person, whenever made: the provider's name, or else the key
	Reviews []string           `json:"reviews"`        // PaymentIntents that took another amount than was owed or booked, whenever found
	Orphans []string           `json:"orphans"`        // PaymentIntents that took or hold money which no operation here asked for
	Differ  []RefundDifference `json:"refunds_differ"` // refunds of which the provider tells another amount or end
}

// Left says in a few words what is left for a person to decide; empty when
// everything is equal or put right by those who look at what is behind.
func (r Reconciliation) Left() string {
	var left []string
	for _, one := range []struct {
		what  string
		which []string
	}{{"stuck", r.Stuck}, {"another amount than was owed or booked", r.Reviews}, {"money that no order here asked for", r.Orphans}, {"refunds that differ", differing(r.Differ)}} {
		if len(one.which) > 0 {
			left = append(left, fmt.Sprintf("%s: %s", one.what, strings.Join(one.which, ", ")))
		}
	}
	return strings.Join(left, "; ")
}

func differing(all []RefundDifference) (refunds []string) {
	for _, d := range all {
		refunds = append(refunds, d.ProviderRefund)
	}
	return refunds
}

// Since compares everything that was made at the provider since a moment; the
// zero time compares all there is.
func (r *Reconciler) Since(ctx context.Context, since time.Time) (Reconciliation, error) {
	report := newReconciliation(since)
	if err := r.compare(ctx, since, time.Time{}, map[string]bool{}, &report); err != nil {
		return report, err
	}
	return report, r.finish(ctx, &report)
}

func newReconciliation(since time.Time) Reconciliation {
	return Reconciliation{Since: since, Missed: []string{}, Behind: []string{}, Refunds: []string{}, Disputes: []string{}, Stuck: []string{}, Reviews: []string{}, Orphans: []string{}, Differ: []RefundDifference{}}
}

// compare compares what was made from one moment until before another, the zero
// time being no end. behind holds the PaymentIntents whose refunds are looked at already.
func (r *Reconciler) compare(ctx context.Context, since, until time.Time, behind map[string]bool, report *Reconciliation) error {
	if err := r.gateway.intents(ctx, since, until, func(pi ListedIntent) error {
		report.Compared++
		return r.compareIntent(ctx, pi, report)
	}); err != nil {
		return err
	}
	if err := r.gateway.refunds(ctx, since, until, func(refund ListedRefund) error {
		report.Compared++
		return r.compareRefund(ctx, refund, behind, report)
	}); err != nil {
		return err
	}
	return r.gateway.disputes(ctx, since, until, func(d ProviderDispute) error {
		report.Compared++
		return r.compareDispute(ctx, d, report)
	})
}

// finish looks at what is open and adds what waits for a person, whenever it was made.
func (r *Reconciler) finish(ctx context.Context, report *Reconciliation) (err error) {
	if err := r.settleOrphans(ctx, report.Orphans); err != nil {
		return err
	}
	if err := r.compareOpenDisputes(ctx, report); err != nil {
		return err
	}
	if report.Stuck, err = stuckMoney(ctx, r.pool, report.Behind); err != nil {
		return err
	}
	if err := settleReviews(ctx, r.pool); err != nil {
		return err
	}
	reviews, err := Reviews(ctx, r.pool, ExceptionFilter{Limit: 1000})
	differ := differing(report.Differ)
	for _, review := range reviews {
		if !slices.Contains(differ, review.Intent) {
			report.Reviews = append(report.Reviews, review.Intent)
		}
	}
	return err
}

// compareIntent asks for a look at a charge that is behind, and lists money that
// nobody here asked for.
func (r *Reconciler) compareIntent(ctx context.Context, pi ListedIntent, report *Reconciliation) error {
	charge, err := r.ops.FindEffect(ctx, r.pool, ChargeKind, pi.Operation, pi.ID)
	if errors.Is(err, operations.ErrNotFound) {
		return r.orphan(ctx, pi, "that no operation here asked for", report)
	}
	if err != nil {
		return err
	}
	if anotherOf(charge, pi.ID) {
		return r.orphan(ctx, pi, fmt.Sprintf("for a charge whose payment is %s", *charge.ProviderRef), report)
	}
	settled := pi.Status == "succeeded" || pi.Status == "canceled"
	if charge.State == operations.Done {
		if !charge.Succeeded() {
			return r.orphan(ctx, pi, fmt.Sprintf("though its charge is done here as %s", *charge.Outcome), report)
		}
		if settled {
			return r.compareBooked(ctx, pi, charge, report)
		}
		return nil
	}
	settled = settled || pi.Status == "requires_capture"
	if !settled || charge.State == operations.Running {
		return nil
	}
	if charge.State == operations.Stuck && !charge.OutcomeUnknown {
		return nil // a look would change nothing; it is listed with all that is stuck
	}
	report.Behind = append(report.Behind, pi.ID)
	return pgx.BeginFunc(ctx, r.pool, func(tx pgx.Tx) error { return RequestCheck(ctx, tx, charge) })
}

// anotherOf says whether a PaymentIntent names a charge in its metadata that is
// known to have made another one. What it takes is taken a second time.
func anotherOf(charge operations.Operation, intent string) bool {
	return charge.ProviderRef != nil && *charge.ProviderRef != intent
}

// compareBooked asks for a look at a hold that has ended at the provider and not
// here, and gives to a person what the provider took otherwise than it is booked.
// The order stays paid. It was, its shopper was told so and the goods may be on
// their way; what is wrong is an amount, which is named until it is put right.
func (r *Reconciler) compareBooked(ctx context.Context, pi ListedIntent, charge operations.Operation, report *Reconciliation) error {
	pay, err := paymentOf(ctx, r.pool, pi.ID)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err != nil {
		return err
	}
	if pay.state == paymentAuthorized {
		report.Behind = append(report.Behind, pi.ID)
		return pgx.BeginFunc(ctx, r.pool, func(tx pgx.Tx) error { return noteHold(ctx, tx, pay.orderID, pi.ID) })
	}
	if pay.amount == pi.Received && pay.currency == pi.Currency {
		return nil
	}
	note := fmt.Sprintf("the PaymentIntent %s took %d %s, and %d %s is booked", pi.ID, pi.Received, pi.Currency, pay.amount, pay.currency)
	r.log.ErrorContext(ctx, "money is booked otherwise than it was taken", "payment_intent", pi.ID, "op_key", charge.Key, "problem", note)
	return pgx.BeginFunc(ctx, r.pool, func(tx pgx.Tx) error {
		return insertReview(ctx, tx, Review{Intent: pi.ID, OrderID: pay.orderID, OpKey: charge.Key, Note: note,
			Expected: money.Money{Amount: pay.amount, Currency: pay.currency}, Received: money.Money{Amount: pi.Received, Currency: pi.Currency}})
	})
}
