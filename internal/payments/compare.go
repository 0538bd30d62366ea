package payments

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Finding is the result of comparing a Stripe object with our records.
type Finding int

// Findings.
const (
	FindingNone     Finding = iota // nothing to do
	FindingStale                   // our records are out of date, and a sync can fix that
	FindingMismatch                // the records contradict each other; a Review was opened
	FindingOrphan                  // no order can take the payment; an OrphanPayment was recorded
)

// Comparer compares single Stripe objects with our records. It leaves recording a change to an operation.
// Package reconcile applies it to the whole account.
type Comparer struct {
	pool    *pgxpool.Pool
	ops     *once.Client
	orders  *orders.Store
	gateway *stripe.Gateway
	log     *slog.Logger
}

// NewComparer returns a Comparer that logs mismatches and orphans as errors.
func NewComparer(pool *pgxpool.Pool, ops *once.Client, gateway *stripe.Gateway, log *slog.Logger) *Comparer {
	return &Comparer{pool: pool, ops: ops, orders: orders.NewStore(pool), gateway: gateway, log: log}
}

// CompareIntent compares a PaymentIntent with its charge and payment. If they are behind, it requests a sync.
func (c *Comparer) CompareIntent(ctx context.Context, pi *sdk.PaymentIntent) (Finding, error) {
	charge, found, err := chargeByIntent(ctx, c.pool, pi.ID)
	if err != nil {
		return FindingNone, err
	}
	switch {
	case !found:
		return c.compareUnclaimed(ctx, pi)
	case !isFinal(pi) && !stripe.Funded(pi):
		return FindingNone, nil
	case charge.Outcome == once.Succeeded:
		return c.comparePayment(ctx, pi)
	case charge.Outcome != "":
		return c.recordOrphan(ctx, pi, fmt.Sprintf("its charge is recorded as %s", charge.Outcome))
	case charge.Running, charge.Reason == ReasonAmountMismatch:
		return FindingNone, nil
	}
	return FindingStale, c.wake(ctx, charge, pi)
}

// compareUnclaimed handles a PaymentIntent that no charge has checkpointed, typically because of a restore.
func (c *Comparer) compareUnclaimed(ctx context.Context, pi *sdk.PaymentIntent) (Finding, error) {
	if err := saveUnclaimed(ctx, c.pool, pi); err != nil || !stripe.Funded(pi) {
		return FindingNone, err
	}
	orphanNote, err := c.requestAdoption(ctx, pi)
	if err != nil || orphanNote == "" {
		return FindingStale, err
	}
	return c.recordOrphan(ctx, pi, orphanNote)
}

func (c *Comparer) comparePayment(ctx context.Context, pi *sdk.PaymentIntent) (Finding, error) {
	payment, found, err := PaymentByIntent(ctx, c.pool, pi.ID)
	received := money.Money{Amount: pi.AmountReceived, Currency: string(pi.Currency)}
	switch {
	case err != nil:
		return FindingNone, err
	case !found, !isFinal(pi):
		return FindingNone, nil
	case payment.State == PaymentAuthorized:
		return FindingStale, postgres.InTx(ctx, c.pool, func(tx pgx.Tx) error {
			return requestAuthorizationSync(ctx, tx, payment.OrderID, pi.ID)
		})
	case payment.Amount == received:
		return FindingNone, nil
	}
	// The order stays paid, because it may have shipped.
	return FindingMismatch, c.openReview(ctx, Review{
		Intent: pi.ID, OrderID: payment.OrderID, OpKey: payment.OpKey, Expected: payment.Amount, Received: received,
		Note: fmt.Sprintf("Stripe captured %s, but %s is recorded", received, payment.Amount),
	})
}

// CompareRefund compares a Stripe refund with our record of it, which it also returns.
// After FindingStale, the caller requests TopicSyncIntent.
func (c *Comparer) CompareRefund(ctx context.Context, remote *sdk.Refund) (Finding, Refund, error) {
	payment, found, err := PaymentByIntent(ctx, c.pool, stripe.IntentID(remote.PaymentIntent))
	if err != nil || !found {
		return FindingNone, Refund{}, err
	}
	local, found, err := matchRefund(ctx, c.pool, payment, remote)
	if err == nil && local.State == StateFailed && remote.Status == sdk.RefundStatusSucceeded {
		// The refund may have failed since the caller read it. A review of that outdated copy could never be closed.
		remote, _, err = c.gateway.RetrieveRefund(ctx, remote.ID)
	}
	switch {
	case err != nil:
		return FindingNone, local, err
	case stripe.Unsuccessful(remote) && local.State == StateFailed:
		return FindingNone, local, nil
	case !found, stripe.Unsuccessful(remote):
		return FindingStale, local, nil
	case local.Amount != amountOf(remote), local.State == StateFailed && remote.Status == sdk.RefundStatusSucceeded:
		return FindingMismatch, local, c.openReview(ctx, Review{
			Intent: remote.ID, OrderID: local.OrderID, OpKey: cmp.Or(local.OpKey, payment.OpKey),
			Expected: local.Amount, Received: amountOf(remote),
			Note: fmt.Sprintf("Stripe refunded %s (%s), but refund %s is recorded as %s (%s)",
				amountOf(remote), remote.Status, local.PublicID, local.Amount, local.State),
		})
	case local.pendingInStripe() && refundState(remote) == StateRequested:
		return FindingNone, local, nil
	case local.State == StateRequested:
		return FindingStale, local, nil
	}
	return FindingNone, local, nil
}

