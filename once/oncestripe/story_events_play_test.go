package oncestripe

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76/webhook"

	"once"
	"once/internal/optest"
	"once/internal/store"
)

var eventEpoch = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

const eventLease = 15 * time.Minute

// eventWorld is one telling of a story about events.
type eventWorld struct {
	optest.Fixture
	t       eventT
	now     time.Time
	reached map[string]bool

	events    []*eventAtStripe
	objects   map[string]eventObject
	sessions  []string
	requested []string // the subscriptions that have changed without an event

	workers [2]eventWorker
	paused  map[string]*eventTask // by action and worker

	stored               []eventOperation // as of the last check, latest event first
	idleAt, backupIdleAt time.Time        // when every operation was last finished or stuck
	wasBroken, troubled  bool
	wasStuck             map[once.Key]bool
	abandoned            map[string]bool // objects, even if a restore has erased that
}

type eventT interface {
	require.TestingT
	Logf(format string, args ...any)
}

// eventOperation is a grant or a route's record.
type eventOperation struct {
	Key            once.Key
	Kind, Object   string
	State          once.State
	Reason         once.Reason
	RunAt          time.Time
	Runnable       bool
	NeedsAttention bool
	Grants, ByHand int // of its object
}

// playEvents tells a story, checks each step, lets everything finish and checks the result. It returns the states that
// the story has reached. Until the story backs up, its backup is of the empty database.
func playEvents(t eventT, f optest.Fixture, steps []eventStep) map[string]bool {
	w := &eventWorld{
		Fixture: f, t: t, now: eventEpoch, idleAt: eventEpoch, reached: map[string]bool{"all": true},
		objects: map[string]eventObject{}, paused: map[string]*eventTask{},
		wasStuck: map[once.Key]bool{}, abandoned: map[string]bool{},
	}
	defer func() { // after a failure
		for _, task := range w.paused {
			task.proceed("", false)
		}
	}()
	w.Exec(`DELETE FROM backups; DELETE FROM operation_events; SELECT restore(), setval('ticks', 1)`)
	w.workers = [2]eventWorker{w.deploy(eventRelease{}), w.deploy(eventRelease{})}
	for _, step := range steps {
		w.do(step)
	}
	w.finish()
	return w.reached
}

func (w *eventWorld) reach(name string, reached bool) {
	if reached {
		w.reached[name] = true
	}
}

func (w *eventWorld) do(step eventStep) {
	w.t.Logf("%s: %+v", w.now.Sub(eventEpoch), step)
	switch step.Do {
	case "sell", "order", "pay", "change", "cancel":
		if e := w.act(step); e != nil && step.Deliver {
			w.proceed(w.delivery(step.Worker, e), eventStep{})
		}
	case "request":
		w.request(step)
	case "visit":
		require.NoError(w.t, visit(context.Background(), w.workers[step.Worker].webhook.events,
			fmt.Sprint("sub_", step.Target)))
	case "browse": // fills a batch with sessions that are never paid
		for range batchSize {
			w.emit(eventSaleTypes[0], eventObject{ID: "cs_unpaid"}, 0)
		}
	case "deliver", "fetch", "run":
		w.startOrContinue(step)
	case "work":
		for _, op := range w.where(func(op eventOperation) bool { return op.Runnable }) {
			w.proceed(w.run(step.Worker, op), eventStep{})
		}
	case "wait":
		w.advance(step.Wait)
	case "deploy":
		w.workers[step.Worker] = w.deploy(step.Release)
	case "retry", "abandon":
		open := w.where(func(op eventOperation) bool {
			retried := op.State != once.Done && w.wasStuck[op.Key]
			return op.State == once.Stuck || step.Do == "abandon" && retried && strings.HasPrefix(op.Object, "cs_")
		})
		if len(open) > 0 {
			w.operate(step.Do, open[step.Target%len(open)])
		}
	case "back up":
		w.Exec(`SELECT back_up()`)
		w.backupIdleAt = w.idleAt
	case "restore":
		w.restore()
	}
	w.check()
}

// advance stops short of the time after which Stripe drops events.
func (w *eventWorld) advance(d time.Duration) {
	if d > time.Hour && w.now.Sub(eventEpoch) > 3*week {
		d = time.Hour
	}
	w.now = w.now.Add(d)
	w.Exec(`SELECT setval('ticks', $1)`, w.now.Sub(eventEpoch).Microseconds())
}

