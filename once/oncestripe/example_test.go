package oncestripe_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"slices"
	"sync"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/testdb"
	"once/oncemigrate"
	"once/oncestripe"
	"once/stripesim"
)

// Attempt is one card for an invoice.
type Attempt struct {
	Invoice, Card string
	Due           time.Time
}

var charge = once.NewKind[Attempt, string]("charge", func(a Attempt) once.ID {
	return once.ID{"invoice": a.Invoice, "card": a.Card}
})

// The first card is declined, and the second pays the invoice.
func ExampleClient_Charge() {
	ctx := context.Background()
	ops, sim, stop := startExample()
	defer stop()
	payments, err := oncestripe.New(sim.Key, "example", &oncestripe.Config{URL: sim.URL})
	if err != nil {
		log.Fatal(err)
	}
	charge.Handle(ops, func(ctx context.Context, op *once.Op, a Attempt) (string, error) {
		paid, err := payments.Charge(ctx, op, oncestripe.Payment{
			ID: a.Invoice, Since: a.Due, Amount: 1800, Currency: "usd", PaymentMethod: a.Card, OffSession: true,
		})
		if err != nil {
			return "", err
		}
		return paid.ID, nil
	})

	due := time.Now()
	for _, card := range []string{"pm_card_visa_chargeDeclined", "pm_card_visa"} {
		key, err := charge.Enqueue(ctx, ops, Attempt{Invoice: "inv_1", Card: card, Due: due}, nil)
		if err != nil {
			log.Fatal(err)
		}
		op, err := ops.Run(ctx, key, nil) // a service runs ops.RunSweeper instead
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(op.Outcome)
	}
	// Output:
	// declined
	// succeeded
}

// A marketplace makes a destination charge, for which the customer has to pass 3D Secure.
func ExampleClient_NextAction() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	ops, sim, stop := startExample()
	defer stop()
	payments, err := oncestripe.New(sim.Key, "example", &oncestripe.Config{URL: sim.URL})
	if err != nil {
		log.Fatal(err)
	}
	charge.Handle(ops, func(ctx context.Context, op *once.Op, a Attempt) (string, error) {
		paid, err := payments.Charge(ctx, op, oncestripe.Payment{
			ID: a.Invoice, Since: a.Due, Amount: 1800, Currency: "usd",
			CreateParams:  oncestripe.Params{"transfer_data[destination]": "acct_1", "application_fee_amount": "180"},
			PaymentMethod: a.Card, ReturnURL: "https://example.com/return",
		})
		return paid.Status, err
	})
	events, err := payments.ReceiveEvents(ctx, ops)
	if err != nil {
		log.Fatal(err)
	}
	webhook, err := events.Webhook(sim.WebhookSecret)
	if err != nil {
		log.Fatal(err)
	}
	var sweeper sync.WaitGroup
	sweeper.Go(func() { ops.RunSweeper(ctx) })
	defer sweeper.Wait()
	defer cancel()

	attempt := Attempt{Invoice: "inv_1", Card: "pm_card_threeDSecure2Required", Due: time.Now()}
	key, err := charge.Enqueue(ctx, ops, attempt, nil)
	if err != nil {
		log.Fatal(err)
	}
	action, err := payments.NextAction(ctx, ops, key)
	if err != nil {
		log.Fatal(err)
	}
	sim.Approve(action.RedirectURL) // a service redirects the customer there

	// Stripe's event wakes the charge, even if the customer never returns.
	if err := sim.DeliverWebhooks(webhook, "/"); err != nil {
		log.Fatal(err)
	}
	fmt.Println(charge.Wait(ctx, ops, key))
	fmt.Println(sim.Charges()[0].Destination, sim.Charges()[0].Fee)
	// Output:
	// succeeded <nil>
	// acct_1 180
}

