package testenv

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/localpg"
	"shop/internal/platform/backoff"
)

const databaseName = "shop"

// Postgres is a database server that restarts on the same port whenever it exits.
type Postgres struct {
	url     string
	cancel  context.CancelFunc
	stopped chan struct{}
	stopErr error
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

func startPostgres(ctx context.Context, config localpg.Config) (*Postgres, error) {
	cluster, err := localpg.Start(ctx, config)
	if err != nil {
		return nil, err
	}
	config.Port = cluster.Port()
	superviseCtx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	p := &Postgres{url: cluster.URL(databaseName), cancel: cancel, stopped: make(chan struct{})}
	go p.supervise(superviseCtx, cluster, config)

	if err := cluster.EnsureDatabase(ctx, databaseName); err != nil {
		return nil, errors.Join(err, p.stop())
	}
	return p, nil
}

func (p *Postgres) supervise(ctx context.Context, cluster *localpg.Cluster, config localpg.Config) {
	defer close(p.stopped)
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-cluster.Done():
			if restarted, err := localpg.Start(ctx, config); err == nil {
				cluster = restarted
			} else {
				_ = backoff.Sleep(ctx, 200*time.Millisecond) // the old server's children are still exiting
			}
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	p.stopErr = cluster.Stop(ctx)
}

// URL returns the connection string of the shop's database, bypassing the proxy.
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

func (p *Postgres) stop() error {
	p.cancel()
	<-p.stopped
	return p.stopErr
}
