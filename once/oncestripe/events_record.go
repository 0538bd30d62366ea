package oncestripe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// This file stores and runs the intake's own operations: the records of events, requested syncs and reports. See
// events.go for the terms, and "The event protocol" in once/DESIGN.md.
//
// Most records of a RouteTo route never run: Events.insert stores them as already done, or as stuck. A record that has
// something left to do, such as a sync, is stored by Events.enqueue. Events.run handles those records, and any stuck
// record that an operator retries.

const (
	eventSource        = "stripe_event"
	subjectType        = "stripe_object" // the Operation.SubjectType of an event's record
	requestSubjectType = "stripe_sync"   // the Operation.SubjectType of a requested sync
)

// record holds the parameters of one of the intake's own operations: an event's record, a requested sync or a report.
// [record.variant] says which.
//
// Do not change the JSON names, because other releases read the stored rows. Do not change [record.identity] either:
// existing records would no longer be found by their keys.
type record struct {
	Route string `json:"route"`

	// An eventRecord or a syncRecord has the IDs of the event and of its object. The payload is not stored.
	Event  string `json:"event,omitzero"`
	Object string `json:"object,omitzero"`

	// A syncRecord also has these fields.
	Subject  string    `json:"subject,omitzero"`
	Recorded time.Time `json:"recorded,omitzero"` // the database's clock at the insert, unlike CreatedAt

	// A serviceRequest or a visitorRequest has a Subject and these fields. A worker of version 0.4.0 cannot decode
	// these fields, so it postpones the operation, and a worker of a newer release runs it.
	Request string `json:"request,omitzero"` // a random ID
	Visitor bool   `json:"visitor,omitzero"`

	// These fields are unused, but records from version 0.3.0 have them. They must stay, because a worker does not run
	// an operation whose stored parameters have a field that it does not know.
	Created string `json:"created,omitzero"`
	Account string `json:"account,omitzero"`

	// A stalledReport has these fields.
	StalledAt time.Time `json:"stalled_at,omitzero"` // the cursor's position
	Type      string    `json:"type,omitzero"`       // the cursor's event type
	Day       string    `json:"day,omitzero"`        // part of the key, so an abandoned report returns the next day

	// A heldReport has these fields.
	HeldAt time.Time `json:"held_at,omitzero"` // the cursor's position
	Since  time.Time `json:"since,omitzero"`   // the route's start time, which is later

	// An expiredReport has the cursor's position.
	MissedSince time.Time `json:"missed_since,omitzero"`
}

// recordVariant is what a record stands for.
type recordVariant int

const (
	eventRecord    recordVariant = iota // an event that has been routed, or could not be
	syncRecord                          // an event whose subject must be read from Stripe again
	serviceRequest                      // a sync that RequestSyncTx has requested
	visitorRequest                      // a sync that SyncAndWait has requested
	stalledReport                       // a cursor is far behind, so a fetch must catch up
	heldReport                          // a cursor is before its route's start time, and must not move
	expiredReport                       // Stripe has dropped events that a cursor had not reached
)

// variant returns what r stands for. The stored JSON has no field for that, so it follows from the fields that are set.
func (r record) variant() recordVariant {
	switch {
	case !r.StalledAt.IsZero():
		return stalledReport
	case !r.HeldAt.IsZero():
		return heldReport
	case !r.MissedSince.IsZero():
		return expiredReport
	case r.Visitor:
		return visitorRequest
	case r.Request != "":
		return serviceRequest
	case r.Subject != "":
		return syncRecord
	}
	return eventRecord
}

func (r record) identity() once.ID {
	switch r.variant() {
	case stalledReport:
		return once.ID{"stalledAt": r.StalledAt.Format(time.RFC3339), "type": r.Type, "day": r.Day}
	case heldReport:
		return once.ID{"heldAt": r.HeldAt.Format(time.RFC3339)}
	case expiredReport:
		return once.ID{"missedSince": r.MissedSince.Format(time.RFC3339)}
	case serviceRequest, visitorRequest:
		return once.ID{"request": r.Request}
	default: // an eventRecord and a syncRecord share a key, so that a route records an event only once
		return once.ID{"eventId": r.Event}
	}
}

func (r record) operationSubject() (typ, id string) {
	if v := r.variant(); v == serviceRequest || v == visitorRequest {
		return requestSubjectType, r.Subject
	}
	if r.Object == "" {
		return "", ""
	}
	return subjectType, r.Object
}

