package demo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"

	"shop/internal/payments"
)

// Sandbox is a Stripe test account that replaces the demo's simulator. Its secrets reach other processes only through
// their environment, and are never printed or stored.
type Sandbox struct {
	SecretKey      string
	PublishableKey string
	WebhookSecret  string // optional; without it, the shop accepts no webhooks
	APIBase        string // optional origin of a simulator that stands in for Stripe
	Smoke          bool   // run doctor --smoke before serving
}

var (
	secretTestKey      = regexp.MustCompile(`^[sr]k_test_(\w+)$`)
	publishableTestKey = regexp.MustCompile(`^pk_test_(\w+)$`)
)

// Validate checks the form of the keys. Its errors quote neither key.
func (s *Sandbox) Validate() error {
	const advice = "set %s to a test key (%s…) from https://dashboard.stripe.com/test/apikeys"
	secret := secretTestKey.FindStringSubmatch(s.SecretKey)
	publishable := publishableTestKey.FindStringSubmatch(s.PublishableKey)
	switch {
	case secret == nil:
		return fmt.Errorf(advice, "STRIPE_SECRET_KEY", "sk_test_")
	case publishable == nil:
		return fmt.Errorf(advice, "STRIPE_PUBLISHABLE_KEY", "pk_test_")
	case s.APIBase != "" && secret[1] != publishable[1]:
		// The demo's env file sets STRIPE_API_BASE. The simulator would store a real key as the name of an account.
		return errors.New("unset STRIPE_API_BASE to use Stripe; a simulator needs two keys with the same suffix")
	}
	return nil
}

// checkSandbox returns an error if the shop cannot use the account. A failed smoke test is only reported, because the
// store may work even if Stripe differs from the simulator in some way.
func (d *demo) checkSandbox(ctx context.Context) error {
	if err := d.mailSim.WaitReady(ctx, startTimeout); err != nil {
		return err
	}
	fmt.Fprintln(d.Out, "  Checking the Stripe account.")
	doctor, err := d.command(ctx, d.webEnv(), "doctor")
	if err != nil {
		return err
	}
	if out, err := doctor.CombinedOutput(); err != nil {
		advice := "Correct what has failed above, and run make sandbox again"
		// The doctor is another process, so its errors arrive only as text.
		if bytes.Contains(out, []byte(payments.ErrWrongAccount.Error())) {
			advice = "If you changed Stripe accounts, delete the sandbox's data with make sandbox ARGS=--fresh"
		}
		return fmt.Errorf("running shop doctor: %w\n%s\n%s", err, out, advice)
	}
	if !d.Sandbox.Smoke {
		d.smokeResult = "skipped"
		return nil
	}

	fmt.Fprint(d.Out, "  Making about 20 test payments (--no-smoke skips them).\n\n")
	smoke, err := d.command(ctx, d.webEnv(), "doctor", "--smoke")
	if err != nil {
		return err
	}
	smoke.Stdout, smoke.Stderr = d.Out, d.Out
	d.smokeResult = "passed"
	if err := smoke.Run(); err != nil {
		d.smokeResult = fmt.Sprintf("FAILED (%v); see the checks above", err)
	}
	return ctx.Err()
}

// stripeURL returns the origin of the Stripe simulator, or "" for real Stripe.
func (d *demo) stripeURL() string {
	if d.Sandbox != nil {
		return d.Sandbox.APIBase
	}
	return d.stripeSim.URL()
}

// stripePage returns the page that lists the account's payments.
func (d *demo) stripePage() string {
	return cmp.Or(d.stripeURL(), "https://dashboard.stripe.com/test/payments")
}

func (d *demo) printSandboxNotes() {
	target := "Stripe"
	if d.Sandbox.APIBase != "" {
		target = "the simulator at STRIPE_API_BASE"
	}
	fmt.Fprintf(d.Out, `
  Payments    go to %s, in test mode
  Smoke test  %s
  Test card   4242 4242 4242 4242, with any future date and CVC
`, target, d.smokeResult)
}
