package once_test

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
)

var (
	ctx      = context.Background()
	transfer = optest.Transfer
)

func params(id any, amount int) optest.Params {
	return optest.Params{ID: fmt.Sprint(id), Amount: amount}
}

func enqueueMany(f optest.Fixture, requests ...once.Request) (results []once.Enqueued) {
	f.T.Helper()
	require.NoError(f.T, pgx.BeginFunc(ctx, f.Pool, func(tx pgx.Tx) (err error) {
		results, err = f.EnqueueManyTx(ctx, tx, requests...)
		return err
	}))
	return results
}

func complete(op once.Lease) error { return op.Finish(ctx, "ok", nil) }

func send(context.Context) (once.CallInfo, error) {
	return once.CallInfo{Name: "send", RequestID: "req_1"}, nil
}

// queueFunc is a once.Queue.
type queueFunc func([]once.Delivery) error

func (q queueFunc) DeliverTx(_ context.Context, _ pgx.Tx, due []once.Delivery) error { return q(due) }

// withQueue returns the fixture with a client that has a handler and delivers to queue.
func withQueue(f optest.Fixture, queue queueFunc) optest.Fixture {
	f = f.Handling(optest.Succeed)
	f.SetQueue(queue)
	return f
}

// sweep returns the deliveries of one sweep.
func sweep(f optest.Fixture) (all []once.Delivery) {
	f.T.Helper()
	withQueue(f, func(due []once.Delivery) error { all = append(all, due...); return nil }).MustSweep()
	return all
}
