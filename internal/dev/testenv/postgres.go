package testenv

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/localpg"
)

// Postgres is the database server, started again when it dies.
type Postgres struct {
	config localpg.Config
	url    string

	mu      sync.Mutex
	cluster *localpg.Cluster
	kept    chan struct{} // closed when nobody watches it any more
}

// Ways to end the server. In each case whatever was committed is there afterwards.
var Shutdowns = []struct {
	Name   string
	Signal syscall.Signal
}{
	{"fast", syscall.SIGINT},       // connections are cut, then a checkpoint
	{"immediate", syscall.SIGQUIT}, // everything is dropped; the next start recovers
	{"kill -9", syscall.SIGKILL},   // the postmaster is gone, its children notice
}

func startPostgres(ctx, running context.Context, c localpg.Config) (*Postgres, error) {
	cluster, err := localpg.Start(ctx, c)
	if err != nil {
		return nil, err
	}
	c.Port = cluster.Port() // the address that everybody knows
	p := &Postgres{config: c, url: cluster.URL(Database), cluster: cluster, kept: make(chan struct{})}
	go p.keep(running)
	return p, nil
}

// URL is the address of the shop's database, without a proxy.
func (p *Postgres) URL() string { return p.url }

func (p *Postgres) current() *localpg.Cluster {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.cluster
}

// keep starts the server again on the same data and port until ctx ends.
func (p *Postgres) keep(ctx context.Context) {
	defer close(p.kept)
	for {
		select {
		case <-ctx.Done():
			return
		case <-p.current().Done():
		}
		cluster, err := localpg.Start(ctx, p.config)
		if err == nil {
			p.mu.Lock()
			p.cluster = cluster
			p.mu.Unlock()
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(200 * time.Millisecond): // what is left of it needs a moment to go
		}
	}
}

// Shutdown ends the server; it is started again at once.
func (p *Postgres) Shutdown(ctx context.Context, how syscall.Signal) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := pgx.Connect(ctx, p.url)
	if err != nil {
		return fmt.Errorf("asking the server who it is: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	var pid int
	if err := conn.QueryRow(ctx, `SELECT split_part(pg_read_file('postmaster.pid'), E'\n', 1)::int`).Scan(&pid); err != nil {
		return fmt.Errorf("reading the number of the server's process: %w", err)
	}
	if err := syscall.Kill(pid, how); err != nil {
		return fmt.Errorf("ending the server: %w", err)
	}
	return nil
}

// stop ends the server after the context of startPostgres has ended.
func (p *Postgres) stop() error {
	<-p.kept
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return p.current().Stop(ctx)
}
