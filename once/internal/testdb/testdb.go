// Package testdb creates PostgreSQL databases for tests, on the server at TEST_DATABASE_URL.
//
// Every test has a database of its own. [New] returns an empty one, and [Template.Clone] one that is migrated.
package testdb

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
)

// New returns a pool on an empty database, which is dropped when the test ends.
func New(t testing.TB) *pgxpool.Pool {
	t.Helper()
	return forTest(t, (*Database).createEmpty).Pool
}

// Create creates an empty database. drop closes the pool and removes the database.
func Create(ctx context.Context) (pool *pgxpool.Pool, drop func() error, err error) {
	d, err := open(ctx, (*Database).createEmpty)
	if err != nil {
		return nil, nil, err
	}
	return d.Pool, d.close, nil
}

// Database is one test's database.
type Database struct {
	Pool *pgxpool.Pool

	server     *server
	name       string
	searchPath string // if it is not the server's default
	backups    []string
}

func forTest(t testing.TB, create func(*Database) error) *Database {
	t.Helper()
	d, err := open(context.Background(), create)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.closeFor(t) })
	return d
}

// open chooses a name for a database and calls create.
func open(ctx context.Context, create func(*Database) error) (_ *Database, err error) {
	d := &Database{name: newName()}
	if d.server, err = currentServer(); err != nil {
		return nil, err
	}
	config := d.server.config.Copy()
	config.ConnConfig.Database, config.MaxConns = d.name, max(config.MaxConns, 10)
	if d.Pool, err = pgxpool.NewWithConfig(ctx, config); err != nil {
		return nil, err
	}
	if err := create(d); err != nil {
		_ = d.close()
		return nil, fmt.Errorf("creating a test database: %w", err)
	}
	return d, nil
}

func newName() string { return "once_test_" + strings.ToLower(rand.Text()[:12]) }

func (d *Database) createEmpty() error { return d.copy("template1", d.name) }

// Backup copies the database and returns the copy's name. It closes all connections to the database.
func (d *Database) Backup() (string, error) {
	backup := newName()
	d.backups = append(d.backups, backup)
	d.Pool.Reset()
	if err := d.server.disconnect(d.name); err != nil {
		return "", err
	}
	return backup, d.copy(d.name, backup)
}

// Restore replaces the database with a copy of a backup.
func (d *Database) Restore(backup string) error {
	d.Pool.Reset()
	if err := d.server.drop(d.name); err != nil {
		return err
	}
	return d.copy(backup, d.name)
}

// RestoreAndDiscard is like Restore, but renames the backup instead of copying it. That is faster, but the backup
// cannot be used again.
func (d *Database) RestoreAndDiscard(backup string) error {
	d.Pool.Reset()
	if err := d.server.drop(d.name); err != nil {
		return err
	}
	return d.server.exec(`ALTER DATABASE ` + backup + ` RENAME TO ` + d.name)
}

func (d *Database) copy(from, to string) error {
	if err := d.server.copy(from, to, ""); err != nil || d.searchPath == "" {
		return err
	}
	return d.server.exec(`ALTER DATABASE ` + to + ` SET search_path = ` + d.searchPath) // settings are not copied
}

func (d *Database) closeFor(t testing.TB) {
	if err := d.close(); err != nil {
		t.Error(err)
	}
}

// close drops the database and its backups.
func (d *Database) close() error {
	d.Pool.Close()
	err := d.server.drop(d.name)
	for _, backup := range d.backups {
		err = errors.Join(err, d.server.drop(backup))
	}
	return err
}
