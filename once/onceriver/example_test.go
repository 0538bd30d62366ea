package onceriver_test

import (
	"context"
	"fmt"
	"log"

	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"once"
	"once/internal/testdb"
	"once/oncemigrate"
	"once/onceriver"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Example() {
	ctx, stop := context.WithCancel(context.Background())
	pool, drop, err := testdb.Create(context.Background()) // use your own pool
	check(err)
	defer drop()
	defer stop()
	check(oncemigrate.Up(ctx, pool, ""))
	migrator, err := rivermigrate.New(riverpgxv5.New(pool), nil)
	check(err)
	_, err = migrator.Migrate(ctx, rivermigrate.DirectionUp, nil)
	check(err)

	client := once.NewClient(pool, nil)
	welcome := once.NewKind[string, any]("welcome", func(user string) once.ID { return once.ID{"user": user} })
	welcome.Handle(client, func(_ context.Context, _ *once.Op, user string) (any, error) {
		fmt.Println("welcoming", user)
		return nil, nil
	})

	workers := river.NewWorkers()
	river.AddWorker(workers, onceriver.NewWorker(client))
	riverClient, err := river.NewClient(riverpgxv5.New(pool), &river.Config{
		Queues:  map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: 10}},
		Workers: workers,
	})
	check(err)
	client.SetQueue(onceriver.Queue{Client: riverClient})

	completed, unsubscribe := riverClient.Subscribe(river.EventKindJobCompleted)
	defer unsubscribe()
	check(riverClient.Start(ctx))
	go client.RunSweeper(ctx) // delivers retries and replaces lost jobs

	_, err = welcome.Enqueue(ctx, client, "ada", nil)
	check(err)
	<-completed
	check(riverClient.Stop(ctx))
	// Output: welcoming ada
}
