package lab

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const (
	orderCount = 40
	crashEvery = 4 // orders
)

var outbox = Experiment{
	Name:     "outbox",
	Title:    "Dual writes and the outbox",
	Question: "The shop stores an order and publishes a message. What if it crashes in between?",
	Columns:  []string{"orders", "messages", "lost", "ghosts"},
	Explanation: "A database and a broker cannot commit together. " +
		"An outbox stores the message in the order's transaction, and a relay publishes it afterward.",
	scenarios: []scenario{
		{"store, then send", dualWrite(storeOrder, publishMessage)},
		{"send, then store", dualWrite(publishMessage, storeOrder)},
		{"outbox", useOutbox},
	},
	summarize: func(v []Variant) string {
		return fmt.Sprintf("Storing first lost %d messages. Sending first published %d ghost messages, "+
			"whose orders do not exist. The outbox had %d lost and %d ghost messages.",
			v[0].Numbers["lost"], v[1].Numbers["ghosts"], v[2].Numbers["lost"], v[2].Numbers["ghosts"])
	},
}

type write struct{ description, sql string }

var (
	storeOrder     = write{"stores order", `INSERT INTO purchases (id) VALUES ($1)`}
	publishMessage = write{"publishes message", `INSERT INTO messages (order_id, published) VALUES ($1, true)`}

	errCrash = errors.New("simulated crash")
)

// dualWrite commits two writes per order separately. A crash skips the second.
func dualWrite(first, second write) scenarioFunc {
	return func(ctx context.Context, t *trial) error {
		for id := 1; id <= orderCount; id++ {
			for _, w := range []write{first, second} {
				if _, err := t.pool.Exec(ctx, w.sql, id); err != nil {
					return fmt.Errorf("placing order %d: %w", id, err)
				}
				if id%crashEvery == 0 {
					t.step("shop", bad, "%s %d and crashes", w.description, id)
					break
				}
				if id < crashEvery {
					t.step("shop", plain, "%s %d", w.description, id)
				}
			}
		}
		return countMessages(ctx, t)
	}
}

// useOutbox commits each order with its message. Crashes alternate between before the commit, which leaves nothing,
// and after it, which leaves the message for the relay.
func useOutbox(ctx context.Context, t *trial) error {
	const relaySQL = `UPDATE messages SET published = true WHERE NOT published`
	for id := 1; id <= orderCount; id++ {
		err := pgx.BeginFunc(ctx, t.pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, storeOrder.sql, id); err != nil {
				return err
			}
			if id%(2*crashEvery) == crashEvery {
				return errCrash
			}
			_, err := tx.Exec(ctx, `INSERT INTO messages (order_id) VALUES ($1)`, id)
			return err
		})

		switch {
		case errors.Is(err, errCrash):
			t.step("shop", bad, "crashes before committing order %d; nothing is stored", id)
		case err != nil:
			return fmt.Errorf("placing order %d: %w", id, err)
		case id%crashEvery == 0:
			t.step("shop", bad, "crashes after committing order %d; its message is pending", id)
		default:
			if id < crashEvery {
				t.step("shop", plain, "commits order %d with its message", id)
			}
			if _, err := t.pool.Exec(ctx, relaySQL+` AND order_id = $1`, id); err != nil {
				return fmt.Errorf("publishing message %d: %w", id, err)
			}
		}
	}

	tag, err := t.pool.Exec(ctx, relaySQL)
	if err != nil {
		return fmt.Errorf("publishing pending messages: %w", err)
	}
	t.step("relay", good, "publishes %d pending messages", tag.RowsAffected())
	return countMessages(ctx, t)
}

func countMessages(ctx context.Context, t *trial) error {
	var orders, messages, matched int64
	err := t.pool.QueryRow(ctx, `
		SELECT count(id), count(order_id), count(*) FILTER (WHERE id = order_id)
		FROM purchases
		FULL JOIN (SELECT order_id FROM messages WHERE published) m ON order_id = id`,
	).Scan(&orders, &messages, &matched)
	if err != nil {
		return fmt.Errorf("counting messages: %w", err)
	}
	t.add("orders", orders)
	t.add("messages", messages)
	t.add("lost", orders-matched)
	t.add("ghosts", messages-matched)
	return nil
}
