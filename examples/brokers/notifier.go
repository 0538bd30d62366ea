package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

const (
	kind        = "notify"
	maxAttempts = 10
	keyWindow   = 20 * time.Hour // how long the provider is trusted to keep an idempotency key
)

var (
	client = http.Client{
		Timeout: time.Minute,
		// A redirect can turn the POST into a GET, whose success would prove nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	retries = backoff.Policy{Base: time.Second, Max: time.Minute}

	errRejected = errors.New("the provider rejected the notification")
)

// notifier is the idempotent consumer. It needs no sweeper, because the broker redelivers unfinished work.
type notifier struct {
	pool     *pgxpool.Pool
	ops      *once.Client
	provider string // URL of a service that supports Idempotency-Key
}

func newNotifier(pool *pgxpool.Pool, provider string) *notifier {
	opts := once.Options{Owner: fmt.Sprint("consumer/", os.Getpid())}
	return &notifier{pool: pool, ops: once.NewStore(pool, opts), provider: provider}
}

func (n *notifier) handle(ctx context.Context, body []byte) error {
	spec, err := decode(body)
	if err != nil {
		return n.park(ctx, body, err)
	}

	var planned []once.Enqueued
	err = postgres.InTx(ctx, n.pool, func(tx pgx.Tx) (err error) {
		planned, err = n.ops.Plan(ctx, tx, onceadmin.SourceQueue, spec)
		return err
	})
	switch {
	case errors.Is(err, once.ErrFingerprint), pgerrcode.IsDataException(postgres.Code(err)):
		return n.park(ctx, body, err)
	case err != nil:
		return err
	case planned[0].Done:
		slog.Info("duplicate of finished work", "id", spec.SubjectID)
		return nil
	}

	op, err := n.ops.Do(ctx, planned[0].Key, once.RunOptions{Source: onceadmin.SourceQueue}, n.send)
	switch op.State {
	case once.Done:
		slog.Info("done", "id", spec.SubjectID)
	case once.Stuck:
		return nil // the operation keeps the payload for an operator
	case once.Waiting:
		return fmt.Errorf("sending %s: %s", op.SubjectID, op.Error)
	}
	// ErrLeaseHeld must not be acknowledged: the holder may be dead, and this may be the only copy of the message.
	return err
}

func decode(body []byte) (spec once.Spec, err error) {
	var e envelope
	if err := json.Unmarshal(body, &e); err != nil {
		return spec, err
	}
	if e.ID == "" || len(e.ID) > 255 {
		return spec, errors.New("id must have 1 to 255 bytes")
	}
	if _, err := e.CreatedAt.MarshalJSON(); err != nil { // decoding accepts more than encoding does
		return spec, err
	}
	params, err := once.Canonical(e.Payload)
	if err != nil {
		return spec, err
	}
	spec = once.Spec{
		Kind: kind, Identity: e.ID, SubjectType: "notification", SubjectID: e.ID,
		Params: params, CreatedAt: e.CreatedAt,
	}
	_, err = spec.Key()
	return spec, err
}

// park stores a message that cannot become an operation, so that it can be acknowledged without being lost.
func (n *notifier) park(ctx context.Context, body []byte, cause error) error {
	slog.Error("parking a message", "error", cause)
	_, err := n.pool.Exec(ctx, `
		INSERT INTO parked_messages (digest, body, error)
		SELECT sha256(body), body, $2
		FROM coalesce($1::bytea, '') body
		ON CONFLICT DO NOTHING`, body, once.CleanText(cause.Error()))
	return err
}

// retry makes one more attempt for a stuck notification, at an operator's request.
func (n *notifier) retry(ctx context.Context, id string) error {
	key, _, err := once.Derive(kind, id)
	if err != nil {
		return err
	}
	op, err := n.ops.Do(ctx, key, once.RunOptions{Force: true},
		func(ctx context.Context, lease *once.Op) error {
			if err := n.post(ctx, lease); err != nil {
				return markStuck(ctx, lease, err)
			}
			return complete(ctx, lease)
		})
	switch {
	case err != nil:
		return fmt.Errorf("retrying notification %s: %w", id, err)
	case op.State == once.Stuck:
		return fmt.Errorf("notification %s is still stuck", id)
	}
	slog.Info("done", "id", id)
	return nil
}

// send is the effect. After a crash here, the next lease holder retries with the same idempotency key.
func (n *notifier) send(ctx context.Context, lease *once.Op) error {
	if lease.Age() > keyWindow {
		return markStuck(ctx, lease, errors.New("the idempotency key may have expired; check the provider's logs"))
	}

	err := n.post(ctx, lease)
	switch {
	case err == nil:
		return complete(ctx, lease)
	case errors.Is(err, errRejected), lease.Attempts+1 >= maxAttempts:
		return markStuck(ctx, lease, err)
	}
	return lease.Wait(ctx, once.WaitParams{
		After: retries.Delay(lease.Attempts), Reason: "provider_error", Error: err.Error(), OutcomeUnknown: true,
	})
}

// post returns nil if the provider has accepted the notification.
func (n *notifier) post(ctx context.Context, lease *once.Op) error {
	return lease.Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		call := once.CallInfo{Name: "send", Key: lease.Key.Call("send")}
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, n.provider, bytes.NewReader(lease.Params))
		if err != nil {
			return call, err
		}
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Idempotency-Key", call.Key)
		resp, err := client.Do(req)
		if err != nil {
			return call, err
		}
		defer resp.Body.Close()

		switch call.Status = resp.StatusCode; {
		case call.Status/100 == 2:
			return call, nil
		case call.Status == http.StatusBadRequest, call.Status == http.StatusUnprocessableEntity:
			return call, fmt.Errorf("%w: %s", errRejected, resp.Status)
		}
		return call, fmt.Errorf("the provider returned %s", resp.Status)
	})
}

func complete(ctx context.Context, lease *once.Op) error {
	done := once.Completion{Outcome: once.Succeeded}
	return lease.Complete(ctx, done, func(ctx context.Context, tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO notifications (id) VALUES ($1)`, lease.SubjectID)
		return err
	})
}

func markStuck(ctx context.Context, lease *once.Op, cause error) error {
	slog.Error("notification stuck", "id", lease.SubjectID, "error", cause)
	return lease.MarkStuck(ctx, once.StuckParams{
		Reason: "provider_error", Error: cause.Error(),
		OutcomeUnknown: lease.OutcomeUnknown || !errors.Is(cause, errRejected),
	}, nil)
}
