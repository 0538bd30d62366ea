package admin

import (
	"cmp"
	"context"
	"net/url"
	"strings"
	"time"

	"once"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/opstore"
	"shop/internal/webhooks"
)

func (a *Admin) stripeEventsList() listing {
	return listing{
		path: "webhooks", title: "Webhook inbox", read: a.readStripeEvents,
		lead: "Events from Stripe. Each is handled once, by fetching the current state of its object.",
	}
}

// stripeEventFilters is the inverse of stripeEventStatus.
var stripeEventFilters = map[string]opstore.Filter{
	"handled":  {Outcome: once.Succeeded},
	"canceled": {Outcome: once.Canceled},
	"orphan":   {Outcome: once.Failed},
	"stuck":    {State: once.Stuck},
	"parked":   {Open: true},
}

func stripeEventStatus(op once.Operation) string {
	switch {
	case decodeOrZero[payments.EventResult](op.Result).Ignored:
		return "ignored"
	case op.Succeeded():
		return "handled"
	case op.Outcome == once.Canceled:
		return "canceled"
	case op.State == once.Done:
		return "orphan"
	case op.State == once.Stuck:
		return "stuck"
	}
	return "parked"
}

func (a *Admin) readStripeEvents(ctx context.Context, q query) (listResult, error) {
	search := searchField(q, "evt_… or pi_…", "Search by the full ID of an event (evt_…) or a PaymentIntent (pi_…).")
	status := selectField(q, "status", "Status", "All statuses",
		optionsOf("handled", "parked", "stuck", "orphan", "canceled"))
	f := stripeEventFilters[status.Value]
	f.Kind, f.After = payments.EventKind, q.cursor()
	if err := a.applySearch(ctx, search.Value, &f); err != nil {
		return listResult{}, err
	}

	ops, next, err := a.listOperations(ctx, f, q.limit)
	sections := oneSection("webhooks", tableOf(ops, a.stripeEventFields), "No events yet.")
	return listResult{fields: filters(search, status), next: next, sections: sections}, err
}

func (a *Admin) stripeEventFields(op once.Operation) []field {
	e, retryAt := decodeOrZero[stripe.Event](op.Params), dueAtIf(op, once.Waiting)
	status := withCountdown(badgeCell(stripeEventStatus(op)), "retry", retryAt)
	var created cell
	if e.Created > 0 {
		created = ageCell(time.Unix(e.Created, 0))
	}
	return []field{
		col("type", "Event", cell{Value: e.Type, Text: e.Type, Code: e.ID, Copy: e.ID, URL: operationURL(op.Key)}),
		data("id", e.ID),
		data("key", op.Key),
		col("payment_intent", "Payment", a.stripeCell(e.PaymentIntent)),
		col("status", "Status", status),
		data("retry_at", retryAt),
		col("charge", "Charge", keyCell(decodeOrZero[payments.EventResult](op.Result).Charge)),
		data("api_version", e.APIVersion),
		num("replays", "Duplicates", counterCell(op.Replays, 0)),
		col("error", "Error", errorCell(op.Error)),
		num("created_at", "Created", created),
		num("received_at", "Received", ageCell(op.CreatedAt)),
	}
}

func (a *Admin) deliveriesList() listing {
	return listing{
		path: "outgoing", title: "Outgoing webhooks", read: a.readDeliveries,
		lead: "Events sent to merchants. Retries keep the event ID, so receivers can deduplicate them.",
		extend: func(ctx context.Context, q query, r *listResult) error {
			r.sections[0].Heading = "Deliveries"
			return r.embed(ctx, q, a.endpointsList())
		},
	}
}

func (a *Admin) readDeliveries(ctx context.Context, q query) (listResult, error) {
	endpoint, state := textField(q, "endpoint", "Endpoint", "we_…"), stateField(q, operationStates...)
	f := opstore.Filter{Kind: webhooks.DeliveryKind, State: once.State(state.Value), After: q.cursor()}
	if endpoint.Value != "" {
		restrictSubjects(&f, webhooks.EndpointSubject, endpoint.Value)
	}

	ops, next, err := a.listOperations(ctx, f, q.limit)
	sections := oneSection("deliveries", tableOf(ops, deliveryFields), "No deliveries yet.")
	return listResult{fields: filters(endpoint, state), next: next, sections: sections}, err
}

func deliveryFields(op once.Operation) []field {
	params := decodeOrZero[struct{ Event, Redelivery string }](op.Params)
	event := shortIDCell(params.Event, operationURL(op.Key))
	if params.Redelivery != "" {
		event.Note = "redelivery"
	}
	return []field{
		col("event", "Event", event),
		data("key", op.Key),
		col("endpoint", "Endpoint", endpointCell(op.SubjectID)),
		data("redelivery", params.Redelivery),
		col("state", "State", stateCell(op)),
		data("outcome", op.Outcome),
		data("reason", currentReason(op)),
		data("retry_at", dueAtIf(op, once.Waiting)),
		num("attempts", "Attempts", numberCell(int64(op.Attempts))),
		col("error", "Last error", errorCell(op.Error)),
		num("created_at", "Age", ageCell(op.CreatedAt)),
	}
}

func endpointCell(id string) cell {
	return shortIDCell(id, "/admin/outgoing?endpoint="+url.QueryEscape(id))
}

func (a *Admin) endpointsList() listing {
	return listing{
		path: "outgoing/endpoints", title: "Endpoints", read: a.readEndpoints,
		lead: "Merchants register endpoints through the API.",
	}
}

func (a *Admin) readEndpoints(ctx context.Context, q query) (listResult, error) {
	at, id := q.timeCursor()
	list, err := webhooks.EndpointsBefore(ctx, a.Pool, at, id, q.limit+1)
	list, next := paginate(list, q.limit, func(e webhooks.Endpoint) string {
		return formatTimeCursor(e.CreatedAt, e.ID)
	})

	table := tableOf(list, func(e webhooks.Endpoint) []field {
		return []field{
			col("id", "Endpoint", endpointCell(e.ID)),
			col("merchant", "Merchant", textCell(e.Merchant)),
			col("url", "URL", textCell(e.URL)),
			col("state", "State", withNote(badgeCell(e.State), e.DisabledReason)),
			data("disabled_reason", e.DisabledReason),
			col("types", "Events", cell{Value: e.Types, Text: cmp.Or(strings.Join(e.Types, ", "), "all")}),
			col("last_error", "Last error", errorCell(e.LastError)),
			num("failing_since", "Failing for", optionalAgeCell(e.FailingSince)),
			num("last_success_at", "Last success", optionalAgeCell(e.LastSuccessAt)),
			num("created_at", "Created", ageCell(e.CreatedAt)),
		}
	})
	return listResult{next: next, sections: oneSection("endpoints", table, "No endpoints.")}, err
}
