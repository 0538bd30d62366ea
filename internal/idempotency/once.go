package idempotency

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// Kind is the kind of the operation that a request with an Idempotency-Key is.
const Kind = "http-request"

// SubjectType is the subject under which requests are filed: whose they are.
const SubjectType = "merchant"

// Times by which requests are answered.
type Times struct {
	Life     time.Duration // how long a key is answered from its first use; 0 means 24 hours
	Patience time.Duration // how long a repeat waits for the request under way; 0 means 2 seconds
}

// Requests answers requests with a key.
type Requests struct {
	ops     *operations.Store
	replays *operations.Replays
	recent  recent
	turns   *turns
	times   Times
}

// New returns requests that are kept as operations in ops.
func New(ops *operations.Store, t Times) *Requests {
	if t.Life == 0 {
		t.Life = 24 * time.Hour
	}
	if t.Patience == 0 {
		t.Patience = 2 * time.Second
	}
	return &Requests{ops: ops, replays: operations.NewReplays(ops, operations.SourceHTTP), recent: newRecent(t.Life), turns: newTurns(maxWaiting), times: t}
}

// Request is a request that changes something.
type Request struct {
	ID         string // names this very request in logs
	Credential string // who asks
	Merchant   string // for whom
	Endpoint   string // method and path, such as "POST /api/v1/orders"
	Key        string // as ParseKey returns it
	Body       []byte // as CanonicalBody returns it
	// Check says what is wrong with the request by itself; may be nil. It is asked
	// before any transaction. What it says matters only while the key names
	// nothing: a repeat is answered whatever has become of the things that it names.
	Check func(ctx context.Context) error
	// Shown are the members whose values may be repeated when they differ.
	Shown []string
	// Open leaves the answer to be completed with Finish.
	Open bool
}

// Effect does what a request asks for, in a transaction, and says the answer.
type Effect func(ctx context.Context, tx pgx.Tx) (Answer, error)

// identity is what a request is: the same key of another caller or for another
// endpoint is another request.
type identity struct {
	Credential string `json:"credential"`
	Endpoint   string `json:"endpoint"`
	Key        string `json:"key"`
	Generation int64  `json:"generation,omitzero"` // from the second on
}

func (r Request) intent(generation int64) (operations.Intent, error) {
	id := identity{Credential: r.Credential, Endpoint: r.Endpoint, Key: r.Key}
	if generation > 1 {
		id.Generation = generation
	}
	return operations.NewIntent(operations.Spec{Kind: Kind, Identity: id, SubjectType: SubjectType, SubjectID: r.Merchant, Params: r.Body})
}

// Once does what r asks for unless that has been done, and returns the answer.
// The effect and its answer commit together or not at all: a crash before the
// commit leaves nothing, and the next request with the key starts afresh; a
// crash after it leaves the answer, and the next request gets it.
//
// A refusal that the effect makes by the state of things is an answer like any
// other, rendered by refuse and stored. What is wrong with the request itself,
// and any fault of ours, is stored nowhere and leaves the key free.
//
// Errors of its own: InFlight when a request with the key is being worked on
// for longer than the patience, Invalid with the differences when the key was
// used with another body.
func (s *Requests) Once(ctx context.Context, r Request, effect Effect, refuse func(error) Answer) (Outcome, error) {
	first, err := r.intent(1)
	if err != nil {
		return Outcome{}, apperr.New(apperr.Malformed, "The body holds a number that JSON cannot carry exactly.").Because(err)
	}
	arrived := time.Now()
	for {
		if done, ok := s.recent.get(first.Key); ok {
			return s.repeat(done, first, r)
		}
		left := s.times.Patience - time.Since(arrived)
		end, over := s.turns.take(first.Key)
		if end != nil {
			defer end()
			return s.begin(ctx, r, first, left, effect, refuse)
		}
		if err := s.turns.wait(ctx, over, left); errors.Is(err, operations.ErrInFlight) {
			return Outcome{}, inUse(err)
		} else if err != nil {
			return Outcome{}, err
		}
	}
}

// repeat answers from what is stored.
func (s *Requests) repeat(done operations.Answer, first operations.Intent, r Request) (Outcome, error) {
	if done.Fingerprint != first.Fingerprint {
		return Outcome{}, reused(done.Params, done.Result, r)
	}
	s.replays.Add(done.Key, r.ID)
	return s.outcome(first.Key, done, true)
}

