package torture

import (
	"context"
	"sync"
	"time"
)

// watch knows when nobody could have taken work up: no worker answered its health
// check, which asks the database too. It is asked from outside, so that a frozen
// process and one that is cut off count as away.
type watch struct {
	mu    sync.Mutex
	spans []spell
}

// watchEvery is how often the workers are asked.
const watchEvery = 100 * time.Millisecond

// keep watches until ctx ends. A span is from the last answer to the next.
func (w *watch) keep(ctx context.Context, r *run) {
	seen := time.Now()
	for ctx.Err() == nil {
		if now := time.Now(); r.somebodyAnswers(ctx) {
			if now.Sub(seen) > 3*watchEvery {
				w.mu.Lock()
				w.spans = append(w.spans, spell{seen, time.Now()})
				w.mu.Unlock()
			}
			seen = time.Now()
		}
		pause(ctx, watchEvery)
	}
}

func (r *run) somebodyAnswers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
	defer cancel()
	answers := make(chan bool, len(r.w.Worker))
	for _, worker := range r.w.Worker {
		go func() { answers <- worker.Ready(ctx) }()
	}
	for range r.w.Worker {
		if <-answers {
			return true
		}
	}
	return false
}

// away is how much of a time nobody answered.
func (w *watch) away(from, to time.Time) (d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, s := range w.spans {
		begin, end := s.from, s.to
		if begin.Before(from) {
			begin = from
		}
		if end.After(to) {
			end = to
		}
		d += max(0, end.Sub(begin))
	}
	return d
}
