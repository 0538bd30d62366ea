package api

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strconv"
	"time"

	"once"
	"once/onceadmin"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/requests"
	"shop/internal/web/live"
	"shop/internal/webhooks"
)

type operationBody struct {
	Key            once.Key        `json:"key"`
	Kind           string          `json:"kind"`
	State          once.State      `json:"state"`
	Outcome        once.Outcome    `json:"outcome,omitempty"`
	OutcomeUnknown bool            `json:"outcome_unknown"`
	Order          string          `json:"order,omitempty"`
	WaitReason     once.Reason     `json:"wait_reason,omitempty"`
	NextAt         *time.Time      `json:"next_at,omitempty"`
	Error          string          `json:"error,omitempty"`
	Claims         int64           `json:"claims"`
	Replays        int64           `json:"replays"`
	CreatedAt      time.Time       `json:"created_at"`
	FinishedAt     *time.Time      `json:"finished_at,omitempty"`
	Timeline       []timelineEntry `json:"timeline"`
	Self           string          `json:"self"`
}

type timelineEntry struct {
	At     time.Time      `json:"at"`
	Type   string         `json:"type"`
	Fence  int64          `json:"fence"`
	Source string         `json:"source,omitempty"`
	Detail map[string]any `json:"detail,omitempty"`
}

// operationPath returns an operation's URL, or "" for an empty key.
func operationPath(key once.Key) string {
	if key == "" {
		return ""
	}
	return Base + "/operations/" + string(key)
}

func (a *API) readOperation(ctx context.Context, merchant, key string) (snapshot, error) {
	op, orderID, err := a.ownedOperation(ctx, merchant, once.Key(key))
	if err != nil {
		return snapshot{}, err
	}
	events, err := onceadmin.NewQueries(a.Pool).Timeline(ctx, op.Key)
	if err != nil {
		return snapshot{}, err
	}

	body := operationBody{
		Key: op.Key, Kind: op.Kind, State: op.State, Outcome: op.Outcome, OutcomeUnknown: op.OutcomeUnknown,
		NextAt: inUTC(op.DueAt), Error: op.Error, Claims: op.Claims, Replays: op.Replays,
		CreatedAt: op.CreatedAt.UTC(), FinishedAt: inUTC(op.FinishedAt),
		Timeline: mapSlice(events, newTimelineEntry), Self: operationPath(op.Key),
	}
	if orderID != "" {
		body.Order = orderPath(orderID)
	}
	if op.State == once.Waiting {
		body.WaitReason = op.Reason
	}
	return operationSnapshot(op, body), nil
}

func operationSnapshot(op once.Operation, body any) snapshot {
	return snapshot{
		body:           body,
		subject:        live.Operation(op.Key),
		pending:        op.State != once.Done && op.State != once.Stuck,
		requiresAction: payments.RequiresAction(op),
	}
}

// ownedOperation returns an operation that belongs to one of the merchant's orders, endpoints or API requests.
func (a *API) ownedOperation(
	ctx context.Context, merchant string, key once.Key,
) (op once.Operation, orderID string, err error) {
	missing := notFound("Operation")
	op, err = a.Ops.Get(ctx, key)
	switch {
	case errors.Is(err, once.ErrNotFound):
		err = missing
	case err != nil:
	case op.SubjectType == orders.SubjectType:
		number, _ := strconv.ParseInt(op.SubjectID, 10, 64) // 0 matches no order
		orderID, err = a.ownedOrderID(ctx, merchant, number)
	case op.SubjectType == webhooks.EndpointSubject:
		_, err = a.ownedEndpoint(ctx, merchant, op.SubjectID)
	case op.Kind != requests.RequestKind || op.SubjectID != merchant:
		err = missing
	}
	return op, orderID, replaceNotFound(err, missing)
}

// publicDetails lists the event details that merchants may see. Others name hosts and operators or quote their notes.
var publicDetails = map[string][]string{
	onceadmin.EventProviderCall:   {"call", "result", "status", "request_id", "replayed", "duration_ms", "error"},
	onceadmin.EventWaiting:        {"reason", "after_ms", "unknown", "error"},
	onceadmin.EventCompleted:      {"outcome", "request_id"},
	onceadmin.EventStuck:          {"reason", "error"},
	onceadmin.EventReplayed:       {"request_id"},
	onceadmin.EventOperatorAction: {"action"},
}

func newTimelineEntry(e onceadmin.Event) timelineEntry {
	var detail map[string]any
	_ = json.Unmarshal(e.Detail, &detail) // some events have no detail
	maps.DeleteFunc(detail, func(name string, _ any) bool { return !slices.Contains(publicDetails[e.Type], name) })
	return timelineEntry{At: e.At.UTC(), Type: e.Type, Fence: e.Fence, Source: e.Source, Detail: detail}
}
