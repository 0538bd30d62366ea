package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"shop/internal/platform/postgres"
	"shop/internal/verify"
	"shop/templates"
)

type verifyCmd struct {
	JSON      bool      `name:"json" help:"Print the whole report as JSON."`
	InboxURL  string    `name:"inbox-url" env:"SHOP_INBOX_URL" placeholder:"URL" help:"Origin of the local inbox, to count the receipts in it."`
	StripeSim string    `name:"stripe-sim" placeholder:"URL" help:"Origin of the local Stripe, to see the key of each request; by default STRIPE_API_BASE."`
	Wait      duration  `name:"wait" placeholder:"TIME" help:"Wait for so long at most until nothing is on its way."`
	Since     time.Time `name:"since" placeholder:"TIME" help:"Leave out what was made before, for an account that others use too; like 2026-11-30T00:00:00Z."`
	Strict    bool      `name:"strict" help:"Take a second copy of one receipt for a violation, although SMTP cannot rule it out."`

	poolConfig
	stripeConfig
}

// Validate is called by the parser.
func (c *verifyCmd) Validate() error {
	for _, check := range []func() error{c.poolConfig.Validate, c.stripeConfig.Validate} {
		if err := check(); err != nil {
			return err
		}
	}
	if c.StripeSim == "" {
		c.StripeSim = c.StripeAPIBase
	}
	for name, origin := range map[string]string{"SHOP_INBOX_URL": c.InboxURL, "--stripe-sim": c.StripeSim} {
		if origin != "" && !isOrigin(origin) {
			return &configError{name, origin, "it is not an origin, a scheme and a host without a path", "http://127.0.0.1:8082"}
		}
	}
	return nil
}

// Run checks the invariants once and fails when one does not hold.
func (c *verifyCmd) Run(ctx context.Context, e *env) error {
	pool, err := postgres.Open(ctx, c.DatabaseURL, postgres.Options{MaxConns: int32(c.DBConns), Name: "shop verify"})
	if err != nil {
		return err
	}
	defer pool.Close()
	if c.Wait > 0 {
		if _, err := verify.Settle(ctx, pool, time.Duration(c.Wait)); err != nil {
			return err
		}
	}
	gateway, err := newGateway(ctx, pool, c.stripeConfig)
	if err != nil {
		return err
	}
	_, account, _ := strings.Cut(c.StripeSecretKey, "_test_")
	report, err := verify.Run(ctx, verify.Sources{Pool: pool, Provider: gateway, Since: c.Since,
		Simulator: verify.Simulator{URL: c.StripeSim, Account: account}, InboxURL: c.InboxURL, Strict: c.Strict})
	if err != nil {
		return err
	}
	if err := writeReport(e.stdout, c.JSON, report, func(w io.Writer) error { return printReport(w, report) }); err != nil {
		return err
	}
	return report.Err()
}

func printReport(w io.Writer, r verify.Report) error {
	var b strings.Builder
	for _, one := range r.Results {
		verdict := "holds"
		switch {
		case !one.OK:
			verdict = "BROKEN"
		case one.Pending > 0:
			verdict = "pending"
		}
		fmt.Fprintf(&b, "%s  %-7s  %7d  %s\n", one.ID, verdict, one.Checked, one.Title)
		printViolations(&b, "broken", one.Failed, one.Violations)
		printViolations(&b, "pending", one.Pending, one.Unsettled)
		for _, note := range one.Notes {
			fmt.Fprintf(&b, "      note: %s\n", note)
		}
	}
	if r.Drained {
		b.WriteString("Nothing is on its way.\n")
	} else {
		fmt.Fprintf(&b, "On its way: %s, %s for a shopper, %s.\n", templates.Counted(r.Open.Operations, "operation", "operations"),
			templates.Counted(r.Open.Shoppers, "charge that waits", "charges that wait"), templates.Counted(r.Open.Messages, "message", "messages"))
	}
	if r.Open.Stuck > 0 {
		fmt.Fprintf(&b, "Operations that wait for a person: %d.\n", r.Open.Stuck)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// shown is how many violations of a kind the table lists; --json has more.
const shown = 5

func printViolations(b *strings.Builder, what string, total int64, some []verify.Violation) {
	some = some[:min(len(some), shown)]
	for _, v := range some {
		fmt.Fprintf(b, "      %s: %s: %s\n", what, v.Subject, v.Detail)
	}
	if more := total - int64(len(some)); more > 0 {
		fmt.Fprintf(b, "      %s: and %d more\n", what, more)
	}
}
