package torture

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/jackc/pgx/v5"
)

// judgeEvents looks for events that Stripe was told are taken, and that are not
// here. Stripe's list has every event of the run, and says whether it was taken; it
// is kept on disk, so that it outlives the simulator.
func (r *run) judgeEvents(ctx context.Context, rep *Report) error {
	taken, err := r.takenEvents(ctx)
	if err != nil {
		return err
	}
	rep.Events.Taken = len(taken)
	rows, _ := r.pool.Query(ctx, `SELECT id FROM unnest($1::text[]) AS id
		EXCEPT SELECT identity ->> 'eventId' FROM operations WHERE kind = 'stripe-event'`, taken)
	lost, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("looking for the events that Stripe delivered: %w", err)
	}
	rep.Events.Lost = len(lost)
	for _, id := range lost {
		rep.problem("event %s was answered as taken, and is not here", id)
	}
	return nil
}

// takenEvents reads the whole list. An event that was never delivered, or that
// nobody has taken yet, is still pending.
func (r *run) takenEvents(ctx context.Context) (taken []string, err error) {
	q := url.Values{"limit": {"100"}}
	for more := true; more; {
		var list struct {
			HasMore bool `json:"has_more"`
			Data    []struct {
				ID      string `json:"id"`
				Pending int    `json:"pending_webhooks"`
			} `json:"data"`
		}
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, r.w.StripeSim.URL()+"/v1/events?"+q.Encode(), nil)
		if err != nil {
			return nil, fmt.Errorf("asking for the events: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+r.w.StripeKey)
		if err := answerOf(req, &list); err != nil {
			return nil, err
		}
		for _, e := range list.Data {
			if e.Pending == 0 {
				taken = append(taken, e.ID)
			}
			q.Set("starting_after", e.ID)
		}
		more = list.HasMore
	}
	return taken, nil
}
