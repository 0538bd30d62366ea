package main

import (
	"cmp"
	"context"
	"errors"
	"time"

	"shop/internal/app"
	"shop/internal/backoffice/auth"
	"shop/internal/cli"
	"shop/internal/dev/demouser"
	"shop/internal/dev/devweb"
	"shop/internal/dev/fault"
	"shop/internal/dev/lab"
	"shop/internal/web"
	views "shop/templates/lab"
)

// This file has the commands of shop to which shopdev adds flags.

type inboxFlag struct {
	Inbox string `name:"inbox-url" env:"SHOP_INBOX_URL" placeholder:"URL" group:"Development" help:"Origin of the mail simulator."`
}

func (f inboxFlag) checkInbox() error { return app.CheckOptionalOrigin("SHOP_INBOX_URL", f.Inbox) }

// processFlags are the flags that web and worker share.
type processFlags struct {
	inboxFlag
	DemoNotice bool   `env:"SHOP_DEMO" group:"Development" help:"Mark pages and emails as a demo, and exempt private addresses from storefront limits."`
	FaultsDir  string `env:"SHOP_FAULTS_DIR" placeholder:"DIR" group:"Development" help:"Inject the faults armed here."`
}

// apply copies the flags to c and enables fault injection if they ask for it. Otherwise the result is nil.
func (f processFlags) apply(c *app.Config, role string) (*fault.Dir, error) {
	c.InboxURL = f.Inbox
	if f.DemoNotice {
		c.EmailNote = views.Disclaimer
	}
	if f.FaultsDir == "" {
		return nil, nil
	}
	faults, err := fault.OpenDir(f.FaultsDir, role)
	if err != nil {
		return nil, err
	}
	fault.Enable(faults)
	return faults, nil
}

type webCmd struct {
	app.WebConfig
	processFlags

	Dev         bool   `env:"SHOP_DEV" group:"Development" help:"Serve page previews at /dev/stories."`
	SignInToken string `env:"SHOP_SIGN_IN_TOKEN" placeholder:"TOKEN" group:"Development" help:"Token of the demo's one-time sign-in link."`
	LocalDemo   bool   `env:"SHOP_LOCAL_DEMO" hidden:"" help:"Show the demo bar and let local browsers sign in. Set by shopdev demo."`
}

func (c *webCmd) Validate() error {
	if c.SignInToken != "" && !c.DemoNotice {
		return errors.New("SHOP_SIGN_IN_TOKEN requires SHOP_DEMO; set it, or create a user with shopdev user add")
	}
	return c.checkInbox()
}

func (c *webCmd) Run(ctx context.Context, e *cli.Env) error {
	faults, err := c.apply(&c.Config, "web")
	if err != nil {
		return err
	}
	c.Extend = func(ctx context.Context, config *web.Config, deps *web.Deps) error {
		config.Dashboard.SignIn = devweb.SignInByLink(deps.Pool)
		devweb.AddHooks(config, c.Inbox, c.DemoNotice)
		if c.Dev {
			deps.MorePages = append(deps.MorePages, devweb.Stories(config.StripeJS, config.PublishableKey))
		}
		links := views.BarLinks{InboxURL: c.Inbox, StripeURL: config.StripeURL}
		// The lab lets unauthenticated visitors kill processes, so fault injection alone must not enable it.
		if c.DemoNotice && faults != nil {
			c.addLab(config, deps, faults)
			links.LabURL = "/lab"
		}
		// Outside shopdev demo, a reverse proxy on the same host could make every client look local.
		if c.DemoNotice && c.LocalDemo {
			config.Middleware = append(config.Middleware, devweb.MarkDemo(links))
			deps.MorePages = append(deps.MorePages, devweb.DemoSignIn(deps.Pool, demoEmail))
		}
		return c.addDemoUser(ctx, deps)
	}
	return app.RunWeb(ctx, c.WebConfig, c.NewLogger(e.Stderr))
}

// addLab adds the experiments, and the checkout's scenarios if both simulators are in use.
func (c *webCmd) addLab(config *web.Config, deps *web.Deps, faults *fault.Dir) {
	experiments := lab.Config{DatabaseURL: cmp.Or(c.DatabaseDirectURL, c.DatabaseURL)}
	deps.MorePages = append(deps.MorePages, devweb.Lab(experiments))

	if config.StripeURL != "" && c.Inbox != "" {
		config.Dashboard.List = devweb.OfferScenario
		deps.Scenarios = &devweb.Scenarios{
			Faults: faults, Ops: deps.Ops, Pool: deps.Pool, Orders: deps.Orders,
			ShopURL: config.ShopURL, StripeURL: config.StripeURL, InboxURL: c.Inbox,
		}
	}
}

const demoEmail = "demo@once.example"

// addDemoUser registers the demo's user and its sign-in link.
func (c *webCmd) addDemoUser(ctx context.Context, deps *web.Deps) error {
	if c.SignInToken == "" {
		return nil
	}

	operator, err := demouser.Add(ctx, deps.Pool, demoEmail, "Demo operator", auth.Admin)
	if err != nil {
		return err
	}
	return demouser.AddLink(ctx, deps.Pool, c.SignInToken, operator, 12*time.Hour)
}

type workerCmd struct {
	app.WorkerConfig
	processFlags
}

func (c *workerCmd) Validate() error { return c.checkInbox() }

func (c *workerCmd) Run(ctx context.Context, e *cli.Env) error {
	if _, err := c.apply(&c.Config, "worker"); err != nil {
		return err
	}
	return app.RunWorker(ctx, c.WorkerConfig, c.NewLogger(e.Stderr))
}

type migrateCmd struct {
	app.MigrateConfig
	Clock bool `name:"movable-clock" help:"Install a test clock. Move it with: UPDATE movable_clock.ahead SET by = '25 hours'."`
}

func (c *migrateCmd) Run(ctx context.Context, e *cli.Env) error {
	c.MovableClock = c.Clock
	return app.Migrate(ctx, c.MigrateConfig, e.Stdout, e.Stderr)
}

type verifyCmd struct {
	cli.VerifyCmd
	inboxFlag
}

func (c *verifyCmd) Validate() error { return c.checkInbox() }

func (c *verifyCmd) Run(ctx context.Context, e *cli.Env) error {
	c.InboxURL = c.Inbox
	return c.VerifyCmd.Run(ctx, e)
}
