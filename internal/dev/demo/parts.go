package demo

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// stage is when a part starts.
type stage int

const (
	atOnce       stage = iota
	onceMigrated       // the database has its tables
	onceReady          // all others answer; nobody waits for this one
)

// parts are the processes of the demo, in the order in which they stop.
func (d *demo) parts() []*child {
	part := func(name, command string, starts stage, on ...port) *child {
		c := &child{name: name, executable: d.Executable, args: []string{command}, env: d.env(command), health: "http://" + on[0].addr + "/healthz",
			log: filepath.Join(d.DataDir, "logs", name+".log"), starts: starts, out: d.Out}
		for _, p := range on {
			c.sockets = append(c.sockets, p.socket)
		}
		return c
	}
	return []*child{
		part("web", "web", onceMigrated, d.ports.web),
		part("worker", "worker", onceMigrated, d.ports.worker),
		// With one worker alone, nobody takes over what it holds while it is frozen.
		part("worker-2", "worker", onceReady, d.ports.second),
		part("stripe-sim", "stripe-sim", atOnce, d.ports.stripe),
		part("mail-sim", "mail-sim", atOnce, d.ports.inbox, d.ports.smtp),
	}
}

// The first socket that a part is handed is its descriptor 3, the next one 4.
const (
	firstSocket  = "fd:3"
	secondSocket = "fd:4"
)

// env is the environment of one part: ours, without what would configure a
// real deployment, and with what the demo decides.
func (d *demo) env(part string) []string {
	var env []string
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, "SHOP_") && !strings.HasPrefix(name, "STRIPE_") && !strings.HasPrefix(name, "MAIL_") && !strings.HasPrefix(name, "RESEND_") &&
			!strings.HasPrefix(name, "PG") && name != "DATABASE_URL" && name != "SMTP_URL" {
			env = append(env, kv)
		}
	}
	set := func(name, value string) { env = append(env, name+"="+value) }
	set("SHOP_EXIT_ON_EOF", "stdin")
	switch part {
	case "stripe-sim":
		set("STRIPE_SIM_ADDR", firstSocket)
		set("STRIPE_SIM_URL", "http://"+d.ports.stripe.addr)
		set("STRIPE_SIM_JOURNAL", filepath.Join(d.DataDir, "stripe.journal"))
		set("STRIPE_SIM_WEBHOOK", "http://"+d.ports.web.addr+"/webhooks/stripe")
		set("STRIPE_WEBHOOK_SECRET", d.keys.WebhookSecret)
		return env
	case "mail-sim":
		set("MAIL_SIM_ADDR", firstSocket)
		set("MAIL_SIM_SMTP_ADDR", secondSocket)
		set("MAIL_SIM_URL", "http://"+d.ports.inbox.addr)
		set("MAIL_SIM_JOURNAL", filepath.Join(d.DataDir, "mail.journal"))
		return env
	}
	set("DATABASE_URL", d.databaseURL)
	if part == "migrate" {
		set("SHOP_SEED", "true")
		set("SHOP_CURRENCY", d.Currency)
		return env
	}
	set("SHOP_URL", "http://"+d.ports.web.addr)
	set("SHOP_DEMO", "true")
	// Timing settings are inherited, so that tests can speed up recovery.
	for _, name := range []string{"SHOP_LEASE", "STRIPE_TIMEOUT"} {
		if value := os.Getenv(name); value != "" {
			set(name, value)
		}
	}
	if d.Faults {
		set("SHOP_FAULTS_DIR", filepath.Join(d.DataDir, "faults"))
	}
	set("SHOP_WEBHOOK_ALLOW", "127.0.0.0/8,::1/128") // a receiver on this machine is what a demo has
	set("SHOP_SECRETS_KEY", d.keys.Secrets)
	set("SHOP_INBOX_URL", "http://"+d.ports.inbox.addr)
	set("STRIPE_SECRET_KEY", d.keys.StripeSecret)
	set("STRIPE_PUBLISHABLE_KEY", d.keys.StripePublishable)
	set("STRIPE_API_BASE", "http://"+d.ports.stripe.addr)
	set("SMTP_URL", "smtp://"+d.ports.smtp.addr)
	if part == "worker" {
		set("SHOP_WORKER_ADDR", firstSocket)
		return env
	}
	set("SHOP_ADDR", firstSocket)
	set("STRIPE_WEBHOOK_SECRET", d.keys.WebhookSecret)
	set("SHOP_SIGN_IN_TOKEN", d.keys.SignIn)
	set("SHOP_API_KEY", d.keys.API)
	if d.Dev {
		set("SHOP_DEV", "true")
	}
	return env
}

// runOnce runs a part that ends by itself.
func (d *demo) runOnce(ctx context.Context, name string, env []string) error {
	cmd := exec.CommandContext(ctx, d.Executable, name)
	cmd.Env = env
	stdin, err := cmd.StdinPipe() // its lifeline, closed by Wait
	if err != nil {
		return fmt.Errorf("opening the lifeline of %s: %w", name, err)
	}
	defer stdin.Close()
	out, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Errorf("running shop %s: %w\n%s", name, err, out)
	}
	return nil
}

// healthClient gives up soon: a part that has not begun to accept leaves its
// callers waiting on the socket.
var healthClient = &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// waitReady waits until a part answers its health check.
func (c *child) waitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.health, nil)
		if err != nil {
			return fmt.Errorf("preparing the health check of %s: %w", c.name, err)
		}
		if resp, err := healthClient.Do(req); err == nil {
			resp.Body.Close()
			if resp.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return fmt.Errorf("%s did not get ready; its last words are in %s", c.name, c.log)
			}
			return ctx.Err()
		case <-tick.C:
		}
	}
}
