package actions_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/receipts"
)

// One item that cannot be done does not stand in the way of those after it: not a
// receipt that cannot be read, and not one whose every try ends in a fault.
func TestABulkGoesPastWhatFails(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	var letters []operations.Operation
	for range 4 {
		order, _ := w.paid()
		letters = append(letters, w.operation(order, receipts.Kind))
	}
	w.exec(`UPDATE operations SET params = '"unreadable"' WHERE op_key = $1`, letters[0].Key)
	w.exec(`CREATE FUNCTION broken() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.op_key = '` + string(letters[1].Key) + `' THEN RAISE EXCEPTION 'index is corrupt'; END IF; RETURN NEW; END $$`)
	w.exec(`CREATE TRIGGER broken BEFORE INSERT ON audit_entries FOR EACH ROW EXECUTE FUNCTION broken()`)
	// The third fails once and is done the next time: a sequence counts past a rollback.
	w.exec(`CREATE SEQUENCE tries`)
	w.exec(`CREATE FUNCTION passing() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN IF NEW.op_key = '` + string(letters[2].Key) + `' AND nextval('tries') = 1 THEN
		RAISE EXCEPTION 'deadlock detected' USING ERRCODE = '40P01'; END IF; RETURN NEW; END $$`)
	w.exec(`CREATE TRIGGER passing BEFORE INSERT ON audit_entries FOR EACH ROW EXECUTE FUNCTION passing()`)

	id := w.plan(actions.ResendReceipt, letters)
	require.NoError(t, w.actions.StartBulk(context.Background(), id, ada, "the mail server lost them", ""))
	w.runBulk(id)
	require.Equal(t, "done", w.bulk(id).State)
	tally := w.tally(id)
	require.Equal(t, []int{0, 1, 1, 2}, []int{tally.Open, tally.Refused, tally.Failed, tally.Done})
	items, err := w.actions.BulkItems(context.Background(), id, 0, 10)
	require.NoError(t, err)
	require.Contains(t, items[0].Note, "cannot be read")
	require.Equal(t, "failed", items[1].State)
	require.Contains(t, items[1].Note, "index is corrupt")
	w.drain()
	require.Equal(t, 6, w.count(`SELECT count(*) FROM receipts`), "four, and two of them again")
}

// All that match are planned, however many, and a plan that was interrupted is
// gone on with.
func TestABulkTakesAllThatMatch(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	const all = 2345
	w.exec(`INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, error, start_by, created_at)
		SELECT encode(sha256(n::text::bytea), 'hex'), 'charge', jsonb_build_object('orderId', n), 'order', n::text, '{"amount":100,"currency":"usd"}', encode(sha256('x'), 'hex'), 'stuck', 'lost', now(),
		       now() - make_interval(secs => n / 10) FROM generate_series(1, $1::int) n`, all)
	id := actions.NewBulkID()
	for range 2 { // a double click
		require.NoError(t, w.actions.PlanMatching(ctx, id, actions.Replay, "all", operations.Filter{State: operations.Stuck}, ada))
	}
	past := time.Unix(0, 0) // one part at a time
	whole, err := w.actions.GoOnPlanning(ctx, id, past)
	require.NoError(t, err)
	require.False(t, whole)
	require.Equal(t, "planning", w.bulk(id).State)
	require.Equal(t, 1000, w.tally(id).Items)
	require.Equal(t, apperr.Conflict, apperr.KindOf(w.actions.StartBulk(ctx, id, ada, "x", "")), "half a plan is not started")

	errs := make(chan error)
	for range 3 { // whoever goes on, and as many as do
		go func() {
			_, err := w.actions.GoOnPlanning(ctx, id, time.Now().Add(time.Minute))
			errs <- err
		}()
	}
	for range 3 {
		require.NoError(t, <-errs)
	}
	require.Equal(t, "planned", w.bulk(id).State)
	tally := w.tally(id)
	require.Equal(t, []int{all, all, all}, []int{tally.Items, tally.Open, tally.Send})
	require.EqualValues(t, all*100, tally.Moves[0].Amount, "what it may move is that of all")
	require.Equal(t, all, w.count(`SELECT max(position) FROM bulk_items`))
	// A search that finds nothing is kept as one that finds nothing, not as none.
	for name, f := range map[string]operations.Filter{"orders": {SubjectType: "order", SubjectIDs: []string{}}, "keys": {Keys: []operations.Key{}}} {
		none := actions.NewBulkID()
		require.NoError(t, w.actions.PlanMatching(ctx, none, actions.Replay, "none", f, ada))
		_, err = w.actions.GoOnPlanning(ctx, none, past)
		require.NoError(t, err)
		require.Zero(t, w.tally(none).Items, name)
	}
	require.NoError(t, w.actions.StartBulk(ctx, id, ada, "the release is mended", ""))
	require.NoError(t, w.actions.StopBulk(ctx, id, ada, "enough", ""))
	require.NoError(t, w.actions.StopBulk(ctx, id, ada, "enough", ""), "a double click")
	require.Equal(t, 1, w.count(`SELECT count(*) FROM audit_entries WHERE action = 'bulk.stop'`))
}