// CompareDispute compares a Stripe dispute with our record of it. It ignores disputes of unrecorded payments.
// After FindingStale, the caller requests TopicSyncDispute.
func (c *Comparer) CompareDispute(ctx context.Context, d *sdk.Dispute) (Finding, error) {
	var stale bool
	err := c.pool.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM payments WHERE provider_ref = $1)
			AND NOT EXISTS (SELECT FROM disputes WHERE provider_ref = $2 AND state = $3)`,
		stripe.IntentID(d.PaymentIntent), d.ID, d.Status).Scan(&stale)
	if err != nil {
		return FindingNone, fmt.Errorf("comparing dispute %s: %w", d.ID, err)
	}
	if stale {
		return FindingStale, nil
	}
	return FindingNone, nil
}

// recordOrphan records a PaymentIntent as an orphan if it has funds.
//
// An operator may return the payment while this comparison is reading Stripe. Reopening the orphan would then let a
// retried order adopt a payment that has been refunded. So a resolved orphan is reopened only if our request to Stripe
// began after the orphan was resolved.
func (c *Comparer) recordOrphan(ctx context.Context, pi *sdk.PaymentIntent, note string) (Finding, error) {
	resolvedAt, err := orphanResolvedAt(ctx, c.pool, pi.ID)
	if err != nil {
		return FindingNone, err
	}
	if pi.Status == sdk.PaymentIntentStatusRequiresCapture {
		if resolvedAt != nil {
			// The caller read pi before the authorization was voided or adopted. Unlike a refund, neither can fail
			// later, so there is never a reason to reopen the orphan.
			return FindingNone, nil
		}
		note += " (uncaptured)"
	}
	if funded, err := c.hasFunds(ctx, pi); err != nil || !funded {
		return FindingNone, err
	}
	if recorded, err := upsertOrphan(ctx, c.pool, pi, note, resolvedAt); err != nil || !recorded {
		return FindingNone, err
	}
	c.log.ErrorContext(ctx, "orphan payment", "payment_intent", pi.ID, "note", note)
	return FindingOrphan, nil
}

// RecheckOrphan resolves an orphan if it is now recorded as a payment, or if its funds were returned at Stripe.
// Otherwise it requests its adoption, in case its order has been placed again.
func (c *Comparer) RecheckOrphan(ctx context.Context, intent string) (resolved bool, err error) {
	_, recorded, err := PaymentByIntent(ctx, c.pool, intent)
	if err != nil {
		return false, err
	}
	if recorded {
		return true, resolveOrphan(ctx, c.pool, intent)
	}

	pi, _, err := c.gateway.RetrieveIntent(ctx, intent)
	if oncestripe.IsNotFound(err) {
		return false, nil // this does not show that the funds were returned
	}
	if err != nil {
		return false, err
	}
	funded, err := c.hasFunds(ctx, pi)
	if err != nil {
		return false, err
	}
	if funded {
		_, err := c.requestAdoption(ctx, pi)
		return false, err
	}
	return true, postgres.InTx(ctx, c.pool, func(tx pgx.Tx) error { return resolveReturnedOrphan(ctx, tx, intent) })
}

// hasFunds reports whether a PaymentIntent is authorized, or has captured more than was refunded or charged back.
func (c *Comparer) hasFunds(ctx context.Context, pi *sdk.PaymentIntent) (bool, error) {
	if pi.Status != sdk.PaymentIntentStatusSucceeded {
		return pi.Status == sdk.PaymentIntentStatusRequiresCapture, nil
	}
	refunds, _, err := c.gateway.RefundsOf(ctx, pi.ID) // the charge's total would include authorization reversals
	remaining := pi.AmountReceived - stripe.TotalRefunded(refunds)
	if err != nil || remaining <= 0 {
		return false, err
	}
	lost, err := c.gateway.AmountLost(ctx, pi.ID, pi.AmountReceived)
	return remaining > lost, err
}
