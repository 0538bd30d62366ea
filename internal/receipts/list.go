package receipts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// Reader tells which letters left.
type Reader struct{ pool *pgxpool.Pool }

// NewReader returns a reader on a pool.
func NewReader(pool *pgxpool.Pool) *Reader { return &Reader{pool: pool} }

// Sent is a letter in the ledger.
type Sent struct {
	ID               int64          `db:"id"`
	OrderID          int64          `db:"order_id"`
	Kind             string         `db:"kind"`  // paid, charge, refund, refund_failed, reminder or resend
	About            string         `db:"about"` // which charge, refund, day or copy of the order; empty for the receipt of a payment
	OpKey            operations.Key `db:"op_key"`
	MessageID        string         `db:"message_id"` // without angle brackets
	Recipient        string         `db:"recipient"`
	ContentHash      string         `db:"content_hash"`
	ProviderResponse string         `db:"provider_response"`
	SentAt           time.Time      `db:"sent_at"`
}

// ListFilter selects letters for a list, newest first. Empty fields do not filter.
type ListFilter struct {
	OrderID int64
	Kind    string // of the letter
	After   int64  // only ids below it; 0 starts at the newest
	Limit   int
}

const sentColumns = `id, order_id, kind, about, op_key, message_id, recipient, content_hash, provider_response, sent_at`

func (f ListFilter) listSQL() (string, pgx.NamedArgs) {
	where := "true"
	if f.OrderID > 0 {
		where += " AND order_id = @order"
	}
	if f.Kind != "" {
		where += " AND kind = @kind"
	}
	if f.Kind != "" && f.Kind != "paid" {
		where += " AND kind <> 'paid'" // in the text, or the index of the few is not used
	}
	if f.After > 0 {
		where += " AND id < @after"
	}
	return `SELECT ` + sentColumns + ` FROM receipts WHERE ` + where + ` ORDER BY id DESC LIMIT @limit`,
		pgx.NamedArgs{"order": f.OrderID, "kind": f.Kind, "after": f.After, "limit": f.Limit}
}

// List returns the letters of a filter.
func (r *Reader) List(ctx context.Context, f ListFilter) ([]Sent, error) {
	sql, args := f.listSQL()
	rows, _ := r.pool.Query(ctx, sql, args)
	found, err := pgx.CollectRows(rows, pgx.RowToStructByName[Sent])
	if err != nil {
		return nil, fmt.Errorf("listing receipts: %w", err)
	}
	return found, nil
}

// Get reads one letter; a NotFound error when there is none.
func (r *Reader) Get(ctx context.Context, id int64) (Sent, error) {
	rows, _ := r.pool.Query(ctx, `SELECT `+sentColumns+` FROM receipts WHERE id = $1`, id)
	s, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Sent])
	if errors.Is(err, pgx.ErrNoRows) {
		return s, apperr.New(apperr.NotFound, "There is no such receipt.")
	}
	if err != nil {
		return s, fmt.Errorf("reading receipt %d: %w", id, err)
	}
	return s, nil
}
