package client

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"
)

// Pollable is an object that completes asynchronously: an Order, Charge, Adjustment, Shipment or Operation.
type Pollable interface {
	// Done reports whether automatic processing has ended.
	Done() bool
	pollState() (self string, action *Action)
}

// Done reports whether the order's payment has an outcome.
func (o Order) Done() bool { return o.State != "placed" }

func (o Order) pollState() (string, *Action) { return o.Self, o.Action }

// Done reports whether the charge has an outcome or is stuck.
func (c Charge) Done() bool { return c.State != "requested" }

func (c Charge) pollState() (string, *Action) { return c.Self, c.Action }

// Done reports whether the adjustment succeeded or failed.
func (a Adjustment) Done() bool { return a.State != "requested" }

func (a Adjustment) pollState() (string, *Action) { return a.Self, nil }

// Done reports whether the order shipped or failed to.
func (s Shipment) Done() bool { return s.State != "requested" }

func (s Shipment) pollState() (string, *Action) { return s.Self, nil }

// Done reports whether the operation is done or stuck.
func (o Operation) Done() bool { return o.State == "done" || o.State == "stuck" }

func (o Operation) pollState() (string, *Action) { return o.Self, nil }

// Poll waits until object is done or has a new Action, and returns its current state. For an Action, redirect the
// customer to its URL and call Poll again. Only object.Self is required, so polling can resume after a restart.
func Poll[T Pollable](ctx context.Context, c *Client, object T) (T, error) {
	self, action := object.pollState()
	if !strings.HasPrefix(self, "/api/") {
		return object, errors.New("invalid Self: want a path such as /api/v1/orders/ord_…")
	}
	actionSeen, etag := action != nil, ""
	for {
		var current T
		// The ETag makes the server keep waiting if we have already seen the action.
		options := []CallOption{Wait(30 * time.Second), ifNoneMatch(etag)}
		meta, err := c.do(ctx, http.MethodGet, self, nil, &current, options)
		if err != nil {
			return object, err
		}
		if !meta.notModified {
			object, etag = current, meta.etag
			_, action := current.pollState()
			if current.Done() || action != nil && !actionSeen {
				return object, nil
			}
			actionSeen = action != nil
		}
		// An overloaded server responds immediately, so avoid a busy loop.
		if err := sleep(ctx, c.initialDelay); err != nil {
			return object, err
		}
	}
}

func ifNoneMatch(etag string) CallOption { return func(c *request) { c.etag = etag } }
