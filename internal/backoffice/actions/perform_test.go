package actions_test

import (
	"context"
	"encoding/json"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

const confirm = "POST /v1/payment_intents/{id}/confirm"

func TestAnUnknownChargeIsLookedUpAndChargedOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	w.fault("html_502_with_effect", confirm, 1)
	order := w.place("pm_card_visa")
	w.work(w.operation(order, payments.ChargeKind))
	charge := w.operation(order, payments.ChargeKind)
	require.Equal(t, operations.Waiting, charge.State)
	require.True(t, charge.OutcomeUnknown)

	giveUp := w.may(charge.Key, actions.GiveUp, ada)
	require.False(t, giveUp.Allowed)
	require.Contains(t, giveUp.WhyNot, "Nobody knows")
	_, err := w.actions.Perform(context.Background(), actions.Request{ID: actions.NewID(), Name: actions.GiveUp, Key: charge.Key, Actor: ada,
		Reason: "x", Outcome: operations.Failed})
	require.Equal(t, apperr.Conflict, apperr.KindOf(err))

	look := w.may(charge.Key, actions.LookUp, ada)
	require.True(t, look.Allowed)
	require.Equal(t, order.Total, look.Moves)
	res := w.do(ask(actions.LookUp, charge.Key, ada))
	require.Equal(t, operations.Pending, w.op(charge.Key).State)
	w.sweep()
	require.True(t, w.op(charge.Key).Succeeded())
	w.drain()
	w.requireMovedOnce()

	entry := w.entries()[0]
	require.Equal(t, res.Entry.ID, entry.ID)
	require.Equal(t, []string{"look_up", "usr_ada", "Ada", "operator", "ticket 4711"}, []string{entry.Action, entry.ActorID, entry.ActorName, entry.ActorRole, entry.Reason})
	var before, after map[string]any
	require.NoError(t, json.Unmarshal(entry.Before, &before))
	require.NoError(t, json.Unmarshal(entry.After, &after))
	require.Equal(t, "waiting", before["state"])
	require.Equal(t, "pending", after["state"])
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'operator_action'`, charge.Key))
}

// Past the time for which the provider keeps keys nothing is sent again; a look is safe all the same.
func TestRow21_ReplayOfAnOldUnknownOutcomeIsRefused(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	w.fault("html_502_with_effect", confirm, 1)
	order := w.place("pm_card_visa")
	w.work(w.operation(order, payments.ChargeKind))
	charge := w.operation(order, payments.ChargeKind)
	require.True(t, w.may(charge.Key, actions.Replay, ada).Allowed)
	w.exec(`UPDATE operations SET first_sent_at = first_sent_at - interval '21 hours' WHERE op_key = $1`, charge.Key)
	replay := w.may(charge.Key, actions.Replay, ada)
	require.False(t, replay.Allowed)
	require.Contains(t, replay.WhyNot, "20 hours")
	_, err := w.actions.Perform(context.Background(), ask(actions.Replay, charge.Key, ada))
	require.Equal(t, apperr.Conflict, apperr.KindOf(err))
	require.Empty(t, w.entries(), "what was refused has no entry")

	require.True(t, w.may(charge.Key, actions.LookUp, ada).Allowed)
	w.do(ask(actions.LookUp, charge.Key, ada))
	w.sweep()
	require.True(t, w.op(charge.Key).Succeeded(), "it had happened")
	w.drain()
	w.requireMovedOnce()
}

// A done charge that is replayed charges nothing, as often as anybody likes.
func TestReplayOfADoneChargeAnswersFromTheStoredResult(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	order, charge := w.paid()
	a := w.may(charge.Key, actions.Replay, ada)
	require.Zero(t, a.Moves)
	for range 3 {
		w.do(ask(actions.Replay, charge.Key, ada))
		w.do(ask(actions.Replay, w.operation(order, receipts.Kind).Key, bob))
	}
	w.sweep()
	w.drain()
	require.EqualValues(t, 3, w.op(charge.Key).Replays)
	require.Equal(t, 3, w.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'replayed' AND source = 'operator'`, charge.Key))
	w.requireMovedOnce()
}