// act changes an object at Stripe, and returns the event. An order is a session that is paid later. Paying a session
// that is already paid stands for any further event that calls for its grant.
func (w *eventWorld) act(step eventStep) *eventAtStripe {
	if len(w.events)%3 != 1 { // some events share a second
		w.advance(time.Second)
	}
	var delay time.Duration
	if step.Late {
		delay = eventOverlap - time.Minute
	}
	switch step.Do {
	case "sell", "order":
		id := fmt.Sprint("cs_", len(w.sessions))
		w.sessions = slices.Insert(w.sessions, 0, id)
		return w.emit(eventSaleTypes[0], eventObject{ID: id, Paid: step.Do == "sell"}, delay)
	case "pay":
		if len(w.sessions) == 0 {
			return nil
		}
		return w.emit(eventSaleTypes[1], eventObject{ID: w.sessions[step.Target%len(w.sessions)], Paid: true}, delay)
	}
	id, typ := fmt.Sprint("sub_", step.Target), eventPlanTypes[0]
	if step.Do == "cancel" {
		typ = eventPlanTypes[1]
	}
	return w.emit(typ, eventObject{ID: id, Version: w.objects[id].Version + 1}, delay)
}

// request requests a sync, for a change that has no event and can be read only from the request's commit on. With
// step.Deliver, an event of the same subscription is read while that transaction is open.
func (w *eventWorld) request(step eventStep) {
	ctx, id := context.Background(), fmt.Sprint("sub_", step.Target)
	require.NoError(w.t, pgx.BeginFunc(ctx, w.Pool, func(tx pgx.Tx) error {
		err := w.workers[step.Worker].webhook.events.RequestSyncTx(ctx, tx, "plan", id)
		if step.Deliver {
			w.do(eventStep{Do: "change", Target: step.Target, Deliver: true})
			w.do(eventStep{Do: "work"})
		}
		return err
	}))
	w.objects[id], w.requested = eventObject{ID: id, Version: w.objects[id].Version + 1}, append(w.requested, id)
}

func (w *eventWorld) startOrContinue(step eventStep) {
	name := fmt.Sprint(step.Do, step.Worker)
	task, runnable := w.paused[name], w.where(func(op eventOperation) bool { return op.Runnable })
	switch {
	case task != nil:
		delete(w.paused, name)
	case step.Do == "deliver" && len(w.events) > 0:
		task = w.delivery(step.Worker, w.events[len(w.events)-1-step.Target%len(w.events)])
	case step.Do == "run" && len(runnable) > 0:
		task = w.run(step.Worker, runnable[step.Target%len(runnable)])
	case step.Do == "fetch":
		events := w.workers[step.Worker].webhook.events
		task = newEventTask(func(ctx context.Context) (none once.Operation, _ error) { return none, events.Fetch(ctx) })
	default:
		return
	}
	if w.proceed(task, step); task.pausedAt != "" {
		w.paused[name] = task
	}
}

func (w *eventWorld) delivery(worker int, e *eventAtStripe) *eventTask {
	w.reach("a duplicate delivery", e.delivered)
	w.reach("a reordered delivery", !e.delivered && slices.ContainsFunc(w.events, func(later *eventAtStripe) bool {
		return later.delivered && later.ID > e.ID && later.Data.Object.ID == e.Data.Object.ID
	}))
	e.delivered = true
	body, err := json.Marshal(e)
	require.NoError(w.t, err)
	endpoint := w.workers[worker].webhook
	signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: body, Secret: eventSecret})
	return newEventTask(func(ctx context.Context) (none once.Operation, _ error) {
		return none, endpoint.Receive(ctx, body, signed.Header)
	})
}

// run does not wait for a retry to be due, because its delay is random.
func (w *eventWorld) run(worker int, op eventOperation) *eventTask {
	ops := w.workers[worker].ops
	return newEventTask(func(ctx context.Context) (once.Operation, error) {
		return ops.Run(ctx, op.Key, &once.RunOptions{Early: op.State == once.Waiting})
	})
}

