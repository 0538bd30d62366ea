// Package alerts records conditions that need an operator but are not operations, such as a failing background job.
// Alerts are shared by all processes, appear on the dashboard, and expire when the condition stops recurring.
package alerts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
)

// UntilDismissed is the TTL of an alert that only an operator can end.
const UntilDismissed = 100 * 365 * 24 * time.Hour

// Alert is one occurrence of a condition.
type Alert struct {
	Code     string        // snake_case name of the condition, from a fixed set
	OrderID  int64         // optional; each code has one row, or one for each order
	Message  string        // what happened and what to do; must not contain secrets
	TTL      time.Duration // how long the alert lasts after this occurrence; default one hour
	MinCount int           // occurrences, each within TTL of the last, before the alert is active; default 1
}

// Record is an active alert.
type Record struct {
	Code        string    `json:"code"`    // Alert.Code, followed by a colon and Alert.OrderID if that was set
	Message     string    `json:"message"` // of the latest occurrence
	Count       int64     `json:"count"`   // a lower bound; see Raise
	FirstSeenAt time.Time `json:"first_seen_at"`
	LastSeenAt  time.Time `json:"last_seen_at"`
}

// Condition returns the Alert.Code with which r was raised.
func (r Record) Condition() string {
	code, _, _ := strings.Cut(r.Code, ":")
	return code
}

// OrderID returns the Alert.OrderID with which r was raised.
func (r Record) OrderID() int64 {
	_, order, _ := strings.Cut(r.Code, ":")
	id, _ := strconv.ParseInt(order, 10, 64)
	return id
}

// Raise records an occurrence. Once the alert is active, an occurrence that coincides with another is dropped, so
// that a flood cannot fill the pool with connections waiting for one row.
func Raise(ctx context.Context, db postgres.DB, a Alert) error {
	if a.OrderID != 0 {
		a.Code = fmt.Sprintf("%s:%d", a.Code, a.OrderID)
	}
	_, err := db.Exec(ctx, `
		INSERT INTO alerts AS a (code, message, min_count, expires_at)
		SELECT $1, left($2, 1000), $3, clock_timestamp() + $4::interval
		WHERE NOT EXISTS (SELECT FROM alerts WHERE code = $1 AND `+isActive+`)
			OR EXISTS (SELECT FROM alerts WHERE code = $1 FOR NO KEY UPDATE SKIP LOCKED)
		ON CONFLICT (code) DO UPDATE
		SET message = excluded.message, min_count = excluded.min_count,
			last_seen_at = excluded.last_seen_at, expires_at = excluded.expires_at,
			count = CASE WHEN a.expires_at > excluded.last_seen_at THEN a.count + 1 ELSE 1 END,
			first_seen_at = CASE WHEN a.expires_at > excluded.last_seen_at
				THEN a.first_seen_at ELSE excluded.first_seen_at END`,
		a.Code, postgres.CleanText(a.Message), a.MinCount, cmp.Or(a.TTL, time.Hour))
	if err != nil {
		return fmt.Errorf("raising alert %s: %w", a.Code, err)
	}
	return nil
}

// Clear ends an alert and resets its count. It writes nothing if the alert was not raised.
func Clear(ctx context.Context, db postgres.DB, code string) error {
	if _, err := db.Exec(ctx, `DELETE FROM alerts WHERE code = $1`, code); err != nil {
		return fmt.Errorf("clearing alert %s: %w", code, err)
	}
	return nil
}

// Dismiss is like Clear for an active alert, and returns it. The alert comes back if its condition recurs.
func Dismiss(ctx context.Context, db postgres.DB, code string) (r Record, found bool, err error) {
	rows, _ := db.Query(ctx, `
		DELETE FROM alerts
		WHERE code = $1 AND `+isActive+`
		RETURNING code, message, count, first_seen_at, last_seen_at`, code)
	r, err = pgx.CollectOneRow(rows, pgx.RowToStructByName[Record])
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return r, false, fmt.Errorf("dismissing alert %s: %w", code, err)
	}
	return r, err == nil, nil
}

const isActive = `count >= min_count AND expires_at > clock_timestamp()`

// Active returns the active alerts, oldest first.
func Active(ctx context.Context, db postgres.DB) ([]Record, error) {
	rows, _ := db.Query(ctx, `
		SELECT code, message, count, first_seen_at, last_seen_at
		FROM alerts
		WHERE `+isActive+`
		ORDER BY first_seen_at, code`)
	records, err := pgx.CollectRows(rows, pgx.RowToStructByName[Record])
	if err != nil {
		return nil, fmt.Errorf("listing alerts: %w", err)
	}
	return records, nil
}
