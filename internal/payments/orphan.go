package payments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// ReturnKind is the kind of the operation that refunds or voids an orphan payment.
const ReturnKind = "orphan-return"

// ErrOrphanReturned means that a charge cannot adopt a payment, because it has been or is being returned.
var ErrOrphanReturned = errors.New("orphan payment was returned")

// OrphanPayment is a payment or authorization at Stripe that no order can take, for example because a database
// restore lost its order. It is resolved when the funds are returned, or when the order is retried and its charge
// adopts the payment. A lock on the orphan's row keeps both from happening.
type OrphanPayment struct {
	Intent        string // PaymentIntent ID
	Payment       string // public ID from the metadata, if any; the payment may not exist
	OrderPublicID string // likewise
	Amount        money.Money
	Note          string    // why it is an orphan
	CreatedAt     time.Time // at Stripe
	SeenAt        time.Time
}

const selectOpenOrphans = `
	SELECT provider_ref, payment, order_public_id, (amount, currency), note, created_at, seen_at
	FROM orphan_payments
	WHERE finalized_at IS NULL `

// OrphanPayments returns the unresolved orphans, newest first by SeenAt. It ignores f.OrderID.
func OrphanPayments(ctx context.Context, db postgres.DB, f ExceptionFilter) ([]OrphanPayment, error) {
	return collectRows(ctx, db, "listing orphans", pgx.RowToStructByPos[OrphanPayment], selectOpenOrphans+`
			AND (seen_at, provider_ref) < (@at, @ref)
		ORDER BY seen_at DESC, provider_ref DESC
		LIMIT @limit`, f.args())
}

// OpenOrphan returns the amount of an unresolved orphan, or zero if the PaymentIntent is not one.
func OpenOrphan(ctx context.Context, db postgres.DB, intent string) (money.Money, error) {
	orphan, err := getOrphan(ctx, db, intent, "")
	return orphan.Amount, err
}

// LockOrphan is like OpenOrphan, and locks the orphan until tx ends.
func LockOrphan(ctx context.Context, tx pgx.Tx, intent string) (money.Money, error) {
	orphan, err := getOrphan(ctx, tx, intent, "FOR UPDATE")
	return orphan.Amount, err
}

func getOrphan(ctx context.Context, db postgres.DB, intent, locking string) (OrphanPayment, error) {
	found, err := collectRows(ctx, db, "reading orphan "+intent, pgx.RowToStructByPos[OrphanPayment],
		selectOpenOrphans+`AND provider_ref = $1 `+locking, intent)
	if len(found) == 0 {
		return OrphanPayment{}, err
	}
	return found[0], nil
}

// LostOrder is what was paid for an order that no longer exists.
type LostOrder struct {
	Amount   money.Money // of the unresolved orphans or, if there are none, of the returned ones
	Returned bool
}

// FindLostOrder sums the orphans that name an order. The order must not exist: only then was a resolved orphan
// returned and not adopted.
func FindLostOrder(ctx context.Context, db postgres.DB, orderPublicID string) (_ LostOrder, found bool, _ error) {
	return firstRow(collectRows(ctx, db, "finding the orphans of "+orderPublicID, pgx.RowToStructByPos[LostOrder], `
		SELECT (sum(amount)::bigint, currency), finalized_at IS NOT NULL AS returned
		FROM orphan_payments
		WHERE order_public_id = $1
		GROUP BY returned, currency
		ORDER BY returned`, orderPublicID))
}

// upsertOrphan records an orphan, or reopens one whose refund has failed.
func upsertOrphan(ctx context.Context, db postgres.DB, pi stripe.PaymentIntent, note string) error {
	_, err := db.Exec(ctx, `
		INSERT INTO orphan_payments (provider_ref, payment, order_public_id, amount, currency, note, created_at)
		VALUES ($1, $2, $3, $4, $5, $6, $7)
		ON CONFLICT (provider_ref) DO UPDATE SET amount = $4, note = $6, finalized_at = NULL`,
		pi.ID, once.CleanText(pi.Payment), once.CleanText(pi.Metadata[stripe.MetadataOrder]),
		pi.Received+pi.Capturable, pi.Currency, note, pi.Created)
	if err != nil {
		return fmt.Errorf("recording orphan %s: %w", pi.ID, err)
	}
	return nil
}

func resolveOrphan(ctx context.Context, db postgres.DB, intent string) error {
	_, err := db.Exec(ctx, `
		UPDATE orphan_payments
		SET finalized_at = clock_timestamp()
		WHERE provider_ref = $1 AND finalized_at IS NULL`, intent)
	if err != nil {
		return fmt.Errorf("resolving orphan %s: %w", intent, err)
	}
	return nil
}

// adoptOrphan resolves a PaymentIntent's orphan, if it has one, in the transaction that records its payment.
// It returns ErrOrphanReturned if it is too late.
func adoptOrphan(ctx context.Context, tx pgx.Tx, intent string) error {
	resolved, err := collectRows(ctx, tx, "locking orphan "+intent, pgx.RowTo[bool],
		`SELECT finalized_at IS NOT NULL FROM orphan_payments WHERE provider_ref = $1 FOR UPDATE`, intent)
	if len(resolved) == 0 {
		return err
	}
	returning, err := unfinishedReturn(ctx, tx, intent)
	if err != nil {
		return err
	}
	if resolved[0] || returning != "" {
		return fmt.Errorf("adopting %s: %w", intent, ErrOrphanReturned)
	}
	return resolveOrphan(ctx, tx, intent)
}

