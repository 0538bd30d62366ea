package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

const (
	maxAttempts = 10
	keyLifetime = 24 * time.Hour // how long the provider keeps an idempotency key

	reasonProviderError once.Reason = "provider_error" // waiting for a retry
	reasonNotAccepted   once.Reason = "not_accepted"   // stuck
)

var (
	client = http.Client{
		Timeout: time.Minute,
		// A redirect can turn the POST into a GET, whose success would prove nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	retries = backoff.Policy{Base: time.Second, Max: time.Minute}
)

type notification struct {
	ID      string          `json:"id"`
	Payload json.RawMessage `json:"payload"`
}

var notify = once.NewKind[notification, struct{}]("notify",
	func(n notification) once.ID { return once.ID{"id": n.ID} },
).WithSubject(func(n notification) (string, string) { return "notification", n.ID })

// notifier is the idempotent consumer. It needs no sweeper, because the broker redelivers unfinished work.
type notifier struct {
	pool     *pgxpool.Pool
	ops      *once.Client
	provider string // URL of a service that supports Idempotency-Key
}

func newNotifier(pool *pgxpool.Pool, provider string) *notifier {
	n := &notifier{pool: pool, ops: once.NewClient(pool, nil), provider: provider}
	notify.Handle(n.ops, n.send)
	return n
}

func (n *notifier) handle(ctx context.Context, body []byte) error {
	e, err := decode(body)
	if err != nil {
		return n.park(ctx, body, err)
	}

	// Unlike Enqueue, EnqueueManyTx tells a request that can never succeed from a database error.
	request := notify.Request(notification{e.ID, e.Payload},
		&once.Options{RunAt: e.CreatedAt, Source: "queue"})
	var enqueued []once.Enqueued
	err = postgres.InTx(ctx, n.pool, func(tx pgx.Tx) (err error) {
		enqueued, err = n.ops.EnqueueManyTx(ctx, tx, request)
		return err
	})
	switch {
	case pgerrcode.IsDataException(postgres.Code(err)):
		return n.park(ctx, body, err)
	case err != nil:
		return err
	case enqueued[0].Err != nil:
		return n.park(ctx, body, enqueued[0].Err)
	case enqueued[0].Done:
		slog.Info("duplicate of finished work", "id", e.ID)
		return nil
	}

	op, err := n.ops.Run(ctx, enqueued[0].Key, &once.RunOptions{Source: "queue"})
	switch op.State {
	case once.Done:
		slog.Info("done", "id", e.ID)
	case once.Stuck:
		slog.Error("notification stuck", "id", e.ID, "error", op.Error)
		return nil // the operation keeps the payload for an operator
	case once.Waiting:
		return fmt.Errorf("sending %s: %s", e.ID, op.Error)
	}
	// ErrLeaseHeld must not be acknowledged: the holder may be dead, and this may be the only copy of the message.
	return err
}

func decode(body []byte) (e envelope, err error) {
	if err := json.Unmarshal(body, &e); err != nil {
		return e, err
	}
	if e.ID == "" || len(e.ID) > 255 {
		return e, errors.New("id must have 1 to 255 bytes")
	}
	// The operation would store U+FFFD instead, and the provider would get an altered payload.
	escapes := bytes.ReplaceAll(e.Payload, []byte(`\\`), nil)
	if !utf8.Valid(e.Payload) || bytes.Contains(escapes, []byte(`\u0000`)) {
		return e, errors.New("the payload contains NUL or invalid UTF-8")
	}
	_, err = e.CreatedAt.MarshalJSON() // decoding accepts more than encoding does
	return e, err
}

// park stores a message that cannot become an operation, so that it can be acknowledged without being lost.
func (n *notifier) park(ctx context.Context, body []byte, cause error) error {
	slog.Error("parking a message", "error", cause)
	_, err := n.pool.Exec(ctx, `
		INSERT INTO parked_messages (digest, body, error)
		SELECT sha256(body), body, $2
		FROM coalesce($1::bytea, '') body
		ON CONFLICT DO NOTHING`, body, postgres.CleanText(cause.Error()))
	return err
}

// retry makes one more attempt for a stuck notification, at the request of an operator who has found that it was not
// delivered.
func (n *notifier) retry(ctx context.Context, id string) error {
	key, err := notify.Key(notification{ID: id})
	if err != nil {
		return err
	}
	op, err := n.ops.Get(ctx, key)
	if err == nil && op.State == once.Stuck {
		var consent *onceadmin.Consent
		if v := onceadmin.Available(op, time.Now()).Retry; v.NeedsConsent {
			consent = &onceadmin.Consent{By: "operator", Token: v.ConsentToken}
		}
		err = onceadmin.NewCommands(n.pool).Retry(ctx, op, consent)
	}
	if err == nil {
		op, err = n.ops.Run(ctx, key, nil)
	}
	switch {
	case err != nil:
		return fmt.Errorf("retrying notification %s: %w", id, err)
	case op.State != once.Done:
		return fmt.Errorf("notification %s is still %s: %s", id, op.State, op.Error)
	}
	slog.Info("done", "id", id)
	return nil
}

// send is the handler. After a crash here, the next lease holder retries with the same idempotency key.
func (n *notifier) send(ctx context.Context, op *once.Op, p notification) (struct{}, error) {
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO notifications (id) VALUES ($1)`, p.ID)
		return err
	})
	return once.Call(ctx, op, once.Step[struct{}]{
		Name: "send", KeyLifetime: keyLifetime,
		Send: func(ctx context.Context, call *once.CallInfo) (struct{}, error) {
			if err := n.post(ctx, call, p.Payload); err != nil {
				return struct{}{}, retryOrStop(op, call.Status, err)
			}
			return struct{}{}, nil
		},
	})
}

// retryOrStop decides what follows a failed request.
func retryOrStop(op *once.Op, status int, cause error) error {
	rejected := status == http.StatusBadRequest || status == http.StatusUnprocessableEntity
	// The message of a stuck operation has been acknowledged, so nothing would deliver a retry.
	wasStuck := op.Reason == reasonNotAccepted || op.Reason == once.ReasonKeyExpired
	if rejected || wasStuck || op.Attempts+1 >= maxAttempts {
		return &once.StuckError{Reason: reasonNotAccepted, Err: cause, OutcomeUnknown: !rejected}
	}
	return &once.SnoozeError{
		After: retries.Delay(op.Attempts), Reason: reasonProviderError, Err: cause, OutcomeUnknown: true,
	}
}

// post returns nil if the provider has accepted the notification.
func (n *notifier) post(ctx context.Context, call *once.CallInfo, payload []byte) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, n.provider, bytes.NewReader(payload))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", call.Key)
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	if call.Status = resp.StatusCode; call.Status/100 != 2 {
		return fmt.Errorf("the provider returned %s", resp.Status)
	}
	return nil
}
