package actions

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/platform/redact"
	"shop/internal/receipts"
	"shop/internal/requests"
	"shop/templates/ui"
)

// Erasure is a request to remove a customer's name, email and address.
type Erasure struct {
	Email     string
	Actor     auth.Actor // must be an admin
	Reason    string
	Confirmed bool // the actor acknowledged that erasure is irreversible

	order      string // the number of the order that is the audit entry's subject; default the customer's first
	approvedBy string // the approver's name
}

// ErrNoCustomer means that no order has the email address, for example because it was already erased.
var ErrNoCustomer = conflict("No order has this email address. It may already have been erased.")

// DescribeErasure returns what [Erase] would do now, or ErrNoCustomer.
func DescribeErasure(ctx context.Context, pool *pgxpool.Pool, email string) (action Action, err error) {
	err = postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		c, err := lockCustomer(ctx, tx, email)
		action = c.describe()
		return err
	})
	return action, err
}

// RequestErasure erases the customer of an order, or submits that for dual approval. It uses r's ID, Actor, Reason and
// Confirmed. The caller must have reauthenticated the actor.
func (s *Service) RequestErasure(ctx context.Context, tx pgx.Tx, orderID int64, r Request) (Result, error) {
	if err := r.normalize(auth.Admin); err != nil {
		return Result{}, err
	}
	o, err := orders.Get(ctx, tx, orderID)
	if err != nil {
		return Result{}, err
	}
	if o.Erased() {
		return Result{}, ErrNoCustomer
	}
	if !s.DualApprovalEnabled() || r.approvedBy != "" {
		return Erase(ctx, tx, Erasure{
			Email: o.Email, Actor: r.Actor, Reason: r.Reason, Confirmed: r.Confirmed,
			order: o.SubjectID(), approvedBy: r.approvedBy,
		})
	}

	c, err := lockCustomer(ctx, tx, o.Email)
	if err != nil {
		return Result{}, err
	}
	if _, err := c.describe().validate(r); err != nil {
		return Result{}, err
	}
	return requestApproval(ctx, tx, Approval{
		ID: r.ID, Action: EraseCustomer, SubjectType: orders.SubjectType, SubjectID: o.SubjectID(), Reason: r.Reason,
	}, r.Actor)
}

// Erase removes a customer from their orders with all merchants and from every copy. Amounts and idempotency keys
// remain. It returns ErrNoCustomer, or another Conflict error that lists the customer's work in flight.
// It does not ask for approval, so the dashboard uses [Service.RequestErasure].
func Erase(ctx context.Context, tx pgx.Tx, r Erasure) (Result, error) {
	if err := r.Actor.Require(auth.Admin); err != nil {
		return Result{}, err
	}
	c, err := lockCustomer(ctx, tx, r.Email)
	if err != nil {
		return Result{}, err
	}
	if _, err := c.describe().validate(Request{Confirmed: r.Confirmed}); err != nil {
		return Result{}, err
	}

	after := audit.Fields{"orders": strings.Join(c.numbers, ", ")}
	if r.approvedBy != "" {
		after["approved_by"] = r.approvedBy
	}
	// Audit first, so that this entry's reason is redacted too.
	auditID, err := r.Actor.Audit(ctx, tx, audit.Entry{
		Action: string(EraseCustomer), Reason: r.Reason, After: after,
		SubjectType: orders.SubjectType, SubjectID: cmp.Or(r.order, c.numbers[0]),
	})
	if err != nil {
		return Result{}, err
	}
	return Result{AuditID: auditID}, c.erase(ctx, tx)
}

// customer is everything that belongs to one email address.
type customer struct {
	orders             []orders.Order
	email              string
	mistyped           []int64 // other people's orders that had the address until it was corrected
	ids                []int64 // of orders
	numbers, publicIDs []string
	unshipped          []string             // order numbers
	keys               map[int64][]once.Key // by order
	intents            map[int64][]string   // PaymentIntent IDs, by order
	inFlight           []string             // descriptions
}

