package once

import (
	"context"
	"sync"
	"time"

	"once/internal/store"
)

// lateTaskPollInterval is how often a sweeper checks whether the tasks of Driver.AddTask are due. It is long because
// each check costs a query, and there can be many tasks: oncestripe may add one for each Stripe account that it uses.
const lateTaskPollInterval = time.Minute

// lateTasks are the tasks that an adapter adds from a handler, when the sweeper may already be running.
type lateTasks struct {
	byName    sync.Map
	added     context.Context // done once the first task has been added
	markAdded context.CancelFunc
}

func (c *Client) runLateTasks(ctx context.Context) {
	for _, t := range c.late.byName.Range {
		c.runTask(ctx, t.(task))
	}
}

// repeatLateTasks runs the late tasks in the background, starting when the first task is added. The returned function
// cancels the tasks and waits for them.
func (c *Client) repeatLateTasks(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	preventStart := context.AfterFunc(c.late.added, func() {
		defer close(done)
		for ctx.Err() == nil {
			c.runLateTasks(ctx)
			_ = store.Sleep(ctx, lateTaskPollInterval)
		}
	})
	return func() {
		cancel()
		if !preventStart() {
			<-done
		}
	}
}