// proceed lets a task run as far as step says. If it finishes, it must have no error that the story does not explain.
func (w *eventWorld) proceed(task *eventTask, step eventStep) {
	if task.proceed(step.Until, step.Crash); task.pausedAt != "" {
		return
	}
	op, err := task.ended, task.err
	if op.Key != "" || err != nil {
		w.t.Logf("    %s %s: %v", describe(op), op.Error, err)
	}
	require.NoError(w.t, task.violation)
	erased := task.restored && errors.Is(err, once.ErrNotFound)
	if !task.crashed && !erased && !once.IsSkipped(err) && !errors.Is(err, errCursorMoved) {
		require.NoError(w.t, err)
	}
	w.troubled = w.troubled || task.crashed
	w.reach("a crash", task.crashed)
	w.reach("a lost lease", errors.Is(err, once.ErrLeaseLost))
	if err != nil || op.Key == "" {
		return
	}

	var rec record
	require.NoError(w.t, json.Unmarshal(op.Params, &rec))
	w.reach("a read is overtaken", op.Reason == reasonSyncing && task.read)
	w.reach("a read is overtaken after a restore", op.Reason == reasonSyncing && task.read && task.restored)
	w.reach("a run waits for its turn", op.Reason == reasonSyncing && !task.read)
	w.reach("an old worker meets a new parameter", op.Reason == once.ReasonUnknownParams)
	w.reach("an event needs no read", op.Succeeded() && rec.variant() == syncRecord && !task.read)
	w.reach("a request is overtaken", rec.variant() == serviceRequest && op.Reason == reasonSyncing && task.read)
	w.reach("a request needs no read", rec.variant() == serviceRequest && op.Succeeded() && !task.read)
	w.reach("a visitor's request is read", rec.Visitor && op.Succeeded() && task.read)
	w.reach("a visitor's request is canceled", rec.Visitor && op.Outcome == once.Canceled)
	w.reach("a change during a read", op.Succeeded() && task.outdated)
	w.reach("a retry routes an event", op.Succeeded() && rec.Event != "" && rec.Subject == "")
	w.reach("a fetch catches up", op.Succeeded() && !rec.StalledAt.IsZero())
}

func (w *eventWorld) restore() {
	w.Exec(`SELECT restore()`)
	w.idleAt, w.troubled = w.backupIdleAt, true
	// No event brings back a request that a restore has erased, so the service repeats it.
	require.NoError(w.t, pgx.BeginFunc(context.Background(), w.Pool, func(tx pgx.Tx) error {
		return w.workers[0].webhook.events.RequestSyncTx(context.Background(), tx, "plan", w.requested...)
	}))
	for name, task := range w.paused {
		task.restored = true
		fetching := strings.HasPrefix(name, "fetch")
		w.reach("a restore between a list and its batch", fetching && task.transactions == 0)
		w.reach("a restore between batches", fetching && task.transactions > 0 && task.pausedAt == eventBeforeTx)
		w.reach("a restore during a delivery", strings.HasPrefix(name, "deliver"))
		w.reach("a restore during a read", task.read)
	}
}

// operate acts on an event that is or was stuck, as an operator who follows its advice. Before they abandon the event
// of a paid session, they grant that by hand, unless it has a grant. They leave it if they have overridden a conflict.
func (w *eventWorld) operate(command string, op eventOperation) {
	conflict := op.Reason == ReasonConflictingEvent
	if strings.HasPrefix(op.Object, "sub_") || command == "retry" && (!conflict || op.ByHand == 0) {
		require.NoError(w.t, w.Commands.Retry(context.Background(), w.Read(op.Key), nil))
		w.reach("a retry overrides an abandonment", conflict)
		return
	}
	overridden := func(o eventOperation) bool {
		return o.Object == op.Object && o.Reason == ReasonConflictingEvent && o.State != once.Stuck
	}
	if len(w.where(overridden)) > 0 {
		return
	}
	enqueued := w.where(func(o eventOperation) bool { return o.Object == op.Object && o.Kind == eventGrantKind })
	if w.objects[op.Object].Paid && op.Grants == 0 && len(enqueued) == 0 {
		w.Exec(`INSERT INTO grants VALUES ($1, true)`, op.Object)
		w.reached["a grant by hand"] = true
	}
	require.NoError(w.t, w.Commands.Abandon(context.Background(), w.Read(op.Key), nil))
	w.abandoned[op.Object] = true
	w.reach("a retry is abandoned after a crash", op.State == once.Running && op.Runnable)
	w.reach("a retry is abandoned while it runs", op.State == once.Running && !op.Runnable)
}

func (w *eventWorld) where(match func(eventOperation) bool) []eventOperation {
	return slices.DeleteFunc(slices.Clone(w.stored), func(op eventOperation) bool { return !match(op) })
}

