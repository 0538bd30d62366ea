package testdb

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"once/oncemigrate"
)

// maxTemplates is how many templates a role keeps. That is enough for several versions of the library at once.
const maxTemplates = 10

// StartScansNow is SQL to run in a new copy of a template. Package oncestripe scans Stripe's list of PaymentIntents,
// starting from the time at which the migrations ran. A template may be days old, so the copy's scan would look far
// behind. This statement moves the scan's times to the present, as if the migrations had just run.
const StartScansNow = `
	UPDATE once_stripe_scans
	SET read_from = read_from + extract(epoch FROM present - current_at),
		read_to = read_to + extract(epoch FROM present - current_at),
		current_at = present
	FROM clock_timestamp() present`

// Template describes a migrated database. It is built on first use and stays on the server, where all test binaries
// share it. It can be dropped at any time.
type Template struct {
	Schema        string // for oncemigrate.Up
	SearchPath    string // of every session, if set
	Before, After string // SQL that runs before and after the migrations
}

// Clone returns a copy of the template, which is dropped when the test ends.
func (tp Template) Clone(t testing.TB) *Database {
	t.Helper()
	return forTest(t, tp.create)
}

// Series returns a function like Clone for t's subtests, which must run one at a time. While one runs, the previous
// database is dropped and the next is created.
func (tp Template) Series(t testing.TB) func(subtest testing.TB) *Database {
	if s, err := currentServer(); err != nil || !s.copiesFiles() {
		// With fsync on, preparing a database early does not pay. DROP DATABASE forces a checkpoint, which would have
		// to sync the files of the database that was just prepared.
		return tp.Clone
	}
	var (
		preparing, dropping sync.WaitGroup
		next                *Database
		nextErr             error
	)
	prepare := func() {
		if next, nextErr = open(context.Background(), tp.create); nextErr == nil {
			nextErr = next.Pool.Ping(context.Background())
		}
	}
	preparing.Go(prepare)
	t.Cleanup(func() {
		preparing.Wait()
		dropping.Wait()
		if next != nil {
			next.closeFor(t)
		}
	})
	return func(subtest testing.TB) *Database {
		subtest.Helper()
		preparing.Wait()
		if nextErr != nil {
			subtest.Fatal(nextErr)
		}
		d := next
		preparing.Go(prepare)
		subtest.Cleanup(func() {
			d.Pool.Close()
			dropping.Wait()
			dropping.Go(func() { d.closeFor(t) })
		})
		return d
	}
}

// create copies the template to d. If the template is missing, it builds d and saves that as the template.
func (tp Template) create(d *Database) error {
	const noSuchDatabase = "3D000"
	d.searchPath = tp.SearchPath
	name, err := tp.name(d.server.config.ConnConfig.User)
	if err != nil {
		return err
	}
	if err := d.copy(name, d.name); !hasCode(err, noSuchDatabase) {
		return err
	}
	if err := tp.build(context.Background(), d); err != nil {
		return fmt.Errorf("building the template %s: %w", name, err)
	}
	return d.saveAsTemplate(name)
}

// name returns the name of the template's database. It contains a hash of the SQL that builds the template, so changed
// SQL gets a new template. The hash also covers the role owner, because a role may copy only its own templates.
func (tp Template) name(owner string) (string, error) {
	hash := sha256.New()
	fmt.Fprintf(hash, "%q %q", owner, tp)
	err := fs.WalkDir(oncemigrate.Files, ".", func(path string, file fs.DirEntry, err error) error {
		if err != nil || file.IsDir() {
			return err
		}
		sql, err := fs.ReadFile(oncemigrate.Files, path)
		fmt.Fprintln(hash, path, string(sql))
		return err
	})
	return fmt.Sprintf("once_template_%x", hash.Sum(nil)[:8]), err
}

// build creates d with the template's contents.
func (tp Template) build(ctx context.Context, d *Database) error {
	if err := d.createEmpty(); err != nil {
		return err
	}
	if _, err := d.Pool.Exec(ctx, tp.Before); err != nil {
		return err
	}
	if err := oncemigrate.Up(ctx, d.Pool, tp.Schema); err != nil {
		return err
	}
	if _, err := d.Pool.Exec(ctx, tp.After); err != nil {
		return err
	}
	d.Pool.Reset()
	return d.Pool.Ping(ctx) // a new session writes the catalog's cache file, which the copies inherit
}

// saveAsTemplate copies d, unless another test has just done the same, and drops the oldest templates. A copy is
// atomic, so a crash cannot leave an incomplete template.
func (d *Database) saveAsTemplate(name string) error {
	const duplicateDatabase, uniqueViolation = "42P04", "23505"
	d.Pool.Reset()
	if err := d.server.disconnect(d.name); err != nil {
		return err
	}
	err := d.server.copy(d.name, name, "ALLOW_CONNECTIONS false") // a session in it would block every copy
	if err != nil && !hasCode(err, duplicateDatabase, uniqueViolation) {
		return err
	}
	drops, err := d.server.query(`
		SELECT format('DROP DATABASE IF EXISTS %I', datname)
		FROM pg_database
		WHERE datname ~ '^once_template_[0-9a-f]{16}$' AND pg_get_userbyid(datdba) = current_user
		ORDER BY oid DESC
		OFFSET ` + fmt.Sprint(maxTemplates))
	if err != nil {
		return err
	}
	return d.server.exec(drops...)
}

func hasCode(err error, codes ...string) bool {
	pgErr, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains(codes, pgErr.Code)
}