// records returns the kind of a route's records. Each route has its own kind, so that only a process with that route
// runs its records.
func (ev *Events) records(route string) once.Kind[record, any] {
	name := store.EventRecordPrefix + route
	if account := ev.client.requests.account; account != nil {
		name += "/" + *account
	}
	return once.NewKind[record, any](name, record.identity).WithSubject(record.operationSubject)
}

// find returns the operation of a record. Its Key is empty if there is none.
func (ev *Events) find(ctx context.Context, tx pgx.Tx, rec record) (once.Operation, error) {
	key, err := ev.records(rec.Route).Key(rec)
	if err != nil {
		return once.Operation{}, err
	}
	op, err := store.Get[once.Operation](ctx, ev.schema.On(tx), key)
	if errors.Is(err, once.ErrNotFound) {
		return op, nil
	}
	return op, err
}

// recordEvent asks r what e calls for, and stores that work and the event's record in tx. It does nothing if r has
// already recorded e. The work's RunAt is no later than runAt. An event that calls for nothing leaves no record.
func (ev *Events) recordEvent(ctx context.Context, tx pgx.Tx, r Route, e event, runAt time.Time) error {
	rec := record{Route: r.Name, Event: e.ID, Object: cmp.Or(store.CleanText(decodeObject(e.Object).ID), e.ID)}
	if existing, err := ev.find(ctx, tx, rec); err != nil || existing.Key != "" {
		return err
	}
	w, err := ev.plan(r, e, rec)
	if r.custom != nil {
		err = runCustom(ctx, tx, r, e, rec)
	} else if err == nil && w.operation != nil {
		err = ev.enqueueWork(ctx, tx, rec, w, runAt, "")
	}
	stuck, isStuck := errors.AsType[*once.StuckError](err)
	switch {
	case isStuck && store.HasEnded(tx):
		// A custom route has ended tx, and may have rolled back the work of earlier events. The error keeps a fetch
		// from advancing past them. This record commits by itself, so that the next fetch skips e.
		return errors.Join(ev.insert(ctx, tx, rec, runAt, stuck), store.ErrTxEnded)
	case isStuck:
		return ev.insert(ctx, tx, rec, runAt, stuck)
	case err != nil && r.custom != nil: // the custom route has failed, so enqueue a record whose run tries it again
		return ev.enqueue(ctx, tx, rec, runAt)
	case err != nil:
		return err
	case w.operation != nil:
		return ev.insert(ctx, tx, rec, runAt, nil)
	case w.subject != "":
		if err := tx.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&rec.Recorded); err != nil {
			return err
		}
		rec.Subject, rec.Recorded = w.subject, rec.Recorded.UTC()
		return ev.enqueue(ctx, tx, rec, runAt)
	}
	return nil
}

// plan returns what e calls for, or a StuckError if r cannot tell. A custom route plans nothing; see runCustom.
func (ev *Events) plan(r Route, e event, rec record) (work, error) {
	if r.custom != nil || !ev.client.owns(e) {
		return work{}, nil
	}
	w, err := r.plan(e.Object)
	if err != nil {
		return w, rec.unrouted(err)
	}
	return w, nil
}

// runCustom calls a custom route's handler in a savepoint, so that tx can still record a failure and other events.
func runCustom(ctx context.Context, tx pgx.Tx, r Route, e event, rec record) error {
	err := store.InSavepoint(ctx, tx, func(tx pgx.Tx) (err error) {
		defer func() {
			if cause := recover(); cause != nil {
				err = once.MarkStuck(fmt.Errorf("the route panicked: %v", cause))
			}
		}()
		handle := func(tx pgx.Tx) error { return r.custom(ctx, store.ManagedTx{Tx: tx}, e.JSON) }
		return store.RunChange(tx, handle)
	})
	triedToEnd := errors.Is(err, store.ErrEndRefused) || errors.Is(err, store.ErrTxEnded)
	if triedToEnd || errors.As(err, new(*once.StuckError)) {
		return rec.unrouted(err)
	}
	return err
}

func (r record) unrouted(cause error) error {
	return r.stuck(ReasonUnroutedEvent, "%s; fix the route and retry", Redact(cause.Error()))
}

func (r record) stuck(reason once.Reason, format string, args ...any) *once.StuckError {
	return &once.StuckError{Reason: reason, Err: fmt.Errorf("routing %s: %s", r.Event, fmt.Sprintf(format, args...))}
}

