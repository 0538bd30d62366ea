package main

import (
	"context"
	"errors"
	"html/template"
	"time"

	"once/stripesim"
	"shop/internal/app"
	"shop/internal/cli"
	"shop/internal/dev/demo"
	"shop/internal/dev/mailsim"
)

type pgBinFlag struct {
	PGBin string `env:"SHOP_PG_BIN" placeholder:"DIR" group:"Development" help:"Location of the PostgreSQL binaries."`
}

type demoBarFlag struct {
	DemoBar template.HTML `env:"SHOP_DEMO_BAR" hidden:"" help:"HTML of the demo bar. Set by shopdev demo."`
}

type demoCmd struct {
	Data      string `default:".demo" help:"Data directory."`
	Addr      string `default:"127.0.0.1:8080" help:"Listen address. If the port is in use, the next free one is used."`
	Fresh     bool   `help:"Delete the data of earlier runs."`
	Empty     bool   `help:"Do not place sample orders."`
	ReadyFile string `type:"path" placeholder:"PATH" help:"Write the demo's URLs here, as JSON, once it is ready."`
	Faults    bool   `env:"SHOP_FAULTS" default:"true" negatable:"" group:"Development" help:"Enable the demo's /lab."`
	Dev       bool   `help:"Serve page previews at /dev/stories."`
	Binary    string `type:"existingfile" placeholder:"PATH" help:"Run web and the workers from this production binary: no lab, sample orders or demo user."`
	pgBinFlag
	app.CatalogConfig
}

func (c *demoCmd) Run(ctx context.Context, e *cli.Env) error {
	return demo.Run(ctx, demo.Config{
		Executable: e.Executable, DataDir: c.Data, Addr: c.Addr, Currency: c.Currency, PGBin: c.PGBin,
		ReadyFile: c.ReadyFile, Fresh: c.Fresh, Empty: c.Empty, Dev: c.Dev, Faults: c.Faults,
		Production: c.Binary, Out: e.Stdout,
	})
}

type sandboxCmd struct {
	Data      string `default:".sandbox" help:"Data directory."`
	Addr      string `default:"127.0.0.1:8080" help:"Listen address. If the port is in use, the next free one is used."`
	Fresh     bool   `help:"Delete the data of earlier runs."`
	Smoke     bool   `default:"true" negatable:"" help:"Run doctor --smoke first."`
	ReadyFile string `type:"path" placeholder:"PATH" help:"Write the sandbox's URLs here, as JSON, once it is ready."`
	pgBinFlag
	app.CatalogConfig
}

func (*sandboxCmd) Help() string {
	return "Reads STRIPE_SECRET_KEY and STRIPE_PUBLISHABLE_KEY from the environment, and STRIPE_WEBHOOK_SECRET and " +
		"STRIPE_API_BASE if they are set."
}

func (c *sandboxCmd) Run(ctx context.Context, e *cli.Env) error {
	// These settings have no flags, because other users of the machine can read a command line.
	var env struct {
		SecretKey      string `env:"STRIPE_SECRET_KEY"`
		PublishableKey string `env:"STRIPE_PUBLISHABLE_KEY"`
		WebhookSecret  string `env:"STRIPE_WEBHOOK_SECRET"`
		APIBase        string `env:"STRIPE_API_BASE"`
	}
	if err := cli.LoadSettings(&env); err != nil {
		return err
	}
	sandbox := &demo.Sandbox{
		SecretKey: env.SecretKey, PublishableKey: env.PublishableKey, WebhookSecret: env.WebhookSecret,
		APIBase: env.APIBase, Smoke: c.Smoke,
	}
	if err := errors.Join(sandbox.Validate(), app.CheckOptionalOrigin("STRIPE_API_BASE", env.APIBase)); err != nil {
		return err
	}
	return demo.Run(ctx, demo.Config{
		Executable: e.Executable, Sandbox: sandbox, DataDir: c.Data, Addr: c.Addr, Currency: c.Currency, PGBin: c.PGBin,
		ReadyFile: c.ReadyFile, Fresh: c.Fresh, Out: e.Stdout,
	})
}

type stripeSimCmd struct {
	Addr          string `env:"STRIPE_SIM_ADDR" default:"127.0.0.1:8081" help:"Listen address."`
	PublicURL     string `env:"STRIPE_SIM_URL" placeholder:"URL" help:"Origin for browsers. Defaults to the request's."`
	Journal       string `env:"STRIPE_SIM_JOURNAL" placeholder:"FILE" help:"Persist state in this file."`
	Webhook       string `env:"STRIPE_SIM_WEBHOOK" placeholder:"URL" help:"Endpoint that receives events."`
	WebhookSecret string `env:"STRIPE_WEBHOOK_SECRET" placeholder:"whsec_…" help:"Signing secret for events."`
	RateLimit     int    `env:"STRIPE_SIM_RATE_LIMIT" help:"Requests per second, counting reads and writes separately. 0 means unlimited."`

	SearchLag time.Duration `env:"STRIPE_SIM_SEARCH_LAG" default:"20s" help:"Delay until search finds a new object."`
	demoBarFlag
}

func (c *stripeSimCmd) Validate() error {
	return errors.Join(
		app.CheckURL("STRIPE_SIM_URL", c.PublicURL),
		app.CheckURL("STRIPE_SIM_WEBHOOK", c.Webhook),
		app.CheckMin("STRIPE_SIM_RATE_LIMIT", c.RateLimit, 0),
		app.CheckMin("STRIPE_SIM_SEARCH_LAG", c.SearchLag, time.Nanosecond),
	)
}

func (c *stripeSimCmd) Run(ctx context.Context, e *cli.Env) error {
	sim, err := stripesim.New(stripesim.Config{
		Journal: c.Journal, PublicURL: c.PublicURL, WebhookURL: c.Webhook, WebhookSecret: c.WebhookSecret,
		SearchLag: c.SearchLag, RateLimit: c.RateLimit, Logger: e.Log,
	})
	if err != nil {
		return err
	}
	return errors.Join(app.Serve(ctx, c.Addr, demo.WithStripeBar(sim.Handler(), c.DemoBar), e.Log), sim.Close())
}

type mailSimCmd struct {
	Addr      string `env:"MAIL_SIM_ADDR" default:"127.0.0.1:8082" help:"Listen address of the inbox page."`
	SMTPAddr  string `env:"MAIL_SIM_SMTP_ADDR" default:"127.0.0.1:1025" help:"Listen address for SMTP."`
	PublicURL string `env:"MAIL_SIM_URL" placeholder:"URL" help:"Origin for browsers."`
	Journal   string `env:"MAIL_SIM_JOURNAL" placeholder:"FILE" help:"Persist messages in this file."`
	demoBarFlag
}

func (c *mailSimCmd) Validate() error { return app.CheckURL("MAIL_SIM_URL", c.PublicURL) }

func (c *mailSimCmd) Run(ctx context.Context, e *cli.Env) error {
	listener, err := app.Listen(c.SMTPAddr)
	if err != nil {
		return err
	}
	defer listener.Close()

	sim, err := mailsim.New(mailsim.Config{
		Journal: c.Journal, PublicURL: c.PublicURL, DemoBar: c.DemoBar, Logger: e.Log,
	})
	if err != nil {
		return err
	}
	go func() {
		if err := sim.ServeSMTP(listener); err != nil && ctx.Err() == nil {
			e.Log.Error("SMTP server failed", "error", err)
		}
	}()
	return errors.Join(app.Serve(ctx, c.Addr, demo.WithBarStyles(sim.Handler()), e.Log), sim.Close())
}
