// Command billing charges every subscription once a month.
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/oncemigrate"
	"once/oncestripe"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

func run() error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := oncemigrate.Up(ctx, pool, ""); err != nil {
		return err
	}
	if _, err := pool.Exec(ctx, schema); err != nil {
		return err
	}

	stripe, err := oncestripe.New(os.Getenv("STRIPE_SECRET_KEY"), os.Getenv("INSTALLATION"),
		&oncestripe.Config{URL: os.Getenv("STRIPE_API_BASE")})
	if err != nil {
		return err
	}
	s := newService(pool, once.NewClient(pool, nil), stripe)
	var sweeper sync.WaitGroup
	sweeper.Go(func() { s.ops.RunSweeper(ctx) })
	defer sweeper.Wait()

	for {
		if err := s.bill(ctx, time.Now().UTC().Format("2006-01")); err != nil {
			log.Print(err)
		}
		select {
		case <-time.After(10 * time.Second):
		case <-ctx.Done():
			return nil
		}
	}
}