// enqueueWork enqueues the operation of w, unless the operation exists. In two cases it changes nothing, and returns a
// StuckError so that an operator decides:
//   - The operation exists with other parameters. Ignoring this event could lose an effect.
//   - An operator has ended the record of another event about the same object, and may have done the work by hand.
//     Enqueuing the operation could repeat the effect.
//
// The second case must let an operator go ahead. When a stuck rec runs again, the argument retried is the reason for
// which it was stuck. ReasonConflictingEvent means that the operator has seen the conflict and chosen Retry, so the
// second case no longer applies.
func (ev *Events) enqueueWork(
	ctx context.Context, tx pgx.Tx, rec record, w work, runAt time.Time, retried once.Reason,
) error {
	// The query reads two things from the route's records about the same object.
	//
	// request.RunAt is runAt, or the RunAt of the oldest unfinished record if that is earlier. That record may once
	// have enqueued this same operation, before a restore erased it. The operation's idempotency keys would then be as
	// old as that record, and a later RunAt would make them look newer.
	//
	// ended is the ID of an event whose record an operator has ended, or "". Such a record is abandoned, has an outcome
	// other than succeeded, or has a result.
	//
	// IS TRUE keeps PostgreSQL from using the index on kind, which matches far more rows than the index on the subject.
	var ended string
	request := *w.operation
	err := ev.schema.On(tx).QueryRow(ctx, `
		SELECT least($4::timestamptz, min(created_at) FILTER (WHERE state <> 'done')),
			coalesce(min(params ->> 'event')
				FILTER (WHERE cancel_requested OR outcome <> 'succeeded' OR result <> 'null'), '')
		FROM /* schema */operations
		WHERE subject_type = $1 AND subject_id = $2 AND (kind = $3) IS TRUE`,
		subjectType, rec.Object, ev.records(rec.Route).Name(), runAt).Scan(&request.RunAt, &ended)
	if err != nil {
		return err
	}

	key, _ := request.Key()
	existing, err := store.Get[once.Operation](ctx, ev.schema.On(tx), key)
	switch {
	case err == nil && conflicts(existing.Params, w.params):
		return rec.stuck(ReasonConflictingEvent, "it has other parameters than %s %.12s, which %s. Compare that "+
			"with %s at Stripe, correct only a difference, and then abandon this operation",
			existing.Kind, key, progress(existing), rec.Object)
	case !errors.Is(err, once.ErrNotFound):
		return err
	case ended != "" && retried != ReasonConflictingEvent:
		return rec.stuck(ReasonConflictingEvent, "an operator has ended %s, which is also about %s. Abandon this "+
			"operation if exactly this work was done by hand, and otherwise retry it: %s",
			ended, rec.Object, w.params)
	}

	results, err := ev.ops.EnqueueManyTx(ctx, tx, request)
	if err != nil {
		return err
	}
	// An error here means that a concurrent event has just enqueued the operation with other parameters. When our event
	// is tried again, the check above finds that operation.
	return results[0].Err
}

// conflicts reports whether params differ from an operation's stored parameters. A top-level field that only one side
// has does not count, because a release may have added or removed the field. Nested objects must match exactly.
func conflicts(stored, params json.RawMessage) bool {
	var a, b map[string]json.RawMessage
	if json.Unmarshal(stored, &a) != nil || json.Unmarshal(params, &b) != nil {
		a, b = map[string]json.RawMessage{"": stored}, map[string]json.RawMessage{"": params}
	}
	for name := range a {
		x, _ := store.Canonical(a[name])
		y, _ := store.Canonical(b[name])
		if b[name] != nil && !bytes.Equal(x, y) {
			return true
		}
	}
	return false
}

func progress(op once.Operation) string {
	switch {
	case op.Succeeded():
		return "has already succeeded"
	case op.State == once.Done:
		return "has ended as " + string(op.Outcome)
	}
	return "is " + string(op.State) + " and may still succeed"
}

// enqueue stores a record for its handler to run, unless it exists.
func (ev *Events) enqueue(ctx context.Context, tx pgx.Tx, rec record, runAt time.Time) error {
	_, err := ev.records(rec.Route).EnqueueTx(ctx, ev.ops, tx, rec, &once.Options{RunAt: runAt, Source: eventSource})
	if errors.Is(err, once.ErrFingerprint) { // the event already has a record, with another time in Recorded
		return nil
	}
	return err
}

