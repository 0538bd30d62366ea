package main

import (
	"context"
	"strings"
	"sync"
	"time"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/backoffice/stats"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
	"shop/internal/verify"
	"shop/internal/web"
	"shop/internal/web/admin"
	"shop/internal/web/storefront"
)

type webCmd struct {
	Addr       string `name:"addr" env:"SHOP_ADDR" default:"127.0.0.1:8080" help:"Address to listen on."`
	WithWorker bool   `name:"with-worker" env:"SHOP_WITH_WORKER" help:"Work jobs in this process too."`
	Dev        bool   `name:"dev" env:"SHOP_DEV" help:"List every page in every state at /dev/stories."`
	// What the dashboard's check of the invariants costs the provider.
	VerifyEvery  duration `name:"verify-every" env:"SHOP_VERIFY_EVERY" default:"1m" help:"How often the dashboard checks the invariants; it reads the provider's lists."`
	VerifyWindow duration `name:"verify-window" env:"SHOP_VERIFY_WINDOW" default:"168h" help:"How far back that check looks; shop verify looks at everything."`
	Capture      string   `name:"capture" env:"SHOP_CAPTURE" default:"automatic" enum:"automatic,manual" help:"When the money of an order from the shop's pages is taken: automatic at once, manual when somebody captures it."`
	// SignInToken and APIKey let the first people and programs in.
	SignInToken string `name:"sign-in-token" env:"SHOP_SIGN_IN_TOKEN" placeholder:"TOKEN" help:"Token of a one-time sign-in link to the dashboard, in a demo only."`
	APIKey      string `name:"api-key" env:"SHOP_API_KEY" placeholder:"KEY" help:"API key of the store's own merchant to let in; shop apikey makes others."`

	poolConfig
	stripeConfig
	webhookConfig
	leaseConfig
	shopConfig
	apiConfig
	dashboardConfig
	Mail optionalMail `embed:""`
	workerConfig
	faultConfig
}

// optionalMail is a mailConfig that is only checked when this process sends.
type optionalMail mailConfig

// Validate is called by the parser.
func (c *webCmd) Validate() error {
	for _, check := range []func() error{c.poolConfig.Validate, c.stripeConfig.Validate, c.webhookConfig.Validate, c.shopConfig.Validate, c.calendarConfig.Validate, c.apiConfig.Validate, c.dashboardConfig.Validate,
		func() error { return checkAddr("SHOP_ADDR", c.Addr) }, func() error { return c.faultConfig.check(c.stripeConfig) }, func() error { return c.shopConfig.checkDemo(c.stripeConfig) }} {
		if err := check(); err != nil {
			return err
		}
	}
	if c.StripePublishableKey == "" {
		return &configError{"STRIPE_PUBLISHABLE_KEY", "", "the card form needs it", "pk_test_51Habc…"}
	}
	if c.SignInToken != "" && !c.Demo {
		return &configError{"SHOP_SIGN_IN_TOKEN", mask(c.SignInToken), "a link lets in whoever has it, so only a demo takes one; leave it unset and use shop user add", ""}
	}
	if c.APIKey != "" && !auth.IsKey(c.APIKey) {
		return &configError{"SHOP_API_KEY", mask(c.APIKey), "whoever guesses it moves money, so it must be a key as shop apikey add makes them", "shop_ and 26 random letters a to z and digits 2 to 7"}
	}
	if !c.WithWorker {
		return nil
	}
	if err := mailConfig(c.Mail).Validate(); err != nil {
		return err
	}
	return validateWorker(c.stripeConfig, c.leaseConfig, c.workerConfig)
}

// linkLife is how long the demo's sign-in link can be used.
const linkLife = 12 * time.Hour

