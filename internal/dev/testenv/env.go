package testenv

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// bareEnv is our environment without what would configure a real deployment.
func bareEnv() []string {
	var env []string
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		if !strings.HasPrefix(name, "SHOP_") && !strings.HasPrefix(name, "STRIPE_") && !strings.HasPrefix(name, "MAIL_") &&
			!strings.HasPrefix(name, "PG") && name != "DATABASE_URL" && name != "SMTP_URL" {
			env = append(env, kv)
		}
	}
	return env
}

// The first socket that a part is handed is its descriptor 3, the next one 4.
const (
	firstSocket  = "fd:3"
	secondSocket = "fd:4"
)

// env is the environment of one part. The shop's own processes reach the
// database, Stripe and the mail server through the proxies.
func (w *World) env(p *Part) []string {
	env := bareEnv()
	set := func(name, value string) { env = append(env, name+"="+value) }
	set("SHOP_LIFELINE", "stdin")
	switch p.args[0] {
	case "stripe-sim":
		set("STRIPE_SIM_ADDR", firstSocket)
		set("STRIPE_SIM_URL", w.StripeSim.URL())
		set("STRIPE_SIM_JOURNAL", filepath.Join(w.Dir, "stripe.journal"))
		set("STRIPE_SIM_WEBHOOK", w.Web[0].URL()+"/webhooks/stripe")
		set("STRIPE_WEBHOOK_SECRET", w.secrets.webhook)
		return env
	case "mail-sim":
		set("MAIL_SIM_ADDR", firstSocket)
		set("MAIL_SIM_SMTP_ADDR", secondSocket)
		set("MAIL_SIM_URL", w.MailSim.URL())
		set("MAIL_SIM_JOURNAL", filepath.Join(w.Dir, "mail.journal"))
		return env
	}
	if w.Direct {
		set("DATABASE_URL", w.Postgres.URL())
		set("SHOP_VERIFY_EVERY", "24h") // the first check is the only one
	} else {
		set("DATABASE_URL", through(w.Postgres.URL(), w.Network.Addr(ToPostgres)))
		set("SHOP_VERIFY_WINDOW", "1m") // web processes start again and again, each with a check; the last one sees everything
	}
	set("SHOP_DB_CONNS", "6")
	set("SHOP_WORKERS", "10")
	set("SHOP_URL", w.Web[0].URL())
	set("SHOP_DEMO", "true")
	set("SHOP_INBOX_URL", w.MailSim.URL())
	set("SHOP_WEBHOOK_ALLOW", "127.0.0.0/8") // a merchant's server is on this machine
	set("SHOP_FAULTS_DIR", filepath.Join(w.Dir, "faults"))
	set("SHOP_LEASE", w.Lease.String())
	if w.Action > 0 {
		set("SHOP_ACTION_TIME", w.Action.String())
	}
	set("STRIPE_TIMEOUT", w.StripeTimeout.String())
	set("STRIPE_SECRET_KEY", w.StripeKey)
	set("STRIPE_PUBLISHABLE_KEY", w.secrets.publishable)
	set("STRIPE_API_BASE", "http://"+w.Network.Addr(ToStripe))
	if w.Resend {
		set("SHOP_MAIL_PROVIDER", "resend")
		set("RESEND_API_KEY", "re_lab")
		set("RESEND_BASE_URL", "http://"+w.Network.Addr(ToMail))
	} else {
		set("SMTP_URL", "smtp://"+w.Network.Addr(ToMail))
	}
	if p.args[0] == "worker" {
		set("SHOP_WORKER_ADDR", firstSocket)
		return env
	}
	set("SHOP_ADDR", firstSocket)
	set("STRIPE_WEBHOOK_SECRET", w.secrets.webhook)
	set("SHOP_API_KEY", w.APIKey)
	return env
}

// through is an address with another host.
func through(address, host string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address // startPostgres made it, so it can be read
	}
	u.Host = host
	return u.String()
}
