package main

import (
	"context"
	"fmt"
	"time"

	"shop/internal/dev/seed"
	"shop/internal/platform/postgres"
)

type seedCmd struct {
	Operations count `name:"operations" default:"1000000" help:"How many operations to write; ten events of the timeline come with each."`

	poolConfig
}

// Validate is called by the parser.
func (c *seedCmd) Validate() error {
	if c.Operations < 1 || c.Operations > 100_000_000 {
		return &configError{"--operations", fmt.Sprint(c.Operations), "it must be from 1 to 100000000", "1000000"}
	}
	return c.poolConfig.Validate()
}

// Run fills an empty database with a past.
func (c *seedCmd) Run(ctx context.Context, e *env) error {
	pool, err := postgres.Open(ctx, c.DatabaseURL, postgres.Options{MaxConns: int32(c.DBConns), Name: "shop seed"})
	if err != nil {
		return err
	}
	defer pool.Close()
	start := time.Now()
	if err := seed.Run(ctx, pool, seed.Size{Operations: int(c.Operations), Events: 10}, func(done int) {
		fmt.Fprintf(e.stdout, "%9d operations, %s\n", done, time.Since(start).Round(time.Second))
	}); err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "Seeded in %s. No provider knows of these orders, so shop verify finds fault with them.\n", time.Since(start).Round(time.Second))
	return nil
}
