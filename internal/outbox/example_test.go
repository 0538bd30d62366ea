package outbox_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/outbox"
	"shop/internal/platform/postgres"
)

func Example() {
	ctx := context.Background()
	pool, drop := dbtest.ForExample()
	defer drop()

	err := postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		// Insert the user in tx too, so that both commit or neither does.
		return outbox.Append(ctx, tx, "user.created", "user", "usr_1", map[string]string{"plan": "pro"})
	})
	if err != nil {
		log.Fatal(err)
	}

	relay := outbox.NewRelay(pool, func(_ context.Context, _ pgx.Tx, messages []outbox.Message) error {
		for _, m := range messages {
			fmt.Println(m.Topic, m.SubjectID, string(m.Payload)) // publish to a broker or insert a job
		}
		return nil
	}, outbox.RelayOptions{IdleTimeout: 30 * time.Second})
	if _, err := relay.RunOnce(ctx); err != nil { // a service calls Run instead
		log.Fatal(err)
	}
	// Output: user.created usr_1 {"plan": "pro"}
}
