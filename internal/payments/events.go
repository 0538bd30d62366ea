package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/oncestripe"
	"shop/internal/outbox"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/backoff"
	"shop/internal/platform/installation"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// EventKind is the kind of the operation that handles a Stripe event. Its parameters are a [stripe.Event].
const EventKind = "stripe-event"

// EventRetryKind is the kind that package oncestripe enqueues for a fetched event that could not be stored, and for a
// gap in the fetched events.
const EventRetryKind = "stripe-event-retry:payments"

// SubjectPaymentIntent is the subject type of operations and messages that may belong to no order.
const SubjectPaymentIntent = "payment_intent"

// ReasonUnmatchedEvent means that an event is parked because it matches no charge yet.
const ReasonUnmatchedEvent once.Reason = "unmatched_event"

const (
	parkedEventTimeout = 10 * time.Minute // after which the event's payment may be an orphan
	minParkedDelay     = 5 * time.Second
	minRunningDelay    = 100 * time.Millisecond // between reads of a running charge; 700 ms in total
	maxRunningDelay    = 400 * time.Millisecond
	maxEventBody       = 64 << 10 // bytes; Stripe's events are a few KiB
)

// Events receives Stripe events. An event never changes a payment directly: it only requests a sync with Stripe's
// current state. Duplicate, late and reordered events therefore all lead to the same result.
type Events struct {
	pool         *pgxpool.Pool
	ops          *once.Client
	installation string
	log          *slog.Logger
}

// NewEvents returns an Events that ignores the events of installations other than inst.
func NewEvents(pool *pgxpool.Pool, ops *once.Client, inst installation.Installation, log *slog.Logger) *Events {
	return &Events{pool: pool, ops: ops, installation: inst.ID, log: log}
}

// EventResult is the stored result of an event's operation.
type EventResult struct {
	Charge       once.Key `json:"charge,omitempty"`       // the charge that it matched
	Orphan       bool     `json:"orphan,omitzero"`        // it matched no charge; its PaymentIntent may be an orphan
	Ignored      bool     `json:"ignored,omitzero"`       // it names no payment of this installation
	Installation string   `json:"installation,omitempty"` // the other installation, if any
}

var events = once.NewKind[stripe.Event, EventResult](EventKind, func(e stripe.Event) once.ID {
	return once.ID{"eventId": e.ID}
}).WithSubject(func(e stripe.Event) (string, string) { return SubjectPaymentIntent, e.PaymentIntent })

// EventKey returns the key of the operation for a Stripe event ID.
func EventKey(id string) (once.Key, error) { return events.Key(stripe.Event{ID: id}) }

// Register adds the handler for parked events to client.
func (s *Events) Register(client *once.Client) { events.Handle(client, s.handleParked) }

// Receive handles a webhook delivery once. If it returns nil, the event is stored or redundant, and can be
// acknowledged. An error or crash stores nothing, so Stripe's redelivery starts over.
func (s *Events) Receive(ctx context.Context, e stripe.Event) error {
	_, err := s.ReceiveFrom(ctx, opstore.SourceWebhook, e)
	return err
}

// ReceiveFrom is like Receive, for any source. relevant is false if the event is redundant, or names no payment of this
// installation.
func (s *Events) ReceiveFrom(ctx context.Context, source string, e stripe.Event) (relevant bool, err error) {
	if redundant, err := isRedundant(ctx, s.pool, e, maxRunningDelay); redundant || err != nil {
		return false, err
	}
	return s.store(ctx, e, once.TxOptions{Source: source})
}

// ReceiveFetched is like ReceiveFrom, but stores a fetched event in the fetch's transaction. It does not wait for a
// running charge, because the charge may need tx's connection in order to finish.
func (s *Events) ReceiveFetched(ctx context.Context, tx pgx.Tx, e stripe.Event) (relevant bool, err error) {
	if redundant, err := isRedundant(ctx, tx, e, 0); redundant || err != nil {
		return false, err
	}
	return s.store(ctx, e, once.TxOptions{Source: opstore.SourceReconcile, Tx: tx})
}

// isRedundant reports whether e needs no sync and can be dropped, like all three events of an ordinary payment.
// maxDelay is the longest pause between reads of a running charge; with 0, the charge is read only once.
func isRedundant(ctx context.Context, db postgres.DB, e stripe.Event, maxDelay time.Duration) (bool, error) {
	if e.Payment == "" {
		return false, nil
	}
	switch e.Type {
	case "payment_intent.created":
		return true, nil // no money has moved
	case "payment_intent.succeeded", "charge.succeeded":
		return awaitRecorded(ctx, db, e, maxDelay)
	}
	return false, nil
}

