package outbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/backoff"
	"shop/internal/platform/faultpoint"
	"shop/internal/platform/postgres"
	"shop/internal/platform/telemetry"
)

const (
	batchSize = 500
	txTimeout = 30 * time.Second // bounds one transaction, even on a dead connection
	// cooldown is the pause after a partial batch. Under load, messages also accumulate while a batch commits.
	cooldown = 2 * time.Millisecond
)

var parkBackoff = backoff.Policy{Base: 2 * time.Second, Max: 5 * time.Minute}

// Dispatch delivers messages. It runs in the transaction that marks them dispatched, so its writes to tx commit
// atomically with that mark. If it publishes to an external broker, it must wait for the broker's confirmation.
type Dispatch func(ctx context.Context, tx pgx.Tx, messages []Message) error

// ErrUnavailable reports an outage of the destination. Dispatch wraps it to distinguish that from a bad message.
// The batch stays pending until the next poll, and nothing is parked.
var ErrUnavailable = errors.New("destination unavailable")

// RelayOptions configures a Relay.
type RelayOptions struct {
	PollInterval time.Duration // default 1 second
	// IdleTimeout is how long the transaction may be idle before PostgreSQL aborts it, which releases the messages
	// of a frozen relay. It must exceed any time that Dispatch spends outside the database. Default 2 seconds.
	IdleTimeout time.Duration
	Log         *slog.Logger // default slog.Default()
}

// Relay dispatches pending messages. Any number of relays can run concurrently.
type Relay struct {
	pool     *pgxpool.Pool
	dispatch Dispatch
	opts     RelayOptions
	wake     chan struct{}
}

// NewRelay returns a Relay that passes messages to dispatch.
func NewRelay(pool *pgxpool.Pool, dispatch Dispatch, opts RelayOptions) *Relay {
	opts.PollInterval = cmp.Or(opts.PollInterval, time.Second)
	opts.IdleTimeout = cmp.Or(opts.IdleTimeout, 2*time.Second)
	opts.Log = cmp.Or(opts.Log, slog.Default())
	return &Relay{pool: pool, dispatch: dispatch, opts: opts, wake: make(chan struct{}, 1)}
}

// Wake makes Run dispatch without waiting for the next poll. Call it after committing a message. It never blocks.
func (r *Relay) Wake() {
	select {
	case r.wake <- struct{}{}:
	default:
	}
}

// Run dispatches messages until ctx is done. It logs errors and retries.
func (r *Relay) Run(ctx context.Context) {
	for {
		n, err := r.RunOnce(ctx)
		pause := cooldown
		if err != nil && ctx.Err() == nil {
			r.opts.Log.ErrorContext(ctx, "outbox relay failed", "error", err)
			pause = r.opts.PollInterval // every new message would otherwise retry the batch
		}
		if err == nil && n == batchSize {
			continue
		}
		if backoff.Sleep(ctx, pause) != nil {
			return
		}
		if err == nil && r.waitForMessages(ctx) != nil {
			return
		}
	}
}

// waitForMessages blocks until there may be messages to dispatch. It returns an error only if ctx is done.
func (r *Relay) waitForMessages(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.wake:
			return nil
		case <-time.After(r.opts.PollInterval):
			if !r.isEmpty(ctx) {
				return nil
			}
		}
	}
}

// isEmpty polls without opening a transaction. On an error it returns false, and RunOnce reports the problem.
func (r *Relay) isEmpty(ctx context.Context) (empty bool) {
	ctx, cancel := context.WithTimeout(ctx, txTimeout)
	defer cancel()
	err := r.pool.QueryRow(ctx, `
		SELECT min(id) IS NULL
		FROM outbox_messages
		WHERE dispatched_at IS NULL AND retry_at <= (SELECT clock_timestamp())`).Scan(&empty)
	return err == nil && empty
}

