// Package live notifies open pages and long polls of changes.
//
// A [Hub] polls the database on behalf of all its watchers, so the number of queries does not grow with the number
// of clients. A [Stream] sends server-sent events to one client.
package live

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"once"
	"shop/internal/orders"
	"shop/internal/platform/postgres"
)

// Subject identifies what to watch: a key of Options.Sources, one operation, or all operations of an object such as
// an order. Each poll reads all matching operations, so avoid objects that have many.
type Subject struct{ Type, ID string }

// OperationType is the type of a Subject whose ID is an operation key.
const OperationType = "operation"

// Operation returns the Subject for one operation's timeline.
func Operation(key once.Key) Subject { return Subject{OperationType, string(key)} }

// Order returns the Subject for all operations of an order.
func Order(number int64) Subject { return Subject{orders.SubjectType, strconv.FormatInt(number, 10)} }

// A Source returns a comparable value that changes whenever its subject does.
type Source func(ctx context.Context) (version any, err error)

// Options configures a Hub.
type Options struct {
	Interval time.Duration      // time between polls; default 150 ms
	Sources  map[Subject]Source // subjects other than operations
	Log      *slog.Logger       // default slog.Default()
}

// Hub polls the subjects that are being watched. It sends no queries while there are none.
type Hub struct {
	db   postgres.DB
	opts Options

	mu      sync.Mutex
	watched map[Subject]*subscription
}

type subscription struct {
	version  any // as of the latest poll
	watchers map[chan struct{}]bool
}

// NewHub returns a Hub. Call Run to start polling.
func NewHub(db postgres.DB, opts Options) *Hub {
	opts.Interval = cmp.Or(opts.Interval, 150*time.Millisecond)
	opts.Log = cmp.Or(opts.Log, slog.Default())
	return &Hub{db: db, opts: opts, watched: map[Subject]*subscription{}}
}

// Watch returns a channel that receives a value after any of the subjects changes. Notifications are coalesced, and
// the first may be spurious. To miss no change, call Watch before reading the current state. The caller must call stop.
func (h *Hub) Watch(subjects ...Subject) (changed <-chan struct{}, stop func()) {
	h.mu.Lock()
	defer h.mu.Unlock()

	watcher := make(chan struct{}, 1)
	for _, subject := range subjects {
		if h.watched[subject] == nil {
			h.watched[subject] = &subscription{watchers: map[chan struct{}]bool{}}
		}
		h.watched[subject].watchers[watcher] = true
	}
	return watcher, func() { h.unwatch(watcher, subjects) }
}

func (h *Hub) unwatch(watcher chan struct{}, subjects []Subject) {
	h.mu.Lock()
	defer h.mu.Unlock()

	for _, subject := range subjects {
		if sub := h.watched[subject]; sub != nil {
			delete(sub.watchers, watcher)
			if len(sub.watchers) == 0 {
				delete(h.watched, subject)
			}
		}
	}
}

// Watchers returns the number of watchers that a subject has.
func (h *Hub) Watchers(subject Subject) int {
	h.mu.Lock()
	defer h.mu.Unlock()

	if sub := h.watched[subject]; sub != nil {
		return len(sub.watchers)
	}
	return 0
}

// Run calls Poll at every interval until ctx is done.
func (h *Hub) Run(ctx context.Context) {
	ticks := time.Tick(h.opts.Interval)
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticks:
		}
		if err := h.Poll(ctx); err != nil && ctx.Err() == nil {
			h.opts.Log.WarnContext(ctx, "polling for live updates failed", "error", err)
		}
	}
}

// Poll notifies the watchers of every subject that has changed since the previous poll.
func (h *Hub) Poll(ctx context.Context) error {
	h.mu.Lock()
	subjects := slices.Collect(maps.Keys(h.watched))
	h.mu.Unlock()

	idsByType := map[string][]string{}
	for _, subject := range subjects {
		switch source := h.opts.Sources[subject]; {
		case source != nil:
			version, err := source(ctx)
			if err != nil {
				return err
			}
			h.update(subject, version)
		case subject.ID != "":
			idsByType[subject.Type] = append(idsByType[subject.Type], subject.ID)
		}
	}

	for subjectType, ids := range idsByType {
		if err := h.pollType(ctx, subjectType, ids); err != nil {
			return err
		}
	}
	return nil
}

func (h *Hub) update(subject Subject, version any) {
	h.mu.Lock()
	defer h.mu.Unlock()

	sub := h.watched[subject]
	if sub == nil || sub.version == version {
		return
	}
	sub.version = version
	for watcher := range sub.watchers {
		select {
		case watcher <- struct{}{}:
		default:
		}
	}
}
