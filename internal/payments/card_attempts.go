package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/platform/postgres"
	"shop/internal/platform/ratelimit"
)

// Limits on unsuccessful attempts, against card testing (https://docs.stripe.com/disputes/prevention/card-testing).
const (
	cardAttemptWindow  = time.Hour
	maxNetworkAttempts = 10 // per IPv4 address or IPv6 /64
	maxSiteAttempts    = 40 // per IPv6 /48
)

// CardAttempt is an unauthenticated client's attempt at an order's initial charge.
type CardAttempt struct {
	Address       string // the client's IP address
	OrderPublicID string
	Attempt       int // starts at 1
}

// ThrottledError means that a client's network has too many unsuccessful attempts.
type ThrottledError struct {
	RetryAfter time.Duration // until the oldest attempt stops counting
	Pending    bool          // another order is unfinished, so the limit may lift sooner
}

func (e *ThrottledError) Error() string { return "too many unsuccessful payment attempts" }

// CountCardAttempt records an attempt in the transaction that starts it, or returns a *ThrottledError.
//
// An attempt counts for an hour or until it succeeds. Counting only declines would let a burst through before the
// first one came back. A success does not cancel other attempts, because a card tester finds valid cards too.
func CountCardAttempt(ctx context.Context, tx pgx.Tx, a CardAttempt) error {
	network, site := ratelimit.Networks(a.Address)
	_, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended($1, 0))`, "card_attempts:"+site)
	if err != nil {
		return fmt.Errorf("locking card attempts: %w", err)
	}
	if err := a.checkLimit(ctx, tx, site, network, maxNetworkAttempts); err != nil {
		return err
	}
	if site != network {
		if err := a.checkLimit(ctx, tx, site, "", maxSiteAttempts); err != nil {
			return err
		}
	}

	_, err = tx.Exec(ctx, `
		INSERT INTO card_attempts (op_key, order_public_id, network, site)
		VALUES ($1, $2, $3, $4)
		ON CONFLICT DO NOTHING`, InitialChargeKey(a.OrderPublicID, a.Attempt), a.OrderPublicID, network, site)
	if err != nil {
		return fmt.Errorf("recording a card attempt: %w", err)
	}
	return nil
}

// checkLimit applies limit to a network, or to the whole site if network is empty.
func (a CardAttempt) checkLimit(ctx context.Context, tx pgx.Tx, site, network string, limit int) error {
	var count int
	var throttled ThrottledError
	var others []string // public IDs of orders
	err := tx.QueryRow(ctx, `
		SELECT count(*), greatest(min(a.created_at) + $3::interval - clock_timestamp(), '1s'),
			coalesce(array_agg(a.order_public_id) FILTER (WHERE a.order_public_id <> $4), '{}')
		FROM card_attempts a
		WHERE a.site = $1 AND $2 IN ('', a.network) AND a.created_at > (SELECT clock_timestamp() - $3)
			AND NOT EXISTS (SELECT FROM payments p WHERE p.op_key = a.op_key)`,
		site, network, cardAttemptWindow, a.OrderPublicID).Scan(&count, &throttled.RetryAfter, &others)
	if err != nil {
		return fmt.Errorf("counting card attempts: %w", err)
	}
	if count < limit {
		return nil
	}
	pending, err := orders.Numbers(ctx, tx, orders.Filter{PublicIDs: others, State: orders.Placed, Limit: 1})
	if err != nil {
		return err
	}
	throttled.Pending = len(pending) > 0
	return &throttled
}

// PurgeCardAttempts deletes up to limit attempts that are too old to count, and returns the number deleted.
func PurgeCardAttempts(ctx context.Context, db postgres.DB, limit int) (int, error) {
	tag, err := db.Exec(ctx, `
		DELETE FROM card_attempts
		WHERE op_key IN (
			SELECT op_key
			FROM card_attempts
			WHERE created_at < clock_timestamp() - $1::interval
			LIMIT $2
		)`, cardAttemptWindow, limit)
	if err != nil {
		return 0, fmt.Errorf("purging card attempts: %w", err)
	}
	return int(tag.RowsAffected()), nil
}
