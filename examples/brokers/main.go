// Command brokers relays an outbox to a message broker, and consumes it with one effect per message.
// The URL selects RabbitMQ, Kafka, Amazon SQS or Google Pub/Sub.
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"regexp"
	"syscall"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/examples/internal/exampledb"
	"shop/internal/outbox"
	"shop/internal/platform/postgres"
)

const usage = `usage (with DATABASE_URL set):
  brokers enqueue ID TEXT
  brokers relay TOPIC_URL
  brokers consume SUBSCRIPTION_URL PROVIDER_URL
  brokers retry ID PROVIDER_URL

Broker URLs start with rabbit://, kafka://, awssqs:// or gcppubsub://, and the provider's with http:// or https://`

var (
	isBrokerURL = regexp.MustCompile(`^(rabbit|kafka|awssqs|gcppubsub)://.`).MatchString
	isHTTPURL   = regexp.MustCompile(`^https?://.`).MatchString
)

// notifications has no unique constraint: only the operation prevents duplicates.
const schema = `
	CREATE TABLE IF NOT EXISTS notifications (id text NOT NULL, sent_at timestamptz NOT NULL DEFAULT now());
	CREATE TABLE IF NOT EXISTS parked_messages (digest bytea PRIMARY KEY, body bytea NOT NULL, error text NOT NULL);`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, args []string) error {
	if len(args) < 2 {
		return errors.New(usage)
	}
	pool, err := exampledb.Open(ctx, os.Getenv("DATABASE_URL"), schema)
	if err != nil {
		return err
	}
	defer pool.Close()

	switch {
	case len(args) == 3 && args[0] == "enqueue":
		return enqueue(ctx, pool, args[1], args[2])
	case len(args) == 2 && args[0] == "relay" && isBrokerURL(args[1]):
		relay(ctx, pool, (&publisher{url: args[1]}).dispatch)
	case len(args) == 3 && args[0] == "consume" && isBrokerURL(args[1]) && isHTTPURL(args[2]):
		consume(ctx, args[1], newNotifier(pool, args[2]).handle)
	case len(args) == 3 && args[0] == "retry":
		return newNotifier(pool, args[2]).retry(ctx, args[1])
	default:
		return errors.New(usage)
	}
	return nil
}

// enqueue requests a notification. A real service makes its own changes in the same transaction.
func enqueue(ctx context.Context, pool *pgxpool.Pool, id, text string) error {
	return postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		return outbox.Append(ctx, tx, "notification.requested", "notification", id, map[string]string{"text": text})
	})
}
