package dbtest

import (
	"context"
	"crypto/hmac"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/postgres"
	"shop/migrations"
)

// role owns the test databases. As in production, it is not a superuser.
const role = "shop_test"

// cloner creates databases from a migrated template.
type cloner struct {
	admin    *pgxpool.Pool
	server   *url.URL // connects as role
	template string
}

// sharedCloner is initialized once per test binary. Binaries that use the same server share the template.
var sharedCloner = sync.OnceValues(func() (*cloner, error) {
	ctx := context.Background()
	address, err := serverURL()
	if err != nil {
		return nil, fmt.Errorf("starting PostgreSQL for tests: %w", err)
	}
	c := &cloner{}
	if c.server, err = url.Parse(address); err != nil {
		return nil, fmt.Errorf("reading TEST_DATABASE_URL %q: %w", address, err)
	}
	if c.admin, err = pgxpool.New(ctx, address); err != nil {
		return nil, fmt.Errorf("opening %s: %w", address, err)
	}
	c.server.User = url.UserPassword(role, role)
	sum, err := schemaHash()
	if err != nil {
		return nil, fmt.Errorf("reading the migrations: %w", err)
	}
	c.template = "shop_template_" + sum[:16]
	return c, c.admin.AcquireFunc(ctx, func(conn *pgxpool.Conn) error { return c.prepare(ctx, conn) })
})

// prepare creates the role and the template if needed. A crash leaves a database that is not yet marked as a
// template, which the next call recreates.
func (c *cloner) prepare(ctx context.Context, conn *pgxpool.Conn) error {
	if _, err := conn.Exec(ctx, `SELECT pg_advisory_lock(hashtext($1))`, role); err != nil {
		return fmt.Errorf("waiting for the template database: %w", err)
	}
	defer func() { _, _ = conn.Exec(ctx, `SELECT pg_advisory_unlock(hashtext($1))`, role) }()

	var hasRole, hasTemplate bool
	err := conn.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM pg_roles WHERE rolname = $1),
			EXISTS (SELECT FROM pg_database WHERE datname = $2 AND datistemplate)`,
		role, c.template).Scan(&hasRole, &hasTemplate)
	if err != nil {
		return fmt.Errorf("checking for the template database: %w", err)
	}
	if hasTemplate {
		return nil
	}

	var steps []string
	if !hasRole {
		steps = append(steps, fmt.Sprintf(`CREATE ROLE %s LOGIN PASSWORD '%s'`, role, cheapSCRAMVerifier(role)))
	}
	steps = append(steps, `DROP DATABASE IF EXISTS `+c.template, `CREATE DATABASE `+c.template+` OWNER `+role)
	for _, step := range steps {
		if _, err := conn.Exec(ctx, step); err != nil {
			return fmt.Errorf("creating the template database: %w", err)
		}
	}
	if err := migrate(ctx, c.url(c.template)); err != nil {
		return fmt.Errorf("migrating the template database: %w", err)
	}
	if _, err := conn.Exec(ctx, `ALTER DATABASE `+c.template+` IS_TEMPLATE true`); err != nil {
		return fmt.Errorf("marking the template database: %w", err)
	}
	return nil
}

// migrate applies all migrations. It then reconnects so that PostgreSQL rebuilds its catalog cache file,
// which the clones inherit.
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

// clone creates a database and returns its name. file_copy costs a third as much as the default, wal_log.
func (c *cloner) clone(ctx context.Context) (string, error) {
	name := "shop_test_" + strings.ToLower(rand.Text()[:12])
	_, err := c.admin.Exec(ctx,
		fmt.Sprintf(`CREATE DATABASE %s TEMPLATE %s OWNER %s STRATEGY file_copy`, name, c.template, role))
	return name, err
}

func (c *cloner) url(name string) string {
	u := *c.server
	u.Path = "/" + name
	return u.String()
}

// Clone creates a migrated database and returns its URL. The database is dropped unless the test fails.
func Clone(t testing.TB) string {
	t.Helper()
	c, err := sharedCloner()
	if err != nil {
		t.Fatal(err)
	}
	name, err := c.clone(context.Background())
	if err != nil {
		t.Fatalf("copying the test database: %v", err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("keeping test database: %s", c.url(name))
			return
		}
		if _, err := c.admin.Exec(context.Background(), `DROP DATABASE `+name+` WITH (FORCE)`); err != nil {
			t.Errorf("removing the test database: %v", err)
		}
	})
	return c.url(name)
}

// schemaHash identifies the migrations, so that changing one creates a new template.
func schemaHash() (string, error) {
	checksums, err := migrations.Checksums()
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, checksums))), err
}

// cheapSCRAMVerifier returns an RFC 5803 verifier with 1 iteration instead of 4,096, to make connecting fast.
func cheapSCRAMVerifier(password string) string {
	salt := []byte("salt of the test")
	salted := must(pbkdf2.Key(sha256.New, password, salt, 1, sha256.Size))
	mac := func(text string) []byte {
		h := hmac.New(sha256.New, salted)
		h.Write([]byte(text))
		return h.Sum(nil)
	}
	stored := sha256.Sum256(mac("Client Key"))
	b64 := base64.StdEncoding.EncodeToString
	return "SCRAM-SHA-256$1:" + b64(salt) + "$" + b64(stored[:]) + ":" + b64(mac("Server Key"))
}
