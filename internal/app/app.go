// Package app defines the shop's settings and wires its packages together.
//
// [RunWeb] and [RunWorker] are the long-running processes. [Open] returns the [DB] on which one-off commands run.
// Nothing here imports development tooling.
package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"
	_ "time/tzdata" // for hosts without a time zone database

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/effects"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/faultpoint"
	"shop/internal/platform/installation"
	"shop/internal/platform/postgres"
	"shop/internal/platform/secrets"
	"shop/internal/receipts"
	"shop/migrations"
)

// DB is an open database with a compatible schema.
type DB struct {
	Pool *pgxpool.Pool

	connector    connector
	direct       *pgxpool.Pool // see sessionPool
	installation installation.Installation
	orders       *orders.Store
	ops          *once.Client
	log          *slog.Logger
}

// Open connects to a migrated database. role names the process in pg_stat_activity and on timelines.
// It returns an error from [migrations.CheckApplied] unless the schema fits this binary.
func Open(ctx context.Context, c DatabaseConfig, role string, log *slog.Logger) (*DB, error) {
	return open(ctx, c, role, once.Config{Logger: log})
}

func open(ctx context.Context, c DatabaseConfig, role string, opts once.Config) (*DB, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("reading the hostname: %w", err)
	}
	opts.Owner = fmt.Sprintf("%s/%s/%d", role, host, os.Getpid())

	connector, pool, err := c.connect(ctx, role)
	if err != nil {
		return nil, err
	}
	opts.Hooks = once.Hooks{InTx: postgres.InTx, Fault: faultpoint.At}
	db := &DB{
		Pool: pool, connector: connector, log: opts.Logger,
		orders: orders.NewStore(pool), ops: once.NewClient(pool, &opts),
	}

	if err = migrations.CheckApplied(ctx, pool); err == nil {
		db.installation, err = installation.Load(ctx, pool)
	}
	if err != nil {
		db.Close()
		return nil, err
	}
	return db, nil
}

// Close closes the connection pools.
func (db *DB) Close() {
	postgres.Close(db.Pool)
	if db.direct != nil {
		postgres.Close(db.direct)
	}
}

// process holds the components that web and worker processes share.
type process struct {
	*DB
	config  Config
	zone    *time.Location
	box     *secrets.Box
	stripe  payments.AccountKey
	queue   *jobs.Queue
	relay   *outbox.Relay
	events  *payments.Events
	actions *actions.Service

	stopMonitor func()
}

func newProcess(ctx context.Context, c Config, role string, log *slog.Logger) (_ *process, err error) {
	routes, err := effects.NewRoutes(c.addedRoutes()...)
	if err != nil {
		return nil, err
	}
	p := &process{config: c}
	if p.zone, err = time.LoadLocation(c.TimeZone); err != nil {
		return nil, err
	}
	if p.box, err = c.box(); err != nil {
		return nil, err
	}
	if p.box == nil {
		log.Warn("SHOP_SECRETS_KEY is not set: webhook and TOTP secrets are stored in plain text")
	}

	c.monitor = postgres.NewMonitor()
	if err = c.waitForDatabase(ctx, role, log); err != nil {
		return nil, err
	}
	opts := once.Config{LeaseTTL: c.Lease, Timeout: c.JobTimeout, Logger: log}
	if p.DB, err = open(ctx, c.DatabaseConfig, role, opts); err != nil {
		return nil, err
	}
	if p.stopMonitor, err = p.connector.startMonitor(ctx); err != nil {
		p.DB.Close()
		return nil, err
	}
	p.connector.logProblem(ctx, log)
	p.stripe = c.accountKey(p.installation, c.AuthenticationTimeout)
	if err = errors.Join(p.orders.CheckCatalog(ctx), p.checkKeys(ctx)); err == nil {
		p.queue, err = jobs.NewQueue(p.Pool, p.ops, log)
	}
	if err != nil {
		p.Close()
		return nil, err
	}

	p.queue.Routes = routes
	p.queue.Letterhead = receipts.NewLetterhead(c.ShopName, p.zone)
	p.relay = outbox.NewRelay(p.Pool, p.queue.Dispatch, outbox.RelayOptions{Log: log})
	p.events = payments.NewEvents(p.Pool, p.ops, p.installation, log)
	p.actions = actions.NewService(actions.Config{
		Pool: p.Pool, Ops: p.ops, Installation: p.installation,
		Emails:            p.newReceipts(receipts.NewSender(nil, c.MailFrom, p.installation)),
		DualApprovalAbove: c.DualApprovalAbove, Wake: p.relay.Wake, Log: log,
	})
	return p, nil
}

// Close stops the monitor and closes the connection pools.
func (p *process) Close() {
	p.stopMonitor()
	p.DB.Close()
}

func (p *process) newReceipts(sender *receipts.Sender) *receipts.Service {
	config := receipts.Config{ShopURL: p.config.ShopURL, FooterNote: p.config.EmailNote, Zone: p.zone}
	return receipts.NewService(p.Pool, p.orders, sender, config)
}

// A task runs until its context is done.
type task func(ctx context.Context) error

// loop adapts a task that cannot fail.
func loop(run func(context.Context)) task {
	return func(ctx context.Context) error {
		run(ctx)
		return nil
	}
}

// runAll runs tasks concurrently. If one fails, it stops the others and returns that error.
func runAll(ctx context.Context, tasks ...task) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, run := range tasks {
		group.Go(func() error { return run(ctx) })
	}
	return group.Wait()
}
