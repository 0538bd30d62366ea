package main

import (
	"context"
	"fmt"
	"time"

	"shop/internal/orders"
	"shop/internal/platform/postgres"
	"shop/templates"
)

type migrateCmd struct {
	Seed         bool     `name:"seed" env:"SHOP_SEED" help:"Write the sample catalogue too."`
	MovableClock bool     `name:"movable-clock" help:"Let the time of this database be moved, to test what takes days; never where real money is: UPDATE movable_clock.ahead SET by = '25 hours'."`
	Wait         duration `name:"wait" env:"SHOP_MIGRATE_WAIT" default:"30s" help:"How long to wait for the database to answer."`

	databaseConfig
	storeConfig
}

// Validate is called by the parser.
func (c *migrateCmd) Validate() error {
	if err := c.databaseConfig.Validate(); err != nil {
		return err
	}
	return c.storeConfig.Validate()
}

// Run migrates, and seeds when asked to. Running it again changes nothing.
func (c *migrateCmd) Run(ctx context.Context, e *env) error {
	reach, cancel := context.WithTimeout(ctx, time.Duration(c.Wait))
	defer cancel()
	pool, err := postgres.Open(reach, c.DatabaseURL, postgres.Options{Name: "shop migrate"})
	for err != nil {
		select {
		case <-reach.Done():
			return err
		case <-time.After(300 * time.Millisecond):
		}
		next, nextErr := postgres.Open(reach, c.DatabaseURL, postgres.Options{Name: "shop migrate"})
		if nextErr != nil && reach.Err() != nil {
			return err // the reason, rather than that time is up
		}
		pool, err = next, nextErr
	}
	defer pool.Close()
	applied, err := migrations.Up(ctx, pool)
	if err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "The schema is up to date; %s new.\n", templates.Counted(applied, "step was", "steps were"))
	if c.MovableClock {
		if err := postgres.MakeClockMovable(ctx, pool); err != nil {
			return err
		}
		fmt.Fprintln(e.stdout, "The clock of this database can be moved.")
	}
	catalogue := orders.NewStore(pool)
	if !c.Seed {
		return catalogue.CheckCatalogue(ctx)
	}
	if err := catalogue.Seed(ctx, c.Currency); err != nil {
		return err
	}
	fmt.Fprintf(e.stdout, "The sample catalogue is in place, priced in %s.\n", c.Currency)
	return catalogue.CheckCatalogue(ctx)
}