// paidEvents returns the events that call for a session's grant, oldest first.
func (w *eventWorld) paidEvents(id string) []*eventAtStripe {
	return slices.DeleteFunc(slices.Clone(w.events), func(e *eventAtStripe) bool {
		return e.Data.Object.ID != id || !e.Data.Object.Paid
	})
}

// check loads the operations, and checks what must hold after every step.
func (w *eventWorld) check() {
	rows, _ := w.DB.Query(context.Background(), `
		SELECT op_key, kind, subject_id, state, coalesce(reason, ''), created_at,
			state IN ('pending', 'waiting') OR state = 'running' AND due_at < clock_timestamp(),
			(`+store.NeedsAttention+`) IS TRUE,
			(SELECT count(*) FROM grants WHERE id = subject_id),
			(SELECT count(*) FROM grants WHERE id = subject_id AND by_hand)
		FROM operations
		ORDER BY params ->> 'event' DESC NULLS LAST,
			CASE WHEN params ? 'request' THEN created_at END DESC, op_key -- a request's key is random`)
	var err error
	w.stored, err = pgx.CollectRows(rows, pgx.RowToStructByPos[eventOperation])
	require.NoError(w.t, err)

	idle := true
	for _, op := range w.stored {
		require.LessOrEqual(w.t, op.Grants, 1, "%s is granted twice", op.Object)
		if op.Kind == eventGrantKind {
			paid := w.paidEvents(op.Object)
			require.NotEmpty(w.t, paid, "%s is not paid", op.Object)
			require.LessOrEqual(w.t, op.RunAt.Unix(), paid[0].Created, "the RunAt of %s is too late", op.Object)
		}
		switch {
		case op.State == once.Stuck:
			conflict := op.Reason == ReasonConflictingEvent && w.abandoned[op.Object]
			require.True(w.t, conflict || op.Reason == ReasonUnroutedEvent && w.wasBroken, "a false alert: %+v", op)
			w.reach("an event of an abandoned object", conflict)
			w.wasStuck[op.Key] = true
		case op.State != once.Done:
			neglected := w.now.Sub(w.idleAt) >= 30*time.Minute
			require.True(w.t, neglected || w.wasStuck[op.Key] || !op.NeedsAttention, "an early alert: %+v", op)
			idle = false
		}
	}
	if idle {
		w.idleAt = w.now
	}
}

// finish deploys the last release, fetches once and retries what is stuck. That must complete everything.
func (w *eventWorld) finish() {
	for _, name := range slices.Sorted(maps.Keys(w.paused)) {
		w.do(eventStep{Do: name[:len(name)-1], Worker: int(name[len(name)-1] - '0')})
	}
	w.do(eventStep{Do: "deploy", Release: eventRelease{AddsTypes: true, AddsParam: true}})
	w.do(eventStep{Do: "wait", Wait: fetchInterval})
	w.do(eventStep{Do: "fetch"})
	unfinished := func(op eventOperation) bool { return op.State != once.Done }
	for round := 0; len(w.where(unfinished)) > 0; round++ {
		require.Less(w.t, round, 5, "never finished: %+v", w.where(unfinished))
		for range w.where(func(op eventOperation) bool { return op.State == once.Stuck }) {
			w.do(eventStep{Do: "retry"})
		}
		w.do(eventStep{Do: "work"})
		for range w.where(func(op eventOperation) bool { return op.Reason == reasonSyncPaced }) {
			w.advance(time.Second)
			w.do(eventStep{Do: "run"})
		}
	}
	w.reach("a healthy run", !w.troubled && !w.wasBroken)

	want, got := map[string]int{}, map[string]int{}
	for id, object := range w.objects {
		if paid := w.paidEvents(id); len(paid) > 0 {
			want[id] = 1
			lost := !slices.ContainsFunc(paid, func(e *eventAtStripe) bool { return e.delivered })
			w.reach("a session is granted without a delivery", lost)
			w.reach("a new type is read back", lost && paid[0].Type == eventSaleTypes[1])
		} else if object.Version > 0 {
			want[id] = object.Version
		}
	}
	require.NoError(w.t, w.DB.QueryRow(context.Background(), `
		SELECT coalesce(json_object_agg(id, version), '{}')
		FROM (TABLE copies UNION ALL SELECT id, count(*) FROM grants GROUP BY id) t
		WHERE version > 0 -- a visitor may have no subscription yet`).Scan(&got))
	require.Equal(w.t, want, got, "each session's grants, and the version of each subscription's copy")
}
