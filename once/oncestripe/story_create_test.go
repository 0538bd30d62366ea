package oncestripe

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

// TestStories_CreateAtMostOnce generates stories about one operation that creates a customer, an invoice item for that
// customer and a transfer. It takes the same flags as TestStories_ChargeAtMostOnce.
func TestStories_CreateAtMostOnce(t *testing.T) {
	tellStories(t, func(t *rapid.T, f optest.Fixture) map[string]bool {
		w := &creationWorld{world: newWorld(t, f), ignoresErrors: choose(t, false, true)}
		w.client = newClient(w.sim, Config{Around: w.around})
		storyKind.Handle(w.Client, w.handle)
		w.Exec(backUp)
		w.start(&request{runAt: w.now(), storyStep: storyStep{Trouble: drawCreateTrouble(t)}})
		for range choose(t, 4, 8, 12, 16) {
			w.step()
			w.checkObjects(0)
		}
		w.finishCreating()
		return w.reached
	})
}

type creationWorld struct {
	*world
	ignoresErrors bool // the handler goes on after any error, and claims to have succeeded
}

func (w *creationWorld) handle(ctx context.Context, op *once.Op, _ int) (string, error) {
	customer, err := w.client.Create(ctx, op, customer)
	if err != nil && !w.ignoresErrors {
		return "", err
	}
	_, err = w.client.Create(ctx, op, CreateParams{
		Name: "item", APIVersion: version, Path: "/v1/invoiceitems", ListBy: "customer",
		Params: Params{"customer": customer.ID, "amount": "900", "currency": "usd"},
	})
	if err != nil && !w.ignoresErrors {
		return "", err
	}
	w.reach("going on after an error", err != nil)
	transfer, err := w.client.Create(ctx, op, transferOf(500))
	if w.ignoresErrors {
		return transfer.ID, nil
	}
	return transfer.ID, err
}

// around lets the lease expire just before a request, and another worker run in the meantime.
func (w *creationWorld) around(ctx context.Context, send func() (once.CallInfo, *Error)) *Error {
	if w.trouble.OverlapAt--; w.trouble.OverlapAt == 0 {
		w.MakeDue(w.requests[0].key)
		w.run(w.requests[0].key)
		w.reached["a worker runs on without its lease"] = true
	}
	call, err := send()
	w.t.Logf("    %s: %d replayed=%t", call.Name, call.Status, call.Replayed)
	w.reach("a replayed refusal", call.Replayed && call.Status == 400)
	w.reach("a replayed 500", call.Replayed && call.Status == 500)
	return err
}

func drawCreateTrouble(t *rapid.T) (tr trouble) {
	switch choose(t, "none", "fault", "fault", "fault", "crash", "overlap") {
	case "fault":
		tr.Fault = choose(t, "drop_after", "drop_before", "rate_limit", "permission_denied",
			"error_500_without_effect", "error_500_with_effect", "error_500_with_late_effect")
		tr.Endpoint = choose(t, createTransfer, createTransfer, "POST /v1/customers", "POST /v1/invoiceitems", "")
	case "crash":
		tr.CrashAt = choose(t, ".transfers.after", ".customers.after", ".invoiceitems.after", ".checkpoint.after",
			".complete.before")
	case "overlap":
		tr.OverlapAt = choose(t, 1, 2, 3, 4, 5, 6)
	}
	tr.Unsettled = true
	return tr
}

// lateEffects is longer than the simulator takes to carry out a request after its 500.
const lateEffects = time.Hour

func (w *creationWorld) step() {
	r := w.requests[0]
	action := choose(w.t, "run", "run", "run", "run", "wait", "wait", "top up", "retry", "retry", "consent", "abandon",
		"back up", "restore")
	w.t.Logf("%s", action)
	switch action {
	case "run":
		w.trouble = drawCreateTrouble(w.t)
		w.t.Logf("  %+v", w.trouble)
		if w.trouble.Fault != "" {
			w.sim.FailNext(w.trouble.Endpoint, w.trouble.Fault)
		}
		w.MakeDue(r.key)
		w.run(r.key)
		w.trouble = trouble{}
		w.sim.ClearFaults()
	case "wait":
		w.advance(choose(w.t, time.Minute, 25*time.Hour, 25*time.Hour, 19*time.Hour, 21*time.Hour))
	case "top up":
		w.sim.TopUp(1000, "usd")
	case "retry":
		_ = w.Commands.Retry(context.Background(), w.Read(r.key), nil) // it may be refused
	case "consent":
		w.consent()
	case "abandon":
		r.abandoned = w.Commands.Abandon(context.Background(), w.Read(r.key), nil) == nil || r.abandoned
	case "back up":
		w.Exec(backUp)
	case "restore":
		w.advance(lateEffects) // see the limit in Create's documentation
		w.Exec(restore)
		w.resend()
		w.reached["restore"] = true
	}
}

// consent retries a stuck operation as an operator who knows that no request can still take effect.
func (w *creationWorld) consent() {
	if op := w.Read(w.requests[0].key); op.State == once.Stuck {
		w.advance(lateEffects)
		var given *onceadmin.Consent
		if v := onceadmin.Available(op, w.now()).Retry; v.NeedsConsent {
			given, w.reached["consent"] = &onceadmin.Consent{By: "ada", Token: v.ConsentToken}, true
		}
		require.NoError(w.t, w.Commands.Retry(context.Background(), op, given))
	}
}

// checkObjects requires at most one object of each type, and at least the given number.
func (w *creationWorld) checkObjects(atLeast int) {
	customers := 0
	for list := w.sim.API.Customers.List(nil); list.Next(); {
		customers++
	}
	for _, n := range []int{customers, len(w.sim.InvoiceItems()), len(w.sim.Transfers())} {
		require.LessOrEqual(w.t, n, 1, "created twice")
		require.GreaterOrEqual(w.t, n, atLeast, "not created")
	}
}

// finishCreating requires that an operator can bring the operation to an end.
func (w *creationWorld) finishCreating() {
	r := w.requests[0]
	w.sim.TopUp(1000, "usd")
	for range 12 {
		w.consent()
		if w.Read(r.key).OutcomeUnknown {
			w.advance(13 * time.Hour) // toward the end of a stored 500
		}
		w.MakeDue(r.key)
		w.run(r.key)
	}
	switch op := w.Read(r.key); op.Outcome {
	case once.Succeeded:
		w.checkObjects(1)
		require.JSONEq(w.t, `"`+w.sim.Transfers()[0].ID+`"`, string(op.Result))
	default:
		require.True(w.t, r.abandoned && op.Outcome == once.Canceled, describe(op))
		w.checkObjects(0)
	}
}
