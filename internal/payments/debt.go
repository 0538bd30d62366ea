package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Debt is what a payment's customer is owed, because a refund was refused or has failed. It lasts until the refund is
// reissued, charged back or settled. A refund that was abandoned, or canceled in Stripe, is not owed.
//
// The database computes the amount; see update_debt in migrations/0040_correct_debts.sql.
type Debt struct {
	PaymentIntent string
	Payment       string   // public ID
	OpKey         once.Key // the payment's charge
	OrderID       int64
	Amount        money.Money // at most what the payment still holds
	Cause         string      // why the refund failed
	Since         time.Time   // when that failure was recorded
	FailureCode   string      // the Refund.FailureCode that decides the Advice
	Repaid        money.Money // outside Stripe, by earlier settlements of the payment
}

// Advice tells an operator, in full sentences, how to pay the debt.
func (d Debt) Advice() string {
	if d.Repaid.Amount > 0 {
		return fmt.Sprintf("A repayment of %s outside Stripe is already recorded. If the failed refund was for "+
			"the same money, settle it with 0. Otherwise: %s", d.Repaid, refundAdvice(d.FailureCode))
	}
	return refundAdvice(d.FailureCode)
}

// isUnpaidRefund is the condition that the refund r was refused or has failed, and was neither canceled nor abandoned.
const isUnpaidRefund = `r.state = 'failed' AND r.failure_code IS DISTINCT FROM 'canceled'
	AND (SELECT outcome FROM once_operations WHERE op_key = r.op_key) IS DISTINCT FROM 'canceled'`

// selectDebts starts from debts, whatever the statistics say, because OFFSET 0 keeps each join a lookup.
//
// A debt's cause is normally the payment's latest failure. But once a refund has failed, Stripe may refuse further
// refunds for that reason alone. Such a refusal decides the advice, and the refund that failed remains the cause.
// blocked marks such a refusal and the refunds before it. The ORDER BY puts a refusal, which has no provider_ref, last
// if it may only reflect an earlier failure. That includes the refusals that 0.5.0 has recorded, which have no code.
const selectDebts = `
	SELECT p.provider_ref, p.public_id, p.op_key, p.order_id, (d.amount, p.currency),
		failure.cause, failure.at, failure.code, (p.repaid, p.currency)
	FROM debts d
	CROSS JOIN LATERAL (SELECT * FROM payments WHERE id = d.payment_id OFFSET 0) p
	CROSS JOIN LATERAL (
		SELECT coalesce(failure_message, 'the refund failed in Stripe') AS cause,
			coalesce(reversed_at, finalized_at) AS at,
			CASE WHEN blocked THEN 'earlier_refund_failed' ELSE code END AS code
		FROM (
			SELECT *, bool_or(code = 'earlier_refund_failed') OVER (PARTITION BY payment_id ORDER BY id DESC) AS blocked
			FROM refunds, coalesce(failure_code, '') AS code
			WHERE order_id = p.order_id
			OFFSET 0
		) r
		WHERE payment_id = p.id AND ` + isUnpaidRefund + `
		ORDER BY provider_ref IS NULL AND (blocked OR r.code IN ('', 'charge_already_refunded')), at DESC
		LIMIT 1
	) failure
	WHERE `

// Debts returns the refunds that are owed, newest first by Since.
func Debts(ctx context.Context, db postgres.DB, f ExceptionFilter) ([]Debt, error) {
	where := `(failure.at, p.provider_ref) < (@at, @ref)`
	if f.OrderID != 0 {
		where += ` AND d.payment_id = ANY(ARRAY(SELECT id FROM payments WHERE order_id = @order))`
	}
	return collectRows(ctx, db, "listing owed refunds", pgx.RowToStructByPos[Debt], selectDebts+where+`
		ORDER BY failure.at DESC, p.provider_ref DESC
		LIMIT @limit`, f.args())
}

// Held returns what a payment still holds: its Refundable amount, less what open and lost chargebacks have taken.
func Held(ctx context.Context, db postgres.DB, p Payment) (money.Money, error) {
	held := p.Refundable()
	err := db.QueryRow(ctx, `
		SELECT greatest(0, $3::bigint - coalesce(sum(taken), 0))
		FROM chargebacks
		WHERE order_id = $1 AND payment_id = $2`, p.OrderID, p.ID, held.Amount).Scan(&held.Amount)
	if err != nil {
		return held, fmt.Errorf("reading the chargebacks of %s: %w", p.PublicID, err)
	}
	return held, nil
}

// recordRefundTimes stores when Stripe created and failed a payment's refunds. It does so even if none of them
// has failed, because Stripe does not list a refund that it has refused.
//
// A refund reissues a failed one only if it was made after the failure. Our own times cannot show that after a restore,
// when all of the refunds are imported at once. A refund that we requested before Stripe had it keeps our time, because
// it cannot have been meant to reissue a failure that we did not know of. The minute allows for clock skew.
func (s *Service) recordRefundTimes(ctx context.Context, payment Payment, listed []*sdk.Refund) error {
	if len(listed) == 0 {
		return nil
	}
	return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		if err := lockOrderPayments(ctx, tx, payment.OrderID); err != nil {
			return err
		}
		for _, r := range listed {
			_, err := tx.Exec(ctx, `
				UPDATE refunds
				SET provider_failed_at = coalesce(provider_failed_at, @failed),
					provider_created_at = CASE
						WHEN op_key IS NULL OR requested_by = @recovery OR created_at - interval '1 minute' > @created
						THEN @created::timestamptz
					END
				WHERE order_id = @order AND payment_id = @payment
					AND (provider_ref = @id OR op_key = @key AND state = 'requested')`,
				pgx.NamedArgs{
					"order": payment.OrderID, "payment": payment.ID, "id": r.ID, "key": stripe.OperationOf(r),
					"created": time.Unix(r.Created, 0), "failed": zeronull.Timestamptz(stripe.FailedAt(r)),
					"recovery": actorRecovery,
				})
			if err != nil {
				return fmt.Errorf("recording the times of refund %s: %w", r.ID, err)
			}
		}
		return nil
	})
}
