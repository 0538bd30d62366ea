package onceadmin_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"once"
	"once/internal/testdb"
	"once/onceadmin"
	"once/oncemigrate"
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// An operator retries a fax that may already have been sent.
func Example() {
	ctx := context.Background()
	pool, drop, err := testdb.Create(ctx) // use your own pool
	check(err)
	defer drop()
	check(oncemigrate.Up(ctx, pool, ""))

	client := once.NewClient(pool, nil)
	fax := once.NewKind[string, any]("fax", func(id string) once.ID { return once.ID{"id": id} })
	fax.Handle(client, func(context.Context, *once.Op, string) (any, error) {
		return nil, &once.StuckError{Err: errors.New("the line went dead"), NeedsConsent: true}
	})
	_, err = fax.Enqueue(ctx, client, "fax_1", nil)
	check(err)
	_, err = client.Sweep(ctx) // a service calls RunSweeper instead
	check(err)

	// The dashboard shows the operation, and puts the token in its form.
	ops, err := onceadmin.NewQueries(pool).List(ctx, onceadmin.Filter{NeedsAttention: true})
	check(err)
	var now time.Time
	check(pool.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now))
	op := ops[0]
	retry := onceadmin.Available(op, now).Retry
	fmt.Printf("%s is %s: %s\n", op.Kind, op.State, op.Error)
	fmt.Println("needs consent:", retry.NeedsConsent)

	// The operator checks that nothing has arrived, and submits the form.
	check(onceadmin.NewCommands(pool).Retry(ctx, op, &onceadmin.Consent{By: "ada", Token: retry.ConsentToken}))
	op, err = onceadmin.NewQueries(pool).Get(ctx, op.Key)
	check(err)
	fmt.Printf("%s is %s\n", op.Kind, op.State)
	// Output:
	// fax is stuck: the line went dead
	// needs consent: true
	// fax is pending
}
