package jobs

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/riverqueue/river"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// moneyKinds are the operations that nothing else may hold up.
var moneyKinds = []string{payments.ChargeKind, payments.RefundKind, payments.CaptureKind, payments.VoidKind, payments.ReturnKind, payments.EventKind}

// jobOf is the job that moves an operation on; nil when none does.
func jobOf(op operations.Operation) river.JobArgs {
	switch op.Kind {
	case payments.ChargeKind:
		return ChargeOrderArgs{OpKey: op.Key}
	case payments.RefundKind:
		return RefundPaymentArgs{OpKey: op.Key}
	case payments.CaptureKind:
		return CapturePaymentArgs{OpKey: op.Key}
	case payments.VoidKind:
		return VoidPaymentArgs{OpKey: op.Key}
	case payments.ReturnKind:
		return ReturnOrphanArgs{OpKey: op.Key}
	case payments.EventKind:
		return ApplyEventArgs{OpKey: op.Key}
	case receipts.Kind, receipts.ChargeKind, receipts.RefundKind, receipts.FailureKind, receipts.ResendKind, receipts.ReminderKind:
		return SendReceiptArgs{OpKey: op.Key}
	case webhooks.DeliveryKind:
		return DeliverWebhookArgs{OpKey: op.Key, Endpoint: op.SubjectID}
	case webhooks.NoticeKind:
		return NotifyMerchantArgs{OpKey: op.Key}
	case actions.BulkKind:
		return RunBulkArgs{OpKey: op.Key}
	}
	return nil
}

// lostQueues are where the jobs of a queue go that a dead worker held.
var lostQueues = map[string]string{river.QueueDefault: queueLost, queueUpkeep: queueLost, queueLetters: queueLostMail}

func queueOf(job river.JobArgs) string {
	if own, ok := job.(river.JobArgsWithInsertOpts); ok {
		return cmp.Or(own.InsertOpts().Queue, river.QueueDefault)
	}
	return river.QueueDefault
}

// Requeue queues a job for each overdue operation whose job does not wait in the
// queue any more, in the sweeper's transaction. What a dead worker held gets one that
// overtakes, even when another waits in the middle of the queue. River's own uniqueness would not
// do: it counts a job as there that runs, and the worker that runs it may be dead.
func (d *Dispatcher) Requeue(ctx context.Context, tx pgx.Tx, overdue []operations.Overdue) error {
	jobs := make(map[operations.Key]river.JobArgs, len(overdue))
	for _, op := range overdue {
		if job := jobOf(op.Operation); job != nil {
			jobs[op.Key] = job
		}
	}
	asked := maps.Clone(jobs)
	for _, op := range overdue {
		if op.Holder != nil && op.Losses <= maxOvertaking {
			delete(asked, op.Key) // whatever waits for it, the holder had taken a job before
		}
	}
	found, err := standingOf(ctx, tx, asked)
	if err != nil {
		return err
	}
	var queue []river.InsertManyParams
	var again []operations.Key // were sent round before, and in vain
	for _, op := range overdue {
		// One whose job was taken and that nobody claimed has most likely lost its worker as well.
		lost := (op.Losses > 0 || found[op.Key] == jobTaken) && op.Losses <= maxOvertaking
		if job := jobs[op.Key]; job != nil && (found[op.Key] < jobWaits || lost && found[op.Key] < jobGoesFirst) {
			opts := &river.InsertOpts{Priority: ordinary}
			if lost {
				opts.Priority = overtaking
				opts.Queue = queueOf(job)
				if own, ok := lostQueues[opts.Queue]; ok {
					opts.Queue, opts.MaxAttempts = own, maxLostAttempts
				}
			}
			queue = append(queue, river.InsertManyParams{Args: job, InsertOpts: opts})
			if op.Was == operations.Pending {
				again = append(again, op.Key)
			}
		}
	}
	if err := d.ops.ExpectStart(ctx, tx, again); err != nil {
		return err
	}
	return d.enqueue(ctx, tx, queue)
}

// standing is what became of the job of an operation that is overdue.
type standing int

const (
	noJob        standing = iota
	jobTaken              // somebody has it, and may be dead
	jobWaits              // a worker will take it in its turn
	jobGoesFirst          // it waits, and overtakes the others
)

// standingSQL reads the jobs that wait or run in some queues once, and compares each
// with a table of the keys: IS TRUE keeps the planner from looking for every key by itself.
// A delivery that was put off waits too, as far as one is put off by a clock that is
// right; whatever else was put off may be late.
const standingSQL = `SELECT args ->> 'op_key', max(CASE WHEN state = 'running' THEN 1 WHEN priority = @first THEN 3 ELSE 2 END) FROM river_job WHERE queue = ANY(@queues)
	AND (state = 'running' OR state = 'available' AND scheduled_at <= now()
	    OR queue = @webhooks AND state IN ('available', 'scheduled') AND scheduled_at < now() + make_interval(secs => @longest))
	AND (args ->> 'op_key' IN (SELECT unnest(@keys::text[]))) IS TRUE GROUP BY 1`

// standingOf looks for the jobs of operations, by operation.
func standingOf(ctx context.Context, tx pgx.Tx, jobs map[operations.Key]river.JobArgs) (map[operations.Key]standing, error) {
	if len(jobs) == 0 {
		return nil, nil
	}
	queues := map[string]bool{}
	for _, job := range jobs {
		queue := queueOf(job)
		queues[queue] = true
		if lost, ok := lostQueues[queue]; ok {
			queues[lost] = true
		}
	}
	found := make(map[operations.Key]standing, len(jobs))
	var key operations.Key
	var at standing
	rows, _ := tx.Query(ctx, standingSQL, pgx.NamedArgs{"first": overtaking, "webhooks": queueWebhooks, "longest": (longestPutOff + time.Minute).Seconds(), "queues": slices.Collect(maps.Keys(queues)), "keys": slices.Collect(maps.Keys(jobs))})
	if _, err := pgx.ForEachRow(rows, []any{&key, &at}, func() error {
		found[key] = at
		return nil
	}); err != nil {
		return nil, fmt.Errorf("looking for the jobs of %d operations: %w", len(jobs), err)
	}
	return found, nil
}
