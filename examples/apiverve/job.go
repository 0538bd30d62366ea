package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/onceadmin"
	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

// maxAttempts bounds consecutive attempts that finish no item. Together they outlast a killed run's leases.
const maxAttempts = 12

var (
	retries = backoff.Policy{Base: 250 * time.Millisecond, Max: 10 * time.Second}

	errOutOfCredits = errors.New("out of credits")

	// enrichment's parameter is the hash of an endpoint and an item, because parameters are stored and an item may
	// contain a secret. Its result is the line of output, as a string, so that large numbers are kept exactly.
	enrichment = once.NewKind[once.Key, string]("enrich", func(hash once.Key) once.ID { return once.ID{"item": hash} })
)

// job stores each item's first result under its operation key. Rerunning it replaces the sweeper.
type job struct {
	pool *pgxpool.Pool
	ops  *once.Client
	api  client

	spent  int // successful responses in this run
	saved  int // successful results that were written without a request
	failed int // items that the API rejected, in this run or an earlier one
}

// run writes one line of JSON per item to out, in input order.
func (j *job) run(ctx context.Context, items []item, batchSize int, out io.Writer) error {
	done, tick := 0, time.Tick(time.Second)
	report := func() {
		log.Printf("%d/%d items, %d failed; credits: %d spent, %d saved", done, len(items), j.failed, j.spent, j.saved)
	}
	defer report()

	for batch := range slices.Chunk(items, batchSize) {
		ops, err := j.enrich(ctx, batch)
		if err != nil {
			return fmt.Errorf("stopped at line %d; rerun to resume: %w", done+1, err)
		}
		for _, op := range ops {
			line, err := enrichment.Result(op)
			if err != nil {
				return err
			}
			if _, err := fmt.Fprintln(out, line); err != nil {
				return err
			}
			if !op.Succeeded() {
				j.failed++
			}
		}

		done += len(batch)
		j.saved = max(0, done-j.failed-j.spent)
		select {
		case <-tick:
			report()
		default:
		}
	}
	return nil
}

// enrich returns the finished operation of each item.
func (j *job) enrich(ctx context.Context, items []item) ([]once.Operation, error) {
	keys, err := j.enqueue(ctx, items)
	if err != nil {
		return nil, err
	}

	finished := 0
	for failures := 0; failures < maxAttempts; failures++ {
		// An interrupt waits for the request, because its results are being paid for.
		if err := j.attempt(context.WithoutCancel(ctx), keys, items); err != nil {
			return nil, err
		}
		ops, err := j.finished(ctx, keys)
		if err != nil || len(ops) == len(keys) {
			return ops, err
		}
		if len(ops) > finished {
			finished, failures = len(ops), 0
		}
		log.Printf("waiting to retry %d items: rate limit, no response, or another run's lease", len(keys)-finished)
		if err := backoff.Sleep(ctx, retries.Delay(failures)); err != nil {
			return nil, err
		}
	}
	return nil, fmt.Errorf("no progress in %d attempts", maxAttempts)
}

// enqueue records an operation for each new item, and returns every item's key.
func (j *job) enqueue(ctx context.Context, items []item) (keys []once.Key, err error) {
	var requests []once.Request
	for _, it := range items {
		id := once.ID{}
		for name, value := range it {
			id[name] = value
		}
		hash, err := id.Key(j.api.endpoint)
		if err != nil {
			return nil, err
		}
		requests = append(requests, enrichment.Request(hash, &once.Options{Source: "schedule"}))
	}

	var results []once.Enqueued
	err = postgres.InTx(ctx, j.pool, func(tx pgx.Tx) (err error) {
		results, err = j.ops.EnqueueManyTx(ctx, tx, requests...)
		return err
	})
	if err != nil {
		return nil, err
	}
	for _, r := range results {
		if r.Err != nil {
			return nil, r.Err
		}
		keys = append(keys, r.Key)
	}
	return keys, nil
}

// attempt sends the items that it can lease in one request. It returns an error if the job must stop.
func (j *job) attempt(ctx context.Context, keys []once.Key, items []item) error {
	var (
		batch   []once.Lease
		claimed []item
	)
	for i, key := range keys {
		op, err := j.ops.Claim(ctx, key, &once.RunOptions{Source: "schedule"})
		if once.IsSkipped(err) {
			continue
		}
		if err != nil {
			return err
		}
		batch, claimed = append(batch, op), append(claimed, items[i])
	}
	if len(batch) == 0 {
		return nil
	}

	// A crash from here until an item completes costs that item's credit again.
	var results []result
	err := trackAll(ctx, batch, once.CallInfo{Name: j.api.endpoint}, func(ctx context.Context) (err error) {
		results, err = j.api.send(ctx, claimed)
		return err
	})
	if results == nil { // release every lease for the next run
		results = slices.Repeat([]result{{Code: noResponse}}, len(batch))
	}

	// Continue after an error, so that no result that was paid for is dropped.
	for i, op := range batch {
		if storeErr := j.store(ctx, op, results[i]); err == nil {
			err = storeErr
		}
		if err == nil && results[i].Code == http.StatusPaymentRequired {
			err = errOutOfCredits
		}
	}
	return err
}

// trackAll calls send once, inside every operation's Track. That renews all of the leases while the request is in
// flight, and adds call to each timeline.
func trackAll(ctx context.Context, ops []once.Lease, call once.CallInfo, send func(context.Context) error) error {
	if len(ops) == 0 {
		return send(ctx)
	}
	return ops[0].Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		return call, trackAll(ctx, ops[1:], call, send)
	})
}

func shouldResend(code int) bool {
	return code == noResponse || code == http.StatusTooManyRequests || code == http.StatusPaymentRequired
}

// store ends an item's lease.
func (j *job) store(ctx context.Context, op once.Lease, r result) error {
	if shouldResend(r.Code) {
		return op.Finish(ctx, nil, &once.SnoozeError{Reason: "resend", OutcomeUnknown: r.Code == noResponse})
	}

	line, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if r.Code != http.StatusOK {
		return op.Finish(ctx, string(line), once.Fail(fmt.Errorf("the API returned %d", r.Code)))
	}
	j.spent++
	return op.Finish(ctx, string(line), nil)
}

// finished returns the operations that are done, in the order of keys.
func (j *job) finished(ctx context.Context, keys []once.Key) (done []once.Operation, err error) {
	ops, err := onceadmin.NewQueries(j.pool).List(ctx, onceadmin.Filter{Keys: keys})
	for _, key := range keys {
		for _, op := range ops {
			if op.Key == key && op.State == once.Done {
				done = append(done, op)
			}
		}
	}
	return done, err
}
