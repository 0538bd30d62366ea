package app

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5/pgxpool"

	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/postgres"
	"shop/migrations"
)

// DoctorParams are the parameters of [Doctor].
type DoctorParams struct {
	Config    WebConfig     // may be invalid
	ConfigErr error         // the joined errors from loading and validating Config
	Timeout   time.Duration // for each of the database, Stripe and the mail provider
	Smoke     bool          // also make test payments
}

// Doctor checks a deployment, writes each result to out, and returns an error if any check failed. It skips a service
// whose settings are invalid. It sends no email, and only the smoke test writes to the database.
func Doctor(ctx context.Context, p DoctorParams, out io.Writer) error {
	d := &doctor{config: p.Config, out: out}
	withTimeout := func(run func(context.Context)) {
		ctx, cancel := context.WithTimeout(ctx, p.Timeout)
		defer cancel()
		run(ctx)
	}

	d.report("Configuration", p.ConfigErr, "Correct these variables. `shop config` describes each one.")
	withTimeout(d.checkDatabase)
	if d.pool != nil {
		defer postgres.Close(d.pool)
	}
	withTimeout(d.checkStripe)
	withTimeout(d.checkKeys)
	withTimeout(d.checkMail)
	if p.Smoke {
		d.smoke(ctx)
	}

	if d.failed > 0 {
		return fmt.Errorf("failed checks: %d", d.failed)
	}
	return nil
}

type doctor struct {
	config   WebConfig
	out      io.Writer
	failed   int
	pool     *pgxpool.Pool // nil unless the connection check passed
	schemaOK bool
	stripeOK bool
}

func (d *doctor) checkDatabase(ctx context.Context) {
	c := d.config.DatabaseConfig
	if c.Validate() != nil {
		d.skip("Database", "its settings are invalid")
		return
	}
	c.runsJobs, c.monitor = true, postgres.NewMonitor() // check SHOP_DB_CONNS as a worker, which needs the most
	connector, pool, err := c.connect(ctx, "doctor")
	fix := "Check that PostgreSQL is running, and the host, port, credentials and database name in DATABASE_URL."
	if setting, ok := errors.AsType[*ConfigError](err); ok {
		fix = "Correct " + setting.Name + "."
	}
	if postgres.Code(err) == pgerrcode.InsufficientPrivilege {
		fix = "Grant the role in DATABASE_URL the CONNECT privilege on the database."
	}
	if !d.report("Database connection", err, fix) {
		return
	}
	d.pool = pool

	d.report("Database writes", postgres.CheckWritable(ctx, pool),
		"Point DATABASE_URL at the primary. If it lists several hosts, add target_session_attrs=read-write.")
	d.report("Database disk space", postgres.CheckDisk(ctx, pool),
		"Enlarge the database server's disk, or free space on it. See docs/runbook/availability.md.")
	d.report("Database pooling and limits", connector.check(ctx),
		"Change the settings named above. docs/deployment.md explains the connection budget.")
	privileged := d.checkPrivileges(ctx, connector)

	err = migrations.CheckApplied(ctx, pool)
	fix = "Run `shop migrate` with this version of the shop."
	if !privileged {
		fix = "Correct the failures above, and then run `shop migrate`."
	}
	if errors.Is(err, migrations.ErrIncompatible) {
		fix = "Run the version that migrated this database, or point DATABASE_URL at an empty one."
	} else if errors.Is(err, migrations.ErrBeforeBaseline) {
		fix = "Run `shop migrate` and `shop reconcile --all` with version 0.3.0, and then migrate with this version."
	} else if errors.Is(err, migrations.ErrTooOld) {
		fix = "Deploy the version named above. To go back instead, restore a backup from before the upgrade."
	}
	if d.report("Database schema", err, fix) {
		d.schemaOK = true
		d.report("Catalog", orders.NewStore(pool).CheckCatalog(ctx), "Correct the price in the products table.")
	}
}

// checkPrivileges checks the role that migrates and verifies, which behind a pooler is that of DATABASE_DIRECT_URL.
func (d *doctor) checkPrivileges(ctx context.Context, c connector) bool {
	pool := d.pool
	if c.server.Pooler {
		direct, err := c.openDirect(ctx)
		if err != nil {
			d.skip("Database privileges", "the pooling check did not pass")
			return false
		}
		defer postgres.Close(direct)
		pool = direct
	}
	return d.report("Database privileges", postgres.CheckPrivileges(ctx, pool),
		"Make these changes as the database's administrator. See docs/deployment.md#database.")
}