// unfinishedReturn returns the key of the orphan's return that is not done, or "".
func unfinishedReturn(ctx context.Context, tx pgx.Tx, intent string) (once.Key, error) {
	returns, err := onceadmin.NewQueries(tx).OfKind(ctx, ReturnKind, SubjectPaymentIntent, intent)
	for _, op := range returns {
		if op.State != once.Done {
			return op.Key, nil
		}
	}
	return "", err
}

// returnParams have no amount. A return refunds whatever is left, so even under a new key it cannot pay out twice.
type returnParams struct {
	PaymentIntent string `json:"payment_intent"`
}

func returnSpec(intent, id string) once.Spec {
	return once.Spec{
		Kind: ReturnKind, Identity: map[string]string{"paymentIntent": intent, "returnId": id},
		SubjectType: SubjectPaymentIntent, SubjectID: intent, Params: returnParams{PaymentIntent: intent},
	}
}

// ReturnKey returns the key of the operation that RequestReturn plans.
func ReturnKey(intent, id string) (once.Key, error) { return returnSpec(intent, id).Key() }

// RequestReturn plans the refund or void of an orphan. Derive id from the request, so that a retry gets the same
// operation. It returns an apperr.Conflict if the orphan is resolved, being adopted or already being returned.
func RequestReturn(ctx context.Context, tx pgx.Tx, ops *once.Client, intent, id string) (once.Key, error) {
	key, err := ReturnKey(intent, id)
	if err != nil {
		return "", err
	}
	if err := checkReturnable(ctx, tx, intent, key); err != nil {
		return "", err
	}
	planned, err := ops.Plan(ctx, tx, onceadmin.SourceOperator, returnSpec(intent, id))
	if err != nil || !planned[0].Created {
		return key, err
	}

	// There is no outbox message, so make the operation due for the sweeper.
	op, err := onceadmin.NewQueries(tx).Get(ctx, key)
	if err != nil {
		return "", err
	}
	return key, onceadmin.NewCommands(tx).Requeue(ctx, op)
}

// checkReturnable locks an orphan and checks that the return with the given key may start.
func checkReturnable(ctx context.Context, tx pgx.Tx, intent string, key once.Key) error {
	orphan, err := getOrphan(ctx, tx, intent, "FOR UPDATE")
	if err != nil {
		return err
	}
	if orphan.Intent == "" {
		return apperr.New(apperr.Conflict, "Payment %s has already been returned or matched to an order.", intent)
	}

	// The orphan may have been recorded while its order was being retried. A charge that is not visible here has
	// yet to call adoptOrphan, which will see this return.
	charge, err := chargeOf(ctx, tx, intent, orphan.OrderPublicID, orphan.Payment)
	if err != nil && !errors.Is(err, once.ErrNotFound) {
		return err
	}
	if err == nil && (charge.State != once.Done || charge.Succeeded() && charge.ProviderRef == intent) {
		return apperr.New(apperr.Conflict, "Payment %s now belongs to an order.", intent)
	}

	returning, err := unfinishedReturn(ctx, tx, intent)
	if returning != "" && returning != key {
		return apperr.New(apperr.Conflict, "Payment %s is already being returned.", intent)
	}
	return err
}

// ReturnOrphan is the once.Handler for ReturnKind. If Stripe refuses, the operation fails and the orphan
// stays open.
func (s *Service) ReturnOrphan(ctx context.Context, lease *once.Op) error {
	var p returnParams
	if err := lease.DecodeParams(&p); err != nil {
		return err
	}

	err := s.returnFunds(ctx, lease, p.PaymentIntent)
	if err == nil {
		return complete(ctx, lease, once.Completion{Outcome: once.Succeeded, Result: p},
			func(ctx context.Context, tx pgx.Tx) error { return resolveOrphan(ctx, tx, p.PaymentIntent) })
	}
	if errors.Is(err, errAbandoned) {
		return lease.Complete(ctx, once.Completion{Outcome: once.Canceled, Error: AbandonedMessage}, nil)
	}
	class := stripe.Classify(err, lease.Attempts)
	if errors.Is(err, errReturnFailed) || class == stripe.ClassInvalid || class == stripe.ClassDeclined {
		failed := once.Completion{Outcome: once.Failed, Result: p, Error: err.Error()}
		return lease.Complete(ctx, failed, nil)
	}
	return retryLater(ctx, lease, err)
}

var (
	errReturnFailed = errors.New("the card issuer rejected the refund")
	errAbandoned    = errors.New(AbandonedMessage)
)

// returnFunds voids or refunds a PaymentIntent. It reads first, so that a retry after a crash finds the work done.
func (s *Service) returnFunds(ctx context.Context, lease *once.Op, intent string) error {
	if err := s.checkRetryBudget(lease); err != nil {
		return err
	}
	pi, err := s.retrieveIntent(ctx, lease, intent)
	if err == nil && pi.Status == stripe.StatusRequiresCapture {
		if lease.CancelRequested {
			return errAbandoned
		}
		pi, err = s.cancelIntent(ctx, lease, intent, stripe.CancelAbandoned) // may find that it has just been captured
	}
	if err != nil || pi.Status == stripe.StatusCanceled {
		return err
	}
	if pi.Status != stripe.StatusSucceeded {
		return errNoProgress
	}

	refunds, err := s.listRefunds(ctx, lease, intent)
	if err != nil || stripe.TotalRefunded(refunds) >= pi.Received {
		return err
	}
	if lease.CancelRequested {
		return errAbandoned
	}
	refund, err := call(ctx, lease, func(ctx context.Context) (stripe.Refund, once.CallInfo, error) {
		return s.gateway.RefundRemainder(ctx, lease.Key, lease.Fence, intent)
	})
	switch {
	case refund.Unsuccessful():
		return errReturnFailed
	case err != nil && stripe.AsError(err).Code == "charge_already_refunded":
		return nil // an earlier lease's request arrived late
	}
	return err
}
