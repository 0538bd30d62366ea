package oncestripe_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"once/stripesim"
)

// since is a fixed time just after the rollout that added the routes. Choose your own.
var since = time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC)

// A session is paid by bank debit. Stripe sends three events for it, and it is fulfilled once.
func ExampleRouteTo() {
	ops, sim, stop := startExample()
	defer stop()
	payments, err := oncestripe.New(sim.Key, "example", &oncestripe.Config{URL: sim.URL})
	if err != nil {
		log.Fatal(err)
	}

	type order struct{ Session string }
	fulfill := once.NewKind[order, any]("fulfill", func(o order) once.ID { return once.ID{"session": o.Session} })
	fulfill.Handle(ops, func(_ context.Context, op *once.Op, o order) (any, error) {
		op.OnCommit(func(context.Context, pgx.Tx) error {
			fmt.Println("fulfilled", o.Session) // a service changes its own tables in this transaction
			return nil
		})
		return nil, nil
	})
	paidOrder := func(s stripe.CheckoutSession) (order, bool, error) {
		return order{s.ID}, s.PaymentStatus == "paid", nil
	}
	events, err := payments.ReceiveEvents(context.Background(), ops, oncestripe.RouteTo(fulfill, since, paidOrder,
		"checkout.session.completed", "checkout.session.async_payment_succeeded"))
	if err != nil {
		log.Fatal(err)
	}

	sim.Emit("checkout.session.completed", map[string]any{"id": "cs_1", "payment_status": "unpaid"})
	deliverAndRun(sim, events, ops)
	fmt.Println("the debit clears")
	for range 2 {
		sim.Emit("checkout.session.async_payment_succeeded", map[string]any{"id": "cs_1", "payment_status": "paid"})
		deliverAndRun(sim, events, ops)
	}
	// Output:
	// the debit clears
	// fulfilled cs_1
}

// A customer subscribes and cancels. Each event only names the customer, whose plan is then read from Stripe.
func ExampleSync() {
	ops, sim, stop := startExample()
	defer stop()
	payments, err := oncestripe.New(sim.Key, "example", &oncestripe.Config{URL: sim.URL})
	if err != nil {
		log.Fatal(err)
	}

	subscriber := func(sub stripe.Subscription) (string, error) { return sub.Customer.ID, nil }
	syncPlan := func(ctx context.Context, op *once.Op, customerID string) error {
		params := &stripe.SubscriptionListParams{Customer: &customerID, Status: new("active")}
		params.Context = ctx
		active := sim.API.Subscriptions.List(params) // your own SDK, of any version
		plan := "free"
		if active.Next() {
			plan = "pro"
		}
		if err := active.Err(); err != nil {
			return err
		}
		op.OnCommit(func(context.Context, pgx.Tx) error {
			fmt.Println(customerID, plan) // a service writes its copy in this transaction
			return nil
		})
		return nil
	}
	route := oncestripe.Sync("plan", since, subscriber, syncPlan,
		"customer.subscription.created", "customer.subscription.updated", "customer.subscription.deleted")
	events, err := payments.ReceiveEvents(context.Background(), ops, route)
	if err != nil {
		log.Fatal(err)
	}

	sim.Emit("customer.subscription.created", map[string]any{"id": "sub_1", "customer": "cus_1", "status": "active"})
	deliverAndRun(sim, events, ops)
	sim.Emit("customer.subscription.deleted", map[string]any{"id": "sub_1", "customer": "cus_1", "status": "canceled"})
	deliverAndRun(sim, events, ops)
	// Output:
	// cus_1 pro
	// cus_1 free
}

// deliverAndRun delivers the simulator's new events and runs their operations. A service serves the webhook over HTTP
// and runs ops.RunSweeper instead.
func deliverAndRun(sim *stripesim.Sim, events *oncestripe.Events, ops *once.Client) {
	webhook, err := events.Webhook(sim.WebhookSecret)
	if err != nil {
		log.Fatal(err)
	}
	if err := sim.DeliverWebhooks(webhook, "/"); err != nil {
		log.Fatal(err)
	}
	if _, err := ops.Sweep(context.Background()); err != nil {
		log.Fatal(err)
	}
}
