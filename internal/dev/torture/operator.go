package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
)

const (
	operatorEmail   = "operator@example.com"
	thinkTime       = 700 * time.Millisecond
	ordersPerRefund = 25 // for refunds from the CLI
)

var (
	// quietActions have no effect that a customer could see.
	quietActions = []string{"retry", "check_status", "release_lease", "recheck"}
	// rareActions change an order's outcome or contact its customer.
	rareActions      = []string{"abandon", "refund", "resend_receipt"}
	operationActions = slices.Concat(quietActions, rareActions, []string{"redeliver"})
	allActions       = slices.Concat(operationActions, []string{"republish", "return_payment", "CLI refund"})
)

func (r *run) operatorPassword() string { return "pass-" + r.env.APIKey }

func (r *run) createOperator(ctx context.Context) error {
	cmd := r.env.Command(ctx, "user", "add", operatorEmail,
		"--name", "Torture", "--role", "operator", "--password-file", "-")
	cmd.Stdin = strings.NewReader(r.operatorPassword() + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("creating the operator: %w\n%s", err, out)
	}
	return nil
}

// useDashboard performs random dashboard actions until ctx is done.
func (r *run) useDashboard(ctx context.Context) {
	for c := r.newClient(streamDashboard); sleep(ctx, thinkTime); {
		c.randomAction(ctx)
	}
}

// randomAction does nothing if the database is down or the chosen action is not available.
func (c *client) randomAction(ctx context.Context) {
	switch c.rnd.IntN(10) {
	case 0:
		ids, _ := c.queryStrings(ctx, `
			SELECT id::text
			FROM outbox_messages m
			WHERE dispatched_at IS NOT NULL
			ORDER BY m.id DESC
			LIMIT 300`)
		if len(ids) > 0 {
			c.submitAction(ctx, "/admin/outbox/"+pick(c.rnd, ids...)+"/actions/republish", "")
		}
	case 1:
		if links := c.orphanLinks(ctx); len(links) > 0 {
			c.submitAction(ctx, pick(c.rnd, links...), "")
		}
	default:
		// Usually prefer unfinished operations, especially expired leases, because those states are short-lived.
		// Otherwise look only at finished operations. When the workers fall behind, none of the newest operations is
		// finished, so an action such as a refund would never be offered.
		kind := pick(c.rnd, "charge", "refund", "receipt-email", "stripe-event", "webhook-delivery")
		preferUnfinished := c.rnd.IntN(3) > 0
		keys, _ := c.queryStrings(ctx, `
			WITH recent AS (
				SELECT op_key, state, due_at
				FROM operations
				WHERE kind = $1 AND ($2 OR state = 'done')
				ORDER BY created_at DESC
				LIMIT 300
			)
			SELECT op_key
			FROM recent
			ORDER BY state = 'done', NOT (state = 'running' AND due_at < clock_timestamp()),
				hashtextextended(op_key, $3)
			LIMIT 1`, kind, preferUnfinished, c.rnd.Int64())
		if len(keys) > 0 {
			c.actOnOperation(ctx, keys[0])
		}
	}
}

// adminPage fetches a dashboard page, signing in if necessary.
func (c *client) adminPage(ctx context.Context, page string) response {
	if resp := c.send(ctx, get(page)); resp.status != http.StatusUnauthorized {
		return resp
	}
	c.send(ctx, postForm("/admin/sign-in", url.Values{"email": {operatorEmail}, "password": {c.operatorPassword()}}))
	return c.send(ctx, get(page))
}

// orphanLinks returns the URLs of the forms that return orphaned payments.
func (c *client) orphanLinks(ctx context.Context) []string {
	var page response
	_ = retry(ctx, func(ctx context.Context) error { // an error page would look like an empty list
		if page = c.adminPage(ctx, "/admin/payments"); page.status != http.StatusOK {
			return fmt.Errorf("status %d", page.status)
		}
		return nil
	})
	return slices.Compact(page.attrs(`a[href$="/actions/return_payment"]`, "href"))
}

