package stripe

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once/oncestripe"
)

// Unlock lets a gateway that was created with Config.Locked send requests.
func (g *Gateway) Unlock() { g.locked.Store(false) }

// Locked reports whether the gateway is waiting for [Gateway.Unlock].
func (g *Gateway) Locked() bool { return g.locked.Load() }

// deniedAccount finds the account in the message of a 403 (https://github.com/stripe/stripe-node/issues/2246).
var deniedAccount = regexp.MustCompile(`\bacct_[A-Za-z0-9]+`)

// Account returns the ID of the API key's account. It works while the gateway is locked.
//
// A restricted key may not be allowed to read its account, but Stripe's refusal normally names it. If it does not,
// the ID is empty.
func (g *Gateway) Account(ctx context.Context) (id string, _ error) {
	var params sdk.Params
	_, err := g.unlocked.Send(ctx, "account", &params, func() (*sdk.APIResponse, error) {
		var account sdk.Account // the SDK's own method takes no context
		err := g.api.Accounts.B.Call(http.MethodGet, "/v1/account", g.api.Accounts.Key, &params, &account)
		if denied, ok := errors.AsType[*sdk.Error](err); ok && denied.HTTPStatusCode == http.StatusForbidden {
			id = deniedAccount.FindString(denied.Msg)
			return &sdk.APIResponse{StatusCode: http.StatusForbidden}, nil
		}
		id = account.ID
		return account.LastResponse, err
	})
	return id, err
}

// HasIntent reports whether a PaymentIntent is in the API key's account. It works while the gateway is locked.
func (g *Gateway) HasIntent(ctx context.Context, id string) (bool, error) {
	_, _, err := g.unlocked.RetrieveIntent(ctx, id)
	if oncestripe.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// CheckAccess returns an error unless the API key can list every type of object that the shop reads.
func (g *Gateway) CheckAccess(ctx context.Context) error {
	now := Range{Since: time.Now()}
	err := g.PaymentIntents(ctx, now, func(*sdk.PaymentIntent) error { return nil })
	if err != nil && oncestripe.AsError(err).Status != http.StatusForbidden {
		return err // not a missing permission, so the other requests would fail in the same way
	}
	events := &sdk.EventListParams{CreatedRange: now.params()}
	_, _, eventsErr := pager[*sdk.Event]{
		gateway: g, params: &events.ListParams,
		list: func() *sdk.Iter { return g.api.Events.List(events).Iter },
		id:   func(e *sdk.Event) string { return e.ID },
	}.page(ctx, "")
	return errors.Join(err,
		g.Refunds(ctx, now, func(*sdk.Refund) error { return nil }),
		g.Disputes(ctx, now, func(*sdk.Dispute) error { return nil }),
		eventsErr,
	)
}
