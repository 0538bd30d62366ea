package oncestripe

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"
	"pgregory.net/rapid"

	"once"
	"once/internal/optest"
	"once/onceadmin"
	"once/stripesim"
)

const (
	backupTables = `
		CREATE TABLE backup_operations (LIKE operations);
		CREATE TABLE backup_intents (LIKE once_stripe_intents);
		CREATE TABLE backup_scans (LIKE once_stripe_scans)`
	backUp = `
		DELETE FROM backup_operations; INSERT INTO backup_operations TABLE operations;
		DELETE FROM backup_intents; INSERT INTO backup_intents TABLE once_stripe_intents;
		DELETE FROM backup_scans; INSERT INTO backup_scans TABLE once_stripe_scans`
	restore = `
		DELETE FROM operations; INSERT INTO operations TABLE backup_operations;
		DELETE FROM once_stripe_intents; INSERT INTO once_stripe_intents TABLE backup_intents;
		DELETE FROM once_stripe_scans; INSERT INTO once_stripe_scans TABLE backup_scans`
	startOver = `
		UPDATE clock SET ahead = '0';
		DELETE FROM operations; DELETE FROM operation_events; DELETE FROM once_stripe_intents;
		DELETE FROM once_stripe_scans WHERE scope <> ''`
)

// request is one operation of a story. Its index in world.requests is its identity.
type request struct {
	storyStep
	key       once.Key
	runAt     time.Time
	intent    string // to capture or refund
	abandoned bool   // at any time, even if that was withdrawn or erased
}

var storyKind = once.NewKind[int, string]("story", func(n int) once.ID { return once.ID{"n": n} })

// world is one telling of a story.
type world struct {
	optest.Fixture
	t        *rapid.T
	story    story
	sim      *stripesim.Sim
	client   *Client
	customer string
	since    time.Time
	ahead    time.Duration

	requests []*request
	trouble  trouble // of the current run
	previous once.Key
	fellBack bool // a second provider has received a request
	reached  map[string]bool
	ending   []string // the money at Stripe, and the state of each operation
}

func newWorld(t *rapid.T, f optest.Fixture) *world {
	w := &world{t: t, sim: stripesim.Start(t), since: time.Now(), reached: map[string]bool{"all": true}}
	w.Fixture = f.With(once.Config{LeaseTTL: time.Minute, Hooks: once.Hooks{Fault: w.hook}})
	w.Exec(startOver)
	return w
}

// play tells a story, checks each step, lets everything finish and checks the result.
func play(t *rapid.T, f optest.Fixture, s story, asCustomer bool) *world {
	t.Logf("with a customer: %t; %+v", asCustomer, story{s.Manual, s.Metadata, s.CreateParams, nil})
	w := newWorld(t, f)
	w.story, w.client = s, newClient(w.sim, Config{Around: w.around})
	storyKind.Handle(w.Client, w.handle)
	if asCustomer {
		customer, err := w.sim.API.Customers.New(&stripe.CustomerParams{})
		require.NoError(t, err)
		w.customer = customer.ID
	}

	for _, step := range s.Steps {
		t.Logf("%+v", step)
		w.do(step)
		w.checkAtMostOnce()
	}
	w.finish()
	return w
}

func (w *world) handle(ctx context.Context, op *once.Op, n int) (_ string, err error) {
	r := w.requests[n]
	switch r.Action {
	case "capture":
		_, err = w.client.Capture(ctx, op,
			CaptureParams{PaymentIntent: r.intent, Amount: 900, Metadata: r.Metadata, Extra: r.Params})
	case "refund", "refund twice":
		p := RefundParams{PaymentIntent: r.intent, Amount: int64(n), Metadata: r.Metadata, Extra: r.Params}
		if _, err = w.client.Refund(ctx, op, p); err == nil && r.Action == "refund twice" {
			_, err = w.client.Refund(ctx, op, p)
		}
	default:
		_, err = w.client.Charge(ctx, op, Payment{
			ID: "inv_1", Amount: 900, Currency: "usd", Customer: w.customer, Since: w.since,
			ManualCapture: w.story.Manual, Metadata: w.story.Metadata, CreateParams: w.story.CreateParams,
			PaymentMethod: r.Card, ReturnURL: "https://example.com", ConfirmParams: r.Params,
		})
	}
	if err == nil || errors.As(err, new(*once.FinalError)) {
		return "", err
	}
	switch r.OnError {
	case "ignore":
		w.reached["ignoring an error"] = true
		return "", nil
	case "fall back":
		w.reached["going on after an error"] = true
		return once.Call(ctx, op, once.Step[string]{Name: "fallback", Send: w.sendFallback})
	}
	return "", err
}

func (w *world) sendFallback(context.Context, *once.CallInfo) (string, error) {
	w.fellBack = true
	return "", nil
}

var errCrash = errors.New("injected crash")