// actOnOperation performs one of the actions that the operation's page offers.
func (c *client) actOnOperation(ctx context.Context, key string) {
	page := "/admin/operations/" + key
	links := slices.DeleteFunc(c.adminPage(ctx, page).attrs(`a[href^="`+page+`/actions/"]`, "href"),
		func(link string) bool { return !slices.Contains(operationActions, path.Base(link)) })
	if len(links) == 0 {
		return
	}
	link := pick(c.rnd, links...)
	name := path.Base(link)
	if !slices.Contains(rareActions, name) || c.history.faults.all()[prefixOperator+name] == 0 || c.rnd.IntN(5) == 0 {
		c.submitAction(ctx, link, key)
	}
}

// submitAction fills in and submits the action form at link. key is the operation that it applies to, if any.
func (c *client) submitAction(ctx context.Context, link, key string) {
	name, fields := path.Base(link), c.adminPage(ctx, link).form(link)
	if !fields.Has("action_id") {
		return
	}
	c.setStatus(prefixOperator+"%s", name)
	fields.Set("reason", "torture")
	fields.Set("confirm", "yes")
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()

	var accepted bool
	switch name {
	case "refund":
		refund := c.newRefund(c.rnd)
		fields.Set("reason", refund.reason)
		fields.Set("amount", decimal(refund.amount))
		accepted = strings.HasPrefix(c.sendUntilFinal(ctx, postForm(link, fields)).location, "/admin/audit/")
		refund.accepted = accepted
	case "resend_receipt":
		recipient, _ := c.queryStrings(ctx, `
			SELECT email
			FROM orders
			WHERE id = (SELECT subject_id::bigint FROM operations WHERE op_key = $1)`, key)
		if len(recipient) > 0 {
			c.history.resends.add(recipient[0], 1)
			accepted = c.sendUntilFinal(ctx, postForm(link, fields)).redirected()
		}
	case "abandon":
		fields.Set("outcome", pick(c.rnd, "failed", "canceled"))
		c.history.abandons.add(key, 1)
		fallthrough
	default:
		accepted = c.click(ctx, link, fields)
	}
	if accepted {
		c.countAction(name)
	}
}

// click submits a form, half of the time as a double click, and reports whether it was accepted.
func (c *client) click(ctx context.Context, action string, fields url.Values) bool {
	return slices.ContainsFunc(c.sendOrDuplicate(ctx, postForm(action, fields), 2), response.redirected)
}

func (c *client) countAction(name string) {
	c.history.actions.Add(1)
	c.countFault(prefixOperator + name)
}

// refundFromCLI refunds part of random paid orders until ctx is done. Each command is retried until it succeeds,
// and often runs twice concurrently.
func (r *run) refundFromCLI(ctx context.Context) {
	rnd := r.rand(streamRefunds)
	for n := int64(0); sleep(ctx, thinkTime); {
		if n*ordersPerRefund >= r.history.confirmed.Load() {
			continue
		}
		order, _ := r.queryStrings(ctx, `
			SELECT id::text
			FROM orders o
			WHERE state = 'paid' AND (SELECT count(*) FROM refunds WHERE order_id = o.id) < 2
			ORDER BY hashint8extended(id, $1)
			LIMIT 1`, rnd.Int64())
		if len(order) == 0 {
			continue
		}

		n++
		refund := r.newRefund(rnd)
		command := func(ctx context.Context) error {
			return r.env.Command(ctx, "refund", order[0], "--amount", decimal(refund.amount),
				"--id", fmt.Sprintf("rfd_torture%dn%d", r.Seed, n), "--reason", refund.reason).Run()
		}
		results := make(chan error, 1+rnd.IntN(2))
		for range cap(results) {
			go func() { results <- retry(ctx, command) }()
		}
		for range cap(results) {
			refund.accepted = <-results == nil || refund.accepted
		}
		if refund.accepted {
			r.countFault(prefixOperator + "CLI refund")
		}
	}
}

func (r *run) newRefund(rnd *rand.Rand) *refundRequest {
	refund := &refundRequest{reason: fmt.Sprintf("torture %x", rnd.Uint64()), amount: 100 + rnd.Int64N(400)}
	r.history.refunds.add(refund)
	return refund
}

func decimal(cents int64) string { return fmt.Sprintf("%d.%02d", cents/100, cents%100) }
