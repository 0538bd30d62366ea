package main

import (
	"context"
	"net/http"
	"sync"

	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/postgres"
)

type workerCmd struct {
	Addr string `name:"addr" env:"SHOP_WORKER_ADDR" placeholder:"ADDR" help:"Address of a health check at /healthz; empty opens none."`

	poolConfig
	stripeConfig
	leaseConfig
	shopConfig
	mailConfig
	workerConfig
	faultConfig
}

// Validate is called by the parser.
func (c *workerCmd) Validate() error {
	for _, check := range []func() error{c.poolConfig.Validate, c.stripeConfig.Validate, c.shopConfig.Validate, c.mailConfig.Validate,
		func() error { return c.faultConfig.check(c.stripeConfig) }, func() error { return c.shopConfig.checkDemo(c.stripeConfig) }} {
		if err := check(); err != nil {
			return err
		}
	}
	if c.Addr != "" {
		if err := checkAddr("SHOP_WORKER_ADDR", c.Addr); err != nil {
			return err
		}
	}
	return validateWorker(c.stripeConfig, c.leaseConfig, c.workerConfig)
}

// Run works until ctx ends.
func (c *workerCmd) Run(ctx context.Context, e *env) error {
	if err := c.faultConfig.enable("worker"); err != nil {
		return err
	}
	core, err := openCore(ctx, "worker", c.poolConfig, c.leaseConfig, e.log)
	if err != nil {
		return err
	}
	defer postgres.Close(core.pool)
	var probe *pgxpool.Pool
	if c.Addr != "" {
		// A connection of its own: a worker whose others are all busy is not ill, and to
		// restart it would only cost what it has in its hands.
		if probe, err = postgres.Open(ctx, c.DatabaseURL, postgres.Options{MaxConns: 1, Name: "shop worker health"}); err != nil {
			return err
		}
		defer postgres.Close(probe)
	}
	stop, err := core.startWorker(ctx, c.stripeConfig, c.mailConfig, c.shopConfig, c.workerConfig)
	if err != nil {
		return err
	}
	defer stop()
	relaying, stopRelay := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { core.relay.Run(relaying) })
	defer wg.Wait()
	defer stopRelay()
	e.log.Info("working")
	if c.Addr == "" {
		<-ctx.Done()
		return nil
	}
	return serveHTTP(ctx, c.Addr, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := probe.Ping(r.Context()); err != nil {
			http.Error(w, "the database does not answer", http.StatusServiceUnavailable)
		}
	}), e.log)
}
