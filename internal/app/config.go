package app

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"shop/internal/platform/mail"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
	"shop/internal/platform/secrets"
	"shop/internal/verify"
)

// The struct tags in this file define flags and environment variables for github.com/alecthomas/kong, which also
// calls Validate on each struct that a command embeds.

// DatabaseConfig locates PostgreSQL.
type DatabaseConfig struct {
	DatabaseURL string `env:"DATABASE_URL" required:"" placeholder:"URL" group:"Database" help:"PostgreSQL URL."`
	DBConns     int    `env:"SHOP_DB_CONNS" default:"13" group:"Database" help:"Maximum connections per process."`

	DatabaseDirectURL string `env:"DATABASE_DIRECT_URL" placeholder:"URL" group:"Database" help:"URL of PostgreSQL itself if DATABASE_URL is a pooler. Used by migrate, verify and workers."`

	runsJobs bool              // part of DBConns is reserved for River and for renewing leases
	monitor  *postgres.Monitor // nil in one-off commands
}

// Validate checks the settings.
func (c DatabaseConfig) Validate() error {
	return errors.Join(
		checkDatabaseURL("DATABASE_URL", c.DatabaseURL),
		CheckOptionalDatabaseURL("DATABASE_DIRECT_URL", c.DatabaseDirectURL),
		CheckRange("SHOP_DB_CONNS", c.DBConns, minPoolConns, 1000),
	)
}

// StripeConfig selects the Stripe account.
type StripeConfig struct {
	StripeSecretKey string `env:"STRIPE_SECRET_KEY" required:"" placeholder:"sk_…" help:"Secret or restricted key."`
	StripeAPIBase   string `env:"STRIPE_API_BASE" placeholder:"URL" help:"Origin of a simulator that replaces Stripe."`

	StripeTimeout time.Duration `env:"STRIPE_TIMEOUT" default:"8s" help:"Timeout of one request to Stripe."`
}

// Validate checks the settings.
func (c StripeConfig) Validate() error {
	return errors.Join(
		checkKey("STRIPE_SECRET_KEY", c.StripeSecretKey, "sk_test_", "sk_live_", "rk_test_", "rk_live_"),
		CheckOptionalOrigin("STRIPE_API_BASE", c.StripeAPIBase),
		check(c.StripeAPIBase == "" || !c.live(), "STRIPE_API_BASE", redactURL(c.StripeAPIBase), testModeOnly),
		CheckRange("STRIPE_TIMEOUT", c.StripeTimeout, time.Millisecond, 90*time.Second),
	)
}

func (c StripeConfig) live() bool { return strings.Contains(c.StripeSecretKey, "_live_") }

// simulator returns the simulator's address and the account that it derives from the secret key.
// It is zero for real Stripe, where that part of the key is the secret.
func (c StripeConfig) simulator() verify.Simulator {
	if c.StripeAPIBase == "" {
		return verify.Simulator{}
	}
	_, account, _ := strings.Cut(c.StripeSecretKey, "_test_")
	return verify.Simulator{URL: c.StripeAPIBase, Account: account}
}

// URLConfig is the shop's public address.
type URLConfig struct {
	ShopURL string `env:"SHOP_URL" default:"http://127.0.0.1:8080" group:"Store" help:"Public origin of the shop."`
}

// Validate checks the settings.
func (c URLConfig) Validate() error { return checkOrigin("SHOP_URL", c.ShopURL) }

// CatalogConfig configures the sample catalog and product imports.
type CatalogConfig struct {
	Currency string `env:"SHOP_CURRENCY" default:"usd" group:"Store" help:"Currency of catalog prices."`
}

// Validate checks the settings.
func (c CatalogConfig) Validate() error {
	_, err := money.Exponent(c.Currency)
	return check(err == nil, "SHOP_CURRENCY", c.Currency, "expected a lowercase code that Stripe supports, such as usd")
}

// StoreConfig holds the store's business rules.
type StoreConfig struct {
	ShopName string `env:"SHOP_NAME" default:"Once" help:"Name of the store on pages and in emails."`
	TimeZone string `env:"SHOP_TIME_ZONE" default:"UTC" help:"IANA time zone for pages, emails and daily reminders."`

	UnpaidOrderTTL        time.Duration `env:"SHOP_UNPAID_ORDER_TTL" default:"72h" help:"How long a declined order can still be paid."`
	AuthenticationTimeout time.Duration `env:"SHOP_AUTHENTICATION_TIMEOUT" default:"15m" help:"3D Secure time limit."`
}

