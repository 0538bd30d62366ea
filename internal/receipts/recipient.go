package receipts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/orders"
	"shop/internal/platform/postgres"
)

// savedCheckpoint returns the checkpoint that op's earlier attempts have left, or the zero value.
func savedCheckpoint(op once.Operation) (saved checkpoint) {
	_ = (&once.Op{Operation: op}).Load("email", &saved)
	return saved
}

// lastRecipient returns the address that order had when op last handed its email over, or "" if that was erased.
//
// An operation stores when it sent, not to whom: a first attempt writes nothing before it sends, and an erasure cannot
// reach a checkpoint. The audit log is the only record of when an address changed.
func lastRecipient(ctx context.Context, db postgres.DB, op once.Operation, order orders.Order) (string, error) {
	saved := savedCheckpoint(op)
	// LastSentAt is new in 0.3.0.
	sentAt := cmp.Or(saved.LastSentAt, saved.FirstLostAt, op.FirstSentAt, op.ClaimedAt)
	var former string
	err := db.QueryRow(ctx, `
		SELECT before ->> 'email'
		FROM audit_entries
		WHERE subject_type = $1 AND subject_id = $2 AND action = 'change_email' AND at > $3
		ORDER BY id
		LIMIT 1`, orders.SubjectType, order.SubjectID(), sentAt).Scan(&former)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		return order.Email, nil
	case err != nil:
		return "", fmt.Errorf("reading the former email address of order %d: %w", order.ID, err)
	case !strings.Contains(former, "@"): // redacted
		return "", nil
	}
	return former, nil
}
