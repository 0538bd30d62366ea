package jobs

import (
	"context"

	"github.com/riverqueue/river"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
)

// RunBulkArgs asks for a bulk to go on.
type RunBulkArgs struct {
	OpKey operations.Key `json:"op_key"`
}

// Kind names the job.
func (RunBulkArgs) Kind() string { return "run_bulk" }

// InsertOpts puts the job into its queue.
func (RunBulkArgs) InsertOpts() river.InsertOpts { return river.InsertOpts{Queue: queueUpkeep} }

type runBulk struct {
	river.WorkerDefaults[RunBulkArgs]
	actions *actions.Service
	wake    func()
}

// Work does the items that are open; a second delivery does nothing.
func (w *runBulk) Work(ctx context.Context, job *river.Job[RunBulkArgs]) error {
	defer w.wake()
	return w.actions.RunBulk(ctx, job.Args.OpKey, operations.ClaimOptions{Source: operations.SourceQueue})
}