// insert stores a record without running it: as stuck if the argument stuck is set, and otherwise as succeeded. It
// leaves an existing record unchanged.
//
// If a succeeded record cannot be inserted, a concurrent transaction has just recorded the same event, and tx must not
// commit the event's work a second time. insert then returns store.ErrLocked, so that inTx rolls back and starts again.
func (ev *Events) insert(ctx context.Context, tx pgx.Tx, rec record, runAt time.Time, stuck *once.StuckError) error {
	kind := ev.records(rec.Route)
	key, keyErr := kind.Key(rec)
	identity, identityErr := store.Marshal(rec.identity())
	params, paramsErr := store.Marshal(rec)
	fingerprint, err := store.Fingerprint(params)
	if err := cmp.Or(keyErr, identityErr, paramsErr, err); err != nil {
		return err
	}
	subjectType, subjectID := rec.operationSubject()
	state, reason, message := once.Done, once.Reason(""), ""
	if stuck != nil {
		state, reason, message = once.Stuck, stuck.Reason, store.CleanText(stuck.Error())
	}
	tag, err := ev.schema.On(tx).Exec(ctx, `
		WITH inserted AS (
			INSERT INTO /* schema */operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint,
				state, reason, error, outcome, result, created_at, updated_at, deadline_at, finished_at)
			SELECT $1, $2, $3::text::jsonb, $4, $5, $6::text::jsonb, $7, $8, nullif($9, ''), nullif($10, ''),
				CASE $8 WHEN 'done' THEN 'succeeded' END, CASE $8 WHEN 'done' THEN 'null'::jsonb END,
				least($11, now), now, now + interval '30 minutes', CASE $8 WHEN 'done' THEN now END
			FROM clock_timestamp() now
			ON CONFLICT (op_key) DO NOTHING
			RETURNING *
		)
		INSERT INTO /* schema */operation_events (op_key, type, fence, source, detail)
		SELECT op_key, CASE state WHEN 'done' THEN 'completed' ELSE 'stuck' END, fence, $12,
			jsonb_strip_nulls(jsonb_build_object('outcome', outcome, 'reason', reason, 'error', error))
		FROM inserted`,
		key, kind.Name(), string(identity), subjectType, subjectID, string(params), fingerprint,
		state, reason, message, runAt, eventSource)
	if err == nil && stuck == nil && tag.RowsAffected() == 0 {
		return store.ErrLocked
	}
	return err
}

// run is the handler of a route's records.
func (ev *Events) run(ctx context.Context, op *once.Op, rec record) (any, error) {
	if op.CancelRequested {
		return nil, once.Cancel(errors.New("abandoned by an operator"))
	}
	switch rec.variant() {
	case stalledReport:
		return nil, ev.runStalled(ctx, rec)
	case heldReport:
		return nil, ev.runHeld(ctx, rec)
	case expiredReport:
		return nil, rec.expiredError()
	case serviceRequest:
		return nil, ev.runRequest(ctx, op, rec)
	case visitorRequest:
		return nil, ev.runVisitorRequest(ctx, op, rec)
	case syncRecord:
		// If a release has replaced the Sync with another type of route, the event is routed again below.
		if handler := ev.syncHandler(rec.Route); handler != nil {
			return nil, ev.sync(ctx, op, handler, rec)
		}
	}
	return nil, ev.routeAgain(ctx, op, rec)
}

// routeAgain routes an event whose earlier routing has failed. A record does not store its event's payload, so
// routeAgain first reads the event from Stripe.
func (ev *Events) routeAgain(ctx context.Context, op *once.Op, rec record) error {
	// Do not send this read through Adapter.Track. Package once takes a tracked request for an effect that may have
	// happened, and then lets the run commit even if an operator has abandoned it in the meantime. Here, that commit
	// would enqueue the work that the operator has called off.
	request := rawRequest{name: "retrieve", path: "/v1/events/" + url.PathEscape(rec.Event)}
	object, _, err := ev.client.requests.rawObject(ctx, request)
	if IsNotFound(err) {
		return rec.stuck(ReasonUnroutedEvent, "Stripe no longer has the event, or the API key is for another account. "+
			"Compare your records with Stripe's, and then abandon this operation")
	}
	if err != nil {
		return Decide(op, err)
	}
	e := ev.decodeFetched(object.JSON)
	r, err := ev.routeFor(rec.Route, e.Type)
	if err != nil {
		return err
	}

	w, err := ev.plan(r, e, rec)
	switch {
	case err != nil:
		return err
	case r.custom != nil:
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return runCustom(ctx, tx, r, e, rec) })
	case w.subject != "":
		rec.Subject, rec.Recorded = w.subject, op.UpdatedAt
		return ev.sync(ctx, op, r.sync, rec)
	case w.operation != nil:
		op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
			return ev.enqueueWork(ctx, tx, rec, w, minTime(op.CreatedAt, e.Created), op.Reason)
		})
	}
	return nil
}