// Run serves until ctx ends.
func (c *webCmd) Run(ctx context.Context, e *env) error {
	if err := c.faultConfig.enable("web"); err != nil {
		return err
	}
	core, err := openCore(ctx, "web", c.poolConfig, c.leaseConfig, e.log)
	if err != nil {
		return err
	}
	defer postgres.Close(core.pool)
	box, err := c.box()
	if err != nil {
		return err
	}
	people := auth.NewStore(core.pool).WithBox(box)
	if err := core.reseal(ctx, people, box); err != nil {
		return err
	}
	if c.SignInToken != "" {
		operator, err := people.AddDemoUser(ctx, "demo@once.example", "Demo operator", auth.Admin)
		if err != nil {
			return err
		}
		if err := people.AddLink(ctx, c.SignInToken, operator, linkLife); err != nil {
			return err
		}
	}
	if c.APIKey != "" {
		if err := people.AddKey(ctx, c.APIKey, orders.House); err != nil {
			return err
		}
	}
	gateway, err := newGateway(ctx, core.pool, c.stripeConfig)
	if err != nil {
		return err
	}
	events := payments.NewEvents(core.pool, core.ops, e.log)
	feed := storefront.NewFeed(core.ops, e.log)
	board, err := jobs.NewBoard(core.inserter, "/admin/jobs", e.log)
	if err != nil {
		return err
	}
	_, account, _ := strings.Cut(c.StripeSecretKey, "_test_")
	calendar, err := c.calendar()
	if err != nil {
		return err
	}
	sources := verify.Sources{Pool: core.pool, Provider: gateway, InboxURL: c.InboxURL, Simulator: verify.Simulator{URL: c.StripeAPIBase, Account: account}}
	laboratory, err := c.labPages(core, sources)
	if err != nil {
		return err
	}
	invariants := verify.NewWatch(sources, time.Duration(c.VerifyEvery), time.Duration(c.VerifyWindow), e.log)
	adminFeed := admin.NewFeed(stats.NewReader(core.pool), core.ops, invariants, e.log)
	handler, err := web.Handler(web.Config{ShopURL: c.ShopURL, Demo: c.Demo, Dev: c.Dev, Capture: payments.CaptureMethod(c.Capture), StripeJS: c.StripeJSURL,
		StripeAPI: c.StripePublicURL, StripeURL: c.StripePublicURL, StripeAccount: account, InboxURL: c.InboxURL,
		APILimits: c.limits(), Guard: c.guard(), Box: box, RequestTimes: c.times(),
		PublishableKey: c.StripePublishableKey, TestCards: !c.live(), WebhookSecrets: c.StripeWebhookSecret,
		TrustedProxies: c.TrustedProxies, SessionIdle: time.Duration(c.SessionIdle), SessionMax: time.Duration(c.SessionMax)},
		web.Deps{Pool: core.pool, Orders: core.orders, Ops: core.ops, Access: people, Gateway: gateway, Feed: feed, Events: events,
			Actions: actions.NewService(core.pool, core.ops, core.orders, events, actions.Config{SecondPersonAbove: c.SecondPersonAbove}, core.relay.Wake, e.log),
			Jobs:    jobs.NewReader(core.pool), JobBoard: board, Invariants: invariants, Lab: laboratory, AdminFeed: adminFeed,
			Letters: receipts.NewService(core.ops, core.orders, nil, receipts.Config{ShopURL: c.ShopURL, From: c.Mail.MailFrom, Demo: c.Demo, Zone: calendar.Zone}, e.log),
			Wake:    core.relay.Wake, Log: e.log})
	if err != nil {
		return err
	}
	if c.WithWorker {
		stop, err := core.startWorker(ctx, c.stripeConfig, mailConfig(c.Mail), c.shopConfig, c.workerConfig)
		if err != nil {
			return err
		}
		defer stop()
	}
	background, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() { core.relay.Run(background) })
	wg.Go(func() { feed.Run(background) })
	wg.Go(func() { adminFeed.Run(background) })
	wg.Go(func() { invariants.Run(background) })
	wg.Go(func() { stats.NewKeeper(core.pool, e.log).Run(background) })
	defer wg.Wait()
	defer stop()
	return serveHTTP(ctx, c.Addr, handler, e.log)
}
