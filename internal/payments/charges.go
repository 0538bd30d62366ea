package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/money"
)

// ChargeState says where a charge of an order stands.
type ChargeState string

// The states of a charge.
const (
	ChargeRequested  ChargeState = "requested"  // on its way
	ChargeAuthorized ChargeState = "authorized" // the money is held and not taken
	ChargeSucceeded  ChargeState = "succeeded"  // money was taken, as much as Taken says
	ChargeDeclined   ChargeState = "declined"   // refused definitely
	ChargeCanceled   ChargeState = "canceled"   // taken back before money moved, or the hold ended
	ChargeFailed     ChargeState = "failed"     // it did not come about
	ChargeStuck      ChargeState = "stuck"      // a person has to decide
)

// Charge is one charge of an order, from when somebody asked for it to what
// became of it.
type Charge struct {
	ID          string // pay_…, the name of its payment
	OrderID     int64
	Purpose     Purpose // empty for the first charge
	Sequence    int     // within the purpose, from 1; 0 for the first charge
	Attempt     int     // of the first charge, from 1; 0 for a further one
	OpKey       operations.Key
	Intent      string // of the provider; may be empty
	State       ChargeState
	AtTheBank   bool        // it waits for the shopper to confirm with the bank
	Amount      money.Money // what was asked for
	Taken       money.Money
	Refunded    money.Money // given back, or on its way
	Returning   money.Money // the part of it that is on its way
	Problem     string      // why it is declined, canceled, failed or stuck; redacted
	RequestedBy string      // of a further charge
	CreatedAt   time.Time
	SettledAt   *time.Time // when it came to its end
}

// Charges returns the charges of an order, read on q, in the order in which they
// were asked for.
func Charges(ctx context.Context, ops *operations.Store, q operations.Querier, orderID int64) ([]Charge, error) {
	rows, _ := q.Query(ctx, `SELECT `+furtherColumns+` FROM additional_charges WHERE order_id = $1 ORDER BY id`, orderID)
	charges, err := pgx.CollectRows(rows, scanFurther)
	if err != nil {
		return nil, fmt.Errorf("reading the further charges of order %d: %w", orderID, err)
	}
	all, err := ops.OfKind(ctx, q, ChargeKind, orders.SubjectType, fmt.Sprint(orderID))
	if err != nil {
		return nil, err
	}
	for _, op := range all {
		i := slices.IndexFunc(charges, func(c Charge) bool { return c.OpKey == op.Key })
		if i < 0 {
			first, err := firstCharge(op, orderID)
			if err != nil {
				return nil, err
			}
			charges = append(charges, first)
			i = len(charges) - 1
		}
		charges[i].follow(op)
	}
	if err := addPayments(ctx, q, orderID, charges); err != nil {
		return nil, err
	}
	slices.SortStableFunc(charges, func(a, b Charge) int { return a.CreatedAt.Compare(b.CreatedAt) })
	return charges, nil
}

func firstCharge(op operations.Operation, orderID int64) (Charge, error) {
	var p ChargeParams
	var id chargeIdentity
	if err := cmp.Or(json.Unmarshal(op.Params, &p), json.Unmarshal(op.Identity, &id)); err != nil {
		return Charge{}, fmt.Errorf("reading what operation %s charges: %w", op.Key, err)
	}
	return Charge{ID: PaymentID(op.Key), OrderID: orderID, Attempt: id.Attempt, OpKey: op.Key, CreatedAt: op.CreatedAt,
		Amount: money.Money{Amount: p.Amount, Currency: p.Currency}}, nil
}

// follow says what the operation of a charge has come to.
func (c *Charge) follow(op operations.Operation) {
	if op.ProviderRef != nil {
		c.Intent = *op.ProviderRef
	}
	if op.Error != nil {
		c.Problem = *op.Error
	}
	c.SettledAt, c.AtTheBank = op.FinishedAt, AwaitsShopper(op)
	switch {
	case op.State == operations.Stuck:
		c.State = ChargeStuck
	case op.State != operations.Done:
		c.State = ChargeRequested
	default:
		c.State = ChargeState(*op.Outcome)
	}
}

// addPayments says what the charges have brought.
func addPayments(ctx context.Context, q operations.Querier, orderID int64, charges []Charge) error {
	for i := range charges {
		c := &charges[i]
		c.Taken.Currency, c.Refunded.Currency, c.Returning.Currency = c.Amount.Currency, c.Amount.Currency, c.Amount.Currency
	}
	rows, err := q.Query(ctx, `SELECT p.op_key, p.state, p.amount, p.finalized_at, r.refunded, r.returning
		FROM payments p CROSS JOIN LATERAL (
			SELECT coalesce(sum(amount), 0) AS refunded, coalesce(sum(amount) FILTER (WHERE state = 'requested'), 0) AS returning
			FROM refunds WHERE order_id = p.order_id AND payment_id = p.id AND state <> 'failed') r
		WHERE p.order_id = $1`, orderID)
	if err != nil {
		return fmt.Errorf("reading the payments of order %d: %w", orderID, err)
	}
	var key operations.Key
	var state string
	var taken, refunded, returning int64
	var settled *time.Time
	_, err = pgx.ForEachRow(rows, []any{&key, &state, &taken, &settled, &refunded, &returning}, func() error {
		i := slices.IndexFunc(charges, func(c Charge) bool { return c.OpKey == key })
		if i < 0 {
			return fmt.Errorf("payment of operation %s has no charge", key)
		}
		c := &charges[i]
		c.Taken.Amount, c.Refunded.Amount, c.Returning.Amount, c.SettledAt = taken, refunded, returning, settled
		c.State = map[string]ChargeState{paymentAuthorized: ChargeAuthorized, paymentCaptured: ChargeSucceeded, paymentCanceled: ChargeCanceled}[state]
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the payments of order %d: %w", orderID, err)
	}
	return nil
}
