package once

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	jsonv2 "github.com/go-json-experiment/json"
	"github.com/jackc/pgx/v5"

	"once/internal/store"
)

// This file keeps the untyped API until its last caller has moved to Kind.

type (
	Spec struct {
		Kind                   string
		Identity               any
		SubjectType, SubjectID string
		Params                 any
		CreatedAt              time.Time
		Traceparent            string
	}
	Handler    func(ctx context.Context, op *Op) error
	TxFunc     func(ctx context.Context, tx pgx.Tx) error
	Completion struct {
		Outcome                      Outcome
		Result                       any
		ProviderRef, Error, Location string
	}
	Checkpoint struct {
		ProviderRef string
		Data        any
	}
	WaitParams struct {
		After          time.Duration
		Reason         Reason
		Error          string
		OutcomeUnknown bool
		ExpectedUntil  time.Time
		Checkpoint     any
	}
	StuckParams struct {
		Reason         Reason
		Error          string
		OutcomeUnknown bool
		Checkpoint     any
	}
)

func CleanText(text string) string { return store.CleanText(text) }

func Canonical(value any) (raw []byte, err error) {
	raw, isJSON := value.([]byte)
	if !isJSON {
		if raw, err = jsonv2.Marshal(value, jsonv2.Deterministic(true)); err != nil {
			return nil, err
		}
	}
	return store.Canonical(raw)
}

func Derive(kind string, identity any) (Key, []byte, error) {
	canonical, err := Canonical(identity)
	if err != nil {
		return "", nil, err
	}
	key, err := store.Key(kind, canonical)
	return Key(key), canonical, err
}

func (s Spec) Key() (Key, error) { r := s.Request(); return r.op.Key, r.err }

func (s Spec) Request() Request {
	r := Request{Options: Options{RunAt: s.CreatedAt, Traceparent: s.Traceparent}}
	r.op = Operation{Kind: s.Kind, SubjectType: s.SubjectType, SubjectID: s.SubjectID}
	if r.op.Key, r.op.Identity, r.err = Derive(s.Kind, s.Identity); r.err == nil {
		r.op.Params, r.err = Canonical(s.Params)
		r.op.Fingerprint, _ = store.Fingerprint(r.op.Params)
	}
	return r
}

func (c *Client) Plan(ctx context.Context, tx pgx.Tx, source string, specs ...Spec) ([]Enqueued, error) {
	var requests []Request
	for _, s := range specs {
		r := s.Request()
		r.Source = source
		requests = append(requests, r)
	}
	results, err := c.EnqueueManyTx(ctx, tx, requests...)
	for _, r := range results {
		err = cmp.Or(err, r.Err)
	}
	return results, err
}

func (c *Client) RunTx(
	ctx context.Context, s Spec, opts TxOptions, fn func(context.Context, pgx.Tx, Key) (Completion, error),
) (TxResult[any], error) {
	r := s.Request()
	if r.err != nil {
		return TxResult[any]{}, r.err
	}
	run := localRun{client: c, opts: opts, op: &r.op, effect: func(ctx context.Context, tx pgx.Tx) error {
		done, err := fn(ctx, tx, r.op.Key)
		r.op.Outcome, r.op.Error, r.op.Location = done.Outcome, done.Error, done.Location
		r.op.Result, _ = Canonical(done.Result)
		return err
	}}
	err := run.poll(context.WithValue(ctx, contextKey{}, r.op.Key))
	return TxResult[any]{Operation: run.stored, Replayed: run.replayed}, err
}

var errFinished = errors.New("finished")

// HandleFunc registers an untyped handler.
func (c *Client) HandleFunc(kind string, fn Handler) {
	c.handlers[kind] = func(ctx context.Context, op *Op) (any, error) {
		err := fn(ctx, op)
		if _, stuck := decide[*StuckError](err); !stuck {
			op.crash = cmp.Or(err, errFinished)
		}
		return nil, err
	}
}

func (c *Client) Do(ctx context.Context, key Key, opts RunOptions, fn Handler) (Operation, error) {
	op, err := c.Get(ctx, key)
	if err != nil {
		return op, err
	}
	one := *c
	one.handlers = map[string]func(context.Context, *Op) (any, error){}
	one.HandleFunc(op.Kind, fn)
	return one.Run(ctx, key, &opts)
}

func (op *Op) DecodeParams(v any) error {
	if err := json.Unmarshal(op.Params, v); err != nil {
		return &StuckError{Reason: ReasonInvalidParams, Err: err}
	}
	return nil
}

func (op *Op) setData(data any) {
	var members map[string]json.RawMessage
	encoded, _ := json.Marshal(data)
	if json.Unmarshal(encoded, &members) != nil || members == nil {
		return
	}
	var old map[string]any
	_ = json.Unmarshal(op.Checkpoint, &old)
	for name := range old {
		op.Store(name, nil)
	}
	for name, value := range members {
		op.Store(name, value)
	}
}

func (op *Op) SaveCheckpoint(ctx context.Context, c Checkpoint) error {
	op.SetProviderRef(c.ProviderRef)
	op.setData(c.Data)
	return op.Save(ctx)
}

func errorOf(text string) error {
	if text == "" {
		return nil
	}
	return errors.New(text)
}

func (op *Op) Complete(ctx context.Context, c Completion, fn TxFunc) error {
	op.SetProviderRef(c.ProviderRef)
	op.onCommit, op.onFailure = nil, nil
	if fn != nil {
		op.OnCommit(fn)
		op.OnFailure(func(ctx context.Context, tx pgx.Tx, _ error) error { return fn(ctx, tx) })
	}
	result, err := Canonical(c.Result)
	if err != nil {
		return fmt.Errorf("encoding a result: %w", err)
	}
	return op.complete(ctx, json.RawMessage(result), c.Outcome, errorOf(c.Error))
}

func (op *Op) Wait(ctx context.Context, p WaitParams) error {
	op.setData(p.Checkpoint)
	return op.wait(ctx, &SnoozeError{p.After, p.Reason, errorOf(p.Error), p.ExpectedUntil, p.OutcomeUnknown})
}

func (op *Op) MarkStuck(ctx context.Context, p StuckParams, fn TxFunc) error {
	op.setData(p.Checkpoint)
	return op.markStuck(ctx, &StuckError{p.Reason, errorOf(p.Error), p.OutcomeUnknown, fn})
}
