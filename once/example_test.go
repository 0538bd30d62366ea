package once_test

import (
	"context"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/testdb"
	"once/oncemigrate"
)

type Payout struct {
	Invoice string
	Cents   int64
}

// A payout is identified by its invoice. Its result is the bank's reference.
var payout = once.NewKind[Payout, string]("payout", func(p Payout) once.ID { return once.ID{"invoice": p.Invoice} })

// An external effect is requested twice and happens once.
func Example() {
	ctx := context.Background()
	pool, drop, err := testdb.Create(ctx) // use your own pool
	if err != nil {
		log.Fatal(err)
	}
	defer drop()
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		log.Fatal(err)
	}

	client := once.NewClient(pool, nil)
	payout.Handle(client, func(ctx context.Context, op *once.Op, p Payout) (string, error) {
		return once.Call(ctx, op, once.Step[string]{
			Name: "pay",
			Send: func(context.Context, *once.CallInfo) (string, error) {
				fmt.Println("paying", p.Cents) // call the bank, with CallInfo.Key as the idempotency key
				return "po_1", nil
			},
		})
	})

	var key once.Key
	for range 2 {
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) (err error) {
			// Approve the invoice in the same transaction.
			key, err = payout.EnqueueTx(ctx, client, tx, Payout{Invoice: "inv_1", Cents: 500}, nil)
			return err
		})
		if err != nil {
			log.Fatal(err)
		}
		if _, err := client.Sweep(ctx); err != nil { // a service runs client.RunSweeper instead
			log.Fatal(err)
		}
	}

	op, err := client.Get(ctx, key)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(op.Outcome)
	fmt.Println(payout.Result(op))
	// Output:
	// paying 500
	// succeeded
	// po_1 <nil>
}

// A consumer applies a message to its own database once, however often the message is delivered.
func ExampleKind_RunTx() {
	ctx := context.Background()
	pool, drop, err := testdb.Create(ctx) // use your own pool
	if err != nil {
		log.Fatal(err)
	}
	defer drop()
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		log.Fatal(err)
	}
	if _, err := pool.Exec(ctx, `CREATE TABLE account AS SELECT 0 AS balance`); err != nil {
		log.Fatal(err)
	}

	client := once.NewClient(pool, nil)
	credit := once.NewKind[string, int]("credit", func(event string) once.ID { return once.ID{"event": event} })
	for range 2 {
		result, err := credit.RunTx(ctx, client, "evt_1", nil,
			func(ctx context.Context, tx pgx.Tx, _ once.Key) (balance int, err error) {
				err = tx.QueryRow(ctx, `UPDATE account SET balance = balance + 5 RETURNING balance`).Scan(&balance)
				return balance, err
			})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println("balance:", result.Value, "replayed:", result.Replayed)
	}
	// Output:
	// balance: 5 replayed: false
	// balance: 5 replayed: true
}
