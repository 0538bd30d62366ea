package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/jobs"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// core is what web and worker have in common: the database, the stores over
// it, and a relay.
type core struct {
	databaseURL string
	pool        *pgxpool.Pool
	orders      *orders.Store
	ops         *operations.Store
	inserter    *river.Client[pgx.Tx] // queues jobs and works none
	dispatcher  *jobs.Dispatcher
	relay       *outbox.Relay
	log         *slog.Logger
}

func openCore(ctx context.Context, role string, db poolConfig, lease leaseConfig, log *slog.Logger) (*core, error) {
	host, err := os.Hostname()
	if err != nil {
		return nil, fmt.Errorf("asking for the name of this machine: %w", err)
	}
	owner := fmt.Sprintf("%s/%s/%d", role, host, os.Getpid())
	pool, err := postgres.Open(ctx, db.DatabaseURL, postgres.Options{MaxConns: int32(db.DBConns), Name: "shop " + role})
	if err != nil {
		return nil, err
	}
	c := &core{databaseURL: db.DatabaseURL, pool: pool, log: log, orders: orders.NewStore(pool),
		// A lost job is noticed as fast as a lost worker.
		ops: operations.NewStore(pool, operations.Options{Owner: owner, TTL: time.Duration(lease.Lease), Start: time.Duration(lease.Lease), Log: log})}
	if err := c.orders.CheckCatalogue(ctx); err != nil {
		pool.Close()
		return nil, err
	}
	inserter, err := jobs.NewInserter(pool, log)
	if err != nil {
		pool.Close()
		return nil, err
	}
	c.inserter, c.dispatcher = inserter, jobs.NewDispatcher(c.ops, inserter)
	c.relay = outbox.NewRelay(pool, c.dispatcher.Dispatch, 0, log)
	return c, nil
}

// newGateway returns a gateway that sends the keys of this database.
func newGateway(ctx context.Context, pool *pgxpool.Pool, c stripeConfig) (*payments.Gateway, error) {
	store, err := payments.ReadStore(ctx, pool)
	if err != nil {
		return nil, err
	}
	return payments.NewGateway(payments.GatewayConfig{SecretKey: c.StripeSecretKey, BaseURL: c.StripeAPIBase,
		Timeout: time.Duration(c.StripeTimeout), Store: store.ID}), nil
}

// workerConfig is all that a worker needs beyond the core.
type workerConfig struct {
	Workers     count    `name:"workers" env:"SHOP_WORKERS" default:"32" help:"Jobs that move money at a time; more than connections, since most of a job is waiting. Letters, deliveries, upkeep and what a dead worker held have workers of their own."`
	KeepAnswers duration `name:"keep-answers" env:"SHOP_KEEP_ANSWERS" default:"25h" help:"How long the stored answer of a request with an Idempotency-Key is kept; longer than the 24h for which repeats get it."`
	// A worker does the items of bulks, which are held against it as a click is.
	SecondPersonAbove amounts  `name:"second-person-above" env:"SHOP_SECOND_PERSON_ABOVE" placeholder:"AMOUNTS" help:"The most that one operator may move alone, by currency, such as usd=500.00,jpy=50000; above it, and in every currency that is not named, a second one has to approve. Empty asks for nobody. The same for web and worker."`
	JobTimeout        duration `name:"job-timeout" env:"SHOP_JOB_TIMEOUT" default:"1m" help:"Longest time that one job may take; longer than the lease."`

	calendarConfig
}

// rescueAfter is when River clears away the jobs of a dead process.
const rescueAfter = 5 * time.Minute

// validateWorker holds the order in which the times have to nest: an answer
// comes within the lease, a lease within the job, a job before its rescue.
func validateWorker(s stripeConfig, l leaseConfig, w workerConfig) error {
	// A lease holds one call and the time to record its answer.
	if need := time.Duration(s.StripeTimeout) + 3*time.Second; time.Duration(l.Lease) < need {
		return &configError{"SHOP_LEASE", time.Duration(l.Lease).String(), fmt.Sprintf("with STRIPE_TIMEOUT at %s a lease must last %s at least",
			time.Duration(s.StripeTimeout), need), roundUp(need, 5*time.Second) + ", or shorten STRIPE_TIMEOUT"}
	}
	if w.JobTimeout <= l.Lease {
		return &configError{"SHOP_JOB_TIMEOUT", time.Duration(w.JobTimeout).String(), fmt.Sprintf("it must be longer than SHOP_LEASE, which is %s",
			time.Duration(l.Lease)), roundUp(time.Duration(l.Lease)+time.Second, time.Minute) + ", or shorten SHOP_LEASE"}
	}
	if time.Duration(w.JobTimeout) >= rescueAfter {
		return &configError{"SHOP_JOB_TIMEOUT", time.Duration(w.JobTimeout).String(), fmt.Sprintf("a job is taken for dead after %s, so it must be shorter", rescueAfter), "1m"}
	}
	// A comparison leaves half of its time to the events.
	if limit := jobs.ReconcileTimeout / 2; time.Duration(s.StripeTimeout) >= limit {
		return &configError{"STRIPE_TIMEOUT", time.Duration(s.StripeTimeout).String(), fmt.Sprintf("a comparison with Stripe has %s for all its requests, so one must be shorter", limit), "8s"}
	}
	if w.Workers < 1 || w.Workers > 10_000 {
		return &configError{"SHOP_WORKERS", fmt.Sprint(w.Workers), "it must be from 1 to 10000", "32"}
	}
	if time.Duration(w.KeepAnswers) < 24*time.Hour {
		return &configError{"SHOP_KEEP_ANSWERS", time.Duration(w.KeepAnswers).String(), "repeats get the answer for 24h, so it must be that at least", "25h"}
	}
	return w.calendarConfig.Validate()
}

