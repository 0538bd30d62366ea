package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
	"once/internal/store"
)

// This file verifies deliveries and passes them to the intake. See events.go for an overview, and "The event protocol"
// in once/DESIGN.md.

const maxEventSize = 4 << 20

// ErrSignature means that a delivery's signature matches no secret, or that its timestamp is over five minutes from the
// present.
var ErrSignature = errors.New("the signature is invalid or expired; check the signing secret")

// Webhook is a Stripe webhook endpoint. It is safe for concurrent use.
type Webhook struct {
	events  *Events
	secrets []string
}

// Webhook returns the endpoint that has the given signing secrets. Pass several while you rotate them, or to serve the
// endpoints of both your own and connected accounts. It returns an error if all of them are blank.
//
// Subscribe the endpoint to the routes' types. If you use [Client.Charge] or [Client.Refund], add the payment_intent.*
// events and refund.updated, in any API version. They wake the operations that wait for those objects.
func (ev *Events) Webhook(secrets ...string) (*Webhook, error) {
	w := &Webhook{events: ev}
	for _, secret := range secrets {
		if secret = strings.TrimSpace(secret); secret != "" {
			w.secrets = append(w.secrets, secret)
		}
	}
	if len(w.secrets) == 0 {
		return nil, errors.New("the webhook has no signing secret; pass the endpoint's, such as whsec_…")
	}
	return w, nil
}

// ServeHTTP calls [Webhook.Receive]. It responds with 200, with 400 for [ErrSignature], or with 500.
func (w *Webhook) ServeHTTP(response http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(http.MaxBytesReader(response, r.Body, maxEventSize))
	if err != nil {
		http.Error(response, "reading the event: "+err.Error(), http.StatusBadRequest)
		return
	}
	switch err := w.Receive(r.Context(), body, r.Header.Get("Stripe-Signature")); {
	case errors.Is(err, ErrSignature):
		http.Error(response, err.Error(), http.StatusBadRequest)
	case err != nil:
		http.Error(response, "the event was not stored; send it again", http.StatusInternalServerError)
	}
}

// Receive handles a delivery whose request your HTTP router has already read. Pass the unmodified body and the
// Stripe-Signature header. It returns nil once the event's work is stored. Otherwise it logs and returns [ErrSignature]
// or the database's error. Respond to any error with a status other than 2xx, so that Stripe sends the event again.
func (w *Webhook) Receive(ctx context.Context, body []byte, signature string) error {
	logger := w.events.ops.Config().Logger
	if err := VerifySignature(body, signature, w.secrets...); err != nil {
		logger.WarnContext(ctx, "Stripe webhook refused", "error", err) // only a warning, because anyone can cause it
		return err
	}
	e := decodeEvent(body)
	if err := w.events.receive(ctx, e); err != nil {
		logger.ErrorContext(ctx, "storing a Stripe event failed", "event", e.ID, "error", err)
		return fmt.Errorf("storing the Stripe event %s: %w", e.ID, err)
	}
	return nil
}

// VerifySignature returns [ErrSignature] unless a Stripe-Signature header matches the unmodified body and one of the
// secrets, and is within five minutes of the present (https://docs.stripe.com/webhooks#verify-manually).
func VerifySignature(body []byte, header string, secrets ...string) error {
	signed := slices.ContainsFunc(secrets, func(secret string) bool {
		// Skip a blank secret, as from an environment variable that is not set: anyone could sign with it.
		return strings.TrimSpace(secret) != "" && webhook.ValidatePayload(body, header, secret) == nil
	})
	// stripe-go refuses a timestamp that is too old, but accepts any timestamp in the future.
	postdated := slices.ContainsFunc(strings.Split(header, ","), func(part string) bool {
		text, isTimestamp := strings.CutPrefix(part, "t=")
		seconds, err := strconv.ParseInt(text, 10, 64)
		return isTimestamp && (err != nil || seconds > time.Now().Add(webhook.DefaultTolerance).Unix())
	})
	if !signed || postdated {
		return ErrSignature
	}
	return nil
}

// wakeFor wakes the unfinished operations that concern an event's object.
//
// A charge is found by its PaymentIntent's ID, which it stores before confirming. The event of a refund or a capture
// can arrive before the operation has stored any ID, so those operations are found by their key in the object's
// metadata.
func wakeFor(ctx context.Context, ops *once.Client, e event) error {
	object := decodeObject(e.Object)

	// The query uses UNION instead of OR. With OR, PostgreSQL could cache a sequential scan while the table is small,
	// and keep using that plan as the table grows.
	rows, _ := dbOf(ops).Query(ctx, `
		SELECT op_key FROM /* schema */operations WHERE provider_ref = $1 AND finished_at IS NULL
		UNION
		SELECT op_key FROM /* schema */operations WHERE op_key = $2 AND finished_at IS NULL
		UNION
		SELECT op_key FROM /* schema */operations WHERE op_key = $3 AND finished_at IS NULL`,
		store.CleanText(object.ID), store.CleanText(object.metadata[MetadataOperation]),
		store.CleanText(object.metadata[metadataCapture]))
	keys, err := pgx.CollectRows(rows, pgx.RowTo[once.Key])
	if err != nil {
		return fmt.Errorf("finding the operations of %s: %w", object.ID, err)
	}
	for _, key := range keys {
		if err := ops.Wake(ctx, key); err != nil {
			return err
		}
	}
	return nil
}