// Validate checks the settings.
func (c StoreConfig) Validate() error {
	// "Local" can differ between hosts, which would duplicate reminders.
	_, err := time.LoadLocation(c.TimeZone)
	return errors.Join(
		check(strings.TrimSpace(c.ShopName) != "" && utf8.ValidString(c.ShopName) &&
			utf8.RuneCountInString(c.ShopName) <= 60 && !strings.ContainsFunc(c.ShopName, unicode.IsControl),
			"SHOP_NAME", c.ShopName, "expected 1 to 60 printable characters"),
		check(err == nil && c.TimeZone != "" && c.TimeZone != "Local",
			"SHOP_TIME_ZONE", c.TimeZone, "expected an IANA time zone, such as Europe/Berlin"),
		CheckMin("SHOP_UNPAID_ORDER_TTL", c.UnpaidOrderTTL, time.Hour),
		CheckRange("SHOP_AUTHENTICATION_TIMEOUT", c.AuthenticationTimeout, time.Minute, 24*time.Hour),
		checkShorter("SHOP_AUTHENTICATION_TIMEOUT", c.AuthenticationTimeout, "SHOP_UNPAID_ORDER_TTL", c.UnpaidOrderTTL),
	)
}

// MailConfig selects the mail transport. It is validated only in processes that run jobs.
type MailConfig struct {
	MailProvider  string `env:"SHOP_MAIL_PROVIDER" default:"smtp" help:"smtp, or resend (which deduplicates retries)."`
	MailFrom      string `env:"MAIL_FROM" default:"Once <orders@once.example>" help:"Sender address."`
	SMTPURL       string `name:"smtp-url" env:"SMTP_URL" placeholder:"URL" help:"Mail server: smtp[s]://user:password@host:port."`
	SMTPEHLOName  string `name:"smtp-ehlo-name" env:"SMTP_EHLO_NAME" placeholder:"HOST" help:"Name sent in EHLO. Defaults to the host name."`
	SMTPCAFile    string `name:"smtp-ca-file" env:"SMTP_CA_FILE" placeholder:"FILE" help:"PEM file of the mail server's private CA. Makes TLS required."`
	ResendAPIKey  string `env:"RESEND_API_KEY" placeholder:"re_…" help:"API key for resend.com."`
	ResendBaseURL string `env:"RESEND_BASE_URL" default:"https://api.resend.com" help:"Origin of the Resend API."`
}

// transport returns the configured transport, or a *ConfigError that omits credentials.
func (c MailConfig) transport() (mail.Transport, error) {
	if _, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://localhost", From: c.MailFrom}); err != nil {
		invalid := &ConfigError{"MAIL_FROM", c.MailFrom, "expected an address such as Once <orders@once.example>"}
		c.MailFrom = "orders@once.example" // to check the remaining settings
		_, err = c.transport()
		return nil, errors.Join(invalid, err)
	}

	switch c.MailProvider {
	case "smtp":
		return c.smtpTransport()
	case "resend":
		t, err := mail.NewResend(c.ResendAPIKey, c.ResendBaseURL, c.MailFrom)
		return t, errors.Join(
			checkKey("RESEND_API_KEY", c.ResendAPIKey, "re_"),
			checkURLFor(err == nil, "RESEND_BASE_URL", c.ResendBaseURL, expectOrigin),
		)
	}
	return nil, &ConfigError{"SHOP_MAIL_PROVIDER", c.MailProvider, "expected smtp or resend"}
}

func (c MailConfig) smtpTransport() (mail.Transport, error) {
	config := mail.SMTPConfig{URL: c.SMTPURL, From: c.MailFrom, EHLOName: c.SMTPEHLOName}
	if c.SMTPCAFile != "" {
		config.RootCAs = x509.NewCertPool()
		if pem, err := os.ReadFile(c.SMTPCAFile); err != nil || !config.RootCAs.AppendCertsFromPEM(pem) {
			return nil, &ConfigError{"SMTP_CA_FILE", c.SMTPCAFile, "expected a readable file of PEM certificates"}
		}
	}

	t, err := mail.NewSMTP(config)
	return t, errors.Join(
		checkURLFor(err == nil, "SMTP_URL", c.SMTPURL, "expected a URL such as smtp://localhost:1025"),
		check(!strings.ContainsAny(c.SMTPEHLOName, " \t\r\n/@"), "SMTP_EHLO_NAME", c.SMTPEHLOName,
			"expected a host name such as shop.example.com"),
	)
}

