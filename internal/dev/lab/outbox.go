package lab

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// placed is how many orders are placed; every fourth time the process dies
// between the two writes.
const placed = 40

var outbox = Lesson{Name: "outbox", Title: "Two writes, or an outbox",
	Question: "An order is stored, and a message about it is sent. What if the process dies in between?",
	Columns:  []string{"orders", "messages", "lost", "ghosts"},
	Why:      "Two systems do not commit together, so one of them is wrong after a crash; a message in the same transaction as the order is there when the order is, and a relay carries it on.",
	seen: func(v []Variant) string {
		return fmt.Sprintf("Storing first lost %d messages, sending first sent %d messages about orders that are not there, and the outbox lost %d and made up %d.",
			v[0].Numbers["lost"], v[1].Numbers["ghosts"], v[2].Numbers["lost"], v[2].Numbers["ghosts"])
	},
	variants: []variant{
		{"store, then send", false, dualWrite(true)},
		{"send, then store", false, dualWrite(false)},
		{"outbox", true, throughOutbox},
	}}

func dualWrite(storeFirst bool) func(context.Context, *stage, *tape) error {
	return func(ctx context.Context, s *stage, t *tape) error {
		store, send := `INSERT INTO orders (id) VALUES ($1)`, `INSERT INTO broker (order_id, dispatched) VALUES ($1, true)`
		steps, says := []string{store, send}, []string{"stores the order", "sends the message"}
		if !storeFirst {
			steps, says = []string{send, store}, []string{"sends the message", "stores the order"}
		}
		for n := range int64(placed) {
			for i, sql := range steps {
				if i == 1 && n%4 == 3 {
					t.step("shop", bad, "dies between the two writes of order %d", n)
					break
				}
				if _, err := s.pool.Exec(ctx, sql, n); err != nil {
					return fmt.Errorf("placing order %d: %w", n, err)
				}
				if n < 4 {
					t.step("shop", plain, "order %d: %s", n, says[i])
				}
			}
		}
		return s.countMessages(ctx, t)
	}
}

// throughOutbox writes order and message in one transaction; dying before its
// commit leaves neither, dying after it leaves both. Whoever lives carries the
// message on at once, and the relay those of the dead.
func throughOutbox(ctx context.Context, s *stage, t *tape) error {
	for n := range int64(placed) {
		err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, `INSERT INTO orders (id) VALUES ($1)`, n); err != nil {
				return fmt.Errorf("storing order %d: %w", n, err)
			}
			if n%8 == 3 {
				return errDies
			}
			if _, err := tx.Exec(ctx, `INSERT INTO broker (order_id) VALUES ($1)`, n); err != nil {
				return fmt.Errorf("storing the message of order %d: %w", n, err)
			}
			return nil
		})
		switch {
		case err == errDies:
			t.step("shop", bad, "dies before the commit of order %d: nothing is there", n)
		case err != nil:
			return err
		case n%8 == 7:
			t.step("shop", bad, "dies after the commit of order %d: the message waits", n)
		default:
			if n < 4 {
				t.step("shop", plain, "order %d and its message commit together", n)
			}
			if _, err := s.pool.Exec(ctx, relaySQL+` AND order_id = $1`, n); err != nil {
				return fmt.Errorf("relaying the message of order %d: %w", n, err)
			}
		}
	}
	tag, err := s.pool.Exec(ctx, relaySQL)
	if err != nil {
		return fmt.Errorf("relaying: %w", err)
	}
	t.step("relay", good, "carries %d messages on", tag.RowsAffected())
	return s.countMessages(ctx, t)
}

const relaySQL = `UPDATE broker SET dispatched = true WHERE NOT dispatched`

var errDies = fmt.Errorf("the process dies here")

func (s *stage) countMessages(ctx context.Context, t *tape) error {
	var orders, messages, lost, ghosts int64
	err := s.pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM broker WHERE dispatched),
		(SELECT count(*) FROM orders o WHERE NOT EXISTS (SELECT FROM broker b WHERE b.order_id = o.id AND b.dispatched)),
		(SELECT count(*) FROM broker b WHERE NOT EXISTS (SELECT FROM orders o WHERE o.id = b.order_id))`).Scan(&orders, &messages, &lost, &ghosts)
	if err != nil {
		return fmt.Errorf("counting messages: %w", err)
	}
	t.add("orders", orders)
	t.add("messages", messages)
	t.add("lost", lost)
	t.add("ghosts", ghosts)
	return nil
}
