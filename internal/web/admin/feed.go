package admin

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"shop/internal/backoffice/stats"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/verify"
	"shop/internal/web/httpx"
)

// Subject is something that a page is about: an operation by its key, or what
// operations belong to.
type Subject struct{ Type, ID string }

const (
	aboutOperation = "operation"
	aboutPayment   = "payment_intent"
)

// Feed tells the open pages of this process that something has changed. However
// many are open, it asks the database one small question a second, three more
// when the answer is new, and none when no page is open.
type Feed struct {
	pulse      *stats.Reader
	ops        *operations.Store
	invariants *verify.Watch
	every      time.Duration
	log        *slog.Logger

	mu       sync.Mutex
	watchers map[chan struct{}][]Subject // what each page is about; nothing is everything
	last     sight
	seen     map[Subject]any // how far each has come
	opened   chan struct{}
}

// sight is all that a look sees of the shop.
type sight struct {
	stats.Marks
	checked time.Time // when the invariants were checked last
}

// NewFeed returns a feed that looks every second while somebody watches.
func NewFeed(reader *stats.Reader, ops *operations.Store, invariants *verify.Watch, log *slog.Logger) *Feed {
	return &Feed{pulse: reader, ops: ops, invariants: invariants, every: time.Second, log: log, watchers: map[chan struct{}][]Subject{},
		seen: map[Subject]any{}, opened: make(chan struct{}, 1)}
}

// Watch returns a channel that gets a value after each change of what a page is
// about, or of anything when it names nothing, and a function that ends the watch.
// What waits for a second person is counted on every page, so it concerns all.
func (f *Feed) Watch(about ...Subject) (<-chan struct{}, func()) {
	changed := make(chan struct{}, 1)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.watchers[changed] = about
	select {
	case f.opened <- struct{}{}:
	default:
	}
	return changed, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		delete(f.watchers, changed)
	}
}

// Run looks for changes until ctx ends.
func (f *Feed) Run(ctx context.Context) {
	httpx.PollWhile(ctx, f.every, f.watched, f.opened, f.RunOnce, func(err error) {
		f.log.WarnContext(ctx, "looking for changes of operations", "error", err)
	})
}

func (f *Feed) watched() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.watchers) > 0
}

// RunOnce looks once and wakes the pages that are no longer true.
func (f *Feed) RunOnce(ctx context.Context) error {
	all, err := f.pulse.Marks(ctx)
	if err != nil {
		return err
	}
	now := sight{all, f.invariants.Last().TriedAt}
	before, about := f.known()
	if now == before {
		return nil
	}
	seen, err := f.progress(ctx, about)
	if err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	moved := func(s Subject) bool { return f.seen[s] != seen[s] }
	for changed, about := range f.watchers {
		if len(about) > 0 && now.Waiting == before.Waiting && !slices.ContainsFunc(about, moved) {
			continue
		}
		select {
		case changed <- struct{}{}:
		default:
		}
	}
	f.last, f.seen = now, seen
	return nil
}

// known returns what the last look found, and what is watched one by one.
func (f *Feed) known() (last sight, about map[string][]string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	about = map[string][]string{}
	for _, subjects := range f.watchers {
		for _, s := range subjects {
			if s.ID != "" { // as the payment of an event that is about none
				about[s.Type] = append(about[s.Type], s.ID)
			}
		}
	}
	return f.last, about
}

// progress reads how far the subjects have come, by their type. Orders and payments
// have few operations; of other types only the operation itself is watched.
func (f *Feed) progress(ctx context.Context, about map[string][]string) (map[Subject]any, error) {
	seen, keys := map[Subject]any{}, []operations.Key{}
	for _, key := range about[aboutOperation] {
		keys = append(keys, operations.Key(key))
	}
	events, err := f.ops.LastEvents(ctx, keys)
	if err != nil {
		return nil, err
	}
	for key, event := range events {
		seen[Subject{aboutOperation, string(key)}] = event
	}
	for _, kind := range []string{orders.SubjectType, aboutPayment} {
		if len(about[kind]) == 0 {
			continue
		}
		changes, err := f.ops.SubjectChanges(ctx, kind, about[kind])
		if err != nil {
			return nil, err
		}
		for _, c := range changes {
			seen[Subject{kind, c.SubjectID}] = c
		}
	}
	return seen, nil
}
