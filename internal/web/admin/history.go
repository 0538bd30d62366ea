package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"once"
	"once/onceadmin"
	"shop/internal/effects"
	"shop/internal/platform/postgres"
	"shop/templates/ui"
)

// history is an operation with the leases reconstructed from its events.
type history struct {
	once.Operation
	leases []*leaseSpan // oldest first
}

// leaseSpan is the time during which one worker held an operation.
type leaseSpan struct {
	owner      string
	fence      int64
	start, end time.Time
	result     string // such as "succeeded" or "running"
	tone       ui.NoticeKind
	expired    bool
	replaces   *leaseSpan // the expired lease that this one took over
	calls      []onceadmin.TimedCall
	rejectedAt time.Time // zero unless a write was fenced off
}

// finish ends the lease unless it has already ended.
func (l *leaseSpan) finish(at time.Time, result string, tone ui.NoticeKind) {
	if l.end.IsZero() {
		l.end, l.result, l.tone = at, result, tone
	}
}

func (l *leaseSpan) expire(at time.Time) {
	l.expired = l.expired || l.end.IsZero()
	l.finish(at, "expired", ui.NoticeInfo)
}

// lease returns the lease with a fencing token, or a placeholder if its claim is not among the events.
func (h history) lease(fence int64) *leaseSpan {
	if i := slices.IndexFunc(h.leases, func(l *leaseSpan) bool { return l.fence == fence }); i >= 0 {
		return h.leases[i]
	}
	return &leaseSpan{}
}

// newHistory reconstructs leases, for display only, from events ordered oldest first.
func newHistory(op once.Operation, events []onceadmin.Event, now time.Time) history {
	h, current := history{Operation: op}, &leaseSpan{}
	for _, e := range events {
		switch detail := decodeOrZero[onceadmin.EventDetail](e.Detail); e.Type {
		case onceadmin.EventClaimed, onceadmin.EventTakenOver:
			next := &leaseSpan{owner: e.Owner, fence: e.Fence, start: e.At}
			if current.expire(e.At); current.expired && len(h.leases) > 0 {
				next.replaces = current
			}
			h.leases, current = append(h.leases, next), next
		case onceadmin.EventLeaseExpired:
			current.expire(cmp.Or(detail.LeaseUntil, e.At))
		case onceadmin.EventWaiting:
			current.finish(e.At, "released", ui.NoticeInfo)
		case onceadmin.EventStuck:
			current.finish(e.At, "stuck", ui.NoticeDanger)
		case onceadmin.EventCompleted:
			tone := ui.NoticeDanger
			if detail.Outcome == once.Succeeded {
				tone = ui.NoticeOK
			}
			current.finish(e.At, string(detail.Outcome), tone)
		case onceadmin.EventProviderCall:
			if e.Owner != "" { // otherwise it was made without a lease
				call := decodeOrZero[once.CallInfo](e.Detail)
				current.calls = append(current.calls, onceadmin.TimedCall{CallInfo: call, At: e.At})
			}
		case onceadmin.EventFencedOff:
			stale := h.lease(e.Fence)
			stale.rejectedAt, stale.calls = e.At, append(stale.calls, detail.Calls...)
		}
	}

	// While a lease is held, DueAt is its expiration, which can pass before any event records it.
	if due := deref(op.DueAt); due.After(current.start) && due.Before(now) {
		current.expire(due)
	}
	current.finish(now, "running", ui.NoticeInfo)
	return h
}

func (t *timeline) addEvents(ctx context.Context, op once.Operation) error {
	events, err := onceadmin.NewQueries(t.Pool).Timeline(ctx, op.Key)
	if err != nil {
		return err
	}
	now, err := postgres.Now(ctx, t.Pool)
	if err != nil {
		return err
	}

	h := newHistory(op, events, now)
	t.histories = append(t.histories, h)
	for _, event := range events {
		t.add(t.describeEvent(h, event))
	}
	return nil
}

func (t *timeline) describeEvent(h history, event onceadmin.Event) timelineEntry {
	detail := decodeOrZero[onceadmin.EventDetail](event.Detail)
	e := timelineEntry{
		At: event.At, Category: "operation", Type: event.Type, Detail: indent(event.Detail), Data: event.Detail,
		Facts: nonEmpty(string(event.Source), fmt.Sprintf("fencing token %d", event.Fence), event.Owner),
		Error: detail.Error,
	}
	if detail.RequestID != "" {
		e.Ref, e.RefURL = detail.RequestID, searchURL(detail.RequestID)
	}

	switch event.Type {
	case onceadmin.EventClaimed, onceadmin.EventTakenOver:
		if previous := h.lease(event.Fence).replaces; previous != nil {
			e.Type, e.Note = onceadmin.EventTakenOver, "from "+previous.owner
		}
	case onceadmin.EventProviderCall:
		call := decodeOrZero[once.CallInfo](event.Detail)
		e.Category, e.RefURL, e.Failed = "provider", t.providerURL(h.Kind, call.RequestID), call.Error != ""
		e.Note, e.Facts = call.Name+": "+summarizeCall(h.Kind, call), append(e.Facts, formatLatency(call.DurationMS))
	case onceadmin.EventCompleted:
		e.Note, e.Failed = string(detail.Outcome), detail.Outcome != once.Succeeded
	case onceadmin.EventOperatorAction:
		action := decodeOrZero[onceadmin.Action](event.Detail)
		e.Category, e.Note = "operator", ui.Label(action.Name)+" by "+action.Actor
	case onceadmin.EventReplayed:
		e.Category = "replay"
	case onceadmin.EventWaiting, onceadmin.EventStuck:
		e.Note = reasonLabel(h.Kind, detail.Reason)
	case onceadmin.EventFencedOff:
		e.Title, e.Note = "Write rejected", fmt.Sprintf("fencing token %d is stale", event.Fence)
	}
	return e
}

// providerName names the service that operations of a kind call.
func providerName(kind string) string {
	return cmp.Or(string(effects.KindNamed(kind).Provider), "Provider")
}

// providerURL links to an object or request at a kind's provider, or is empty. Another provider's IDs can look like
// Stripe's.
func (a *Admin) providerURL(kind, id string) string {
	if k := effects.KindNamed(kind); k.IsGeneric() && k.Provider != effects.Stripe {
		return ""
	}
	return a.stripeURL(id)
}

// summarizeCall describes a call's result, such as "Stripe returned 502; outcome unknown".
func summarizeCall(kind string, call once.CallInfo) string {
	isStripe := effects.KindNamed(kind).Provider == effects.Stripe
	isStripeWrite := isStripe && call.Key != ""

	var text string
	switch {
	case call.Error == "" && !isStripe:
		text = "accepted"
	case call.Error == "" && call.Name == "create":
		text = "OK" // a new PaymentIntent's status, requires_payment_method, would read as a failure
	case call.Error == "" || call.Result != "":
		text = cmp.Or(strings.ReplaceAll(call.Result, "_", " "), "OK")
	case call.Status != 0:
		text = fmt.Sprintf("%s returned %d", providerName(kind), call.Status)
	case call.Lost || isStripeWrite:
		text = "no valid response"
	default:
		text = "failed"
	}

	refused := call.Status >= http.StatusBadRequest && call.Status < http.StatusInternalServerError
	if call.Lost || isStripeWrite && call.Error != "" && !refused {
		text += "; outcome unknown"
	}
	if call.Replayed {
		text += " (replayed)"
	}
	return text
}
