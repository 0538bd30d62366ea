package main

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"gocloud.dev/pubsub"
	"golang.org/x/sync/errgroup"

	"shop/internal/outbox"
)

const (
	publishTimeout = 10 * time.Second
	maxMessageSize = 25_000 // bytes; well below every broker's default limit
)

// envelope is the body of a broker message.
type envelope struct {
	// ID is the notification's own ID. The broker's message ID changes when a message is published again, and a
	// database restore can reissue the outbox's.
	ID        string          `json:"id"`
	Payload   json.RawMessage `json:"payload"`
	CreatedAt time.Time       `json:"created_at"`
}

func relay(ctx context.Context, pool *pgxpool.Pool, dispatch outbox.Dispatch) {
	// The transaction is idle while dispatch waits for the broker.
	outbox.NewRelay(pool, dispatch, outbox.RelayOptions{IdleTimeout: 2 * publishTimeout}).Run(ctx)
}

type publisher struct {
	url   string
	topic *pubsub.Topic // nil until the first batch, and after an error
}

// dispatch returns nil only after the broker has confirmed every message. A crash before the relay commits leaves
// them pending, so they are published again.
func (p *publisher) dispatch(ctx context.Context, _ pgx.Tx, messages []outbox.Message) error {
	var bodies [][]byte
	for _, m := range messages {
		body, err := encode(m)
		if err != nil {
			return err // the relay sets this message aside and dispatches the others
		}
		bodies = append(bodies, body)
	}
	if err := p.publish(ctx, bodies); err != nil {
		return fmt.Errorf("%w: %w", outbox.ErrUnavailable, err)
	}
	return nil
}

// encode returns a body that every broker accepts, because driver errors do not tell a rejection from an outage.
func encode(m outbox.Message) ([]byte, error) {
	body, err := json.Marshal(envelope{ID: m.SubjectID, Payload: m.Payload, CreatedAt: m.CreatedAt})
	if body = []byte(escapeForSQS(string(body))); len(body) > maxMessageSize {
		return nil, fmt.Errorf("message %d has %d bytes; the limit is %d", m.ID, len(body), maxMessageSize)
	}
	return body, err
}

func (p *publisher) publish(ctx context.Context, bodies [][]byte) (err error) {
	if p.topic == nil {
		// Drivers may keep the context to refresh their credentials.
		if p.topic, err = muxFor(p.url).OpenTopic(context.WithoutCancel(ctx), p.url); err != nil {
			return err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	var sends errgroup.Group // the driver batches concurrent sends
	sends.SetLimit(100)
	for _, body := range bodies {
		sends.Go(func() error { return p.topic.Send(ctx, &pubsub.Message{Body: body, BeforeSend: markPersistent}) })
	}
	if err = sends.Wait(); err != nil {
		go shutdown(p.topic) // not every driver reconnects
		p.topic = nil
	}
	return err
}
