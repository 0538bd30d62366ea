package lab

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testenv"
)

// Place says where experiments are run.
type Place struct {
	Executable  string // the shop binary, which is the local Stripe too
	DatabaseURL string // "" starts a private PostgreSQL
	PGBin       string // folder of PostgreSQL's programs; "" looks for them
}

// stage is what an experiment plays on: a schema of its own, and a local Stripe
// of its own with an account for each variant.
type stage struct {
	pool    *pgxpool.Pool
	schema  string
	stripe  string // origin
	account string // of the variant that runs
}

// Run does one experiment.
func Run(ctx context.Context, p Place, name string) (Result, error) {
	l, err := Find(name)
	if err != nil {
		return Result{}, err
	}
	var out Result
	err = on(ctx, p, true, func(s *stage) (err error) {
		out, err = l.run(ctx, s)
		return err
	})
	return out, err
}

// on sets a stage up, plays on it and takes it down again.
func on(ctx context.Context, p Place, withStripe bool, play func(*stage) error) (err error) {
	dir, err := os.MkdirTemp("", "shop-lab-")
	if err != nil {
		return fmt.Errorf("making a folder for the experiment: %w", err)
	}
	defer os.RemoveAll(dir)
	if p.DatabaseURL == "" {
		cluster, err := localpg.Start(ctx, localpg.Config{DataDir: filepath.Join(dir, "postgres"), BinDir: p.PGBin, Tether: true, Ephemeral: true})
		if err != nil {
			return err
		}
		defer func() {
			stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
			defer cancel()
			err = errors.Join(err, cluster.Stop(stopping))
		}()
		p.DatabaseURL = cluster.URL("postgres")
	}
	s := &stage{schema: "lab_" + strings.ToLower(rand.Text())}
	if s.pool, err = openPool(ctx, p.DatabaseURL, s.schema); err != nil {
		return err
	}
	defer s.pool.Close()
	if _, err := s.pool.Exec(ctx, `CREATE SCHEMA `+pgx.Identifier{s.schema}.Sanitize()); err != nil {
		return fmt.Errorf("making a schema for the experiment: %w", err)
	}
	defer func() {
		// What an experiment leaves behind is nobody's.
		_, dropErr := s.pool.Exec(context.WithoutCancel(ctx), `DROP SCHEMA `+pgx.Identifier{s.schema}.Sanitize()+` CASCADE`)
		err = errors.Join(err, dropErr)
	}()
	if withStripe {
		sim, stop, err := testenv.StartStripe(ctx, p.Executable, dir)
		if err != nil {
			return err
		}
		defer stop()
		s.stripe = sim.URL()
	}
	return play(s)
}

func openPool(ctx context.Context, address, schema string) (*pgxpool.Pool, error) {
	c, err := pgxpool.ParseConfig(address)
	if err != nil {
		return nil, fmt.Errorf("reading the address of the database: %w", err)
	}
	c.MaxConns = 12
	c.ConnConfig.RuntimeParams["search_path"] = schema
	c.ConnConfig.RuntimeParams["application_name"] = "shop lab"
	pool, err := pgxpool.NewWithConfig(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("opening the database: %w", err)
	}
	return pool, nil
}

// clear gives the next variant an account and tables that nobody has used.
func (s *stage) clear(ctx context.Context) error {
	s.account = "lab" + strings.ToLower(rand.Text())
	_, err := s.pool.Exec(ctx, `
		DROP TABLE IF EXISTS queue, work, orders, broker;
		CREATE TABLE queue (id bigint PRIMARY KEY, visible_at timestamptz NOT NULL DEFAULT now(), done boolean NOT NULL DEFAULT false);
		CREATE TABLE work (id text PRIMARY KEY, state text NOT NULL, owner text, fence bigint NOT NULL DEFAULT 0, lease_until timestamptz, result text);
		CREATE TABLE orders (id bigint PRIMARY KEY);
		CREATE TABLE broker (order_id bigint NOT NULL, dispatched boolean NOT NULL DEFAULT false)`)
	if err != nil {
		return fmt.Errorf("making the tables of the experiment: %w", err)
	}
	return nil
}
