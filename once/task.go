package once

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"once/internal/store"
)

// taskPollInterval is how often a sweeper checks whether a task is due.
const taskPollInterval = 5 * time.Second

type task struct {
	name     string
	row      string // its name in once_tasks
	interval time.Duration
	run      func(context.Context) error
}

// Every registers a task: background work, such as reading a provider's list from a cursor. The task starts once per
// interval, and its context is canceled when the interval has passed. An error is logged, and the task waits for its
// next turn.
//
// Processes that register the same name and interval share the task, and only one of their sweepers takes each turn.
// Two calls on the same client add two separate tasks, even with the same name. Call Every before RunSweeper. It panics
// unless interval is positive.
//
// A task has no lease, so it must be safe to interrupt and to overlap. For an effect, have it enqueue an operation.
func (c *Client) Every(name string, interval time.Duration, run func(ctx context.Context) error) {
	if interval <= 0 {
		panic(fmt.Sprintf("once: task %q needs a positive interval", name))
	}
	position := 1
	for _, t := range c.tasks {
		if t.name == name && t.interval == interval {
			position++
		}
	}
	c.tasks = append(c.tasks, task{name, fmt.Sprintf("%s/%s/%d", name, interval, position), interval, run})
}

// repeatTask runs t whenever it is due, until ctx is done.
func (c *Client) repeatTask(ctx context.Context, t task) {
	for ctx.Err() == nil {
		c.runTask(ctx, t)
		_ = store.Sleep(ctx, min(t.interval, taskPollInterval))
	}
}

func (c *Client) runTasks(ctx context.Context) {
	for _, t := range c.tasks {
		c.runTask(ctx, t)
	}
}

// runTask runs t if it is due. It schedules the next turn first, so after a crash the task waits for that turn.
func (c *Client) runTask(ctx context.Context, t task) {
	defer func() {
		if cause := recover(); cause != nil {
			c.config.Logger.ErrorContext(ctx, "task panicked",
				"task", t.name, "panic", cause, "stack", string(debug.Stack()))
		}
	}()
	limited, cancel := context.WithTimeout(ctx, t.interval)
	defer cancel()
	due, err := c.db.Exec(limited, `
		WITH added AS (
			INSERT INTO /* schema */once_tasks (name, due_at)
			VALUES ($1, clock_timestamp() + $2::interval)
			ON CONFLICT DO NOTHING
			RETURNING name
		), moved AS (
			UPDATE /* schema */once_tasks
			SET due_at = clock_timestamp() + $2::interval
			WHERE name = $1 AND due_at <= clock_timestamp()
			RETURNING name
		)
		TABLE added UNION ALL TABLE moved`, t.row, t.interval)
	if err == nil && due.RowsAffected() > 0 {
		err = t.run(limited)
	}
	if err != nil && ctx.Err() == nil {
		c.config.Logger.ErrorContext(ctx, "task failed", "task", t.name, "error", err)
	}
}
