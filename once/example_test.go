package once_test

import (
	"context"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

// An external effect is planned in a transaction and then delivered, here twice.
func ExampleStore_Do() {
	ctx := context.Background()
	pool, drop := dbtest.ForExample()
	defer drop()
	store := once.NewClient(pool, &once.Config{InTx: postgres.InTx, Hook: fault.Hook, Owner: "worker/1"})

	var planned []once.Enqueued
	err := postgres.InTx(ctx, pool, func(tx pgx.Tx) (err error) {
		spec := once.Spec{Kind: "payout", Identity: map[string]string{"invoice": "inv_1"}, Params: 500}
		planned, err = store.Plan(ctx, tx, onceadmin.SourceHTTP, spec)
		return err
	})
	if err != nil {
		log.Fatal(err)
	}

	payout := func(ctx context.Context, lease *once.Op) error {
		err := lease.Track(ctx, func(context.Context) (once.CallInfo, error) {
			key := lease.Key.Call("create") // send this to the provider as the idempotency key
			fmt.Printf("paying %s\n", lease.Params)
			return once.CallInfo{Name: "create", Key: key.String()}, nil
		})
		if err != nil {
			return err
		}
		return lease.Complete(ctx, once.Completion{Outcome: once.Succeeded, Result: "po_1"}, nil)
	}
	for range 2 {
		op, err := store.Do(ctx, planned[0].Key, once.RunOptions{}, payout)
		fmt.Println(op.Outcome, string(op.Result), err)
	}
	// Output:
	// paying 500
	// succeeded "po_1" <nil>
	// succeeded "po_1" <nil>
}

// A consumer applies a message to its own database once, however often the message is delivered.
func ExampleStore_RunTx() {
	pool, drop := dbtest.ForExample()
	defer drop()
	store := once.NewClient(pool, &once.Config{InTx: postgres.InTx, Hook: fault.Hook})

	spec := once.Spec{Kind: "credit", Identity: map[string]string{"event": "evt_1"}}
	credit := func(context.Context, pgx.Tx, once.Key) (once.Completion, error) {
		fmt.Println("crediting the account") // make the change in the transaction
		return once.Completion{Outcome: once.Succeeded}, nil
	}
	for range 2 {
		result, err := store.RunTx(context.Background(), spec, once.TxOptions{}, credit)
		fmt.Println("replayed:", result.Replayed, err)
	}
	// Output:
	// crediting the account
	// replayed: false <nil>
	// replayed: true <nil>
}
