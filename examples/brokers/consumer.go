package main

import (
	"context"
	"log/slog"
	"time"

	"gocloud.dev/pubsub"
	"golang.org/x/sync/errgroup"

	"shop/internal/platform/backoff"
)

const (
	concurrency = 16
	retryDelay  = time.Second
)

// A handler returns nil once a message's outcome has committed. Any error means that it must be retried later.
type handler func(ctx context.Context, body []byte) error

// consume handles messages until ctx is done. A subscription is unusable after an error, so it opens a new one.
func consume(ctx context.Context, url string, handle handler) {
	for {
		err := receive(ctx, url, handle)
		if backoff.Sleep(ctx, retryDelay) != nil {
			return
		}
		slog.Warn("reconnecting", "error", err)
	}
}

func receive(ctx context.Context, url string, handle handler) error {
	subscription, err := muxFor(url).OpenSubscription(ctx, url)
	if err != nil {
		return err
	}
	defer shutdown(subscription)

	workers, ctx := errgroup.WithContext(ctx)
	for range concurrency {
		workers.Go(func() error {
			for {
				message, err := subscription.Receive(ctx)
				if err != nil {
					return err
				}
				process(ctx, message, handle)
			}
		})
	}
	return workers.Wait()
}

// process acknowledges a message after its outcome has committed. A crash in between causes a redelivery, which
// finds the operation done.
func process(ctx context.Context, message *pubsub.Message, handle handler) {
	for {
		err := handle(ctx, message.Body)
		if err == nil {
			ack(message)
			return
		}
		slog.Info("retrying later", "error", err)

		// Brokers redeliver immediately after a nack, so wait first.
		if backoff.Sleep(ctx, retryDelay) != nil {
			return
		}
		if message.Nackable() {
			nack(message)
			return
		}
		// Kafka has no nack, so retry here. Its driver commits no offset past an unacknowledged message.
	}
}