// A text in errors is looked for in parts, each bounded, until all were seen.
func TestABulkFindsATextBehindManyErrors(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	w.exec(`INSERT INTO operations (op_key, kind, identity, subject_type, subject_id, params, fingerprint, state, error, start_by, created_at)
		SELECT encode(sha256(n::text::bytea), 'hex'), 'charge', jsonb_build_object('orderId', n), 'order', n::text, '{"amount":100,"currency":"usd"}', encode(sha256('x'), 'hex'), 'stuck',
		       CASE WHEN n > 10500 THEN 'the bank is closed' ELSE 'lost' END, now(), now() - make_interval(secs => n) FROM generate_series(1, 10600) n`)
	id := actions.NewBulkID()
	require.NoError(t, w.actions.PlanMatching(ctx, id, actions.Replay, "closed", operations.Filter{Error: "Bank"}, ada))
	whole, err := w.actions.GoOnPlanning(ctx, id, time.Unix(0, 0))
	require.NoError(t, err)
	require.False(t, whole, "one part does not look at every error")
	whole, err = w.actions.GoOnPlanning(ctx, id, time.Now().Add(time.Minute))
	require.NoError(t, err)
	require.True(t, whole)
	require.Equal(t, 100, w.tally(id).Items)
}

// Whoever goes back to a form and chooses anew is not shown what they chose first.
func TestAFormMakesOnePlanAndNoOther(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	_, one := w.paid()
	_, other := w.paid()
	by := func(id string, name actions.Name, ops ...operations.Operation) error {
		return w.actions.PlanBulk(ctx, id, name, "by hand", ops, ada)
	}
	matching := func(id string, name actions.Name, selection string) error {
		return w.actions.PlanMatching(ctx, id, name, selection, operations.Filter{Kind: selection}, ada)
	}
	hand, all := actions.NewBulkID(), actions.NewBulkID()
	require.NoError(t, by(hand, actions.Replay, one))
	require.NoError(t, by(hand, actions.Replay, one))
	require.NoError(t, matching(all, actions.Replay, "charge"))
	require.NoError(t, matching(all, actions.Replay, "charge"))
	for name, err := range map[string]error{"another action": by(hand, actions.LookUp, one), "another operation": by(hand, actions.Replay, other),
		"one more": by(hand, actions.Replay, one, other), "all instead": matching(hand, actions.Replay, "charge"),
		"another filter": matching(all, actions.Replay, "refund"), "another action on all": matching(all, actions.LookUp, "charge")} {
		require.Equal(t, apperr.Conflict, apperr.KindOf(err), name)
	}
	require.Equal(t, 1, w.tally(hand).Items)
}

// A letter cannot be looked up anywhere: what is said of a repeat is what happens.
func TestARepeatedLetterIsNotLookedUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	order, charge := w.paid()
	letter := w.operation(order, receipts.Kind)
	w.exec(`UPDATE operations SET state = 'stuck', outcome = NULL, finished_at = NULL, outcome_unknown = true, result = NULL, error = 'the answer was lost' WHERE op_key = ANY($1)`,
		[]string{string(letter.Key), string(charge.Key)})
	require.Contains(t, w.may(letter.Key, actions.Replay, ada).WhatItWillDo, "not sent again", "the server is known to have taken it")
	w.exec(`UPDATE operations SET provider_ref = NULL WHERE op_key = $1`, letter.Key)
	said := w.may(letter.Key, actions.Replay, ada).WhatItWillDo
	require.Contains(t, said, "second copy")
	require.Contains(t, said, "Message-ID")
	require.NotContains(t, said, "asked first")
	require.Contains(t, w.may(charge.Key, actions.Replay, ada).WhatItWillDo, "provider is asked first")
	tally := w.tally(w.plan(actions.Replay, []operations.Operation{w.op(letter.Key), w.op(charge.Key)}))
	require.Equal(t, []int{1, 1}, []int{tally.Again, tally.Look})
}

// Whatever waits for a second person is in one list, and waits for a day.
func TestBulksWaitLikeOtherRequests(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{SecondPersonAbove: map[string]int64{"usd": 1000}})
	ctx := context.Background()
	var waiting []string
	for i := range 5 {
		if i%2 == 0 {
			_, stuck := w.stuck()
			id := w.plan(actions.Replay, []operations.Operation{stuck})
			require.NoError(t, w.actions.StartBulk(ctx, id, ada, "x", ""))
			waiting = append(waiting, id)
			continue
		}
		_, charge := w.paid()
		r := ask(actions.Refund, charge.Key, ada)
		require.True(t, w.do(r).Waiting)
		waiting = append(waiting, r.ID)
	}
	var seen []string
	for after := (actions.WaitingAfter{}); ; {
		part, err := w.actions.Waiting(ctx, after, 2)
		require.NoError(t, err)
		if len(part) == 0 {
			break
		}
		for _, one := range part {
			seen = append(seen, one.ID)
			after = actions.WaitingAfter{At: one.RequestedAt, ID: one.ID}
		}
	}
	require.Equal(t, waiting, seen)
	for most, want := range map[int]int{3: 3, 100: 5} {
		n, err := w.actions.CountWaiting(ctx, most)
		require.NoError(t, err)
		require.Equal(t, want, n)
	}
	w.exec(`UPDATE bulks SET started_at = started_at - interval '25 hours' WHERE id = $1`, waiting[0])
	require.ErrorContains(t, w.actions.ApproveBulk(ctx, waiting[0], bob, "fine", ""), "more than 24 hours")
	n, err := w.actions.CountWaiting(ctx, 100)
	require.NoError(t, err)
	require.Equal(t, 4, n, "what is over does not wait")
	require.NoError(t, w.actions.RejectBulk(ctx, waiting[0], bob, "too late", ""))
	require.NoError(t, w.actions.RejectBulk(ctx, waiting[0], bob, "too late", ""), "a double click")
	require.Equal(t, []string{"request.bulk planned asked", "reject.bulk asked stopped"}, w.standings(waiting[0]))
}
