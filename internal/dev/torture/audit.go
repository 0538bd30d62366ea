package torture

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/payments/stripe"
	"shop/internal/receipts"
	"shop/internal/verify"
)

// auditor counts duplicated and lost effects. It starts from the clients' history and the simulators' own records,
// so it also finds defects that leave the shop consistent with itself.
type auditor struct {
	*run
	report *Report

	orders        []order
	abandoned     []string           // operation keys
	balances      map[string]balance // by order public ID; "" holds the orphaned payments
	stripeRefunds map[string][]int64 // amounts by operation key
}

const selectOrders = `SELECT id, public_id, email, total, state FROM orders`

type order struct {
	ID              int64
	PublicID, Email string
	Total           int64
	State           string
}

// balance is what Stripe's ledger shows for one order, in minor units.
type balance struct {
	charges                        int
	captured, refunded, authorized int64
}

// audit always returns a report. With an error, the report is partial and has not passed.
func (r *run) audit(ctx context.Context) (_ *Report, err error) {
	r.setStatus("auditing")
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	kills := slices.DeleteFunc(r.kills(), r.isIsolatedKill)
	report := &Report{
		Seed: r.Seed, Clients: r.Clients, Lease: r.Lease.Seconds(), Dir: r.Dir, Machine: describeMachine(),
		Finished: time.Now().UTC().Truncate(time.Second), Actions: int(r.history.actions.Load()),
		Requests: Requests{Retried: r.history.retries.Load(), Duplicated: r.history.duplicates.Load()},
		Kills:    len(kills), KillsByTenth: killsByTenth(kills, r.history.orderStarts.all()),
		Problems: r.history.problems.all(),
	}
	report.IsolatedKills = len(r.kills()) - report.Kills

	a := &auditor{run: r, report: report, balances: map[string]balance{}, stripeRefunds: map[string][]int64{}}
	for _, step := range []func(context.Context) error{
		a.load, a.checkOrders, a.checkRefunds, a.checkOrphans, a.checkReceipts, a.checkUnfinished,
		a.checkMerchantEvents, a.checkStripeEvents, a.checkTakeovers, a.checkShipments, a.checkStock,
		a.checkInvariants, a.countFaults,
	} {
		if err = step(ctx); err != nil {
			report.problem("the audit did not complete: %v", err)
			break
		}
	}
	report.conclude(r.Config)
	return report, err
}

// fail increments one of the report's counts and describes the defect.
func (a *auditor) fail(count *int, format string, args ...any) {
	*count++
	a.report.problem(format, args...)
}

func (a *auditor) load(ctx context.Context) (err error) {
	rows, _ := a.pool.Query(ctx, selectOrders)
	if a.orders, err = pgx.CollectRows(rows, pgx.RowToStructByPos[order]); err != nil {
		return fmt.Errorf("reading orders: %w", err)
	}
	if a.abandoned, err = a.abandonedOperations(ctx); err != nil {
		return fmt.Errorf("reading abandoned operations: %w", err)
	}

	var ledger struct {
		Accounts []struct{ Charges, Refunds []stripeObject }
	}
	if err := a.callStripe(ctx, get("/_sim/ledger"), &ledger); err != nil {
		return fmt.Errorf("reading Stripe's ledger: %w", err)
	}
	for _, account := range ledger.Accounts {
		for _, charge := range account.Charges {
			b := a.balances[charge.Metadata[stripe.MetadataOrder]]
			b.charges, b.captured, b.refunded = b.charges+1, b.captured+charge.Amount, b.refunded+charge.Refunded
			a.balances[charge.Metadata[stripe.MetadataOrder]] = b
		}
		for _, refund := range account.Refunds {
			key := refund.Metadata[stripe.MetadataOperation]
			a.stripeRefunds[key] = append(a.stripeRefunds[key], refund.Amount)
		}
	}

	intents, err := a.listStripe(ctx, "/v1/payment_intents")
	for _, pi := range intents {
		if pi.Status == "requires_capture" {
			b := a.balances[pi.Metadata[stripe.MetadataOrder]]
			b.authorized += pi.Capturable
			a.balances[pi.Metadata[stripe.MetadataOrder]] = b
		}
	}
	return err
}