func TestRow113_ADoubleClickIsOneRefund(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	_, charge := w.paid()
	r := ask(actions.Refund, charge.Key, ada)
	r.Amount = 100
	var wg sync.WaitGroup
	results := make([]actions.Result, 8)
	errs := make([]error, 8)
	for i := range results {
		wg.Go(func() { results[i], errs[i] = w.actions.Perform(context.Background(), r) })
	}
	wg.Wait()
	repeats := 0
	for i := range results {
		require.NoError(t, errs[i])
		require.Equal(t, results[0].Entry.ID, results[i].Entry.ID, "all clicks get the one entry")
		if results[i].Repeat {
			repeats++
		}
	}
	require.Equal(t, 7, repeats)
	w.drain()
	require.Equal(t, 1, w.count(`SELECT count(*) FROM refunds`))
	require.Equal(t, 100, w.count(`SELECT sum(amount) FROM refunds WHERE state = 'succeeded'`))
	w.requireMovedOnce()

	other := r
	other.Name, other.Amount = actions.Replay, 0
	_, err := w.actions.Perform(context.Background(), other)
	require.Equal(t, apperr.Conflict, apperr.KindOf(err), "one form is one action")
}

func TestRefundsNeverExceedThePayment(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	order, charge := w.paid()
	var wg sync.WaitGroup
	errs := make([]error, 6)
	for i := range errs {
		r := ask(actions.Refund, charge.Key, ada)
		r.Amount = order.Total.Amount / 2
		wg.Go(func() { _, errs[i] = w.actions.Perform(context.Background(), r) })
	}
	wg.Wait()
	done := 0
	for _, err := range errs {
		if err == nil {
			done++
			continue
		}
		require.Contains(t, []apperr.Kind{apperr.Invalid, apperr.Conflict}, apperr.KindOf(err), err)
	}
	require.Equal(t, 2, done)
	w.drain()
	require.EqualValues(t, order.Total.Amount, w.count(`SELECT sum(amount) FROM refunds WHERE state = 'succeeded'`))
	require.Contains(t, w.may(charge.Key, actions.Refund, ada).WhyNot, "All of the payment")
	w.requireMovedOnce()
}

func TestALeaseIsReleasedOnlyWhenItHasPassed(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	order := w.place("pm_card_visa")
	charge := w.operation(order, payments.ChargeKind)
	lease, _, err := w.ops.Claim(ctx, charge.Intent(), operations.ClaimOptions{Source: operations.SourceQueue, Outside: true})
	require.NoError(t, err)
	release := w.may(charge.Key, actions.Release, ada)
	require.False(t, release.Allowed)
	require.Contains(t, release.WhyNot, "holds the lease until")
	_, err = w.actions.Perform(ctx, ask(actions.Release, charge.Key, ada))
	require.Equal(t, apperr.Conflict, apperr.KindOf(err))

	w.exec(`UPDATE operations SET lease_until = clock_timestamp() - interval '1 second' WHERE op_key = $1`, charge.Key)
	w.do(ask(actions.Release, charge.Key, ada))
	// The old holder wakes up: it may not write a thing.
	require.ErrorIs(t, w.ops.Heartbeat(ctx, lease), operations.ErrLeaseLost)
	require.ErrorIs(t, w.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Failed}, nil), operations.ErrLeaseLost)
	w.sweep()
	require.True(t, w.op(charge.Key).Succeeded())
	require.ErrorIs(t, w.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Failed}, nil), operations.ErrLeaseLost)
	w.drain()
	w.requireMovedOnce()
}

// stuck makes a charge that was refused as wrong, definitely and at once.
func (w *world) stuck() (orders.Order, operations.Operation) {
	w.t.Helper()
	order := w.place("pm_card_visa")
	charge := w.operation(order, payments.ChargeKind)
	lease, _, err := w.ops.Claim(context.Background(), charge.Intent(), operations.ClaimOptions{Source: operations.SourceQueue, Outside: true})
	require.NoError(w.t, err)
	require.NoError(w.t, w.ops.Stick(context.Background(), lease, "the provider refused our request as wrong", false))
	return order, w.op(charge.Key)
}

