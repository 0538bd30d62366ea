package oncesql_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5/stdlib"

	"once"
	"once/internal/testdb"
	"once/oncemigrate"
	"once/oncesql"
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// A purchase and its operation commit together, and so do the credits and the operation's result.
func Example() {
	ctx := context.Background()
	pool, drop, err := testdb.Create(ctx) // use your own pool
	check(err)
	defer drop()
	db := stdlib.OpenDBFromPool(pool) // use your own *sql.DB
	defer db.Close()
	check(oncemigrate.Up(ctx, pool, ""))
	_, err = db.ExecContext(ctx, `CREATE TABLE purchases (id text PRIMARY KEY, credits int NOT NULL DEFAULT 0)`)
	check(err)

	client := once.NewClient(pool, nil)
	grant := once.NewKind[string, any]("grant", func(purchase string) once.ID { return once.ID{"purchase": purchase} })
	grant.Handle(client, func(_ context.Context, op *once.Op, purchase string) (any, error) {
		oncesql.OnCommit(op, func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, `UPDATE purchases SET credits = credits + 100 WHERE id = $1`, purchase)
			return err
		})
		return nil, nil
	})

	tx, err := db.BeginTx(ctx, nil)
	check(err)
	_, err = tx.ExecContext(ctx, `INSERT INTO purchases (id) VALUES ('pur_1')`)
	check(err)
	_, err = oncesql.Enqueue(ctx, grant, client, tx, "pur_1", nil)
	check(err)
	check(tx.Commit())

	_, err = client.Sweep(ctx) // a service calls RunSweeper instead
	check(err)
	var credits int
	check(db.QueryRowContext(ctx, `SELECT credits FROM purchases`).Scan(&credits))
	fmt.Println("credits:", credits)
	// Output: credits: 100
}
