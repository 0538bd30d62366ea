package app

import (
	"context"
	"errors"
	"log/slog"

	"shop/internal/jobs"
	"shop/internal/payments"
	"shop/internal/payments/reconcile"
	"shop/internal/platform/telemetry/export"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/webhooks"
)

// WorkerConfig configures a worker process.
type WorkerConfig struct {
	Config
	Addr string `env:"SHOP_WORKER_ADDR" placeholder:"ADDR" group:"Jobs" help:"Listen address for a worker's /healthz, /readyz, /metrics and /debug/pprof."`
}

// Validate checks the settings.
func (c WorkerConfig) Validate() error {
	return errors.Join(checkOptionalAddr("SHOP_WORKER_ADDR", c.Addr), c.validateWorker())
}

// RunWorker runs jobs, the sweeper and an outbox relay until ctx is done.
func RunWorker(ctx context.Context, c WorkerConfig, log *slog.Logger) error {
	flush, err := export.Start(ctx, "shop-worker", log)
	if err != nil {
		return err
	}
	defer flush()

	c.runsJobs = true
	p, err := newProcess(ctx, c.Config, "worker", log)
	if err != nil {
		return err
	}
	defer p.Close()

	work, err := p.newWorker(ctx)
	if err != nil {
		return err
	}

	// The listener outlives the jobs, so that a draining worker is live but not ready.
	serving, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	tasks := []task{
		p.awaitAccount, p.watchVersion(versionInterval), loop(p.relay.Run), p.poolMetrics(), p.stateMetrics(),
		func(ctx context.Context) error {
			defer stopServing()
			return work(ctx)
		},
	}
	if c.Addr != "" {
		mux := p.healthMux(ctx)
		export.Register(mux)
		tasks = append(tasks, func(context.Context) error { return Serve(serving, c.Addr, mux, log) })
	}
	return runAll(ctx, tasks...)
}

func (p *process) newWorker(ctx context.Context) (task, error) {
	c := p.config
	sessions, err := p.sessionPool(ctx)
	if err != nil {
		return nil, err
	}
	transport, err := c.transport()
	if err != nil {
		return nil, err
	}
	sender := receipts.NewSender(transport, c.MailFrom, p.installation)
	gateway := p.stripe.Gateway
	sources := verify.Sources{
		Pool: sessions, Provider: gateway, Routes: p.queue.Routes, InboxURL: c.InboxURL, Simulator: c.simulator(),
	}

	services := jobs.Services{
		Payments: payments.NewService(payments.Config{
			Pool: p.Pool, Ops: p.ops, Orders: p.orders, Gateway: gateway, Log: p.log,
		}),
		Events:     p.events,
		Reconciler: reconcile.New(p.Pool, p.ops, gateway, p.installation, p.log),
		Monitor:    verify.NewMonitor(sources, c.VerifyInterval, c.VerifyWindow, p.log),
		Receipts:   p.newReceipts(sender),
		Webhooks: webhooks.NewService(p.Pool, webhooks.Config{
			Guard: webhooks.NewGuard(c.WebhookAllow), Box: p.box, Sender: sender, Log: p.log,
		}),
	}
	p.registerEffects(c.EffectsConfig)
	worker, err := jobs.NewWorker(ctx, p.queue, services, jobs.Config{
		Workers: c.Workers, VerifyInterval: c.VerifyInterval, Wake: p.relay.Wake,
		Zone: p.zone, OrderTTL: c.UnpaidOrderTTL, ResponseRetention: c.ResponseRetention, SessionPool: sessions,
	})
	if err != nil {
		return nil, err
	}

	health := payments.NewHealthReporter(p.Pool, p.ops, gateway, p.log)
	return func(ctx context.Context) error {
		p.log.Info("starting worker", "lease", c.Lease, "stripe_timeout", c.StripeTimeout, "job_timeout", c.JobTimeout)
		return runAll(ctx, worker.Run, loop(health.Run), breakerMetrics(gateway))
	}, nil
}
