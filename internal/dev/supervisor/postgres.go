package supervisor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/localpg"
	"shop/internal/platform/backoff"
)

const databaseName = "shop"

// Postgres is a database server that restarts on the same port whenever it exits.
type Postgres struct {
	url, dir string
	cancel   context.CancelFunc
	stopped  chan struct{}
	cluster  *localpg.Cluster // owned by supervise until stopped is closed

	firstExit <-chan struct{}
}

// Shutdowns lists the ways to stop the server. None of them loses a commit.
var Shutdowns = []struct {
	Name   string
	Signal syscall.Signal
}{
	{"fast", syscall.SIGINT},       // closes connections and writes a checkpoint
	{"immediate", syscall.SIGQUIT}, // requires crash recovery
	{"kill -9", syscall.SIGKILL},   // kills only the postmaster; its children exit when they notice
}

// StartPostgres starts a server and creates the shop's database if necessary. Restarts are reported to out.
func StartPostgres(ctx context.Context, config localpg.Config, out io.Writer) (*Postgres, error) {
	cluster, err := localpg.Start(ctx, config)
	if err != nil {
		return nil, err
	}
	config.Port = cluster.Port()
	superviseCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p := &Postgres{
		url: cluster.URL(databaseName), dir: cluster.Dir(),
		cluster: cluster, cancel: cancel, stopped: make(chan struct{}), firstExit: cluster.Done(),
	}
	go p.supervise(superviseCtx, config, out)

	if err := cluster.EnsureDatabase(ctx, databaseName); err != nil {
		return nil, errors.Join(err, p.Stop(5*time.Second))
	}
	return p, nil
}

func (p *Postgres) supervise(ctx context.Context, config localpg.Config, out io.Writer) {
	defer close(p.stopped)
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.cluster.Done():
		}
		fmt.Fprintln(out, "  postgres exited; restarting")

		// Start fails while the old server's children are still exiting.
		for attempt := 0; ; attempt++ {
			cluster, err := localpg.Start(ctx, config)
			if err == nil {
				p.cluster = cluster
				break
			}
			if backoff.Sleep(ctx, 200*time.Millisecond) != nil {
				return
			}
			if attempt == 0 {
				fmt.Fprintf(out, "  postgres failed to start (%v); retrying\n", err)
			}
		}
	}
}

// FirstExit is closed when the server exits for the first time.
func (p *Postgres) FirstExit() <-chan struct{} { return p.firstExit }

// Dir returns the location of the server's files, which can be outside the configured DataDir when running as root.
func (p *Postgres) Dir() string { return p.dir }

// URL returns the connection string of the shop's database.
func (p *Postgres) URL() string { return p.url }

// Shutdown sends signal to the postmaster. It returns an error if the server is down.
func (p *Postgres) Shutdown(ctx context.Context, signal syscall.Signal) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, p.url)
	if err != nil {
		return fmt.Errorf("connecting to PostgreSQL: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))

	var pid int
	err = conn.QueryRow(ctx, `SELECT split_part(pg_read_file('postmaster.pid'), E'\n', 1)::int`).Scan(&pid)
	if err != nil {
		return fmt.Errorf("reading the postmaster's PID: %w", err)
	}
	return syscall.Kill(pid, signal)
}

// Stop shuts the server down. After timeout it forces the shutdown, which is not an error: the next start recovers
// every commit from the write-ahead log.
func (p *Postgres) Stop(timeout time.Duration) error {
	p.cancel()
	<-p.stopped

	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := p.cluster.Stop(ctx); !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return nil
}