// lockCustomer locks a customer's orders. New payment work needs that lock, and an email planned meanwhile waits for
// it before reading its recipient, so nothing that uses the customer's data can start unnoticed.
func lockCustomer(ctx context.Context, tx pgx.Tx, email string) (c customer, err error) {
	found, err := orders.LockByEmail(ctx, tx, email)
	if err != nil {
		return c, err
	}
	if len(found) == 0 {
		return c, ErrNoCustomer
	}

	c.email, c.keys, c.intents = orders.StoredEmail(email), map[int64][]once.Key{}, map[int64][]string{}
	var names []string // on the orders that still have the address
	for _, o := range found {
		if strings.EqualFold(o.Email, c.email) {
			names = append(names, strings.ToLower(o.Name))
		}
	}
	for _, o := range found {
		if names != nil && !slices.Contains(names, strings.ToLower(o.Name)) {
			c.mistyped = append(c.mistyped, o.ID)
			continue
		}
		c.orders = append(c.orders, o)
		c.ids, c.numbers = append(c.ids, o.ID), append(c.numbers, o.SubjectID())
		c.publicIDs = append(c.publicIDs, o.PublicID)
		if err := c.addWork(ctx, tx, o); err != nil {
			return c, err
		}
		if err := c.addDebts(ctx, tx, o); err != nil {
			return c, err
		}
	}
	c.unshipped, err = orders.Numbers(ctx, tx, orders.Filter{
		IDs: c.ids, State: orders.Paid, Condition: payments.Unshipped, Limit: len(found),
	})
	return c, err
}

var nameParts = regexp.MustCompile(`[\pL\pM]{2,}`)

// buyerOf returns what to remove from the text about one order. The details of the customer's other orders do not
// count: anyone can place one under the same email, with an address that quotes the text that they want gone.
func buyerOf(o orders.Order) redact.Person {
	details := append([]string{o.Name}, nameParts.FindAllString(o.Name, -1)...)
	if a := o.Address; a != nil {
		details = append(details, a.Line1, a.Line2, a.City, a.PostalCode)
	}
	return redact.NewPerson(append([]string{o.Email}, o.FormerEmails...), details...)
}

// syncTopics do not hold up an erasure. Stripe's events cause them at any time, and they use no personal data.
var syncTopics = []outbox.Topic{
	payments.TopicCheck, payments.TopicSyncIntent, payments.TopicSyncAuthorization, payments.TopicSyncDispute,
}

// addWork reads messages before operations, because the relay turns one into the other without the order's lock.
func (c *customer) addWork(ctx context.Context, tx pgx.Tx, o orders.Order) error {
	if o.State == orders.Authorized || o.State == orders.NeedsReview {
		c.inFlight = append(c.inFlight, fmt.Sprintf("order %d has the state %s", o.ID, o.State))
	}
	messages, err := outbox.NewQueries(tx).List(ctx, outbox.Filter{
		Status: outbox.StatusPending, SubjectType: orders.SubjectType, SubjectID: o.SubjectID(), Limit: 1000,
	})
	if err != nil {
		return err
	}
	for _, m := range messages {
		if !slices.Contains(syncTopics, m.Topic) {
			c.inFlight = append(c.inFlight, fmt.Sprintf("order %d has a pending %s message", o.ID, m.Topic))
		}
	}

	ops, err := opstore.NewQueries(tx).List(ctx,
		opstore.Filter{SubjectType: orders.SubjectType, SubjectIDs: []string{o.SubjectID()}})
	for _, op := range ops {
		c.keys[o.ID] = append(c.keys[o.ID], op.Key)
		if op.Kind == payments.ChargeKind && op.ProviderRef != "" {
			c.intents[o.ID] = append(c.intents[o.ID], op.ProviderRef)
		}
		if op.State != once.Done && !receipts.AwaitsRecipient(op) { // its next attempt cancels that email
			c.inFlight = append(c.inFlight, fmt.Sprintf("order %d has a %s %s operation", o.ID, op.State, op.Kind))
		}
	}
	return err
}

// addDebts adds the order's owed refunds and open orphans to c.inFlight, because after the erasure nobody would know
// whom to repay. It also adds the order's settled PaymentIntents to c.intents. Call it after addWork, because a refund
// that is in flight can become a debt.
func (c *customer) addDebts(ctx context.Context, tx pgx.Tx, o orders.Order) error {
	debts, err := payments.Debts(ctx, tx, payments.ExceptionFilter{OrderID: o.ID, Limit: maxPerOrder})
	if err != nil {
		return err
	}
	for _, d := range debts {
		c.inFlight = append(c.inFlight, fmt.Sprintf("order %d is owed a refund of %s", o.ID, d.Amount))
	}
	orphans, err := payments.OrphanPayments(ctx, tx, payments.ExceptionFilter{OrderID: o.ID, Limit: maxPerOrder})
	if err != nil {
		return err
	}
	for _, orphan := range orphans {
		c.inFlight = append(c.inFlight, fmt.Sprintf("order %d has the orphan payment %s", o.ID, orphan.Intent))
	}
	settlements, err := payments.Settlements(ctx, tx, payments.ListFilter{OrderID: o.ID, Limit: maxPerOrder})
	for _, s := range settlements {
		c.intents[o.ID] = append(c.intents[o.ID], s.PaymentIntent)
	}
	return err
}

