package app

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/effects"
	"shop/internal/orders"
	"shop/internal/payments/reconcile"
	"shop/internal/platform/backoff"
	"shop/internal/platform/installation"
	"shop/internal/platform/postgres"
	"shop/internal/verify"
	"shop/migrations"
)

// MigrateConfig configures Migrate.
type MigrateConfig struct {
	DatabaseConfig
	CatalogConfig

	Wait time.Duration `env:"SHOP_MIGRATE_WAIT" default:"30s" group:"Database" help:"Connect timeout of migrate."`

	Seed         bool `env:"SHOP_SEED" group:"Store" help:"Load the sample catalog after migrating."`
	MovableClock bool `kong:"-"` // install a test clock; only shopdev sets it

	StripeSecretKey string `env:"STRIPE_SECRET_KEY" hidden:""` // optional; only its mode matters
}

// Migrate brings the schema up to date and writes its progress to out. It is idempotent. It waits as long as
// necessary for locks, and meanwhile writes what blocks it to warnings, from another goroutine.
func Migrate(ctx context.Context, c MigrateConfig, out, warnings io.Writer) error {
	role := "migrate " + rand.Text()[:6] // lets reportLockWaits tell this run's sessions from a concurrent run's
	deadline := time.Now().Add(c.Wait)
	connector, err := c.newConnector(ctx, role)
	for err != nil {
		if time.Now().After(deadline) || backoff.Sleep(ctx, 300*time.Millisecond) != nil {
			return err
		}
		connector, err = c.newConnector(ctx, role)
	}
	pool, err := connector.openDirect(ctx)
	if err != nil {
		return err
	}
	defer pool.Close()
	stopReporting := reportLockWaits(ctx, pool.Config().ConnConfig, warnings)
	defer stopReporting()

	applied, err := migrations.Up(ctx, pool)
	if code := postgres.Code(err); code == pgerrcode.InsufficientPrivilege || code == pgerrcode.InvalidSchemaName {
		return errors.Join(err, postgres.CheckPrivileges(ctx, pool)) // PostgreSQL's error does not say what to grant
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "The schema is up to date. Migrations applied: %d.\n", applied)

	binding, err := installation.LoadStripeBinding(ctx, pool)
	if err != nil {
		return err
	}
	if err := c.validateMode(binding.Live); err != nil {
		return err
	}

	if c.MovableClock {
		if err := postgres.MakeClockMovable(ctx, pool); err != nil {
			return err
		}
		fmt.Fprintln(out, "Installed the movable clock.")
	}

	store := orders.NewStore(pool)
	if c.Seed {
		switch err := store.Seed(ctx, c.Currency); {
		case errors.Is(err, orders.ErrCustomCatalog):
			fmt.Fprintf(out, "Skipped the sample catalog: %v.\n", err)
		case err != nil:
			return err
		default:
			fmt.Fprintf(out, "Loaded the sample catalog in %s.\n", c.Currency)
		}
	}
	return store.CheckCatalog(ctx)
}

// ImportProducts imports a CSV file in one transaction, with an audit entry if anything changed.
func (db *DB) ImportProducts(ctx context.Context, file string, p orders.ImportParams) (orders.ImportResult, error) {
	var result orders.ImportResult
	err := postgres.InTx(ctx, db.Pool, func(tx pgx.Tx) (err error) {
		if result, err = orders.ImportProducts(ctx, tx, p); err != nil {
			return fmt.Errorf("nothing was imported from %s: %w", file, err)
		}
		if result.Created+result.Updated == 0 {
			return nil
		}
		_, err = Operator().Audit(ctx, tx, audit.Entry{
			Action: "product.import", Reason: "CSV import", SubjectType: "file", SubjectID: filepath.Base(file),
			After: audit.Fields{"created": result.Created, "updated": result.Updated, "reset_stock": p.ResetStock},
		})
		return err
	})
	return result, err
}

// VerifyConfig configures [DB.Verify].
type VerifyConfig struct {
	StripeConfig  `group:"Stripe"`
	EffectsConfig `group:"Effects"`
	InboxURL      string `kong:"-"` // origin of the mail simulator; only shopdev sets it

	StripeSim string `placeholder:"URL" help:"Simulator whose request log to check. Defaults to STRIPE_API_BASE."`
	Strict    bool   `help:"Treat a duplicate email as a violation, although SMTP cannot prevent one."`

	Wait  time.Duration `placeholder:"DURATION" help:"First wait up to this long for work in progress."`
	Since time.Time     `placeholder:"TIME" help:"Ignore objects created before a time, such as 2026-11-30T00:00:00Z."`
}

// Validate checks the settings.
func (c VerifyConfig) Validate() error {
	return errors.Join(
		CheckOptionalOrigin("--stripe-sim", c.StripeSim),
		check(c.StripeSim == "" || !c.live(), "--stripe-sim", c.StripeSim, testModeOnly),
	)
}

// Verify checks the invariants once. Violations are in the report, not the error.
func (db *DB) Verify(ctx context.Context, c VerifyConfig) (verify.Report, error) {
	routes, err := effects.NewRoutes(c.addedRoutes()...)
	if err != nil {
		return verify.Report{}, err
	}
	sessions, err := db.sessionPool(ctx)
	if err != nil {
		return verify.Report{}, err
	}
	gateway, err := db.newGateway(ctx, c.StripeConfig)
	if err != nil {
		return verify.Report{}, err
	}
	if c.Wait > 0 {
		if _, err := verify.WaitIdle(ctx, db.Pool, c.Wait); err != nil {
			return verify.Report{}, err
		}
	}

	logSource := c.StripeConfig
	logSource.StripeAPIBase = cmp.Or(c.StripeSim, c.StripeAPIBase)
	return verify.Run(ctx, verify.Sources{
		Pool: sessions, Provider: gateway, Routes: routes, Simulator: logSource.simulator(),
		InboxURL: c.InboxURL, Since: c.Since, Strict: c.Strict,
	})
}

// Reconciler returns a reconciler for the database's Stripe account.
func (db *DB) Reconciler(ctx context.Context, c StripeConfig) (*reconcile.Reconciler, error) {
	gateway, err := db.newGateway(ctx, c)
	if err != nil {
		return nil, err
	}
	return reconcile.New(db.Pool, db.ops, gateway, db.installation, db.log), nil
}
