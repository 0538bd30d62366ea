package once_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"time"

	"once"
	"once/internal/testdb"
	"once/oncemigrate"
)

// startClient runs a client with a handler for payouts on an empty database, until stop is called.
func startClient(handler func(context.Context, *once.Op, Payout) (string, error)) (_ *once.Client, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	pool, drop, err := testdb.Create(ctx) // use your own pool
	if err != nil {
		log.Fatal(err)
	}
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		log.Fatal(err)
	}
	client := once.NewClient(pool, nil)
	payout.Handle(client, handler)
	var sweeper sync.WaitGroup
	sweeper.Go(func() { client.RunSweeper(ctx) })
	return client, func() { cancel(); sweeper.Wait(); _ = drop() }
}

// A request waits for the operation that it has enqueued.
func ExampleKind_Wait() {
	client, stop := startClient(func(_ context.Context, _ *once.Op, p Payout) (string, error) {
		if p.Cents > 1000 {
			return "", once.Decline(errors.New("insufficient funds"))
		}
		return "po_1", nil
	})
	defer stop()
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()

	for _, p := range []Payout{{Invoice: "inv_1", Cents: 500}, {Invoice: "inv_2", Cents: 5000}} {
		key, err := payout.Enqueue(ctx, client, p, nil)
		if err != nil {
			log.Fatal(err)
		}
		reference, err := payout.Wait(ctx, client, key)
		if final, ok := errors.AsType[*once.FinalError](err); ok {
			fmt.Printf("%s: %v\n", final.Outcome, final)
			continue
		}
		if err != nil {
			log.Fatal(err) // the payout may still happen
		}
		fmt.Println("paid:", reference)
	}
	// Output:
	// paid: po_1
	// declined: insufficient funds
}

// A webhook ends an hour's wait for the bank, even if it arrives while the handler is still running.
func ExampleClient_Wake() {
	statuses := make(chan string) // what the bank answers when it is asked
	client, stop := startClient(func(context.Context, *once.Op, Payout) (string, error) {
		status := <-statuses
		fmt.Println("the bank says:", status)
		if status == "pending" {
			return "", once.Snooze(time.Hour)
		}
		return "po_1", nil
	})
	defer stop()
	ctx := context.Background()

	key, err := payout.Enqueue(ctx, client, Payout{Invoice: "inv_1", Cents: 500}, nil)
	if err != nil {
		log.Fatal(err)
	}
	statuses <- "pending"

	if err := client.Wake(ctx, key); err != nil { // in the webhook's handler
		log.Fatal(err)
	}
	statuses <- "paid"
	fmt.Println(payout.Wait(ctx, client, key))
	// Output:
	// the bank says: pending
	// the bank says: paid
	// po_1 <nil>
}
