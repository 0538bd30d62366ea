package oncestripe_test

import (
	"context"
	"fmt"
	"log"
	"net/http/httptest"
	"time"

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
	pool, drop, err := testdb.Create(ctx) // use your own pool
	if err != nil {
		log.Fatal(err)
	}
	defer drop()
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		log.Fatal(err)
	}
	sim, err := stripesim.New(stripesim.Config{})
	if err != nil {
		log.Fatal(err)
	}
	defer sim.Close()
	server := httptest.NewServer(sim.Handler())
	defer server.Close()

	ops := once.NewClient(pool, nil)
	payments := oncestripe.New("sk_test_example", &oncestripe.Config{URL: server.URL})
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
