package lab

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"once/stripesim"
	"shop/internal/dev/localpg"
)

const (
	trialTimeout = time.Minute
	maxSteps     = 40 // per timeline
)

// Config selects the database for experiments.
type Config struct {
	DatabaseURL string // if empty, a temporary PostgreSQL server is started
	PGBin       string // directory of the PostgreSQL binaries; found automatically if empty
}

// withSchema calls fn with a pool that uses a new schema, and then drops the schema.
func withSchema(ctx context.Context, c Config, fn func(*pgxpool.Pool) error) error {
	if c.DatabaseURL == "" {
		return withPostgres(ctx, c.PGBin, func(url string) error {
			return withSchema(ctx, Config{DatabaseURL: url}, fn)
		})
	}

	config, err := pgxpool.ParseConfig(c.DatabaseURL)
	if err != nil {
		return fmt.Errorf("parsing the database URL: %w", err)
	}
	schema := "lab_" + strings.ToLower(rand.Text())
	config.MaxConns = contenders
	config.ConnConfig.RuntimeParams["search_path"] = schema
	config.ConnConfig.RuntimeParams["application_name"] = "shopdev lab"
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return fmt.Errorf("opening the database: %w", err)
	}
	defer pool.Close()

	if _, err := pool.Exec(ctx, `CREATE SCHEMA `+schema); err != nil {
		return fmt.Errorf("creating schema %s: %w", schema, err)
	}
	err = fn(pool)
	_, dropErr := pool.Exec(context.WithoutCancel(ctx), `DROP SCHEMA `+schema+` CASCADE`)
	return errors.Join(err, dropErr)
}

func withPostgres(ctx context.Context, binDir string, fn func(url string) error) error {
	dir, err := os.MkdirTemp("", "shop-lab-")
	if err != nil {
		return fmt.Errorf("creating a data directory: %w", err)
	}
	defer os.RemoveAll(dir)

	cluster, err := localpg.Start(ctx, localpg.Config{
		DataDir: filepath.Join(dir, "postgres"), BinDir: binDir, ExitWithParent: true, Ephemeral: true,
	})
	if err != nil {
		return err
	}
	err = fn(cluster.URL("postgres"))

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 20*time.Second)
	defer cancel()
	return errors.Join(err, cluster.Stop(ctx))
}

func resetTables(ctx context.Context, pool *pgxpool.Pool) error {
	_, err := pool.Exec(ctx, `
		DROP TABLE IF EXISTS queue, work, purchases, messages;
		CREATE TABLE queue (visible_at timestamptz DEFAULT now(), done boolean DEFAULT false);
		CREATE TABLE work (id text PRIMARY KEY, state text, fence bigint, lease_until timestamptz, result text);
		CREATE TABLE purchases (id bigint PRIMARY KEY);
		CREATE TABLE messages (order_id bigint, published boolean DEFAULT false)`)
	if err != nil {
		return fmt.Errorf("creating tables: %w", err)
	}
	return nil
}

// trial is one run of a scenario, with empty tables and its own Stripe simulator. It is safe for concurrent use.
type trial struct {
	pool   *pgxpool.Pool
	stripe *httptest.Server
	start  time.Time

	mu       sync.Mutex
	counters map[string]int64
	steps    []Step
}

func runTrial(ctx context.Context, pool *pgxpool.Pool, s scenario, columns []string) (Variant, error) {
	ctx, cancel := context.WithTimeout(ctx, trialTimeout)
	defer cancel()
	if err := resetTables(ctx, pool); err != nil {
		return Variant{}, err
	}

	sim, err := stripesim.New(stripesim.Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return Variant{}, err
	}
	defer sim.Close()
	server := httptest.NewServer(sim.Handler())
	defer server.Close()
	server.Client().Transport = &http.Transport{MaxIdleConnsPerHost: stormClients}

	t := &trial{pool: pool, stripe: server, start: time.Now(), counters: map[string]int64{}}
	if err := s.run(ctx, t); err != nil {
		return Variant{}, err
	}

	v := Variant{Name: s.name, Numbers: map[string]int64{}, Steps: t.steps}
	v.Replayed, err = t.countCharges(ctx)
	for _, column := range columns {
		v.Numbers[column] = t.counters[column]
	}
	return v, err
}

func (t *trial) step(actor, kind, format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.steps) < maxSteps {
		t.steps = append(t.steps, Step{
			AtMS: time.Since(t.start).Milliseconds(), Actor: actor, Kind: kind, Text: fmt.Sprintf(format, args...),
		})
	}
}

func (t *trial) add(counter string, n int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.counters[counter] += n
}
