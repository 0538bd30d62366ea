package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/webhooks"
)

type operationBody struct {
	Key            operations.Key      `json:"key"`
	Kind           string              `json:"kind"`
	State          operations.State    `json:"state"`
	Outcome        *operations.Outcome `json:"outcome,omitempty"`
	OutcomeUnknown bool                `json:"outcome_unknown"`
	Order          string              `json:"order,omitempty"` // address of the order that it belongs to
	WaitReason     *string             `json:"wait_reason,omitempty"`
	NextAt         *time.Time          `json:"next_at,omitempty"` // of the next automatic action
	Problem        *string             `json:"problem,omitempty"`
	Claims         int64               `json:"claims"`
	Replays        int64               `json:"replays"`
	CreatedAt      time.Time           `json:"created_at"`
	FinishedAt     *time.Time          `json:"finished_at,omitempty"`
	Timeline       []eventBody         `json:"timeline"`
	Self           string              `json:"self"`
}

type eventBody struct {
	At     time.Time       `json:"at"`
	Type   string          `json:"type"`
	Fence  int64           `json:"fence"`
	Source *string         `json:"source,omitempty"`
	Detail json.RawMessage `json:"detail,omitempty"`
}

// operationKey is the form of a key.
var operationKey = regexp.MustCompile(`^[0-9a-f]{64}$`)

// operation answers with one operation of the caller's and its timeline; with a
// wait, when it is done, needs a person or needs the shopper.
func (a *API) operation(c *gin.Context, who auth.Credential) error {
	wait, err := preferredWait(c)
	if err != nil {
		return err
	}
	op, order, err := a.ownOperation(c.Request.Context(), who, c.Param("key"))
	if err != nil {
		return err
	}
	look := func(ctx context.Context) (string, progress, error) {
		now, err := a.Ops.Get(ctx, op.Key)
		if err != nil {
			return "", underway, err
		}
		body, err := a.operationBody(ctx, now, order)
		return body, progressOf(now.State == operations.Done || now.State == operations.Stuck, payments.AwaitsShopper(now)), err
	}
	body, err := a.hold(c, wait, held{watch: func() (<-chan struct{}, func()) { return a.WatchOperation(op.Key) }, look: look})
	if err != nil {
		return err
	}
	respondText(c, contentType, body)
	return nil
}

// ownOperation reads an operation that belongs to the caller's merchant: one of
// its requests, or one of its orders. All others are NotFound.
func (a *API) ownOperation(ctx context.Context, who auth.Credential, key string) (op operations.Operation, order string, err error) {
	nobody := apperr.New(apperr.NotFound, "There is no such operation.")
	if !operationKey.MatchString(key) {
		return op, "", nobody
	}
	if op, err = a.Ops.Get(ctx, operations.Key(key)); errors.Is(err, operations.ErrNotFound) {
		return op, "", nobody
	} else if err != nil {
		return op, "", err
	}
	switch op.SubjectType {
	case idempotency.SubjectType:
		if op.SubjectID == who.Merchant {
			return op, "", nil
		}
	case webhooks.EndpointSubject:
		e, err := webhooks.FindEndpoint(ctx, a.Pool, op.SubjectID)
		if err != nil && apperr.KindOf(err) != apperr.NotFound {
			return op, "", err
		}
		if err == nil && e.Merchant == who.Merchant {
			return op, "", nil
		}
	case orders.SubjectType:
		id, err := strconv.ParseInt(op.SubjectID, 10, 64)
		if err != nil {
			return op, "", nobody.Because(err)
		}
		o, err := a.Orders.OrderByID(ctx, id)
		if err != nil && apperr.KindOf(err) != apperr.NotFound {
			return op, "", err
		}
		if err == nil && o.Merchant == who.Merchant {
			return op, orderPath(o.PublicID), nil
		}
	}
	return op, "", nobody
}

func (a *API) operationBody(ctx context.Context, op operations.Operation, order string) (string, error) {
	events, err := a.Ops.Timeline(ctx, op.Key)
	if err != nil {
		return "", err
	}
	b := operationBody{Key: op.Key, Kind: op.Kind, State: op.State, Outcome: op.Outcome, OutcomeUnknown: op.OutcomeUnknown, Order: order,
		WaitReason: op.WaitReason, NextAt: inUTC(op.DueAt), Problem: op.Error, Claims: op.Claims, Replays: op.Replays,
		CreatedAt: op.CreatedAt.UTC(), FinishedAt: inUTC(op.FinishedAt), Timeline: make([]eventBody, len(events)),
		Self: operationPath(op.Key)}
	for i, e := range events {
		b.Timeline[i] = eventBody{At: e.At.UTC(), Type: e.Type, Fence: e.Fence, Source: e.Source}
		if b.Timeline[i].Detail, err = detailForMerchant(e); err != nil {
			return "", err
		}
	}
	return encode(b)
}

// toldToMerchants are the details of a timeline that a merchant may read. The
// others name our machines and people, or what these wrote for each other.
var toldToMerchants = map[string][]string{
	"provider_call":   {"call", "result", "status", "request_id", "replayed", "duration_ms", "problem"},
	"waiting":         {"reason", "until", "unknown", "problem"},
	"completed":       {"outcome", "request_id"},
	"stuck":           {"reason"},
	"replayed":        {"request_id"},
	"operator_action": {"action"},
}

func detailForMerchant(e operations.Event) (json.RawMessage, error) {
	if e.Detail == nil {
		return nil, nil
	}
	var all map[string]json.RawMessage
	if err := json.Unmarshal(e.Detail, &all); err != nil {
		return nil, fmt.Errorf("reading event %d of a timeline: %w", e.ID, err)
	}
	told := map[string]json.RawMessage{}
	for _, name := range toldToMerchants[e.Type] {
		if value, there := all[name]; there {
			told[name] = value
		}
	}
	if len(told) == 0 {
		return nil, nil
	}
	return json.Marshal(told)
}