func TestGivingUpEndsAChargeAndFreesTheOrder(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	order, charge := w.stuck()
	r := ask(actions.GiveUp, charge.Key, ada)
	_, err := w.actions.Perform(context.Background(), r)
	require.Equal(t, apperr.Invalid, apperr.KindOf(err), "the outcome is missing")
	r.Outcome, r.Sure = operations.Canceled, false
	_, err = w.actions.Perform(context.Background(), r)
	require.Equal(t, apperr.Invalid, apperr.KindOf(err), "it cannot be undone, and nobody said that they know")
	r.Sure = true
	w.do(r)
	ended := w.op(charge.Key)
	require.Equal(t, operations.Done, ended.State)
	require.Equal(t, operations.Canceled, *ended.Outcome)
	require.Equal(t, charge.Fence+1, ended.Fence)
	o, err := w.orders.Order(context.Background(), order.PublicID)
	require.NoError(t, err)
	require.Equal(t, orders.PaymentFailed, o.State)
	w.work(ended) // a late delivery
	require.EqualValues(t, 1, w.op(charge.Key).Replays)
	w.drain()
	w.requireMovedOnce()

	again := ask(actions.GiveUp, charge.Key, bob)
	again.Outcome, again.Sure = operations.Failed, false
	_, err = w.actions.Perform(context.Background(), again)
	require.Equal(t, apperr.Conflict, apperr.KindOf(err), "it is over")
	r.Sure = false
	require.True(t, w.do(r).Repeat, "what was done is told to whoever asks")
}

// What was asked for so long ago that nothing is sent again, and is not there, can
// be ended by a person: the shopper pays by another attempt.
func TestWhatWasNeverMadeCanBeGivenUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	w.fault("html_502", "POST /v1/payment_intents", 1)
	order := w.place("pm_card_visa")
	charge := w.operation(order, payments.ChargeKind)
	w.work(charge)
	require.False(t, w.may(charge.Key, actions.GiveUp, ada).Allowed, "nobody knows yet")
	w.exec(`UPDATE operations SET first_sent_at = clock_timestamp() - interval '21 hours', retry_at = clock_timestamp() WHERE op_key = $1`, charge.Key)
	w.sweep()
	require.Equal(t, operations.Stuck, w.op(charge.Key).State)
	r := ask(actions.GiveUp, charge.Key, ada)
	r.Outcome = operations.Failed
	w.do(r)
	o, err := w.orders.Order(context.Background(), order.PublicID)
	require.NoError(t, err)
	require.Equal(t, orders.PaymentFailed, o.State)
	w.drain()
	w.requireMovedOnce()
}

// docs/peers.md row 30: money that no order asked for is given back, or let go of,
// from the page of its event, once however many ask for it.
func TestRow30_TheMoneyOfNobodyIsGivenBack(t *testing.T) {
	t.Parallel()
	for _, method := range []payments.CaptureMethod{payments.CaptureAutomatic, payments.CaptureManual} {
		w := newWorld(t, actions.Config{SecondPersonAbove: map[string]int64{"usd": 500}})
		ctx := context.Background()
		p := payments.ChargeParams{Amount: 777, Currency: "usd", MethodTypes: []string{"card"}, Capture: method, Method: payments.Method{PaymentMethod: "pm_card_visa"}}
		pi, _, err := w.gateway.CreateIntent(ctx, "foreign", p)
		require.NoError(t, err)
		_, _, err = w.gateway.ConfirmIntent(ctx, "foreign", pi.ID, p)
		require.NoError(t, err)
		e := payments.Event{ID: "evt_1", Type: "payment_intent.succeeded", APIVersion: payments.APIVersion, PaymentIntent: pi.ID}
		require.NoError(t, w.events.Receive(ctx, e))
		w.exec(`UPDATE operations SET created_at = clock_timestamp() - interval '11 minutes'`)
		w.drain()
		event, _, err := operations.Derive(payments.EventKind, map[string]string{"eventId": e.ID})
		require.NoError(t, err)
		require.NoError(t, w.refunds.Sync(ctx, pi.ID)) // what the message of the event leads to

		giveBack := w.may(event, actions.GiveBack, ada)
		require.True(t, giveBack.Allowed && giveBack.SecondPerson)
		require.Equal(t, "$7.77", giveBack.Moves.String())
		w.exec(`DELETE FROM operations WHERE op_key = $1`, event) // a month later
		r := ask(actions.GiveBack, "", ada)
		r.Intent = pi.ID
		require.True(t, w.do(r).Waiting)
		_, err = w.actions.Decide(ctx, r.ID, bob, true, "fine", "")
		require.NoError(t, err)
		require.Equal(t, 1, w.count(`SELECT count(*) FROM operations WHERE kind = 'orphan-return' AND due_at < clock_timestamp()`), "it waits for nobody")
		w.fault("html_502_with_effect", map[payments.CaptureMethod]string{payments.CaptureAutomatic: "POST /v1/refunds", payments.CaptureManual: "POST /v1/payment_intents/{id}/cancel"}[method], 1)
		w.drain()
		back := w.count(`SELECT count(*) FROM operations WHERE kind = 'orphan-return' AND state = 'waiting' AND outcome_unknown`)
		require.Equal(t, 1, back, "its answer was lost")
		again := ask(actions.GiveBack, "", bob)
		again.Intent = pi.ID
		require.True(t, w.do(again).Waiting)
		_, err = w.actions.Decide(ctx, again.ID, ada, true, "fine", "")
		require.Equal(t, apperr.Conflict, apperr.KindOf(err), "somebody is at it")
		w.exec(`UPDATE operations SET retry_at = clock_timestamp() WHERE state = 'waiting'`)
		w.sweep()
		require.Equal(t, 1, w.count(`SELECT count(*) FROM operations WHERE kind = 'orphan-return' AND outcome = 'succeeded'`))
		orphans, err := payments.OrphanPayments(ctx, w.pool, payments.ExceptionFilter{Limit: 10})
		require.NoError(t, err)
		require.Empty(t, orphans)
		w.requireMovedOnce()
	}
}