// roundUp writes a length of time as a whole number of steps.
func roundUp(d, step time.Duration) string { return ((d + step - 1) / step * step).String() }

// queueConns are the connections of a worker that only hand work out: River's, the
// sweeper's and the rescuer's. When all others are busy, what a dead worker held is
// still found and handed out in time.
const queueConns = 6

// startWorker begins to work jobs and to sweep. The returned function stops it:
// running jobs get a while to finish and are canceled then.
func (c *core) startWorker(ctx context.Context, s stripeConfig, m mailConfig, shop shopConfig, w workerConfig) (stop func(), err error) {
	if movable, err := postgres.ClockIsMovable(ctx, c.pool); err != nil {
		return nil, err
	} else if movable && s.live() {
		return nil, errors.New("the clock of this database can be moved, which is for tests; a live key charges only by a clock that cannot: use another database")
	}
	mailer, err := m.mailer()
	if err != nil {
		return nil, err
	}
	calendar, err := w.calendar()
	if err != nil {
		return nil, err
	}
	box, err := shop.box()
	if err != nil {
		return nil, err
	}
	gateway, err := newGateway(ctx, c.pool, s)
	if err != nil {
		return nil, err
	}
	store, err := payments.ReadStore(ctx, c.pool)
	if err != nil {
		return nil, err
	}
	queue, err := postgres.Open(ctx, c.databaseURL, postgres.Options{MaxConns: queueConns, Name: "shop queue"})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			postgres.Close(queue)
		}
	}()
	client, err := jobs.NewWorker(queue, jobs.Config{Workers: int(w.Workers), Timeout: time.Duration(w.JobTimeout), Rescue: rescueAfter,
		Wake: c.relay.Wake}, jobs.Services{
		Payments:   payments.NewService(c.ops, c.orders, gateway, w.policy(), c.log),
		Refunds:    payments.NewRefunds(c.pool, c.ops, gateway, w.policy(), c.log),
		Holds:      payments.NewHolds(c.pool, c.ops, c.orders, gateway, w.policy(), c.log),
		Disputes:   payments.NewDisputes(c.pool, c.ops, gateway, c.log),
		Events:     payments.NewEvents(c.pool, c.ops, c.log),
		Reconciler: payments.NewReconciler(c.pool, c.ops, gateway, c.log),
		Receipts: receipts.NewService(c.ops, c.orders, mailer, receipts.Config{ShopURL: shop.ShopURL, From: m.MailFrom, Demo: shop.Demo,
			Zone: calendar.Zone, Store: store.ID}, c.log),
		Actions:  actions.NewService(c.pool, c.ops, c.orders, payments.NewEvents(c.pool, c.ops, c.log), actions.Config{SecondPersonAbove: w.SecondPersonAbove}, c.relay.Wake, c.log),
		Tidier:   jobs.NewTidier(c.pool, c.orders, c.ops, auth.NewStore(c.pool), jobs.TidyTimes{ExpireAfter: calendar.ExpireAfter, KeepAnswers: time.Duration(w.KeepAnswers)}, c.log),
		Reminder: jobs.NewReminder(c.pool, c.orders, c.ops, c.dispatcher, calendar, c.log),
		Webhooks: webhooks.NewService(c.pool, c.ops, shop.guard(), c.log).WithBox(box),
		Notices:  webhooks.NewNotices(c.pool, c.ops, mailer, c.log),
	}, c.log)
	if err != nil {
		return nil, err
	}
	background, stopBackground := context.WithCancel(context.WithoutCancel(ctx))
	var work sync.WaitGroup
	rest := func() {
		stopBackground()
		work.Wait()
	}
	// It goes first, since River takes a moment to open its queues and work may be overdue.
	work.Go(func() { jobs.NewSweeper(c.ops.On(queue), c.dispatcher, c.log).Run(background) })
	// Started with the signal's context, River would cancel every running job at once.
	if err := client.Start(context.WithoutCancel(ctx)); err != nil {
		rest()
		return nil, fmt.Errorf("starting the worker: %w", err)
	}
	c.log.Info("deadlines nest", "stripe_timeout", time.Duration(s.StripeTimeout).String(), "lease", c.ops.TTL().String(),
		"job_timeout", time.Duration(w.JobTimeout).String(), "reconcile_timeout", jobs.ReconcileTimeout.String(),
		"rescue_after", rescueAfter.String(), "action_time", w.policy().Action.String())
	work.Go(func() {
		jobs.NewRescuer(queue, client, c.ops.TTL(), time.Duration(w.JobTimeout), c.log).Run(background)
	})
	work.Go(func() { payments.NewHealthReporter(c.pool, c.ops, gateway, c.log).Run(background) })
	return func() {
		rest()
		stopClient(client, c.log)
		postgres.Close(queue)
	}, nil
}

func stopClient(client *river.Client[pgx.Tx], log *slog.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	if err := client.Stop(ctx); err == nil {
		return
	}
	// What is cut off here keeps its lease and its keys; somebody else goes on with it.
	hard, cancelHard := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancelHard()
	if err := client.StopAndCancel(hard); err != nil {
		log.Warn("stopping the worker", "error", err)
	}
}