// awaitRecorded reports whether e's charge operation has recorded its PaymentIntent as captured. With manual capture
// it returns false, because a successful charge is then only an authorization.
//
// An event can overtake the response to confirm, so a running charge gets a moment to finish. A live lease alone is no
// reason to drop the event: its holder may have read an older status and be about to wait for this very event.
func awaitRecorded(ctx context.Context, db postgres.DB, e stripe.Event, maxDelay time.Duration) (bool, error) {
	for delay := minRunningDelay; ; delay *= 2 {
		progress, err := automaticChargeProgress(ctx, db, e.PaymentIntent)
		if err != nil {
			return false, err
		}
		if !progress.Running || delay > maxDelay {
			return progress.Succeeded, nil
		}
		if err := backoff.Sleep(ctx, delay); err != nil {
			return false, err
		}
	}
}

// store records e as an operation, in one transaction with the sync that it requests.
func (s *Events) store(ctx context.Context, e stripe.Event, opts once.TxOptions) (relevant bool, err error) {
	run, err := events.RunTx(ctx, s.ops, e, &opts,
		func(ctx context.Context, tx pgx.Tx, _ once.Key) (EventResult, error) {
			result, err := s.apply(ctx, tx, e)
			if err != nil {
				return result, err
			}
			return result, insertEventBody(ctx, tx, e)
		})
	if errors.Is(err, once.ErrNotFound) {
		err = s.park(ctx, e, opts)
	}

	// The event is parked already, or has been stored in another API version.
	if errors.Is(err, once.ErrInFlight) && run.Key != "" || errors.Is(err, once.ErrFingerprint) {
		err = nil
	}
	return err == nil && !run.Value.Ignored, err
}

// apply requests the sync that e calls for. It returns once.ErrNotFound if e is ours, but matches no charge and no
// known PaymentIntent.
func (s *Events) apply(ctx context.Context, tx pgx.Tx, e stripe.Event) (EventResult, error) {
	object, _, _ := strings.Cut(e.Type, ".")
	if e.PaymentIntent == "" || !slices.Contains([]string{"payment_intent", "charge", "refund"}, object) {
		return EventResult{Ignored: true}, nil
	}
	if e.Installation != "" && e.Installation != s.installation {
		return EventResult{Ignored: true, Installation: e.Installation}, nil
	}

	charge, found, err := chargeOf(ctx, tx, e.PaymentIntent, e.Order, e.Payment)
	if err != nil {
		return EventResult{}, err
	}
	if found {
		return EventResult{Charge: charge.OpKey}, routeEvent(ctx, tx, e, charge)
	}

	// A dispute, or a refund made in Stripe, has none of our metadata. Only its PaymentIntent shows that it is ours.
	switch unclaimed, err := getOrphan(ctx, tx, e.PaymentIntent); {
	case err != nil:
		return EventResult{}, err
	case unclaimed.Intent != "":
		topic, request := syncFor(e)
		return EventResult{Orphan: true}, RequestSync(ctx, tx, cmp.Or(topic, TopicSyncIntent), request)
	case e.Installation == "":
		return EventResult{Ignored: true}, nil // another application uses the account
	}
	return EventResult{}, once.ErrNotFound
}

// syncFor returns the sync for an event about a dispute or a refund. For any other event, the topic is empty.
func syncFor(e stripe.Event) (outbox.Topic, SyncRequest) {
	switch {
	case strings.HasPrefix(e.Type, "charge.dispute."):
		return TopicSyncDispute, SyncRequest{PaymentIntent: e.PaymentIntent, Dispute: e.Object}
	case strings.Contains(e.Type, "refund"):
		return TopicSyncIntent, SyncRequest{PaymentIntent: e.PaymentIntent}
	}
	return "", SyncRequest{PaymentIntent: e.PaymentIntent}
}

// authorizationEnds are the types of event that say that an authorization was captured, voided or has expired.
var authorizationEnds = []string{
	"payment_intent.succeeded", "payment_intent.canceled", "charge.captured", "charge.expired",
}

