package webhooks

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/mail"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/secrets"
)

// EndpointSubject is the subject under which deliveries are filed.
const EndpointSubject = "webhook-endpoint"

// Enabled is the state of an endpoint that is told. One that has failed for too long is
// disabled, until its merchant enables it again.
const Enabled = "enabled"

// Endpoint is where a merchant wants to be told.
type Endpoint struct {
	ID             string     `db:"id"`
	Merchant       string     `db:"merchant"`
	URL            string     `db:"url"`
	Types          []string   `db:"types"`   // of events; empty is all
	Contact        string     `db:"contact"` // where to write when it is disabled; may be empty
	State          string     `db:"state"`
	DisabledReason string     `db:"disabled_reason"`
	DisabledAt     *time.Time `db:"disabled_at"`
	DisabledTimes  int        `db:"disabled_times"`
	FailingSince   *time.Time `db:"failing_since"` // every delivery has failed since then
	LastError      string     `db:"last_error"`
	LastSuccessAt  *time.Time `db:"last_success_at"`
	CreatedAt      time.Time  `db:"created_at"`
}

func (e Endpoint) wants(eventType string) bool {
	return len(e.Types) == 0 || slices.Contains(e.Types, eventType)
}

// Registration asks for an endpoint.
type Registration struct {
	Merchant string
	URL      string
	Types    []string
	Contact  string
	Box      *secrets.Box // in which its secret is kept; nil keeps it as it is
}

// maxEndpoints bounds the endpoints of one merchant, because each event is sent to all of them.
const maxEndpoints = 20

// Register adds an endpoint inside the caller's transaction and mints its
// secret, which Secret tells. The error is Invalid and names the field that
// cannot be used.
func Register(ctx context.Context, tx pgx.Tx, g Guard, r Registration) (Endpoint, error) {
	if problem := g.problemWith(r.URL); problem != "" {
		return Endpoint{}, apperr.InvalidFields(apperr.Field{Name: "url", Problem: problem})
	}
	for i, name := range r.Types {
		if !IsType(name) {
			return Endpoint{}, apperr.InvalidFields(apperr.Field{Name: fmt.Sprintf("types[%d]", i), Problem: "There are no events of this type; see /api#events."})
		}
	}
	if r.Contact != "" {
		if a, err := mail.ParseAddress(r.Contact); err != nil || a.Address != r.Contact || len(r.Contact) > 254 {
			return Endpoint{}, apperr.InvalidFields(apperr.Field{Name: "contact", Problem: "Write an e-mail address like ada@example.com."})
		}
	}
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // never fails (crypto/rand)
	e := Endpoint{ID: "we_" + strings.ToLower(rand.Text()), Merchant: r.Merchant, URL: r.URL, Types: r.Types, Contact: r.Contact}
	return insertEndpoint(ctx, tx, e, r.Box.Seal(secret, secretPlace(e.ID)))
}

func noEndpoint() error { return apperr.New(apperr.NotFound, "There is no such webhook endpoint.") }
