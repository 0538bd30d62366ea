package webhooks

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/mail"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/platform/secrets"
)

// EndpointSubject is the subject type of deliveries and notices.
const EndpointSubject = "webhook-endpoint"

// Enabled is the state of an endpoint that receives events.
const Enabled = "enabled"

const maxEndpoints = 20 // per merchant

// ErrEndpointNotFound means that the endpoint does not exist or was deleted. Its kind is apperr.NotFound.
var ErrEndpointNotFound error = apperr.New(apperr.NotFound, "Webhook endpoint not found.")

// Endpoint is a merchant's webhook receiver.
type Endpoint struct {
	ID             string
	Merchant       string
	URL            string
	Types          []string // subscribed event types; empty means all
	Contact        string   // optional email address, notified when the endpoint is disabled
	State          string   // enabled, disabled or deleted
	DisabledReason string
	DisabledAt     *time.Time
	DisabledTimes  int
	FailingSince   *time.Time // first failure since the last success
	LastError      string
	LastSuccessAt  *time.Time
	CreatedAt      time.Time
}

const endpointColumns = `id, merchant, url, types, contact, state, disabled_reason, disabled_at, disabled_times,
	failing_since, last_error, last_success_at, created_at`

func (e Endpoint) subscribesTo(event Event) bool {
	return e.Merchant == event.Merchant && (len(e.Types) == 0 || slices.Contains(e.Types, event.Type))
}

// Registration is the input of [Register]. See [Endpoint] for the fields.
type Registration struct {
	ID       string // we_…, derived from the request
	Merchant string
	URL      string
	Types    []string
	Contact  string
	Box      *secrets.Box // encrypts the signing secret; nil stores it in plaintext
}

func (r Registration) validate(g Guard) error {
	if err := g.checkURL(r.URL); err != nil {
		return err
	}
	for i, name := range r.Types {
		if !slices.Contains(Types, name) {
			return apperr.InvalidField(fmt.Sprintf("types[%d]", i), "Unknown event type. See /api#events.")
		}
	}
	if r.Contact != "" {
		if a, err := mail.ParseAddress(r.Contact); err != nil || a.Address != r.Contact || len(r.Contact) > 254 {
			return apperr.InvalidField("contact", "Must be an email address, such as ada@example.com.")
		}
	}
	return nil
}

