// Package stats keeps how much happens in each minute and how long it takes.
//
// It reads the tables from outside, as the invariants do, and changes none of
// theirs. What it keeps can be made again from them at any time, but for the looks
// at the breakers.
package stats

import (
	"maps"
	"slices"
	"time"
)

// Series names a kind of event that is counted.
type Series string

// The series. Each has a time: how long the thing took.
const (
	Placed   Series = "placed"   // orders; takes no time
	Paid     Series = "paid"     // orders that were paid; from placed to paid
	Receipts Series = "receipts" // receipts sent; from paid to sent
	Messages Series = "messages" // outbox messages published; from written to published
	Calls    Series = "calls"    // calls to the payment provider; how long the answer took
	Repeats  Series = "repeats"  // asked for again and answered from the stored result; takes no time
	// Breaker counts looks at the breakers before the provider, one for each
	// process and look; those that were not closed count as failed.
	Breaker Series = "breaker"
)

// bounds are the upper ends of the buckets of time, in milliseconds. What is
// longer than the last goes into one more bucket.
var bounds = []int64{1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 70, 100, 150, 200, 300, 500, 700, 1000, 1500, 2000, 3000, 5000, 7000,
	10_000, 15_000, 20_000, 30_000, 60_000, 120_000, 300_000, 600_000, 1_800_000, 3_600_000, 14_400_000, 86_400_000}

// sources say where the events of a series are, as rows of (at, milliseconds,
// failed) with at from @from up to, and without, @to. Each range has an index.
var sources = map[Series]string{
	Placed: `SELECT placed_at, 0, false FROM orders WHERE placed_at >= @from AND placed_at < @to`,
	Paid: `SELECT paid_at, extract(epoch FROM paid_at - placed_at) * 1000, false FROM orders
		WHERE paid_at IS NOT NULL AND paid_at >= @from AND paid_at < @to`,
	Receipts: `SELECT r.sent_at, extract(epoch FROM r.sent_at - o.paid_at) * 1000, false FROM receipts r JOIN orders o ON o.id = r.order_id
		WHERE r.sent_at >= @from AND r.sent_at < @to AND r.kind = 'paid' AND o.paid_at IS NOT NULL`,
	Messages: `SELECT dispatched_at, extract(epoch FROM dispatched_at - coalesce(republished_at, created_at)) * 1000, false FROM outbox_messages
		WHERE dispatched_at IS NOT NULL AND dispatched_at >= @from AND dispatched_at < @to`,
	// No status means that no answer came. 429 is an answer, and a sign of trouble too.
	Calls: `SELECT at, coalesce((detail ->> 'duration_ms')::bigint, 0), coalesce((detail ->> 'status')::integer, 0) NOT BETWEEN 200 AND 428
		AND coalesce((detail ->> 'status')::integer, 0) NOT BETWEEN 430 AND 499 FROM operation_events
		WHERE type = 'provider_call' AND at >= @from AND at < @to AND detail ->> 'call' NOT IN ('smtp', 'resend')`,
	Repeats: `SELECT at, 0, false FROM operation_events WHERE type = 'replayed' AND at >= @from AND at < @to`,
}

// all are the series.
var all = append(slices.Collect(maps.Keys(sources)), Breaker)

// keep is how long minutes are kept; the widest look is a week.
const keep = 8 * 24 * time.Hour