// begin does what r asks for, unless that has been done.
func (s *Requests) begin(ctx context.Context, r Request, first operations.Intent, patience time.Duration, effect Effect, refuse func(error) Answer) (Outcome, error) {
	if r.Check != nil {
		if problem := r.Check(ctx); problem != nil {
			// A repeat is answered whatever has become of the things that it names.
			done, err := s.ops.LookUp(ctx, first.Key, s.times.Life)
			if err == nil && done != nil {
				return s.repeat(*done, first, r)
			}
			return Outcome{}, cmp.Or(err, problem)
		}
	}
	done, replayed, err := s.run(ctx, r, first, patience, effect)
	if err != nil && isRefusal(err) {
		// Nothing of it has happened. Whoever is first to store an answer decides;
		// a repeat that came in between and got through is that.
		refusal := refuse(err)
		done, replayed, err = s.run(ctx, r, first, patience, func(context.Context, pgx.Tx) (Answer, error) { return refusal, nil })
	}
	switch {
	case errors.Is(err, operations.ErrInFlight):
		// Another repeat may have the lock, of a request that was answered long ago.
		if done, err := s.ops.LookUp(ctx, first.Key, s.times.Life); err == nil && done != nil {
			return s.repeat(*done, first, r)
		}
		return Outcome{}, inUse(err)
	case err != nil:
		return Outcome{}, err
	case replayed:
		return s.repeat(done, first, r)
	}
	return s.outcome(first.Key, done, false)
}

// outcome reads a stored answer, and keeps it at hand for repeats when it is final.
func (s *Requests) outcome(scope operations.Key, done operations.Answer, replayed bool) (Outcome, error) {
	o, err := outcomeOf(done.Key, done.Result, &done.FinishedAt, replayed, s.times.Life)
	if err == nil && !o.Open {
		s.recent.add(scope, done)
	}
	return o, err
}

func inUse(err error) error {
	return apperr.New(apperr.InFlight, "A request with this Idempotency-Key is being worked on. Send it again shortly.").OfType(TypeKeyInUse).Because(err)
}

func (s *Requests) run(ctx context.Context, r Request, first operations.Intent, patience time.Duration, effect Effect) (operations.Answer, bool, error) {
	keyed := operations.Keyed{First: first, Later: r.intent, Life: s.times.Life, Patience: patience, Source: operations.SourceHTTP}
	return s.ops.RunKeyed(ctx, keyed, func(ctx context.Context, tx pgx.Tx) (operations.Completion, error) {
		answer, err := effect(ctx, tx)
		if err != nil {
			return operations.Completion{}, err
		}
		answer.RequestID, answer.Open = r.ID, r.Open && answer.Status < 300
		completion := operations.Completion{Outcome: operations.Succeeded, Result: answer, RequestID: r.ID}
		if answer.Status >= 400 {
			completion.Outcome, completion.Problem = operations.Failed, fmt.Sprintf("refused with status %d", answer.Status)
		}
		return completion, nil
	})
}

// Finish settles the answer of an outcome that is still open: with body when it
// is not empty, as it is otherwise. Of several who do it at once one is first,
// and all send what that one stored.
func (s *Requests) Finish(ctx context.Context, o Outcome, body string) (Outcome, error) {
	if !o.Open {
		return o, nil
	}
	settled := o.Answer
	settled.Open = false
	if body != "" {
		settled.Body = body
	}
	op, err := s.ops.AmendResult(ctx, o.Operation, o.Answer, settled)
	if err != nil {
		return Outcome{}, err
	}
	return outcomeOf(op.Key, op.Result, op.FinishedAt, o.Replayed, s.times.Life)
}

// isRefusal recognises a definite no by the state of things. A field that is
// wrong is no such thing: the request was not understood, and nothing was tried.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*apperr.Error](err)
	return ok && (e.Kind == apperr.Conflict || e.Kind == apperr.Invalid && len(e.Fields) == 0)
}

// reused says in what a body differs from the one that its key was used with.
func reused(params, result json.RawMessage, r Request) error {
	e := apperr.New(apperr.Invalid, "This Idempotency-Key was used with another body. Use a new key for another request.").OfType(TypeKeyReused)
	if found := diff(params, r.Body, r.Shown); len(found) > 0 {
		e.With("differences", found)
	}
	e.With("original_request", requestOf(result))
	return e
}

// requestOf names the request that used a key first.
func requestOf(result json.RawMessage) string {
	var answer Answer
	if json.Unmarshal(result, &answer) != nil {
		return ""
	}
	return answer.RequestID
}
