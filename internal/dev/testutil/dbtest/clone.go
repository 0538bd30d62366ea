package dbtest

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io/fs"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/platform/postgres"
	"shop/migrations"
)

// role owns the databases of tests: an ordinary one, as the shop's own is.
const role = "shop_test"

// copier makes copies of a migrated database. The whole suite makes some
// thousand, and a third of a processor's second for each was its largest single cost.
type copier struct {
	admin    *pgxpool.Pool
	server   *url.URL // of any database on it, as role
	template string
}

// theCopier is set up once by each test binary, and what it makes once by all of them.
var theCopier = sync.OnceValues(func() (*copier, error) {
	ctx := context.Background()
	address, err := server()
	if err != nil {
		return nil, fmt.Errorf("starting PostgreSQL for tests: %w", err)
	}
	s := &copier{}
	if s.server, err = url.Parse(address); err != nil {
		return nil, fmt.Errorf("reading TEST_DATABASE_URL %q: %w", address, err)
	}
	if s.admin, err = pgxpool.New(ctx, address); err != nil {
		return nil, fmt.Errorf("opening %s: %w", address, err)
	}
	s.server.User = url.UserPassword(role, role)
	sum, err := schemaSum()
	if err != nil {
		return nil, fmt.Errorf("reading the migrations: %w", err)
	}
	s.template = "shop_template_" + sum[:16]
	return s, s.admin.AcquireFunc(ctx, func(conn *pgxpool.Conn) error { return s.prepare(ctx, conn) })
})

// prepare makes the role and the template unless another test binary has. A crash in
// between leaves a database that is not marked as a template, and is made anew.
func (c *copier) prepare(ctx context.Context, conn *pgxpool.Conn) error {
	if _, err := conn.Exec(ctx, `SELECT pg_advisory_lock(hashtext($1))`, role); err != nil {
		return fmt.Errorf("waiting for the template of test databases: %w", err)
	}
	defer func() { _, _ = conn.Exec(ctx, `SELECT pg_advisory_unlock(hashtext($1))`, role) }()
	var there, made bool
	if err := conn.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_roles WHERE rolname = $1), EXISTS (SELECT FROM pg_database WHERE datname = $2 AND datistemplate)`,
		role, c.template).Scan(&there, &made); err != nil {
		return fmt.Errorf("looking for the template of test databases: %w", err)
	}
	if made {
		return nil
	}
	var steps []string
	if !there {
		steps = append(steps, fmt.Sprintf(`CREATE ROLE %s LOGIN PASSWORD '%s'`, role, quickVerifier(role)))
	}
	steps = append(steps, `DROP DATABASE IF EXISTS `+c.template, `CREATE DATABASE `+c.template+` OWNER `+role)
	for _, step := range steps {
		if _, err := conn.Exec(ctx, step); err != nil {
			return fmt.Errorf("making the template of test databases: %w", err)
		}
	}
	if err := migrate(ctx, c.url(c.template)); err != nil {
		return fmt.Errorf("migrating the template of test databases: %w", err)
	}
	if _, err := conn.Exec(ctx, `ALTER DATABASE `+c.template+` IS_TEMPLATE true`); err != nil {
		return fmt.Errorf("marking the template of test databases: %w", err)
	}
	return nil
}

// migrate brings a database to the newest schema with the same code as production. A
// last connection leaves PostgreSQL's cache of its catalogue in the files that are copied.
func migrate(ctx context.Context, address string) error {
	pool, err := postgres.Open(ctx, address, postgres.Options{})
	if err != nil {
		return err
	}
	_, err = migrations.Up(ctx, pool)
	pool.Close()
	if err != nil {
		return err
	}
	last, err := pgx.Connect(ctx, address)
	if err != nil {
		return err
	}
	return last.Close(ctx)
}

// copy makes a database and returns its name. Copying the files costs a third of what
// PostgreSQL does by default, which is to write every page into its log.
func (c *copier) copy(ctx context.Context) (string, error) {
	name := "shop_test_" + strings.ToLower(rand.Text()[:12])
	_, err := c.admin.Exec(ctx, fmt.Sprintf(`CREATE DATABASE %s TEMPLATE %s OWNER %s STRATEGY file_copy`, name, c.template, role))
	return name, err
}

func (c *copier) url(name string) string {
	u := *c.server
	u.Path = "/" + name
	return u.String()
}

// Clone makes a database of the test's own and returns its URL, for tests that
// start processes. It is kept when the test fails.
func Clone(t testing.TB) string {
	t.Helper()
	s, err := theCopier()
	if err != nil {
		t.Fatal(err)
	}
	name, err := s.copy(context.Background())
	if err != nil {
		t.Fatalf("copying the test database: %v", err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the database of this test is kept: %s", s.url(name))
			return
		}
		if _, err := s.admin.Exec(context.Background(), `DROP DATABASE `+name+` WITH (FORCE)`); err != nil {
			t.Errorf("removing the test database: %v", err)
		}
	})
	return s.url(name)
}

// schemaSum changes whenever a migration does, and with it the template.
func schemaSum() (string, error) {
	sum := sha256.New()
	fmt.Fprint(sum, operations.Schema, outbox.Schema)
	err := fs.WalkDir(migrations.Files, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		content, err := fs.ReadFile(migrations.Files, path)
		fmt.Fprintf(sum, "%s %d\n%s", path, len(content), content)
		return err
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}

// quickVerifier is what PostgreSQL keeps of a SCRAM password (RFC 5803), derived in one
// round instead of 4,096: tests open thousands of connections and keep no secrets.
func quickVerifier(password string) string {
	salt := []byte("salt of the test")
	salted, err := pbkdf2.Key(sha256.New, password, salt, 1, sha256.Size)
	if err != nil {
		panic(err) // the length is right
	}
	mac := func(text string) []byte {
		h := hmac.New(sha256.New, salted)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	stored := sha256.Sum256(mac("Client Key"))
	b64 := base64.StdEncoding.EncodeToString
	return "SCRAM-SHA-256$1:" + b64(salt) + "$" + b64(stored[:]) + ":" + b64(mac("Server Key"))
}