// A letter does no harm if it has arrived, so a person may end what nobody knows
// of it, and may send it again all the same.
func TestALetterThatMayHaveArrivedCanBeGivenUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	order, _ := w.paid()
	letter := w.operation(order, receipts.Kind)
	w.exec(`UPDATE operations SET state = 'stuck', outcome = NULL, finished_at = NULL, provider_ref = NULL, outcome_unknown = true, error = 'lost' WHERE op_key = $1`, letter.Key)
	require.Contains(t, w.may(letter.Key, actions.GiveUp, ada).WhatItWillDo, "may have reached the shopper")
	r := ask(actions.GiveUp, letter.Key, ada)
	r.Outcome = operations.Failed
	w.do(r)
	require.Equal(t, operations.Done, w.op(letter.Key).State)
	require.True(t, w.may(letter.Key, actions.ResendReceipt, ada).Allowed)
}

// Two operators want different things of one operation at once: one gets it.
func TestTwoOperatorsAtOnce(t *testing.T) {
	t.Parallel()
	for range 10 {
		w := newWorld(t, actions.Config{})
		_, charge := w.stuck()
		giveUp := ask(actions.GiveUp, charge.Key, ada)
		giveUp.Outcome = operations.Failed
		var wg sync.WaitGroup
		var gaveUp, replayed error
		wg.Go(func() { _, gaveUp = w.actions.Perform(context.Background(), giveUp) })
		wg.Go(func() { _, replayed = w.actions.Perform(context.Background(), ask(actions.Replay, charge.Key, bob)) })
		wg.Wait()
		op := w.op(charge.Key)
		if gaveUp == nil {
			require.Equal(t, operations.Done, op.State)
			require.NoError(t, replayed, "a replay after the end is answered from the stored result")
		} else {
			require.Equal(t, apperr.Conflict, apperr.KindOf(gaveUp))
			require.NoError(t, replayed)
			require.Equal(t, operations.Pending, op.State)
		}
		w.sweep()
		w.drain()
		w.requireMovedOnce()
	}
}

// An operator and a worker want the same operation at once.
func TestAnActionRacesTheWorker(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	for range 10 {
		order := w.place("pm_card_visa")
		charge := w.operation(order, payments.ChargeKind)
		var wg sync.WaitGroup
		var gaveUp error
		r := ask(actions.GiveUp, charge.Key, ada)
		r.Outcome = operations.Failed
		wg.Go(func() { w.work(charge) })
		wg.Go(func() { _, gaveUp = w.actions.Perform(context.Background(), r) })
		wg.Wait()
		op := w.op(charge.Key)
		require.Equal(t, operations.Done, op.State)
		require.Equal(t, gaveUp != nil, op.Succeeded(), "either the worker charged or the operator gave up: %v", gaveUp)
	}
	w.drain()
	w.requireMovedOnce()
}

