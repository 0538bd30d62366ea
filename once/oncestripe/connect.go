package oncestripe

import (
	"fmt"
	"regexp"
)

// Connected returns a Client for direct charges on a connected account, such as "acct_1". It sends the Stripe-Account
// header with every request, and searches only that account (https://docs.stripe.com/connect/direct-charges).
//
// Stripe keeps objects and idempotency keys per account, so use the same account for every attempt at a payment, and to
// capture, void or refund it. Take the account's ID from the operation's parameters. If the ID is empty or malformed,
// operations are stuck as once.ReasonInvalidParams.
//
// A destination charge belongs to the platform's own account, so it needs only Payment.CreateParams.
func (c *Client) Connected(account string) *Client {
	if cached, ok := c.connected.Load(account); ok {
		return cached.(*Client)
	}
	client := &Client{
		requests: c.requests, config: c.config, platformScope: c.platformScope, connected: c.connected,
		scope: c.platformScope + "/" + account, scanning: make(chan struct{}, 1),
	}
	client.requests.account = &account
	cached, _ := c.connected.LoadOrStore(account, client) // an account's charges share one scan
	return cached.(*Client)
}

var accountID = regexp.MustCompile(`^acct_\w+$`)

// checkAccount keeps a missing account ID from charging on the platform's own account.
func (r Requests) checkAccount() error {
	if id := r.account; id != nil && !accountID.MatchString(*id) {
		return invalidParams(fmt.Sprintf("%q is not the ID of a connected account, such as acct_1", *id))
	}
	return nil
}
