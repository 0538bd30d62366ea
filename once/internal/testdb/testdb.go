// Package testdb creates PostgreSQL databases for tests.
package testdb

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// New returns a pool on an empty database, which is dropped when the test ends.
func New(t testing.TB) *pgxpool.Pool {
	t.Helper()
	pool, drop, err := Create(context.Background())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := drop(); err != nil {
			t.Error(err)
		}
	})
	return pool
}

// Create creates an empty database on the server at TEST_DATABASE_URL. drop closes the pool and removes the database.
func Create(ctx context.Context) (pool *pgxpool.Pool, drop func() error, err error) {
	server := os.Getenv("TEST_DATABASE_URL")
	if server == "" {
		return nil, nil, errors.New("set TEST_DATABASE_URL to a PostgreSQL server on which tests may create " +
			"databases, such as postgres://postgres@localhost/postgres")
	}
	config, err := pgxpool.ParseConfig(server)
	if err != nil {
		return nil, nil, fmt.Errorf("reading TEST_DATABASE_URL: %w", err)
	}

	name := "once_test_" + strings.ToLower(rand.Text()[:12])
	if err := ExecOnServer(`CREATE DATABASE ` + name); err != nil {
		return nil, nil, fmt.Errorf("creating a test database: %w", err)
	}
	config.ConnConfig.Database, config.MaxConns = name, max(config.MaxConns, 10)
	if pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return nil, nil, err
	}
	return pool, func() error {
		pool.Close()
		return ExecOnServer(`DROP DATABASE ` + name + ` WITH (FORCE)`)
	}, nil
}

// ExecOnServer runs statements from outside any test's database. It also works during a test's cleanup.
func ExecOnServer(statements ...string) error {
	ctx := context.Background()
	config, err := pgxpool.ParseConfig(os.Getenv("TEST_DATABASE_URL")) // unlike pgx, it knows pool_max_conns
	if err != nil {
		return fmt.Errorf("reading TEST_DATABASE_URL: %w", err)
	}
	conn, err := pgx.ConnectConfig(ctx, config.ConnConfig)
	if err != nil {
		return fmt.Errorf("connecting to TEST_DATABASE_URL: %w", err)
	}
	defer conn.Close(ctx)
	for _, sql := range statements {
		if _, err := conn.Exec(ctx, sql); err != nil {
			return fmt.Errorf("running %s: %w", sql, err)
		}
	}
	return nil
}