// Register creates an endpoint with a random signing secret. It returns apperr.Invalid for an invalid field, and
// apperr.Conflict if the merchant already has 20 endpoints.
func Register(ctx context.Context, tx pgx.Tx, g Guard, r Registration) (Endpoint, error) {
	if err := r.validate(g); err != nil {
		return Endpoint{}, err
	}

	// The lock keeps concurrent registrations from exceeding the limit.
	_, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended($1, 0))`, "webhook_endpoints:"+r.Merchant)
	if err != nil {
		return Endpoint{}, fmt.Errorf("locking the endpoints of %s: %w", r.Merchant, err)
	}
	existing, err := Endpoints(ctx, tx, r.Merchant)
	if err != nil {
		return Endpoint{}, err
	}
	if len(existing) >= maxEndpoints {
		return Endpoint{}, apperr.New(apperr.Conflict,
			"You have reached the limit of %d webhook endpoints. Delete one first.", maxEndpoints)
	}

	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails
	return first(queryEndpoints(ctx, tx, `
		INSERT INTO webhook_endpoints (id, merchant, url, secret, types, contact)
		VALUES ($1, $2, $3, $4, coalesce($5::text[], '{}'), $6)
		RETURNING `+endpointColumns,
		r.ID, r.Merchant, r.URL, r.Box.Seal(secret, secretLabel(r.ID)), r.Types, r.Contact))
}

// FindEndpoint returns an endpoint, or ErrEndpointNotFound.
func FindEndpoint(ctx context.Context, db postgres.DB, id string) (Endpoint, error) {
	return first(listEndpoints(ctx, db, `WHERE id = $1 AND state <> 'deleted'`, id))
}

// Endpoints returns a merchant's endpoints, oldest first.
func Endpoints(ctx context.Context, db postgres.DB, merchant string) ([]Endpoint, error) {
	return listEndpoints(ctx, db, `WHERE merchant = $1 AND state <> 'deleted' ORDER BY created_at, id`, merchant)
}

// EndpointsBefore returns a page of all merchants' endpoints, newest first. at and id are the creation time and ID
// of the last endpoint on the previous page; an empty id selects the first page.
func EndpointsBefore(ctx context.Context, db postgres.DB, at time.Time, id string, limit int) ([]Endpoint, error) {
	return listEndpoints(ctx, db, `
		WHERE ($2 = '' OR (created_at, id) < ($1, $2)) AND state <> 'deleted'
		ORDER BY created_at DESC, id DESC
		LIMIT $3`, at, id, limit)
}

// Enable resumes deliveries, or returns ErrEndpointNotFound. Events published while the endpoint was disabled are
// not sent.
func Enable(ctx context.Context, db postgres.DB, id string) (Endpoint, error) {
	// An endpoint that is already enabled keeps failing_since, so that its next success reschedules the backlog.
	return first(queryEndpoints(ctx, db, `
		UPDATE webhook_endpoints
		SET state = 'enabled', disabled_at = NULL, disabled_reason = '', probe_key = NULL, probe_until = NULL,
			failing_since = CASE state WHEN 'enabled' THEN failing_since END
		WHERE id = $1 AND state <> 'deleted'
		RETURNING `+endpointColumns, id))
}

// Delete removes an endpoint, or returns ErrEndpointNotFound. Its open deliveries are canceled when they next run.
func Delete(ctx context.Context, db postgres.DB, id string) error {
	_, err := first(queryEndpoints(ctx, db, `
		UPDATE webhook_endpoints
		SET state = 'deleted', disabled_at = NULL
		WHERE id = $1 AND state <> 'deleted'
		RETURNING `+endpointColumns, id))
	return err
}

func listEndpoints(ctx context.Context, db postgres.DB, clauses string, args ...any) ([]Endpoint, error) {
	return queryEndpoints(ctx, db, `SELECT `+endpointColumns+` FROM webhook_endpoints `+clauses, args...)
}

func queryEndpoints(ctx context.Context, db postgres.DB, sql string, args ...any) ([]Endpoint, error) {
	rows, _ := db.Query(ctx, sql, args...)
	endpoints, err := pgx.CollectRows(rows, pgx.RowToStructByName[Endpoint])
	if err != nil {
		return nil, fmt.Errorf("querying webhook endpoints: %w", err)
	}
	return endpoints, nil
}

func first(endpoints []Endpoint, err error) (Endpoint, error) {
	if err != nil {
		return Endpoint{}, err
	}
	if len(endpoints) == 0 {
		return Endpoint{}, ErrEndpointNotFound
	}
	return endpoints[0], nil
}

// secretLabel binds an encrypted secret to its row.
func secretLabel(endpointID string) string { return "webhook_endpoints.secret of " + endpointID }

// Secret returns an existing endpoint's signing secret as "whsec_" followed by base64.
func Secret(ctx context.Context, db postgres.DB, box *secrets.Box, id string) (string, error) {
	var stored []byte
	if err := db.QueryRow(ctx, `SELECT secret FROM webhook_endpoints WHERE id = $1`, id).Scan(&stored); err != nil {
		return "", fmt.Errorf("reading the secret of %s: %w", id, err)
	}
	secret, err := box.Open(stored, secretLabel(id))
	return "whsec_" + base64.StdEncoding.EncodeToString(secret), err
}

// ReencryptSecrets encrypts every signing secret with box's current key and returns the number changed.
// Several processes may run it concurrently.
func ReencryptSecrets(ctx context.Context, db postgres.DB, box *secrets.Box) (n int, err error) {
	rows, _ := db.Query(ctx, `SELECT id, secret FROM webhook_endpoints`)
	stored, err := pgx.CollectRows(rows, pgx.RowToStructByName[struct {
		ID     string
		Secret []byte
	}])
	if err != nil {
		return 0, fmt.Errorf("reading webhook secrets: %w", err)
	}
	for _, row := range stored {
		if !box.Stale(row.Secret) {
			continue
		}
		secret, err := box.Open(row.Secret, secretLabel(row.ID))
		if err != nil {
			return n, err
		}
		_, err = db.Exec(ctx, `UPDATE webhook_endpoints SET secret = $3 WHERE id = $1 AND secret = $2`,
			row.ID, row.Secret, box.Seal(secret, secretLabel(row.ID)))
		if err != nil {
			return n, fmt.Errorf("updating the secret of %s: %w", row.ID, err)
		}
		n++
	}
	return n, nil
}