func (w *world) hook(_ context.Context, point string) error {
	if w.trouble.CrashAt == "" || !strings.HasSuffix(point, w.trouble.CrashAt) {
		return nil
	}
	w.trouble.CrashAt, w.reached["crash"] = "", true
	return errCrash
}

func (w *world) around(ctx context.Context, send func() (once.CallInfo, *Error)) *Error {
	w.maybeOverlap(ctx)
	call, err := send()
	w.t.Logf("    %s: %d %s replayed=%t", call.Name, call.Status, call.Result, call.Replayed)
	w.maybeOverlap(ctx)
	return err
}

func (w *world) maybeOverlap(ctx context.Context) {
	if w.trouble.OverlapAt--; w.trouble.OverlapAt != 0 {
		return
	}
	key := w.previous
	if card := w.trouble.OverlapCard; card != "" {
		w.requests = append(w.requests, &request{storyStep: storyStep{Action: "try", Card: card}, runAt: w.now()})
		w.enqueue(len(w.requests) - 1)
		key = w.requests[len(w.requests)-1].key
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second) // it may wait for a scan that this run is reading
	defer cancel()
	op, err := w.Run(ctx, key, &once.RunOptions{Early: true})
	w.t.Logf("    meanwhile, %s: %v", describe(op), err)
	w.reach("overlap within a run", err == nil)
}

func describe(op once.Operation) string {
	return fmt.Sprintf("operation %s is %s %s%s", op.Params, op.State, op.Outcome, op.Reason)
}

func (w *world) do(step storyStep) {
	switch step.Action {
	case "try":
		w.reach("another card during 3D Secure", w.challenge() != "")
		w.start(&request{storyStep: step, runAt: w.now()})
	case "schedule":
		w.start(&request{storyStep: step, runAt: w.now().Add(week)})
	case "capture", "refund", "refund twice":
		if charges := w.charges(); len(charges) > 0 {
			w.start(&request{storyStep: step, runAt: w.now(), intent: charges[0].PaymentIntent.ID})
		}
	case "wait":
		w.advance(step.Wait)
	case "work":
		w.work(5 * time.Minute)
	case "approve", "reject":
		w.authenticate(step.Action)
	case "abandon", "retry":
		w.operate(step.Action, w.requests[max(len(w.requests)-1-step.Target, 0)])
	case "back up":
		w.Exec(backUp)
	case "restore":
		w.Exec(restore)
		w.reached["restore"] = true
	case "resend":
		w.resend()
	}
}

func (w *world) reach(name string, reached bool) {
	if reached {
		w.reached[name] = true
	}
}

func (w *world) now() time.Time { return time.Now().Add(w.ahead) }

func (w *world) advance(d time.Duration) {
	if d == 0 {
		return
	}
	w.ahead += d
	w.Advance(d)
	w.sim.Advance(d)
}

// start enqueues a request and, if it is due, runs it into its trouble.
func (w *world) start(r *request) {
	if len(w.requests) > 0 {
		w.previous = w.requests[len(w.requests)-1].key
	}
	w.requests = append(w.requests, r)
	w.enqueue(len(w.requests) - 1)
	if w.trouble = r.Trouble; r.Trouble.Fault != "" {
		w.sim.FailNext(r.Trouble.Endpoint, r.Trouble.Fault)
	}
	w.run(r.key)
	w.trouble = trouble{}
	w.sim.ClearFaults()
	if r.Trouble != (trouble{}) && !r.Trouble.Unsettled {
		w.settle(r)
	}
}

// settle lets an operation recover from its trouble. That always takes the same time, so that stories stay comparable.
func (w *world) settle(r *request) {
	for range 3 {
		w.advance(70 * time.Second)
		if w.Read(r.key).Reason == ReasonPermissionDenied {
			require.NoError(w.t, w.Commands.Retry(context.Background(), w.Read(r.key), nil))
		}
		w.run(r.key)
	}
}

func (w *world) enqueue(n int) {
	r := w.requests[n]
	key, err := storyKind.Enqueue(context.Background(), w.Client, n, &once.Options{RunAt: r.runAt})
	require.NoError(w.t, err)
	r.key = key
}

func (w *world) resend() {
	for n := range w.requests {
		w.enqueue(n)
	}
}

func (w *world) run(key once.Key) {
	op, err := w.Run(context.Background(), key, nil)
	if !once.IsSkipped(err) && !errors.Is(err, errCrash) {
		require.NoError(w.t, err)
		w.t.Logf("  %s", describe(op))
	}
}

func (w *world) unfinished() []once.Operation {
	ops, err := w.Queries.List(context.Background(), onceadmin.Filter{})
	require.NoError(w.t, err)
	slices.Reverse(ops)
	return slices.DeleteFunc(ops, func(op once.Operation) bool { return op.State == once.Done })
}

// work runs the operations that are due within a period, oldest first.
func (w *world) work(period time.Duration) {
	w.advance(period)
	for _, op := range w.unfinished() {
		if op.State == once.Pending || op.DueAt != nil && op.DueAt.Before(w.now()) {
			w.run(op.Key)
		}
	}
}