// RunOnce dispatches up to 500 messages in one transaction and returns how many it processed.
// A crash before the commit leaves them all pending.
//
// If the batch fails, RunOnce retries its messages individually and parks those that fail again, with backoff,
// so that a poison message cannot block the others.
func (r *Relay) RunOnce(ctx context.Context) (int, error) {
	batch, err := r.dispatchPending(ctx, 0)
	if err == nil || len(batch) == 0 || ctx.Err() != nil || errors.Is(err, ErrUnavailable) {
		return len(batch), err
	}
	r.opts.Log.WarnContext(ctx, "outbox batch failed; retrying messages individually", "error", err)
	var transient error
	for i, m := range batch {
		locked, err := r.dispatchPending(ctx, m.ID)
		switch {
		case err == nil:
		case len(locked) == 0 || ctx.Err() != nil || errors.Is(err, ErrUnavailable):
			return i, err
		case postgres.IsTransient(err):
			transient = err // the message is not at fault
		default:
			if err := r.park(ctx, m, err); err != nil {
				return i, err
			}
		}
	}
	return len(batch), transient
}

// dispatchPending dispatches a batch in one transaction, or only the message onlyID if that is not 0.
// It returns the messages that it locked, even on error.
func (r *Relay) dispatchPending(ctx context.Context, onlyID int64) (messages []Message, err error) {
	ctx, cancel := context.WithTimeout(ctx, txTimeout)
	defer cancel()
	err = postgres.InTx(ctx, r.pool, func(tx pgx.Tx) error {
		if err := postgres.SetIdleTimeout(ctx, tx, r.opts.IdleTimeout); err != nil {
			return err
		}
		if messages, err = markDispatched(ctx, tx, onlyID); err != nil || len(messages) == 0 {
			return err
		}
		if err := r.dispatchTraced(ctx, tx, messages); err != nil {
			return err
		}
		return faultpoint.At(ctx, "relay.commit.before")
	})
	if err == nil && len(messages) > 0 {
		err = faultpoint.At(ctx, "relay.commit.after")
	}
	return messages, err
}

// dispatchTraced calls dispatch with a span in each message's trace, because a batch belongs to no single trace.
func (r *Relay) dispatchTraced(ctx context.Context, tx pgx.Tx, messages []Message) (err error) {
	for i, m := range messages {
		if m.Traceparent != "" {
			spanCtx, span := telemetry.Tracer.Start(telemetry.Resume(ctx, m.Traceparent), "outbox "+string(m.Topic))
			defer func() { telemetry.End(span, err) }()
			messages[i].Traceparent = telemetry.Traceparent(spanCtx)
		}
	}
	return r.dispatch(ctx, tx, messages)
}

// markDispatched locks and returns the oldest pending messages that no other relay has locked.
// The mark takes effect only if tx commits.
func markDispatched(ctx context.Context, tx pgx.Tx, onlyID int64) ([]Message, error) {
	rows, _ := tx.Query(ctx, `
		WITH marked AS (
			UPDATE outbox_messages
			SET dispatched_at = clock_timestamp(), last_error = NULL
			WHERE id = ANY (ARRAY(
				SELECT id
				FROM outbox_messages
				WHERE dispatched_at IS NULL AND retry_at <= clock_timestamp() AND $1::bigint IN (0, id)
				ORDER BY id
				LIMIT $2
				FOR UPDATE SKIP LOCKED
			))
			RETURNING `+messageColumns+`
		)
		SELECT * FROM marked ORDER BY id`, onlyID, batchSize)
	messages, err := pgx.CollectRows(rows, pgx.RowToStructByName[Message])
	if err != nil {
		return nil, fmt.Errorf("locking pending messages: %w", err)
	}
	return messages, nil
}

// park records a failed dispatch and delays the message's next attempt.
func (r *Relay) park(ctx context.Context, m Message, cause error) error {
	delay := parkBackoff.Delay(m.Attempts)
	r.opts.Log.ErrorContext(ctx, "outbox message parked",
		"message", m.ID, "topic", m.Topic, "attempts", m.Attempts+1, "retry_in", delay, "error", cause)
	text := strings.ReplaceAll(strings.ToValidUTF8(cause.Error(), "\uFFFD"), "\x00", "") // PostgreSQL rejects both
	_, err := r.pool.Exec(ctx, `
		UPDATE outbox_messages
		SET attempts = attempts + 1, last_error = $2, retry_at = clock_timestamp() + $3::interval
		WHERE id = $1 AND dispatched_at IS NULL`, m.ID, text, delay)
	if err != nil {
		return fmt.Errorf("parking message %d: %w", m.ID, err)
	}
	return nil
}
