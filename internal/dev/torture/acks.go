package torture

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// acks knows which events Stripe was told are taken, and when at the latest. What is
// taken has to be here by then: reconciliation fetches again what was lost, so that in
// the end nothing is missing.
type acks struct {
	mu   sync.Mutex
	seen map[string]time.Time // by event, on the clock of this machine
}

// acksEvery is how often Stripe is asked. It shows the newest 200 attempts.
const acksEvery = time.Second

// keep asks until ctx ends.
func (a *acks) keep(ctx context.Context, r *run) {
	a.seen = map[string]time.Time{}
	for ; ctx.Err() == nil; pause(ctx, acksEvery) {
		var list struct {
			Deliveries []struct {
				Event  string `json:"event"`
				Status int    `json:"status"`
			} `json:"deliveries"`
		}
		if call(ctx, http.MethodGet, r.w.StripeSim.URL()+"/_sim/deliveries", nil, &list) != nil {
			continue // it may be on its way up
		}
		now := time.Now()
		a.mu.Lock()
		for _, d := range list.Deliveries {
			if _, known := a.seen[d.Event]; !known && d.Status/100 == 2 {
				a.seen[d.Event] = now
			}
		}
		a.mu.Unlock()
	}
}

// judgeAcks looks for events that came here only after Stripe had been told that they
// are taken.
func (r *run) judgeAcks(ctx context.Context, rep *Report) error {
	r.acks.mu.Lock()
	defer r.acks.mu.Unlock()
	rows, err := r.pool.Query(ctx, `SELECT identity ->> 'eventId', created_at FROM operations WHERE kind = 'stripe-event'`)
	if err != nil {
		return fmt.Errorf("reading when events came: %w", err)
	}
	var id string
	var came time.Time
	if _, err := pgx.ForEachRow(rows, []any{&id, &came}, func() error {
		taken, known := r.acks.seen[id]
		// Around a move of the clock a time of the database is right to a second.
		if late := r.clocks.real(came).Sub(taken); known && late > underWay {
			rep.Events.Lost++
			rep.problem("event %s was answered as taken, and came here only %s later", id, late.Round(time.Millisecond))
		}
		return nil
	}); err != nil {
		return fmt.Errorf("reading when events came: %w", err)
	}
	return nil
}
