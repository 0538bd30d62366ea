package app

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/backoff"
	"shop/internal/platform/postgres"
)

const (
	lockCheckInterval  = time.Second      // shorter than a migration's lock timeout, so that each attempt is seen
	lockRepeatInterval = 30 * time.Second // between two reports of the same wait
)

// reportLockWaits tells the operator what Migrate is waiting for, until stop is called. It watches every session that
// has config's application_name, so it covers any statement: the migrations, the lock that serializes them, ANALYZE and
// loading the sample catalog.
func reportLockWaits(ctx context.Context, config *pgx.ConnConfig, out io.Writer) (stop func()) {
	reportedAt := map[string]time.Time{}
	report := func(line string) {
		if time.Since(reportedAt[line]) >= lockRepeatInterval {
			reportedAt[line] = time.Now()
			fmt.Fprintln(out, line)
		}
	}

	ctx, cancel := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		for backoff.Sleep(ctx, lockCheckInterval) == nil {
			waits, err := readLockWaits(ctx, config)
			if err != nil && ctx.Err() == nil {
				report(fmt.Sprintf("Still migrating, but cannot check for lock waits: %v.", err))
			}
			for _, wait := range waits {
				report(describeLockWait(wait))
			}
		}
	})
	return func() {
		cancel()
		watcher.Wait()
	}
}

// readLockWaits connects for each check. On a nearly full server, a connection that stayed open could take the last
// free slot, which the migration needs.
func readLockWaits(ctx context.Context, config *pgx.ConnConfig) ([]postgres.LockWait, error) {
	conn, err := pgx.ConnectConfig(ctx, config)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	return postgres.LockWaits(ctx, conn, config.RuntimeParams["application_name"])
}

func describeLockWait(wait postgres.LockWait) string {
	awaited := "another transaction to end" // as for a locked row
	switch {
	case wait.Relation != "":
		awaited = "a lock on " + wait.Relation
	case wait.Type == "advisory":
		awaited = "an advisory lock"
	}
	if wait.BlockerPID == 0 {
		return fmt.Sprintf("Waiting for %s, blocked by a prepared transaction; see pg_prepared_xacts.", awaited)
	}
	return fmt.Sprintf("Waiting for %s, blocked by PostgreSQL process %d (application %q, user %q).",
		awaited, wait.BlockerPID, wait.BlockerApplication, wait.BlockerUser)
}