func (c *customer) describe() Action {
	a := Action{Name: EraseCustomer, Irreversible: true}
	a.Description = fmt.Sprintf("Removes the customer's name, email and address from %s (%s). "+
		"Amounts are kept, unpaid orders expire, and no more emails are sent.",
		ui.CountOf(len(c.ids), "order", "orders"), strings.Join(c.numbers, ", "))
	if len(c.unshipped) > 0 {
		a.Warning = "These orders are paid but not shipped, and can no longer ship afterward: " +
			strings.Join(c.unshipped, ", ") + "."
	}
	if c.inFlight != nil {
		a.Unavailable = "The customer has work in flight: " + strings.Join(c.inFlight, "; ") + "."
	}
	return a
}

func (c *customer) erase(ctx context.Context, tx pgx.Tx) error {
	if err := receipts.Erase(ctx, tx, c.ids); err != nil {
		return err
	}
	for _, o := range c.orders {
		if err := c.redactOrder(ctx, tx, o); err != nil {
			return err
		}
	}
	for _, id := range c.mistyped {
		err := audit.Redact(ctx, tx, redact.NewPerson([]string{c.email}), orders.SubjectType, fmt.Sprint(id))
		if err != nil {
			return err
		}
		if err := receipts.ForgetRecipient(ctx, tx, id, c.email); err != nil {
			return err
		}
		if err := orders.ForgetEmail(ctx, tx, id, c.email); err != nil {
			return err
		}
	}
	err := requests.Erase(ctx, tx, c.publicIDs, func(orderID, body string) (string, error) {
		return redactResponse(ctx, tx, buyerOf(c.orders[slices.Index(c.publicIDs, orderID)]), body)
	})
	if err != nil {
		return err
	}
	return orders.EraseBuyer(ctx, tx, c.ids)
}

// redactOrder removes the buyer from the free text of the records that refer to o.
func (c *customer) redactOrder(ctx context.Context, tx pgx.Tx, o orders.Order) error {
	buyer := buyerOf(o)
	if err := payments.Erase(ctx, tx, buyer, o.ID); err != nil {
		return err
	}
	mentions := onceadmin.RewriteParams{Pattern: buyer.Pattern(), Replacement: "[erased]"}
	for _, key := range c.keys[o.ID] {
		if err := onceadmin.NewCommands(tx).Rewrite(ctx, key, mentions); err != nil {
			return err
		}
	}
	for _, intent := range c.intents[o.ID] { // the subject of actions while the order was lost in a restore
		if err := redactActions(ctx, tx, buyer, payments.SubjectPaymentIntent, intent); err != nil {
			return err
		}
	}
	return redactActions(ctx, tx, buyer, orders.SubjectType, o.SubjectID())
}

// redactActions removes the buyer from the approval requests and audit entries about a subject.
func redactActions(ctx context.Context, tx pgx.Tx, buyer redact.Person, subjectType, subjectID string) error {
	err := buyer.Update(ctx, tx, []any{subjectType, subjectID}, redact.Table{
		Name: "approval_requests", Columns: []string{"reason", "decision"},
		Where: `subject_type = $1 AND subject_id = $2`,
	})
	if err != nil {
		return err
	}
	return audit.Redact(ctx, tx, buyer, subjectType, subjectID)
}

// redactResponse changes a stored API response about one of buyer's orders to match the erased records.
func redactResponse(ctx context.Context, tx pgx.Tx, buyer redact.Person, body string) (_ string, err error) {
	var object map[string]any // numbers in the API are below 2^53, so they stay exact
	if err := json.Unmarshal([]byte(body), &object); err != nil {
		return "", fmt.Errorf("decoding a stored response: %w", err)
	}
	if _, isOrder := object["email"]; isOrder {
		object["email"], object["name"] = "", ""
	}
	delete(object, "shipping_address")
	if reason, ok := object["reason"].(string); ok {
		if object["reason"], err = buyer.Text(ctx, tx, reason); err != nil {
			return "", err
		}
	}
	encoded, err := json.Marshal(object)
	return string(encoded), err
}
