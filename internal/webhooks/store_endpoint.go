package webhooks

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/secrets"
)

const endpointColumns = `id, merchant, url, types, contact, state, disabled_reason, disabled_at, disabled_times, failing_since,
	last_error, last_success_at, created_at`

func insertEndpoint(ctx context.Context, tx pgx.Tx, e Endpoint, secret []byte) (Endpoint, error) {
	// Two registrations at once must not both take the last place.
	var others int
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended($1, 0))`, "webhook endpoints of "+e.Merchant); err != nil {
		return Endpoint{}, fmt.Errorf("locking the endpoints of %s: %w", e.Merchant, err)
	}
	if err := tx.QueryRow(ctx, `SELECT count(*) FROM webhook_endpoints WHERE merchant = $1 AND state <> 'deleted'`, e.Merchant).Scan(&others); err != nil {
		return Endpoint{}, fmt.Errorf("counting the endpoints of %s: %w", e.Merchant, err)
	}
	if others >= maxEndpoints {
		return Endpoint{}, apperr.New(apperr.Conflict, "You have %d webhook endpoints, which is the most. Delete one first.", others)
	}
	if e.Types == nil {
		e.Types = []string{}
	}
	return oneEndpoint(ctx, tx, `INSERT INTO webhook_endpoints (id, merchant, url, secret, types, contact)
		VALUES (@id, @merchant, @url, @secret, @types, @contact) RETURNING `+endpointColumns,
		pgx.NamedArgs{"id": e.ID, "merchant": e.Merchant, "url": e.URL, "secret": secret, "types": e.Types, "contact": e.Contact})
}

// oneEndpoint runs a statement that returns an endpoint; NotFound when it returns none.
func oneEndpoint(ctx context.Context, q querier, sql string, args pgx.NamedArgs) (Endpoint, error) {
	rows, _ := q.Query(ctx, sql, args)
	e, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[Endpoint])
	if errors.Is(err, pgx.ErrNoRows) {
		return Endpoint{}, noEndpoint()
	}
	if err != nil {
		return Endpoint{}, fmt.Errorf("reading or writing a webhook endpoint: %w", err)
	}
	return e, nil
}

// MerchantOf returns whose an endpoint is; "" when there is none, or none any more.
func (s *Service) MerchantOf(ctx context.Context, endpoint string) (merchant string, err error) {
	err = s.pool.QueryRow(ctx, `SELECT coalesce((SELECT merchant FROM webhook_endpoints WHERE id = $1), '')`, endpoint).Scan(&merchant)
	if err != nil {
		return "", fmt.Errorf("reading whose the endpoint %s is: %w", endpoint, err)
	}
	return merchant, nil
}

// Endpoints lists the endpoints of a merchant, oldest first.
func Endpoints(ctx context.Context, pool *pgxpool.Pool, merchant string) ([]Endpoint, error) {
	return listEndpoints(ctx, pool, `merchant = @merchant AND state <> 'deleted' ORDER BY created_at, id`, pgx.NamedArgs{"merchant": merchant})
}

// EndpointsBefore lists the endpoints of all merchants that were made before one, newest
// first and limit at most. With an empty id it begins at the newest.
func EndpointsBefore(ctx context.Context, pool *pgxpool.Pool, at time.Time, id string, limit int) ([]Endpoint, error) {
	return listEndpoints(ctx, pool, `(@id = '' OR (created_at, id) < (@at, @id)) AND state <> 'deleted' ORDER BY created_at DESC, id DESC LIMIT @limit`,
		pgx.NamedArgs{"at": at, "id": id, "limit": limit})
}

func enabledEndpoints(ctx context.Context, tx pgx.Tx, merchants []string) ([]Endpoint, error) {
	return listEndpoints(ctx, tx, `merchant = ANY(@merchants) AND state = 'enabled' ORDER BY created_at, id`, pgx.NamedArgs{"merchants": merchants})
}

func listEndpoints(ctx context.Context, q querier, which string, args pgx.NamedArgs) ([]Endpoint, error) {
	rows, _ := q.Query(ctx, `SELECT `+endpointColumns+` FROM webhook_endpoints WHERE `+which, args)
	list, err := pgx.CollectRows(rows, pgx.RowToStructByName[Endpoint])
	if err != nil {
		return nil, fmt.Errorf("listing webhook endpoints: %w", err)
	}
	return list, nil
}

// FindEndpoint reads an endpoint; NotFound when there is none.
func FindEndpoint(ctx context.Context, pool *pgxpool.Pool, id string) (Endpoint, error) {
	return findEndpoint(ctx, pool, id)
}

func findEndpoint(ctx context.Context, q querier, id string) (Endpoint, error) {
	return oneEndpoint(ctx, q, `SELECT `+endpointColumns+` FROM webhook_endpoints WHERE id = @id AND state <> 'deleted'`, pgx.NamedArgs{"id": id})
}

// Secret tells the secret by which a receiver checks signatures, out of the box,
// in the form of Standard Webhooks: whsec_ and base64.
func Secret(ctx context.Context, pool *pgxpool.Pool, box *secrets.Box, id string) (string, error) {
	secret, err := signingKey(ctx, pool, box, id)
	return "whsec_" + base64.StdEncoding.EncodeToString(secret), err
}

func signingKey(ctx context.Context, pool *pgxpool.Pool, box *secrets.Box, id string) (secret []byte, err error) {
	err = pool.QueryRow(ctx, `SELECT secret FROM webhook_endpoints WHERE id = $1 AND state <> 'deleted'`, id).Scan(&secret)
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, noEndpoint()
	}
	if err != nil {
		return nil, fmt.Errorf("reading the secret of %s: %w", id, err)
	}
	return box.Open(secret, secretPlace(id))
}

// Delete ends an endpoint; what is on its way to it is given up.
func Delete(ctx context.Context, pool *pgxpool.Pool, id string) error {
	_, err := oneEndpoint(ctx, pool, `UPDATE webhook_endpoints SET state = 'deleted', disabled_at = NULL
		WHERE id = @id AND state <> 'deleted' RETURNING `+endpointColumns, pgx.NamedArgs{"id": id})
	return err
}

// Enable sends to an endpoint again, inside the caller's transaction. What
// happened while it was disabled is not sent; the list of events has it.
func Enable(ctx context.Context, tx pgx.Tx, id string) (Endpoint, error) {
	return oneEndpoint(ctx, tx, `UPDATE webhook_endpoints SET state = 'enabled', disabled_at = NULL, disabled_reason = '',
			failing_since = CASE state WHEN 'enabled' THEN failing_since END, -- the next success calls back what waits
			trying = NULL, trying_until = NULL
		WHERE id = @id AND state <> 'deleted' RETURNING `+endpointColumns, pgx.NamedArgs{"id": id})
}

// noteSuccess ends a row of failures. It writes only when there is something to
// end, or once a minute: deliveries to one endpoint must not wait for one row.
func noteSuccess(ctx context.Context, tx pgx.Tx, id string) error {
	if _, err := tx.Exec(ctx, `UPDATE webhook_endpoints SET failing_since = NULL, last_error = '', last_success_at = clock_timestamp(),
			trying = NULL, trying_until = NULL
		WHERE id = $1 AND (failing_since IS NOT NULL OR last_success_at IS NULL OR last_success_at < clock_timestamp() - interval '1 minute')`,
		id); err != nil {
		return fmt.Errorf("noting a success of %s: %w", id, err)
	}
	return nil
}

// noteFailure begins or continues a row of failures, and ends the turn of the
// delivery that has failed, if it had it.
func noteFailure(ctx context.Context, tx pgx.Tx, id string, delivery operations.Key, problem string) error {
	if _, err := tx.Exec(ctx, `UPDATE webhook_endpoints SET failing_since = coalesce(failing_since, clock_timestamp()), last_error = @problem,
			trying = nullif(trying, @delivery), trying_until = CASE WHEN trying <> @delivery THEN trying_until END
		WHERE id = @id`, pgx.NamedArgs{"id": id, "delivery": delivery, "problem": problem}); err != nil {
		return fmt.Errorf("noting a failure of %s: %w", id, err)
	}
	return nil
}

// disable stops an endpoint that is enabled and has failed since before the
// limit, or at once with an empty one; false when neither.
func disable(ctx context.Context, tx pgx.Tx, id, reason string, failing float64) (e Endpoint, done bool, err error) {
	e, err = oneEndpoint(ctx, tx, `UPDATE webhook_endpoints SET state = 'disabled', disabled_at = clock_timestamp(), disabled_reason = @reason,
			disabled_times = disabled_times + 1
		WHERE id = @id AND state = 'enabled' AND failing_since <= clock_timestamp() - make_interval(secs => @failing)
		RETURNING `+endpointColumns, pgx.NamedArgs{"id": id, "reason": reason, "failing": failing})
	if apperr.KindOf(err) == apperr.NotFound {
		return e, false, nil
	}
	return e, err == nil, err
}
