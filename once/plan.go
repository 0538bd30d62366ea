package once

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/telemetry"
)

// Spec describes an operation. Identity and Params are values that encode as JSON, or encoded JSON as a []byte.
type Spec struct {
	// Kind is the type of effect, such as "charge".
	Kind string
	// Identity distinguishes the operation from others of its kind, and determines its key. It must come out the
	// same when a request is retried after a database restore, so avoid sequence numbers and new random IDs.
	Identity any
	// SubjectType and SubjectID optionally name the object that the operation belongs to.
	SubjectType, SubjectID string
	// Params are the effect's inputs. They are frozen, so that every retry sends the same request.
	Params any
	// CreatedAt is when the effect was first requested; the default is now. When planning from a message, pass the
	// message's creation time, so that Lease.Age covers any attempt that a restore erased. RunTx ignores it.
	CreatedAt time.Time
	// Traceparent is the W3C trace context that every attempt joins; the default is the caller's. RunTx ignores it.
	Traceparent string
}

// Key returns the operation's key. See [Derive] for the errors.
func (s Spec) Key() (Key, error) {
	key, _, err := Derive(s.Kind, s.Identity)
	return key, err
}

// encode returns an Operation with the immutable fields set.
func (s Spec) encode() (Operation, error) {
	key, identity, err := Derive(s.Kind, s.Identity)
	if err != nil {
		return Operation{}, err
	}
	params, err := Canonical(s.Params)
	if err != nil {
		return Operation{}, fmt.Errorf("encoding the parameters of %s %s: %w", s.Kind, key, err)
	}
	return Operation{
		Key: key, Kind: s.Kind, Identity: identity, SubjectType: s.SubjectType, SubjectID: s.SubjectID,
		Params: params, Fingerprint: hash(params), CreatedAt: s.CreatedAt, Traceparent: s.Traceparent,
	}, nil
}

// PlanResult reports what Plan did with one Spec.
type PlanResult struct {
	Key     Key
	Created bool // this call created the operation
	Done    bool // the operation had already finished, so it needs no delivery
}

// Plan records pending operations in tx, so that they commit together with the change that requires them.
// It returns one result per spec, in order. The caller then delivers each key to [Store.Do], typically through a
// queue. If an operation is not claimed within one lease TTL, the sweeper delivers it.
//
// Planning an existing operation leaves it unchanged, except that a finished one records a replay from source.
// Plan returns ErrFingerprint if an existing operation has different parameters.
func (s *Store) Plan(ctx context.Context, tx pgx.Tx, source Source, specs ...Spec) ([]PlanResult, error) {
	if len(specs) == 0 {
		return nil, nil
	}
	ops := make([]Operation, len(specs))
	for i, spec := range specs {
		var err error
		if ops[i], err = spec.encode(); err != nil {
			return nil, err
		}
	}
	created, err := s.insertPending(ctx, tx, ops)
	if err != nil {
		return nil, fmt.Errorf("planning %d operations: %w", len(ops), err)
	}

	results := make([]PlanResult, len(ops))
	for i, op := range ops {
		if at := slices.Index(created, op.Key); at >= 0 {
			created[at] = "" // a second spec with this key is a duplicate
			results[i] = PlanResult{Key: op.Key, Created: true}
			continue
		}
		// This must be a separate statement. The INSERT may have waited for a concurrent transaction, whose row
		// is not visible in the INSERT's snapshot.
		existing, err := NewQueries(tx).Get(ctx, op.Key)
		if err != nil {
			return nil, err
		}
		if existing.Fingerprint != op.Fingerprint {
			return nil, fmt.Errorf("planning %s %s: %w", op.Kind, op.Key, ErrFingerprint)
		}
		results[i] = PlanResult{Key: op.Key, Done: existing.State == Done}
		if results[i].Done {
			if err := recordReplay(ctx, tx, op.Key, source, ""); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}

// insertPending inserts the operations that do not exist yet and returns their keys.
func (s *Store) insertPending(ctx context.Context, tx pgx.Tx, ops []Operation) ([]Key, error) {
	records := make([]map[string]any, len(ops))
	for i, op := range ops {
		records[i] = map[string]any{
			"op_key": op.Key, "kind": op.Kind, "identity": op.Identity, "params": op.Params,
			"fingerprint": op.Fingerprint, "subject_type": op.SubjectType, "subject_id": op.SubjectID,
			"traceparent": cmp.Or(op.Traceparent, telemetry.Traceparent(ctx)),
		}
		if !op.CreatedAt.IsZero() {
			records[i]["created_at"] = op.CreatedAt
		}
	}
	rows, _ := tx.Query(ctx, `
		INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
			state, created_at, due_at, traceparent)
		SELECT op_key, kind, identity, subject_type, subject_id, coalesce(params, 'null'), fingerprint,
			'pending', coalesce(created_at, clock_timestamp()), clock_timestamp() + $2::interval,
			nullif(traceparent, '')
		FROM jsonb_populate_recordset(NULL::operations, $1)
		ON CONFLICT (op_key) DO NOTHING
		RETURNING op_key`, records, s.ttl)
	return pgx.CollectRows(rows, pgx.RowTo[Key])
}