// JobsConfig configures background work.
type JobsConfig struct {
	Workers int `env:"SHOP_WORKERS" default:"200" help:"Concurrent payment jobs. Other jobs have their own queues."`

	Lease      time.Duration `env:"SHOP_LEASE" default:"15s" help:"Time until a dead worker's operation is taken over."`
	JobTimeout time.Duration `env:"SHOP_JOB_TIMEOUT" default:"1m" help:"Timeout of one job, except for email."`

	VerifyInterval time.Duration `env:"SHOP_VERIFY_INTERVAL" default:"1h" help:"Time between invariant checks. Each uses two or more Stripe reads."`
	VerifyWindow   time.Duration `env:"SHOP_VERIFY_WINDOW" default:"168h" help:"Period that full invariant checks cover."`
}

// Validate checks the settings.
func (c JobsConfig) Validate() error {
	return errors.Join(
		CheckRange("SHOP_WORKERS", c.Workers, 1, 10_000),
		CheckMin("SHOP_LEASE", c.Lease, time.Second),
		CheckMin("SHOP_VERIFY_INTERVAL", c.VerifyInterval, time.Second),
		CheckMin("SHOP_VERIFY_WINDOW", c.VerifyWindow, time.Second),
	)
}

// SecurityConfig must be the same for web and worker processes.
type SecurityConfig struct {
	SecretsKey []string `env:"SHOP_SECRETS_KEY" placeholder:"KEY" help:"Keys (32 bytes, base64) for stored webhook and TOTP secrets. The first encrypts; any decrypts. Required with a live key."`

	DualApprovalAbove Amounts `env:"SHOP_DUAL_APPROVAL_ABOVE" placeholder:"AMOUNTS" help:"Require dual approval above these amounts, such as usd=500.00,jpy=50000, and for unlisted currencies. Users and read-write API keys are then managed only from the CLI."`

	WebhookAllow []netip.Prefix `env:"SHOP_WEBHOOK_ALLOW" placeholder:"CIDR" help:"Private networks that merchant webhooks may reach, on any port and over HTTP. Not allowed with a live key."`
}

// Validate checks the settings.
func (c SecurityConfig) Validate() error {
	_, err := c.box()
	return err
}

// box returns nil if there are no keys.
func (c SecurityConfig) box() (*secrets.Box, error) {
	var keys [][]byte
	for i, text := range c.SecretsKey {
		key, err := base64.StdEncoding.DecodeString(text)
		if err != nil || len(key) != secrets.KeySize {
			problem := fmt.Sprintf("key %d must be 32 bytes in base64; generate one with openssl rand -base64 32", i+1)
			return nil, &ConfigError{"SHOP_SECRETS_KEY", mask(text), problem}
		}
		keys = append(keys, key)
	}
	return secrets.NewBox(keys...)
}

// Config holds the settings that web and worker processes share.
type Config struct {
	DatabaseConfig
	StripeConfig `group:"Stripe"`
	URLConfig
	StoreConfig    `group:"Store"`
	MailConfig     `group:"Email"`
	JobsConfig     `group:"Jobs"`
	SecurityConfig `group:"Security"`
	LogConfig      `group:"Telemetry"`
	EffectsConfig  `group:"Effects"`

	DBWait time.Duration `env:"SHOP_DB_WAIT" default:"5m" group:"Database" help:"How long web and worker wait at startup for a writable, migrated database."`

	ResponseRetention time.Duration `env:"SHOP_RESPONSE_RETENTION" default:"25h" group:"API" help:"How long the bodies of API requests and responses are kept. Responses are replayed for 24h."`

	// Only shopdev sets these.
	EmailNote string `kong:"-"` // added to the footer of emails
	InboxURL  string `kong:"-"` // origin of the mail simulator
}

// Validate checks the settings.
func (c Config) Validate() error {
	return errors.Join(
		CheckMin("SHOP_RESPONSE_RETENTION", c.ResponseRetention, 24*time.Hour),
		checkTraceEndpoints(),
		c.validateLive(),
	)
}

// validateWorker checks the settings that only a process that runs jobs needs.
func (c Config) validateWorker() error {
	_, err := c.transport()
	return errors.Join(err, c.validateLiveMail(),
		checkShorter("SHOP_LEASE", c.Lease, "SHOP_JOB_TIMEOUT", c.JobTimeout),
		checkShorter("STRIPE_TIMEOUT", c.StripeTimeout, "SHOP_JOB_TIMEOUT", c.JobTimeout),
	)
}
