package reconcile

import (
	"context"

	"github.com/jackc/pgx/v5"

	"once"
	"once/oncestripe"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/opstore"
)

// eventRoute is part of the key of the stored cursors, and of payments.EventRetryKind.
const eventRoute = "payments"

// FetchInBackground makes client's sweeper fetch missed events every 20 minutes, and adds the handler for those that
// could not be stored. Call it once per client.
func (r *Reconciler) FetchInBackground(ctx context.Context, client *once.Client) error {
	_, err := r.receiveEvents(ctx, client, func(string, bool) {})
	return err
}

// FetchEvents is the part of Run that fetches missed events, and sets only those fields of the report. In an idle shop
// it makes one request.
func (r *Reconciler) FetchEvents(ctx context.Context, report *Report) error {
	// A client takes a route only once, and this one is for a single report.
	events, err := r.receiveEvents(ctx, once.NewClient(r.pool, &r.opsConfig), func(id string, missed bool) {
		report.Events++
		if missed {
			report.Missed = append(report.Missed, id)
		}
	})
	if err != nil {
		return err
	}
	return events.Fetch(ctx)
}

// receiveEvents sets up the shop's route, which calls observe for each event.
func (r *Reconciler) receiveEvents(
	ctx context.Context, client *once.Client, observe func(id string, missed bool),
) (*oncestripe.Events, error) {
	receive := func(ctx context.Context, tx pgx.Tx, body []byte) error {
		e, err := stripe.ParseListedEvent(body)
		if err != nil {
			return once.MarkStuck(err)
		}
		missed, err := r.receiveIfMissed(ctx, tx, e)
		observe(e.ID, missed)
		return err
	}
	route := r.gateway.Client().Requests().Route(eventRoute, r.installedAt, receive, stripe.EventTypes...)
	return r.gateway.Client().ReceiveEvents(ctx, client, route)
}

// receiveIfMissed stores an event unless it is redundant or has an operation, on which it would count a replay.
// A webhook that arrives later is a duplicate. The event of another installation or application is stored, but does not
// count as missed.
func (r *Reconciler) receiveIfMissed(ctx context.Context, tx pgx.Tx, e stripe.Event) (missed bool, _ error) {
	key, err := payments.EventKey(e.ID)
	if err != nil {
		return false, err
	}
	known, err := opstore.NewQueries(tx).Existing(ctx, []once.Key{key})
	if err != nil || known[key] {
		return false, err
	}
	if missed, err = r.events.ReceiveFetched(ctx, tx, e); missed {
		r.log.WarnContext(ctx, "fetched a Stripe event that no webhook delivered", "event", e.ID)
	}
	return missed, err
}