func (d *doctor) checkStripe(ctx context.Context) {
	if d.config.StripeConfig.Validate() != nil { // for example, a live key that would be sent to a simulator
		d.skip("Stripe", "its settings are invalid")
		return
	}

	err := stripe.NewGateway(d.gatewayConfig()).CheckAccess(ctx)
	fix := "Check that this host can reach Stripe. Leave STRIPE_API_BASE unset unless you run the simulator."
	if err != nil && oncestripe.AsError(err).Unauthorized() {
		fix = "Set STRIPE_SECRET_KEY to a key from https://dashboard.stripe.com/apikeys. " +
			"If it is restricted, grant the permissions in docs/deployment.md#restricted-stripe-keys."
	}
	d.stripeOK = d.report("Stripe", err, fix)
}

// checkKeys compares the keys with those that the database has used.
func (d *doctor) checkKeys(ctx context.Context) {
	if !d.schemaOK {
		d.skip("Stripe account and secrets key", "the database checks did not pass")
		return
	}
	inst, err := installation.Load(ctx, d.pool)
	if err != nil {
		d.report("Stripe account and secrets key", err, "Check the database and try again.")
		return
	}

	if d.config.StripeConfig.Validate() != nil {
		d.skip("Stripe account", "its settings are invalid")
	} else {
		err := d.config.accountKey(inst, 0).Check(ctx, d.pool)
		fix := "Check that this host can reach Stripe with this key."
		if errors.Is(err, payments.ErrWrongAccount) {
			fix = "Correct STRIPE_SECRET_KEY and STRIPE_PUBLISHABLE_KEY, or DATABASE_URL."
		}
		d.stripeOK = d.report("Stripe account", err, fix) && d.stripeOK
	}

	box, err := d.config.box()
	if err != nil {
		d.skip("Secrets key", "its settings are invalid")
		return
	}
	_, err = installation.CheckSecretsKey(ctx, d.pool, box)
	d.report("Secrets key", err, "Correct SHOP_SECRETS_KEY.")
}

func (d *doctor) gatewayConfig() stripe.Config {
	c := d.config
	return stripe.Config{SecretKey: c.StripeSecretKey, BaseURL: c.StripeAPIBase, Timeout: c.StripeTimeout}
}

func (d *doctor) checkMail(ctx context.Context) {
	transport, err := d.config.transport()
	if err != nil {
		d.skip("Email", "its settings are invalid")
		return
	}

	fix := "Check the host, port and credentials in SMTP_URL, and that the server accepts MAIL_FROM. " +
		"Port 465 needs smtps://. For a private CA, set SMTP_CA_FILE."
	if d.config.MailProvider == "resend" {
		fix = "Check RESEND_API_KEY at https://resend.com/api-keys, and that this host can reach RESEND_BASE_URL."
	}
	d.report("Email", transport.Check(ctx), fix)
}

func (d *doctor) smoke(ctx context.Context) {
	switch err := stripe.CheckTestKey(d.config.StripeSecretKey); {
	case err != nil:
		d.report("Smoke test", err, "Set STRIPE_SECRET_KEY to an sk_test_ or rk_test_ key, or omit --smoke.")
		return
	case !d.stripeOK || d.pool == nil:
		d.skip("Smoke test", "the Stripe or database connection check did not pass")
		return
	}

	err := stripe.Smoke(ctx, d.gatewayConfig(), d.pool, func(check string, err error) {
		d.report("Smoke test: "+check, err, "Check that the key has write access, and see "+
			"https://dashboard.stripe.com/test/logs. If the failure persists, report it with this output.")
	})
	if err != nil {
		d.report("Smoke test", err, "Check that the role in DATABASE_URL has the CREATE privilege on the database.")
	}
}

// report prints the result of a check and reports whether it passed.
func (d *doctor) report(name string, err error, fix string) bool {
	if err == nil {
		fmt.Fprintf(d.out, "ok    %s\n", name)
		return true
	}

	d.failed++
	fmt.Fprintf(d.out, "FAIL  %s\n", name)
	lines := strings.Split(err.Error(), "\n")
	for i, line := range lines {
		if !slices.Contains(lines[:i], line) { // web and worker share most settings
			fmt.Fprintf(d.out, "      %s\n", strings.TrimSpace(line))
		}
	}
	fmt.Fprintf(d.out, "      Fix: %s\n", fix)
	return false
}

func (d *doctor) skip(name, reason string) { fmt.Fprintf(d.out, "skip  %s: %s\n", name, reason) }
