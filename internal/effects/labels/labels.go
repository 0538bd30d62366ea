// Package labels buys one shipping label for each paid order, from an imaginary carrier.
//
// It is the example for "Add an effect" in CONTRIBUTING.md. The shop does not link it until you make the two edits
// that are described there.
package labels

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"once"
	"shop/internal/effects"
	"shop/internal/orders"
)

// params and label are stored with the operation, where erasure would miss personal data. They hold only IDs.
type (
	params struct {
		OrderID       int64  `json:"order_id"`
		OrderPublicID string `json:"order_public_id"`
	}
	label struct {
		ID string `json:"id"` // the carrier's ID
	}
)

// The identity has the public ID, because a restore can reissue the order number. The subject puts the operation on
// the order's page, and prevents the buyer's erasure until the operation is done.
var kind = once.NewKind[params, label]("shipping-label", func(p params) once.ID {
	return once.ID{"orderId": p.OrderPublicID}
}).WithSubject(func(p params) (string, string) { return orders.SubjectType, fmt.Sprint(p.OrderID) })

// Route returns the route that requests a label for each order that is paid at or after since.
func Route(since time.Time) effects.Route {
	return effects.NewRoute(orders.TopicPaid, kind, since, func(paid orders.StateChange) params {
		return params{OrderID: paid.OrderID, OrderPublicID: paid.PublicID}
	})
}

// Register adds the handler that buys labels to client.
func Register(client *once.Client, store *orders.Store, carrierURL string) {
	c := carrier{url: carrierURL}
	kind.Handle(client, func(ctx context.Context, op *once.Op, p params) (label, error) {
		order, err := store.AwaitOrder(ctx, p.OrderID) // waits for an erasure in progress
		if err != nil {
			return label{}, err
		}
		return once.Call(ctx, op, once.Step[label]{
			Name:   "buy",
			Lookup: c.find,
			Send: func(ctx context.Context, call *once.CallInfo) (label, error) {
				// This check follows the lookup, because a restore may have erased a run that bought the label.
				if order.Address == nil {
					return label{}, once.Fail(errors.New("the order has no shipping address"))
				}
				return c.buy(ctx, call.Key, order)
			},
		})
	})
}

// carrier is a client of the carrier's API.
type carrier struct{ url string }

// buy also sends the idempotency key as the label's reference, which the carrier keeps after the key has expired.
func (c carrier) buy(ctx context.Context, key string, order orders.Order) (bought label, _ error) {
	body, err := json.Marshal(map[string]any{"reference": key, "name": order.Name, "address": order.Address})
	if err != nil {
		return label{}, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/labels", bytes.NewReader(body))
	if err != nil {
		return label{}, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", key)
	err = do(req, &bought)
	return bought, err
}

// find looks for a label that an earlier request has bought.
func (c carrier) find(ctx context.Context, call *once.CallInfo) (_ label, found bool, _ error) {
	query := url.Values{"reference": {call.Key}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.url+"/labels?"+query.Encode(), nil)
	if err != nil {
		return label{}, false, err
	}
	var matches []label
	if err := do(req, &matches); err != nil || len(matches) == 0 {
		return label{}, false, err
	}
	return matches[0], true, nil
}

// httpClient follows no redirect, which could turn a POST into a GET. The run's context limits each request.
var httpClient = http.Client{
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// do sends a request and decodes its response. Errors are stored, so they omit the body, which may quote the address.
func do(req *http.Request, result any) error {
	resp, err := httpClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()

	switch resp.StatusCode {
	case http.StatusOK, http.StatusCreated:
		return json.NewDecoder(resp.Body).Decode(result)
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusUnprocessableEntity:
		return once.MarkStuck(fmt.Errorf("the carrier refused the request with status %d", resp.StatusCode))
	}
	// A plain error leaves the outcome unknown, so the operation is retried.
	return fmt.Errorf("the carrier responded with status %d", resp.StatusCode)
}
