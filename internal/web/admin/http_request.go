package admin

import (
	"context"
	"encoding/json"
	"net/url"
	"slices"

	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
)

// keysOfRequest finds the operations that have to do with an HTTP request, by
// its name: those that it was sent in to the provider, that it was itself or was
// answered from, and those of the order that it led to.
func (a *Admin) keysOfRequest(ctx context.Context, id string) ([]operations.Key, error) {
	keys, err := a.Ops.KeysOfRequest(ctx, id)
	if err != nil {
		return nil, err
	}
	subjects, err := a.Outbox.SubjectsOfRequest(ctx, id)
	if err != nil {
		return nil, err
	}
	for _, s := range subjects {
		ops, err := a.Ops.BySubject(ctx, s.Type, s.ID)
		if err != nil {
			return nil, err
		}
		for _, op := range ops {
			keys = append(keys, op.Key)
		}
	}
	slices.Sort(keys)
	return slices.Compact(keys), nil
}

// orderOfRequest returns the number of the order that an HTTP request led to, as
// the list of orders is searched by it; 0, which is nobody's, when there is none. A request is about one order at most.
func (a *Admin) orderOfRequest(ctx context.Context, id string) (string, error) {
	subjects, err := a.Outbox.SubjectsOfRequest(ctx, id)
	for _, s := range subjects {
		if s.Type == orders.SubjectType {
			return s.ID, err
		}
	}
	return "0", err
}

// requestLines are the HTTP requests of ours in which the messages about an
// order were written; of a request of the API, what it led to.
func (a *Admin) requestLines(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	if op.Kind == idempotency.Kind && op.FinishedAt != nil {
		return a.consequences(ctx, op)
	}
	if op.SubjectType != orders.SubjectType {
		return nil, nil
	}
	messages, err := a.Outbox.BySubject(ctx, op.SubjectType, op.SubjectID)
	if err != nil {
		return nil, err
	}
	var lines []entryLine
	seen := map[string]bool{}
	for _, m := range messages {
		id := text(m.RequestID)
		if id == "" || seen[id] {
			continue
		}
		seen[id] = true
		l := entryLine{At: m.CreatedAt, Lane: "request", Type: "http_request", Title: "HTTP request", Note: "asked for " + string(m.Topic), Ref: id, RefURL: requestSearch(id)}
		if err := a.describeCaller(ctx, &l, id); err != nil {
			return nil, err
		}
		lines = append(lines, l)
	}
	return lines, nil
}

// consequences are what a request of the API led to.
func (a *Admin) consequences(ctx context.Context, op operations.Operation) ([]entryLine, error) {
	var answer idempotency.Answer
	if json.Unmarshal(op.Result, &answer) != nil {
		return nil, nil // an answer that was taken away leads nowhere
	}
	subjects, err := a.Outbox.SubjectsOfRequest(ctx, answer.RequestID)
	var lines []entryLine
	for _, s := range subjects {
		l := entryLine{At: *op.FinishedAt, Lane: "related", Type: "led_to", Title: "Led to " + s.Type + " " + s.ID}
		if s.Type == orders.SubjectType {
			l.URL = "/admin/orders/" + s.ID
		}
		lines = append(lines, l)
	}
	return lines, err
}

// describeCaller adds which request of the API it was; one of a browser has no
// operation of its own.
func (a *Admin) describeCaller(ctx context.Context, l *entryLine, id string) error {
	keys, err := a.Ops.KeysOfRequest(ctx, id)
	if err != nil {
		return err
	}
	for _, key := range keys {
		op, err := a.Ops.Get(ctx, key)
		if err != nil {
			return err
		}
		var what struct {
			Endpoint string `json:"endpoint"`
		}
		if op.Kind == idempotency.Kind && json.Unmarshal(op.Identity, &what) == nil {
			l.URL, l.Facts = operationURL(key), append(l.Facts, what.Endpoint, "merchant "+op.SubjectID)
			return nil
		}
	}
	l.Facts = append(l.Facts, "from a browser")
	return nil
}

// describeRequest says as which HTTP request of ours an operation was done or
// answered again.
func describeRequest(l *entryLine, detail json.RawMessage) {
	var done struct {
		RequestID string `json:"request_id"`
	}
	if json.Unmarshal(detail, &done) == nil && done.RequestID != "" {
		l.Ref, l.RefURL = done.RequestID, requestSearch(done.RequestID)
	}
}

// requestSearch finds all that has to do with a request of ours, or with a payment.
func requestSearch(id string) string { return "/admin/operations?q=" + url.QueryEscape(id) }

// requestCell shows a request of ours, and what it led to.
func requestCell(id string) cell {
	if id == "" {
		return cell{}
	}
	c := idCell(id, requestSearch(id))
	c.Code = shortKey(id)
	return c
}