// challenge returns the PaymentIntent that is waiting for 3D Secure, or "".
func (w *world) challenge() string {
	for list := w.sim.API.PaymentIntents.List(nil); list.Next(); {
		if intent := list.PaymentIntent(); intent.Status == stripe.PaymentIntentStatusRequiresAction {
			return intent.ID
		}
	}
	return ""
}

// authenticate answers the challenge, if there is one, and delivers the webhooks.
func (w *world) authenticate(answer string) {
	if intent := w.challenge(); intent != "" {
		map[string]func(string){"approve": w.sim.Approve, "reject": w.sim.Reject}[answer](intent)
	}
	require.NoError(w.t, w.sim.DeliverWebhooks(wakingWebhook(w.t, w.Client, w.sim.WebhookSecret), "/"))
	w.work(0)
}

// operate gives an operator's command, which may be refused, and runs the operation.
func (w *world) operate(command string, r *request) {
	op, err := w.Get(context.Background(), r.key)
	if errors.Is(err, once.ErrNotFound) {
		return
	}
	give := map[string]func(context.Context, once.Operation, *onceadmin.Consent) error{
		"abandon": w.Commands.Abandon, "retry": w.Commands.Retry,
	}[command]
	challenge := w.challenge()
	ofAnother := challenge != "" && slices.ContainsFunc(w.unfinished(), func(other once.Operation) bool {
		return other.ProviderRef == challenge && other.Key != op.Key
	})
	if give(context.Background(), op, nil) != nil {
		return
	}
	w.run(r.key)
	if command == "abandon" {
		r.abandoned = true
		w.reach("abandon during another's 3D Secure", ofAnother)
		require.True(w.t, !ofAnother || w.challenge() == challenge, "another attempt's 3D Secure was canceled")
	}
}

// charges returns the payments and authorizations that have ever succeeded.
func (w *world) charges() (succeeded []*stripe.Charge) {
	list := w.sim.API.Charges.List(nil)
	for list.Next() {
		if list.Charge().Status == stripe.ChargeStatusSucceeded {
			succeeded = append(succeeded, list.Charge())
		}
	}
	require.NoError(w.t, list.Err())
	return succeeded
}

// refunds counts the refunds by amount, which is the index of their request.
func (w *world) refunds() map[int]int {
	counts := map[int]int{}
	for _, refund := range w.sim.Refunds() {
		counts[int(refund.Amount)]++
	}
	return counts
}

func (w *world) checkAtMostOnce() {
	require.False(w.t, w.fellBack, "a step was sent after another's error")
	require.LessOrEqual(w.t, len(w.charges()), 1, "charged twice")
	for _, count := range w.refunds() {
		require.Equal(w.t, 1, count, "refunded twice")
	}
}

// finish repeats every request, and lets the operations end. An operator retries those that lacked a permission.
func (w *world) finish() {
	w.t.Logf("finish")
	w.resend()
	const lease = 70 * time.Second
	for _, period := range []time.Duration{0, lease, lease, lease, 20 * time.Minute, week, time.Hour, time.Hour} {
		for _, op := range w.unfinished() {
			if op.Reason == ReasonPermissionDenied && op.State == once.Stuck {
				require.NoError(w.t, w.Commands.Resume(context.Background(), op))
			}
		}
		w.work(period)
	}
	w.checkAtMostOnce()

	paid, refunds := len(w.charges()) == 1, w.refunds()
	w.ending = []string{fmt.Sprintf("paid: %t, captures: %d, refunds: %v", paid, len(w.sim.Charges()), refunds)}
	var last *request
	for n, r := range w.requests {
		op := w.Read(r.key)
		w.ending = append(w.ending, describe(op))
		require.Contains(w.t, []once.State{once.Done, once.Stuck}, op.State, "an operation has not finished")
		switch {
		case r.Card != "":
			require.True(w.t, paid || !op.Succeeded(), "an attempt succeeded without a payment")
			require.True(w.t, op.State == once.Done || !w.allowed(r), "an attempt is stuck")
			if last == nil || r.runAt.After(last.runAt) {
				last = r
			}
		case r.Action == "refund twice":
			require.False(w.t, op.Succeeded(), "two refunds were reported, but one was made")
		case r.Action == "refund" && op.State == once.Done:
			require.Equal(w.t, op.Succeeded(), refunds[n] == 1, "a refund's outcome is wrong")
		}
	}
	if last.Card == goodCard && !last.abandoned && w.allowed(last) {
		w.reached["a good card last"] = true
		require.True(w.t, paid, "a good card was tried last, but the payment is unpaid")
	}
}

// allowed reports whether an attempt has none of the protocol's names.
func (w *world) allowed(r *request) bool {
	return w.story.Metadata["note"] != "" && w.story.CreateParams == nil && r.Params == nil
}