func TestRolesReasonsAndForms(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	_, charge := w.paid()
	all, err := w.actions.Safe(context.Background(), charge, vic)
	require.NoError(t, err)
	for _, a := range all {
		require.False(t, a.Allowed, a.Name)
		require.Contains(t, a.WhyNot, "role", a.Name)
	}
	_, err = w.actions.Perform(context.Background(), ask(actions.Refund, charge.Key, vic))
	require.Equal(t, apperr.Forbidden, apperr.KindOf(err))
	for name, change := range map[string]func(*actions.Request){
		"no reason": func(r *actions.Request) { r.Reason = " \n" }, "no id": func(r *actions.Request) { r.ID = "" },
		"another id": func(r *actions.Request) { r.ID = "act_'; DROP TABLE users" }, "too much": func(r *actions.Request) { r.Amount = 1 << 40 },
		"less than nothing": func(r *actions.Request) { r.Amount = -1 }, "no such thing": func(r *actions.Request) { r.Key = "x" },
		"no such action": func(r *actions.Request) { r.Name = "explode" },
	} {
		r := ask(actions.Refund, charge.Key, ada)
		change(&r)
		_, err := w.actions.Perform(context.Background(), r)
		require.NotEqual(t, apperr.Internal, apperr.KindOf(err), "%s: %v", name, err)
		require.Error(t, err, name)
	}
	require.Empty(t, w.entries())
	require.Zero(t, w.count(`SELECT count(*) FROM refunds`))
}

// An entry cannot be changed, by whoever holds the database connection.
func TestTheAuditLogIsAppendOnly(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	_, charge := w.paid()
	w.do(ask(actions.Replay, charge.Key, ada))
	for _, sql := range []string{`UPDATE audit_entries SET reason = 'x'`, `DELETE FROM audit_entries`, `TRUNCATE audit_entries`} {
		_, err := w.pool.Exec(context.Background(), sql)
		require.ErrorContains(t, err, "never changed", sql)
	}
	require.Len(t, w.entries(), 1)
}

func TestAReceiptIsSentAgainOncePerForm(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	order, charge := w.paid()
	receipt := w.operation(order, receipts.Kind)
	r := ask(actions.ResendReceipt, receipt.Key, ada)
	w.do(r)
	require.True(t, w.do(r).Repeat)
	w.drain()
	require.True(t, w.operation(order, receipts.ResendKind).Succeeded())
	require.Equal(t, 1, w.count(`SELECT count(*) FROM operations WHERE kind = $1`, receipts.ResendKind))
	require.True(t, w.op(charge.Key).Succeeded())
	w.requireMovedOnce()
}

func TestAWebhookIsDeliveredAgainOncePerForm(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	ctx := context.Background()
	var endpoint webhooks.Endpoint
	require.NoError(t, pgx.BeginFunc(ctx, w.pool, func(tx pgx.Tx) (err error) {
		endpoint, err = webhooks.Register(ctx, tx, webhooks.NewGuard(nil), webhooks.Registration{Merchant: "store", URL: "https://merchant.example/hooks"})
		return err
	}))
	w.place("pm_card_visa")
	_, err := w.relay.RunOnce(ctx)
	require.NoError(t, err)
	var key operations.Key
	require.NoError(t, w.pool.QueryRow(ctx, `SELECT op_key FROM operations WHERE kind = $1 LIMIT 1`, webhooks.DeliveryKind).Scan(&key))
	r := ask(actions.Redeliver, key, ada)
	_, err = w.actions.Perform(ctx, r)
	require.ErrorContains(t, err, "on its way by itself")
	_, err = w.pool.Exec(ctx, `UPDATE operations SET state = 'done', outcome = 'failed', finished_at = clock_timestamp(), owner = NULL, lease_until = NULL,
		retry_at = NULL, wait_reason = NULL WHERE op_key = $1`, key)
	require.NoError(t, err)
	r = ask(actions.Redeliver, key, ada)
	w.do(r)
	require.True(t, w.do(r).Repeat)
	require.Equal(t, 1, w.count(`SELECT count(*) FROM outbox_messages WHERE topic = $1 AND subject_id = $2`, webhooks.TopicRedelivery, endpoint.ID))
}
