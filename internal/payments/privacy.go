package payments

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/platform/redact"
)

// personalMembers are the members of Stripe's objects that describe a customer.
var personalMembers = []string{
	"address", "billing_details", "cardholder_name", "customer_address", "customer_details", "customer_email",
	"customer_name", "customer_phone", "email", "evidence", "instructions_email", "name", "owner", "payer_email",
	"payer_name", "phone", "receipt_email", "receipt_url", "shipping", "shipping_address", "verified_name",
}

// withoutPersonalData replaces the values of personalMembers at any depth of an event. They are never stored, because
// an event can arrive after its customer was erased.
func withoutPersonalData(body []byte) []byte {
	var kept []byte
	var from int64
	for dec := jsontext.NewDecoder(bytes.NewReader(body), jsontext.AllowInvalidUTF8(true)); ; {
		token, err := dec.ReadToken()
		if err != nil {
			return append(kept, body[from:]...)
		}
		parent, tokens := dec.StackIndex(dec.StackDepth())
		if isName := parent == '{' && tokens%2 == 1; !isName || !slices.Contains(personalMembers, token.String()) {
			continue
		}
		if value, err := dec.ReadValue(); err == nil && value.Kind() != 'n' {
			kept = append(kept, body[from:dec.InputOffset()-int64(len(value))]...)
			kept, from = append(kept, `"[redacted]"`...), dec.InputOffset()
		}
	}
}

// Erase removes the buyer of an order from its free text, and deletes the IP addresses of its card attempts.
func Erase(ctx context.Context, tx pgx.Tx, buyer redact.Person, orderID int64) error {
	order, err := orders.Get(ctx, tx, orderID)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, `DELETE FROM card_attempts WHERE order_public_id = $1`, order.PublicID)
	if err != nil {
		return fmt.Errorf("deleting the card attempts of order %d: %w", orderID, err)
	}
	err = buyer.Update(ctx, tx, []any{order.PublicID},
		redact.Table{Name: "settlements", Columns: []string{"note"}, Where: `order_public_id = $1`})
	if err != nil {
		return err
	}
	return buyer.Update(ctx, tx, []any{orderID},
		redact.Table{Name: "refunds", Columns: []string{"reason"}, Where: `order_id = $1`},
		redact.Table{Name: "captures", Columns: []string{"reason"}, Where: `order_id = $1`})
}
