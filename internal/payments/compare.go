package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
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
	charge, _, err := chargeByIntent(ctx, c.pool, pi.ID)
	if err != nil {
		return FindingNone, err
	}
	switch {
	case charge.Outcome == once.Succeeded:
		return c.comparePayment(ctx, pi)
	case charge.Running:
		return FindingNone, nil
	}
	finding, err := c.compareUnrecorded(ctx, pi, charge)
	if !errors.Is(err, ErrNotRecorded) {
		return finding, err
	}
	return FindingStale, postgres.InTx(ctx, c.pool, func(tx pgx.Tx) error {
		return RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: pi.ID})
	})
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
	return c.reportMismatch(ctx, Review{
		ProviderRef: pi.ID, OrderID: payment.OrderID, OpKey: payment.OpKey,
		Expected: payment.Amount, Received: received,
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
		// The refund may have failed since the caller read it. A review of that outdated copy would be a false alert.
		remote, _, err = c.gateway.RetrieveRefund(ctx, remote.ID)
	}
	switch {
	case err != nil:
		return FindingNone, local, err
	case stripe.Unsuccessful(remote) && local.FailureCode != "": // recorded as failed, with its cause
		return FindingNone, local, nil
	case !found, stripe.Unsuccessful(remote):
		return FindingStale, local, nil
	case local.Amount != amountOf(remote), local.State == StateFailed && remote.Status == sdk.RefundStatusSucceeded:
		finding, err := c.reportMismatch(ctx, Review{
			ProviderRef: remote.ID, OrderID: local.OrderID, OpKey: cmp.Or(local.OpKey, payment.OpKey),
			Expected: local.Amount, Received: amountOf(remote),
			Note: fmt.Sprintf("Stripe refunded %s (%s), but refund %s is recorded as %s (%s)",
				amountOf(remote), remote.Status, local.PublicID, local.Amount, local.State),
		})
		return finding, local, err
	case local.pendingInStripe() && refundState(remote) == StateRequested:
		return FindingNone, local, nil
	case local.State == StateRequested:
		return FindingStale, local, nil
	case local.OpKey == "":
		return FindingNone, local, c.reviewDuplicate(ctx, payment, remote)
	}
	return FindingNone, local, nil
}

// CompareDispute compares a Stripe dispute with our record of it. It ignores disputes of unknown PaymentIntents.
// After FindingStale, the caller requests TopicSyncDispute.
func (c *Comparer) CompareDispute(ctx context.Context, d *sdk.Dispute) (Finding, error) {
	var stale bool
	err := c.pool.QueryRow(ctx, `
		SELECT CASE
			WHEN EXISTS (SELECT FROM payments WHERE provider_ref = $1)
			THEN NOT EXISTS (SELECT FROM disputes WHERE provider_ref = $2 AND state = $3)
			ELSE EXISTS (SELECT FROM unclaimed_intents WHERE provider_ref = $1)
				AND NOT EXISTS (SELECT FROM orphan_disputes WHERE provider_ref = $2 AND state = $3)
		END`,
		stripe.IntentID(d.PaymentIntent), d.ID, d.Status).Scan(&stale)
	if err != nil {
		return FindingNone, fmt.Errorf("comparing dispute %s: %w", d.ID, err)
	}
	if stale {
		return FindingStale, nil
	}
	return FindingNone, nil
}