// A direct charge belongs to the connected account. The handler reads a field from Stripe's JSON.
func ExampleClient_Connected() {
	ctx := context.Background()
	ops, sim, stop := startExample()
	defer stop()
	payments, err := oncestripe.New(sim.Key, "example", &oncestripe.Config{URL: sim.URL})
	if err != nil {
		log.Fatal(err)
	}
	charge.Handle(ops, func(ctx context.Context, op *once.Op, a Attempt) (string, error) {
		paid, err := payments.Connected("acct_1").Charge(ctx, op, oncestripe.Payment{
			ID: a.Invoice, Since: a.Due, Amount: 1800, Currency: "usd", PaymentMethod: a.Card,
			ConfirmParams: oncestripe.Params{"receipt_email": "ada@example.com"},
		})
		if err != nil {
			return "", err
		}
		var intent struct { // or your stripe-go's PaymentIntent
			ReceiptEmail string `json:"receipt_email"`
		}
		err = json.Unmarshal(paid.JSON, &intent)
		return intent.ReceiptEmail, err
	})

	key, err := charge.Enqueue(ctx, ops, Attempt{Invoice: "inv_1", Card: "pm_card_visa", Due: time.Now()}, nil)
	if err != nil {
		log.Fatal(err)
	}
	if _, err := ops.Sweep(ctx); err != nil { // a service runs ops.RunSweeper instead
		log.Fatal(err)
	}
	fmt.Println(charge.Wait(ctx, ops, key))
	fmt.Println(sim.Charges()[0].Account)
	// Output:
	// ada@example.com <nil>
	// acct_1
}

// Reward is a referrer's share of a sale.
type Reward struct{ Charge, Referrer string }

var reward = once.NewKind[Reward, string]("reward", func(r Reward) once.ID { return once.ID{"charge": r.Charge} })

// A referrer gets $1 of a sale. The sale's funds are pending for days, and a transfer from the available balance would
// be refused until then. With source_transaction, Stripe accepts it at once and pays it when the funds arrive.
func ExampleClient_Create() {
	ctx := context.Background()
	ops, sim, stop := startExample()
	defer stop()
	payments, err := oncestripe.New(sim.Key, "example", &oncestripe.Config{URL: sim.URL})
	if err != nil {
		log.Fatal(err)
	}
	reward.Handle(ops, func(ctx context.Context, op *once.Op, r Reward) (string, error) {
		transfer, err := payments.Create(ctx, op, oncestripe.CreateParams{
			Name: "reward", APIVersion: "2026-05-27.dahlia",
			Path:   "/v1/transfers",
			ListBy: "destination", // not transfer_group, which Stripe takes from the source_transaction
			Params: oncestripe.Params{
				"amount": "100", "currency": "usd", "destination": r.Referrer, "source_transaction": r.Charge,
			},
		})
		return transfer.ID, err
	})

	sale, err := sim.API.PaymentIntents.New(&stripe.PaymentIntentParams{
		Amount: stripe.Int64(1800), Currency: stripe.String("usd"), Confirm: stripe.Bool(true),
		PaymentMethod: stripe.String("pm_card_visa"), PaymentMethodTypes: stripe.StringSlice([]string{"card"}),
	})
	if err != nil {
		log.Fatal(err)
	}
	r := Reward{Charge: sale.LatestCharge.ID, Referrer: "acct_1"}
	key, err := reward.Enqueue(ctx, ops, r, &once.Options{RunAt: time.Unix(sale.Created, 0)})
	if err != nil {
		log.Fatal(err)
	}
	op, err := ops.Run(ctx, key, nil) // a service runs ops.RunSweeper instead
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(op.Outcome)
	for _, transfer := range sim.Transfers() {
		fmt.Println(transfer.Destination, transfer.Amount)
	}
	// Output:
	// succeeded
	// acct_1 100
}

// startExample returns a client on a new database, and a simulator. A test uses oncetest.New and stripesim.Start.
func startExample() (_ *once.Client, _ *stripesim.Sim, stop func()) {
	pool, drop, err := testdb.Create(context.Background())
	if err != nil {
		log.Fatal(err)
	}
	if err := oncemigrate.Up(context.Background(), pool, ""); err != nil {
		log.Fatal(err)
	}
	tb := &exampleTB{cleanups: []func(){func() { _ = drop() }}}
	return once.NewClient(pool, nil), stripesim.Start(tb), tb.stop
}

// exampleTB stands in for the testing.T that an example lacks.
type exampleTB struct{ cleanups []func() }

func (*exampleTB) Helper()              {}
func (*exampleTB) Fatal(args ...any)    { log.Fatal(args...) }
func (tb *exampleTB) Cleanup(fn func()) { tb.cleanups = append(tb.cleanups, fn) }

func (tb *exampleTB) stop() {
	for _, fn := range slices.Backward(tb.cleanups) {
		fn()
	}
}