// checkOrders requires exactly one order per purchase, and no charge without an order.
func (a *auditor) checkOrders(context.Context) error {
	counts := &a.report.Orders
	byEmail, unmatched := map[string][]order{}, maps.Clone(a.balances)
	delete(unmatched, "")
	for _, o := range a.orders {
		byEmail[o.Email] = append(byEmail[o.Email], o)
		delete(unmatched, o.PublicID)
	}
	for id, b := range unmatched {
		a.report.Charges.Duplicate += b.charges
		a.report.problem("order %s does not exist, but has %d captured and %d authorized", id, b.captured, b.authorized)
	}

	challenges := 0
	for _, p := range a.history.purchases.all() {
		counts.Placed++
		if p.soldOut && p.orderID == "" && len(byEmail[p.email]) == 0 {
			counts.OutOfStock++
			continue
		}
		if p.soldOut {
			a.report.problem("purchase %d was refused as out of stock, but has an order", p.number)
		}
		if p.orderID == "" {
			counts.Unconfirmed++
		} else if p.challenge != "" {
			challenges++
		}
		switch found := byEmail[p.email]; {
		case len(found) > 1:
			a.fail(&counts.Duplicate, "purchase %d created %d orders", p.number, len(found))
		case len(found) == 0 || p.orderID != "" && p.orderID != found[0].PublicID:
			a.fail(&counts.Lost, "purchase %d: order %q does not exist", p.number, p.orderID)
		default:
			a.checkOrder(p, found[0])
		}
		delete(byEmail, p.email)
	}
	for address := range byEmail {
		a.report.problem("no client requested the order for %s", address)
	}
	if challenges >= 20 && a.history.authentications.Load() == 0 {
		a.report.problem("none of %d shoppers reached the 3D Secure challenge", challenges)
	}
	return nil
}

func (a *auditor) checkOrder(p *purchase, o order) {
	counts, b := &a.report.Orders, a.balances[o.PublicID]
	a.report.Charges.Made += b.charges
	switch o.State {
	case statePaid:
		counts.Paid++
	case stateFailed:
		counts.Declined++
	}
	if p.manualCapture {
		counts.ManualCapture++
	}

	for range b.charges - 1 {
		a.fail(&a.report.Charges.Duplicate, "order %d was charged %d times", o.ID, b.charges)
	}
	if o.Total != p.total() || b.charges == 1 && b.captured != p.total() {
		a.fail(&counts.WrongAmount, "order %d totals %d and was charged %d, expected %d",
			o.ID, o.Total, b.captured, p.total())
	}
	if !slices.Contains(p.allowed, o.State) || (o.State == statePaid) != (b.charges > 0) {
		a.fail(&counts.Lost, "order %d (%s) is %s with %d charges, expected %v",
			o.ID, p.card, o.State, b.charges, p.allowed)
	}
	if o.State == stateAuthorized && b.authorized != p.total() || o.State != stateAuthorized && b.authorized > 0 {
		a.fail(&counts.WrongAuthorization, "order %d is %s, but %d is authorized", o.ID, o.State, b.authorized)
	}
}

// checkRefunds requires exactly one refund per accepted request, and no refund without a request.
func (a *auditor) checkRefunds(ctx context.Context) error {
	counts := &a.report.Refunds
	for key, amounts := range a.stripeRefunds {
		counts.Made += len(amounts)
		for range len(amounts) - 1 {
			a.fail(&counts.Duplicate, "operation %s created %d refunds", key, len(amounts))
		}
	}

	type refund struct{ ID, Key, State, Reason string }
	rows, _ := a.pool.Query(ctx, `SELECT public_id, coalesce(op_key, ''), state, reason FROM refunds`)
	stored, err := pgx.CollectRows(rows, pgx.RowToStructByPos[refund])
	if err != nil {
		return fmt.Errorf("reading refunds: %w", err)
	}
	byReason := map[string]refund{}
	for _, f := range stored {
		if other, ok := byReason[f.Reason]; ok {
			a.fail(&counts.Duplicate, "one request created refunds %s and %s", other.ID, f.ID)
		}
		byReason[f.Reason] = f
	}

	for _, request := range a.history.refunds.all() {
		f, exists := byReason[request.reason]
		delete(byReason, request.reason)
		if !exists && !request.accepted {
			continue
		}
		counts.Requested++
		state, amounts := "succeeded", []int64{request.amount}
		if slices.Contains(a.abandoned, f.Key) {
			state, amounts = "failed", nil
		}
		if f.State != state || !slices.Equal(a.stripeRefunds[f.Key], amounts) {
			a.fail(&counts.Wrong, "refund %q is %q and Stripe refunded %v, expected %s and %v",
				request.reason, f.State, a.stripeRefunds[f.Key], state, amounts)
		}
	}
	for _, f := range byReason {
		a.fail(&counts.Wrong, "refund %s was never requested", f.ID)
	}
	return nil
}

func (a *auditor) checkOrphans(ctx context.Context) error {
	b := a.balances[""]
	a.report.Orphans = Orphans{Payments: b.charges, Unreturned: b.captured - b.refunded + b.authorized}
	open, err := a.queryStrings(ctx,
		`SELECT provider_ref FROM unclaimed_intents WHERE note IS NOT NULL AND finalized_at IS NULL`)
	if a.report.Orphans.Unreturned != 0 || len(open) > 0 {
		a.report.problem("orphaned payments of %d were not returned; open: %v", a.report.Orphans.Unreturned, open)
	}
	return err
}

