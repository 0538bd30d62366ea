package payments

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// FindCharge reads a charge by its name, pay_…, on q, whether or not it has
// become a payment. The error is NotFound when there is no such charge.
func FindCharge(ctx context.Context, ops *operations.Store, q operations.Querier, id string) (Charge, error) {
	nobody := apperr.New(apperr.NotFound, "There is no such charge.")
	orderID, err := orderOfCharge(ctx, q, id)
	if err != nil || orderID == 0 {
		return Charge{}, orElse(err, nobody)
	}
	charges, err := Charges(ctx, ops, q, orderID)
	if err != nil {
		return Charge{}, err
	}
	for _, c := range charges {
		if c.ID == id {
			return c, nil
		}
	}
	return Charge{}, nobody
}

func orElse(err, other error) error {
	if err != nil {
		return err
	}
	return other
}

// orderOfCharge returns the number of the order that a charge belongs to; 0 when
// there is none. The first charge of an order is named after its operation, so
// that it can be found before it is a payment.
func orderOfCharge(ctx context.Context, q operations.Querier, id string) (int64, error) {
	part, _ := strings.CutPrefix(id, "pay_")
	rows, _ := q.Query(ctx, `SELECT order_id::text FROM payments WHERE public_id = @id
		UNION SELECT order_id::text FROM additional_charges WHERE public_id = @id
		UNION SELECT subject_id FROM operations WHERE @part ~ '^[0-9a-f]{26}$' AND kind = @kind AND op_key BETWEEN @part || repeat('0', 38) AND @part || repeat('f', 38)
		LIMIT 1`, pgx.NamedArgs{"id": id, "part": part, "kind": ChargeKind})
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return 0, fmt.Errorf("looking for the charge %s: %w", id, err)
	}
	if len(found) == 0 {
		return 0, nil
	}
	orderID, err := strconv.ParseInt(found[0], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("reading the order of the charge %s: %w", id, err)
	}
	return orderID, nil
}

// FindRefund reads a refund by its name, rfd_…; NotFound when there is none.
func FindRefund(ctx context.Context, q operations.Querier, id string) (Refund, error) {
	rows, _ := q.Query(ctx, refundSQL+`r.public_id = $1`, id)
	found, err := pgx.CollectRows(rows, scanRefund)
	if err != nil {
		return Refund{}, fmt.Errorf("reading refund %s: %w", id, err)
	}
	if len(found) == 0 {
		return Refund{}, apperr.New(apperr.NotFound, "There is no such refund.")
	}
	return found[0], nil
}

// FindCapture reads how a hold was ended, by its name, cap_… or void_…;
// NotFound when there is none.
func FindCapture(ctx context.Context, q operations.Querier, id string) (Capture, error) {
	c, found, err := findCapture(ctx, q, id)
	if err == nil && !found {
		err = apperr.New(apperr.NotFound, "There is no such capture.")
	}
	return c, err
}
