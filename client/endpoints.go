package client

import (
	"context"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

type list[T any] struct {
	Data []T    `json:"data"`
	Next string `json:"next"`
}

// Products returns all active products.
func (c *Client) Products(ctx context.Context) ([]Product, error) {
	var l list[Product]
	_, err := c.do(ctx, http.MethodGet, "/products", nil, &l, nil)
	return l.Data, err
}

// PlaceOrder creates an order. Payment is asynchronous; use Wait or Poll for the result.
func (c *Client) PlaceOrder(ctx context.Context, r OrderRequest, o ...CallOption) (order Order, meta Meta, err error) {
	meta, err = c.do(ctx, http.MethodPost, "/orders", r, &order, o)
	return order, meta, err
}

// Order returns an order by ID.
func (c *Client) Order(ctx context.Context, id string, o ...CallOption) (order Order, err error) {
	_, err = c.do(ctx, http.MethodGet, "/orders/"+url.PathEscape(id), nil, &order, o)
	return order, err
}

// Orders iterates over all orders, newest first. It stops after the first error.
func (c *Client) Orders(ctx context.Context) iter.Seq2[Order, error] {
	return pages[Order](ctx, c, "/orders?limit=100")
}

// Ship captures an authorized payment and marks the order shipped. Calling it again returns the same shipment.
func (c *Client) Ship(ctx context.Context, order string, t Tracking, o ...CallOption) (s Shipment, m Meta, err error) {
	m, err = c.do(ctx, http.MethodPost, "/orders/"+url.PathEscape(order)+"/shipments", t, &s, o)
	return s, m, err
}

// Charges returns an order's charges, oldest first.
func (c *Client) Charges(ctx context.Context, order string) ([]Charge, error) {
	var l list[Charge]
	_, err := c.do(ctx, http.MethodGet, "/orders/"+url.PathEscape(order)+"/charges", nil, &l, nil)
	return l.Data, err
}

// Charge creates an additional charge or, with purpose "balance", retries a declined order with another card. It
// returns ErrUndecided while the previous attempt has no outcome.
func (c *Client) Charge(
	ctx context.Context, order string, r ChargeRequest, o ...CallOption,
) (charge Charge, meta Meta, err error) {
	if r.All == (r.Amount != 0) || r.Amount < 0 {
		return charge, meta, errAmount
	}
	meta, err = c.do(ctx, http.MethodPost, "/orders/"+url.PathEscape(order)+"/charges", r, &charge, o)
	return charge, meta, err
}

// Capture captures an authorized charge.
func (c *Client) Capture(
	ctx context.Context, charge string, r AdjustmentRequest, o ...CallOption,
) (Adjustment, Meta, error) {
	return c.adjust(ctx, charge, "captures", r, o)
}

// Void cancels an authorized charge.
func (c *Client) Void(ctx context.Context, charge, reason string, o ...CallOption) (Adjustment, Meta, error) {
	return c.adjust(ctx, charge, "voids", AdjustmentRequest{All: true, Reason: reason}, o)
}

// Refund refunds a captured charge.
func (c *Client) Refund(
	ctx context.Context, charge string, r AdjustmentRequest, o ...CallOption,
) (Adjustment, Meta, error) {
	return c.adjust(ctx, charge, "refunds", r, o)
}

var errAmount = errors.New("set either a positive Amount or All")

func (c *Client) adjust(
	ctx context.Context, charge, resource string, r AdjustmentRequest, o []CallOption,
) (a Adjustment, meta Meta, err error) {
	if r.All == (r.Amount != 0) || r.Amount < 0 {
		return a, meta, errAmount
	}
	meta, err = c.do(ctx, http.MethodPost, "/charges/"+url.PathEscape(charge)+"/"+resource, r, &a, o)
	return a, meta, err
}

// Events returns up to limit events, oldest first. after is the ID of the last event read, or empty.
func (c *Client) Events(ctx context.Context, after string, limit int) ([]Event, error) {
	query := url.Values{"limit": {strconv.Itoa(limit)}}
	if after != "" {
		query.Set("after", after)
	}
	var l list[Event]
	_, err := c.do(ctx, http.MethodGet, "/events?"+query.Encode(), nil, &l, nil)
	return l.Data, err
}

// pages iterates over a paginated list.
func pages[T any](ctx context.Context, c *Client, path string) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for path != "" {
			var l list[T]
			if _, err := c.do(ctx, http.MethodGet, path, nil, &l, nil); err != nil {
				var zero T
				yield(zero, err)
				return
			}
			for _, item := range l.Data {
				if !yield(item, nil) {
					return
				}
			}
			path = l.Next
		}
	}
}

// FindCharge returns a charge by ID.
func (c *Client) FindCharge(ctx context.Context, id string, o ...CallOption) (charge Charge, err error) {
	_, err = c.do(ctx, http.MethodGet, "/charges/"+url.PathEscape(id), nil, &charge, o)
	return charge, err
}

// FindRefund returns a refund by ID.
func (c *Client) FindRefund(ctx context.Context, id string, o ...CallOption) (a Adjustment, err error) {
	_, err = c.do(ctx, http.MethodGet, "/refunds/"+url.PathEscape(id), nil, &a, o)
	return a, err
}

// FindCapture returns a capture or void by ID.
func (c *Client) FindCapture(ctx context.Context, id string, o ...CallOption) (a Adjustment, err error) {
	_, err = c.do(ctx, http.MethodGet, "/captures/"+url.PathEscape(id), nil, &a, o)
	return a, err
}

// FindOperation returns an operation by key, or by the URL in an Operation field.
func (c *Client) FindOperation(ctx context.Context, keyOrURL string, o ...CallOption) (op Operation, err error) {
	key := keyOrURL[strings.LastIndex(keyOrURL, "/")+1:]
	_, err = c.do(ctx, http.MethodGet, "/operations/"+url.PathEscape(key), nil, &op, o)
	return op, err
}