// requiredEmails lists email templates by order state.
var requiredEmails = map[string][]string{
	statePaid: {"paid"}, "authorized": {"authorized"}, "canceled": {"authorized", "canceled"},
}

// checkReceipts requires one receipt per paid order, plus at most one per resend request, a confirmation per
// authorized or canceled order, and a cancellation per canceled order. Over SMTP, each attempt with an unknown outcome
// may deliver one more copy with the same Message-ID.
func (a *auditor) checkReceipts(ctx context.Context) error {
	type operation struct {
		Key, Template, Recipient, Outcome string
		UnknownAttempts                   int
	}
	inbox, inboxErr := a.listInbox(ctx)
	rows, _ := a.pool.Query(ctx, `
		SELECT op_key, identity ->> 'template', o.email, coalesce(outcome, ''),
			expirations + (SELECT count(*) FROM operation_events WHERE op_key = op.op_key AND detail ? 'lost')
		FROM operations op
		JOIN orders o ON o.id::text = subject_id
		WHERE kind = $1`, receipts.Kind)
	ops, err := pgx.CollectRows(rows, pgx.RowToStructByPos[operation])
	if err := errors.Join(inboxErr, err); err != nil {
		return fmt.Errorf("reading emails: %w", err)
	}

	type delivery struct{ key, recipient string }
	copies := map[delivery]int{}
	for _, m := range inbox {
		key, _, _ := strings.Cut(cmp.Or(m.EntityRef, m.MessageID), "@")
		copies[delivery{key, strings.Join(m.To, ",")}]++
	}

	counts, resends := &a.report.Emails, a.history.resends.all()
	received := map[string]int{} // by recipient
	type email struct{ template, recipient string }
	settled := map[email]bool{} // delivered, bounced or abandoned
	for _, op := range ops {
		n := copies[delivery{op.Key, op.Recipient}]
		delete(copies, delivery{op.Key, op.Recipient})
		counts.add(n)
		if op.Template == "paid" {
			a.report.Receipts.add(n)
		}
		if n > 1+op.UnknownAttempts || n > 1 && a.Resend {
			a.fail(&counts.Duplicate, "email %s was delivered %d times, after %d attempts with an unknown outcome",
				op.Key, n, op.UnknownAttempts)
		}
		if n > 0 && (op.Template == "paid" || op.Template == "resend") {
			received[op.Recipient]++
		}
		bounced := op.Outcome == "failed" && strings.HasPrefix(op.Recipient, undeliverablePrefix)
		if n > 0 || bounced || slices.Contains(a.abandoned, op.Key) {
			settled[email{op.Template, op.Recipient}] = true
		}
	}
	for d := range copies {
		a.fail(&counts.Duplicate, "email %s to %s belongs to no operation", d.key, d.recipient)
	}

	for _, o := range a.orders {
		n := received[o.Email]
		for range n - 1 - resends[o.Email] {
			a.fail(&counts.Duplicate, "order %d got %d receipts after %d resend requests", o.ID, n, resends[o.Email])
		}
		for _, template := range requiredEmails[o.State] {
			if !settled[email{template, o.Email}] {
				a.fail(&counts.Missing, "order %d is %s but got no %q email", o.ID, o.State, template)
			}
		}
	}
	return nil
}

func (a *auditor) checkUnfinished(ctx context.Context) error {
	rows, _ := a.pool.Query(ctx, `
		SELECT state, format('%s %s is %s: %s', kind, op_key, state, concat_ws(': ', reason, error))
		FROM (`+unfinished+`) op`)
	var state, description string
	_, err := pgx.ForEachRow(rows, []any{&state, &description}, func() error {
		count := &a.report.Unfinished
		if state == "stuck" {
			count = &a.report.Stuck
		}
		a.fail(count, "%s", description)
		return nil
	})
	return err
}

// checkInvariants runs shop verify. The shop is idle, so a pending finding is also a defect.
func (a *auditor) checkInvariants(ctx context.Context) error {
	cmd := a.env.Command(ctx, "verify", "--json", "--inbox-url", a.env.MailSim.URL())
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, runErr := cmd.Output() // also fails on a violation
	var verified verify.Report
	if err := json.Unmarshal(out, &verified); err != nil {
		return fmt.Errorf("running shop verify: %w\n%s", cmp.Or(runErr, err), &stderr)
	}

	a.report.Invariants = verified.Results
	if len(verified.Results) != len(verify.Invariants()) {
		return fmt.Errorf("shop verify checked only %d invariants", len(verified.Results))
	}
	for _, result := range verified.Results {
		for _, v := range slices.Concat(result.Violations, result.PendingItems) {
			a.report.problem("%s: %s: %s", result.Title, v.Subject, v.Detail)
		}
	}
	return nil
}