// routeEvent requests a sync of the part of charge that e is about.
func routeEvent(ctx context.Context, tx pgx.Tx, e stripe.Event, charge Charge) error {
	topic, request := syncFor(e)
	switch {
	case topic != "":
	case charge.Capture == CaptureManual && slices.Contains(authorizationEnds, e.Type):
		topic = TopicSyncAuthorization // a status check would be lost if the charge recorded the authorization first
	case charge.State == ChargeStuck,
		charge.PaymentIntent != e.PaymentIntent && (charge.PaymentIntent != "" || charge.Outcome != ""):
		topic = TopicSyncIntent // a status check would not read this PaymentIntent
	case charge.Outcome == once.Succeeded && charge.Capture == CaptureManual:
		topic = TopicSyncAuthorization
	default:
		return RequestCheck(ctx, tx, charge)
	}
	return publish(ctx, tx, topic, charge.OrderID, request)
}

// park stores an event whose order is missing, in case it is placed again.
func (s *Events) park(ctx context.Context, e stripe.Event, opts once.TxOptions) error {
	enqueue := func(tx pgx.Tx) error {
		if err := insertEventBody(ctx, tx, e); err != nil {
			return err
		}
		_, err := events.EnqueueTx(ctx, s.ops, tx, e, &once.Options{Source: opts.Source})
		return err
	}
	if opts.Tx != nil {
		return enqueue(opts.Tx)
	}
	return postgres.InTx(ctx, s.pool, enqueue)
}

// handleParked matches an event again. If it still matches no charge after ten minutes, it fails and its PaymentIntent
// is checked for being an orphan.
func (s *Events) handleParked(ctx context.Context, op *once.Op, e stripe.Event) (EventResult, error) {
	charge, found, err := chargeOf(ctx, s.pool, e.PaymentIntent, e.Order, e.Payment)
	if err != nil {
		return EventResult{}, err
	}
	if found {
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return routeEvent(ctx, tx, e, charge) })
		return EventResult{Charge: charge.OpKey}, nil
	}
	if age := op.Age(); age < parkedEventTimeout {
		delay := max(minParkedDelay, min(age, parkedEventTimeout-age)) // doubles, with a last try at the timeout
		return EventResult{}, &once.SnoozeError{After: delay, Reason: ReasonUnmatchedEvent}
	}

	s.log.ErrorContext(ctx, "Stripe event matches no order", "event", e.ID, "payment_intent", e.PaymentIntent)
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error {
		return RequestSync(ctx, tx, TopicSyncIntent, SyncRequest{PaymentIntent: e.PaymentIntent})
	})
	return EventResult{Orphan: true}, once.Fail(errors.New("no order matches " + e.PaymentIntent))
}

// Recheck requests a stored event's sync again and returns the key of its charge.
// It returns an apperr.Conflict if the event matches no charge.
func (s *Events) Recheck(ctx context.Context, tx pgx.Tx, event once.Operation) (once.Key, error) {
	var e stripe.Event
	if err := json.Unmarshal(event.Params, &e); err != nil {
		return "", fmt.Errorf("decoding event %s: %w", event.Key, err)
	}
	result, err := s.apply(ctx, tx, e)
	if result.Ignored || result.Orphan || errors.Is(err, once.ErrNotFound) {
		return "", apperr.New(apperr.Conflict, "Event %s does not match any charge.", e.ID)
	}
	return result.Charge, err
}

// EventBody is a webhook's payload with secrets and personal data redacted.
type EventBody struct {
	Text string // JSON, unless truncated
	Size int    // original size in bytes
}

// Truncated reports whether the end of the payload was not stored.
func (b EventBody) Truncated() bool { return b.Size > maxEventBody }

// ReadEventBody returns the payload of an event's first delivery. It is empty if reconciliation fetched the event.
func ReadEventBody(ctx context.Context, db postgres.DB, key once.Key) (b EventBody, err error) {
	err = db.QueryRow(ctx, `SELECT body, size FROM event_bodies WHERE op_key = $1`, key).Scan(&b.Text, &b.Size)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return b, fmt.Errorf("reading the body of event %s: %w", key, err)
	}
	return b, nil
}

func insertEventBody(ctx context.Context, tx pgx.Tx, e stripe.Event) error {
	if len(e.Body) == 0 {
		return nil
	}
	key, err := EventKey(e.ID)
	if err != nil {
		return err
	}

	body := withoutPersonalData(e.Body)
	text := strings.ToValidUTF8(oncestripe.Redact(string(body[:min(len(body), maxEventBody)])), "\uFFFD")
	_, err = tx.Exec(ctx, `
		INSERT INTO event_bodies (op_key, body, size)
		VALUES ($1, $2, $3)
		ON CONFLICT (op_key) DO NOTHING`, key, text, len(e.Body))
	if err != nil {
		return fmt.Errorf("storing the body of event %s: %w", e.ID, err)
	}
	return nil
}
