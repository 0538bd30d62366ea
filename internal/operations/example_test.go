package operations_test

import (
	"context"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/platform/postgres"
)

// An external effect is planned in a transaction and then delivered, here twice.
func ExampleStore_Do() {
	ctx := context.Background()
	pool, drop := dbtest.ForExample()
	defer drop()
	store := operations.NewStore(pool, operations.Options{Owner: "worker/1"})

	var planned []operations.PlanResult
	err := postgres.InTx(ctx, pool, func(tx pgx.Tx) (err error) {
		spec := operations.Spec{Kind: "payout", Identity: map[string]string{"invoice": "inv_1"}, Params: 500}
		planned, err = store.Plan(ctx, tx, operations.SourceHTTP, spec)
		return err
	})
	if err != nil {
		log.Fatal(err)
	}

	payout := func(ctx context.Context, lease *operations.Lease) error {
		err := lease.Call(ctx, func(context.Context) (operations.Call, error) {
			key := lease.Key.Call("create") // send this to the provider as the idempotency key
			fmt.Printf("paying %s\n", lease.Params)
			return operations.Call{Name: "create", Key: key.String()}, nil
		})
		if err != nil {
			return err
		}
		return lease.Complete(ctx, operations.Completion{Outcome: operations.Succeeded, Result: "po_1"}, nil)
	}
	for range 2 {
		op, err := store.Do(ctx, planned[0].Key, operations.DoOptions{}, payout)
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
	store := operations.NewStore(pool, operations.Options{})

	spec := operations.Spec{Kind: "credit", Identity: map[string]string{"event": "evt_1"}}
	credit := func(context.Context, pgx.Tx, operations.Key) (operations.Completion, error) {
		fmt.Println("crediting the account") // make the change in the transaction
		return operations.Completion{Outcome: operations.Succeeded}, nil
	}
	for range 2 {
		result, err := store.RunTx(context.Background(), spec, operations.RunOptions{}, credit)
		fmt.Println("replayed:", result.Replayed, err)
	}
	// Output:
	// crediting the account
	// replayed: false <nil>
	// replayed: true <nil>
}
