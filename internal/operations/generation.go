package operations

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

// A key whose life is limited names one operation after another: its first
// generation until that has been over for so long, then the next one. Each
// generation is an operation of its own, so the earlier ones and their
// timelines stay until Forget takes them.

// Keyed is a local effect under a key whose life is limited.
type Keyed struct {
	First    Intent                                 // of its first generation
	Later    func(generation int64) (Intent, error) // the intent of one from the second on
	Life     time.Duration                          // how long a generation is answered from after it is done
	Patience time.Duration                          // how long to wait for somebody who is at it
	Source   Source
}

// Answer is of a done operation what a repeat needs.
type Answer struct {
	Key         Key
	Fingerprint string
	Params      json.RawMessage
	Result      json.RawMessage
	FinishedAt  time.Time
}

// generation is what a key names at the moment.
type generation struct {
	number int64     // 1 for the first
	done   *Answer   // when the operation is done and its life is not over; else nil
	at     time.Time // by the database's clock
}

// lookUpSQL finds what a key names and whether its life is over, in one
// statement that writes nothing. It is joined from the key outwards, so that each
// step is one row by its primary key whatever the planner believes of the tables.
// The clock is the database's.
const lookUpSQL = `
SELECT now.at, coalesce(g.generation, 1), coalesce(o.state = 'done', false),
       coalesce(o.finished_at <= now.at - make_interval(secs => $2), false),
       coalesce(o.op_key, ''), coalesce(o.fingerprint, ''), o.params, o.result, coalesce(o.finished_at, '-infinity')
FROM (SELECT $1::text AS scope, clock_timestamp() AS at) now
LEFT JOIN operation_generations g ON g.scope = now.scope
LEFT JOIN operations o ON o.op_key = coalesce(g.op_key, now.scope)`

func (g *generation) scan(row pgx.Row) error {
	var found Answer
	var done, over bool
	var finished pgtype.Timestamptz // infinite when there is none
	if err := row.Scan(&g.at, &g.number, &done, &over, &found.Key, &found.Fingerprint, &found.Params, &found.Result, &finished); err != nil {
		return err
	}
	found.FinishedAt = finished.Time
	switch {
	case !done: // it has not begun, or has been forgotten since
	case over:
		g.number++
	default:
		g.done = &found
	}
	return nil
}

// LookUp returns what a key is answered with now, where first is the intent of
// its first generation; nil when it names nothing that is done. Whoever answers
// from it says so to Replays.
func (s *Store) LookUp(ctx context.Context, first Key, life time.Duration) (*Answer, error) {
	var now generation
	if err := now.scan(s.pool.QueryRow(ctx, lookUpSQL, first, life.Seconds())); err != nil {
		return nil, fmt.Errorf("looking up what the key %s names: %w", first, err)
	}
	return now.done, nil
}

// RunKeyed does a local effect exactly once for each generation of its key, as
// RunTx does one for ever. The transaction begins in one trip with the lock of
// the key and the look at what it names, so a first use, as nearly all are, pays
// for no look-up of its own. When the key is answered already effect is not
// called and replayed is true.
func (s *Store) RunKeyed(ctx context.Context, k Keyed, effect func(ctx context.Context, tx pgx.Tx) (Completion, error)) (answer Answer, replayed bool, err error) {
	ctx = fault.About(ctx, string(k.First.Key))
	for range 3 { // as in RunTx
		if answer, replayed, err = s.tryKeyed(ctx, k, effect); !errors.Is(err, errTaken) {
			break
		}
	}
	return answer, replayed, err
}

func (s *Store) tryKeyed(ctx context.Context, k Keyed, effect func(ctx context.Context, tx pgx.Tx) (Completion, error)) (answer Answer, replayed bool, err error) {
	var now generation
	entered := false
	enter := func(batch *pgx.Batch) {
		entered, now = false, generation{}
		queueLock(batch, k.First.Key, k.Patience)
		batch.Queue(lookUpSQL, k.First.Key, k.Life.Seconds()).QueryRow(now.scan)
	}
	var op Operation
	err = postgres.InPipe(ctx, s.pool, enter, func(tx pgx.Tx) (func(*pgx.Batch), error) {
		entered = true
		if replayed = now.done != nil; replayed {
			return nil, nil
		}
		in := k.First
		if now.number > 1 {
			var err error
			if in, err = k.Later(now.number); err != nil {
				return nil, err
			}
		}
		completion, err := effect(ctx, tx)
		if err != nil {
			return nil, err
		}
		if err := fault.At(ctx, in.Kind, "commit", "before"); err != nil {
			return nil, err
		}
		done, err := s.queueDone(in, k.Source, entry{began: now.at, isNew: true}, completion, &op)
		if err != nil || now.number == 1 {
			return done, err
		}
		return func(batch *pgx.Batch) {
			queueGeneration(batch, k.First.Key, now.number, in.Key)
			done(batch)
		}, nil
	})
	switch {
	case err != nil && !entered:
		return Answer{}, false, fmt.Errorf("claiming %s %s: %w", k.First.Kind, k.First.Key, inFlight(err))
	case err != nil:
		return Answer{}, false, err
	case replayed:
		return *now.done, true, nil
	}
	if err := fault.At(ctx, k.First.Kind, "commit", "after"); err != nil {
		return Answer{}, false, err
	}
	return Answer{Key: op.Key, Fingerprint: op.Fingerprint, Params: op.Params, Result: op.Result, FinishedAt: *op.FinishedAt}, false, nil
}

// queueGeneration records that a key names a later generation from now on. It
// commits with the operation or not at all, so a crash leaves the key as it was.
func queueGeneration(batch *pgx.Batch, scope Key, number int64, key Key) {
	batch.Queue(`INSERT INTO operation_generations AS g (scope, generation, op_key) VALUES (@scope, @number, @key)
		ON CONFLICT (scope) DO UPDATE SET generation = @number, op_key = @key, begun_at = clock_timestamp() WHERE g.generation < @number`,
		pgx.NamedArgs{"scope": scope, "number": number, "key": key})
}

// AmendResult replaces the stored result of a done operation, if it still is
// what the caller knows, and returns the operation as it is then. Of several
// who do it at once one is first, and the others get what that one stored.
func (s *Store) AmendResult(ctx context.Context, key Key, from, to any) (Operation, error) {
	before, err := Canonical(from)
	if err != nil {
		return Operation{}, fmt.Errorf("encoding the known result of %s: %w", key, err)
	}
	after, err := Canonical(to)
	if err != nil {
		return Operation{}, fmt.Errorf("encoding the new result of %s: %w", key, err)
	}
	if _, err := s.pool.Exec(ctx, `UPDATE operations SET result = $3::jsonb, updated_at = clock_timestamp()
		WHERE op_key = $1 AND state = 'done' AND result = $2::jsonb`, key, before, after); err != nil {
		return Operation{}, fmt.Errorf("amending the result of %s: %w", key, err)
	}
	return s.Get(ctx, key)
}
