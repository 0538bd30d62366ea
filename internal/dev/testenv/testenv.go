// Package testenv runs an isolated shop as separate processes that can be killed, frozen or disconnected.
//
// An [Env] consists of a private PostgreSQL server, web servers, workers and both simulators. The shop reaches its
// dependencies through the proxies of a [Network]. Every process restarts on the same address when it exits.
package testenv

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shop/internal/dev/fault"
	"shop/internal/dev/localpg"
	"shop/internal/dev/supervisor"
)

const startTimeout = time.Minute

// Config configures an Env.
type Config struct {
	Executable    string // the shopdev binary
	Simulators    string // the binary that runs the simulators; defaults to Executable
	Dir           string // for the database, journals and logs; created if missing
	PGBin         string // directory of the PostgreSQL binaries; found automatically if empty
	Webs, Workers int    // process counts; Webs must be at least 1

	Lease                 time.Duration
	StripeTimeout         time.Duration
	AuthenticationTimeout time.Duration // for 3D Secure; 0 uses the shop's default

	MovableClock bool     // install a database clock that can be advanced
	Resend       bool     // send email through the Resend API instead of SMTP
	Benchmark    bool     // use fsync and default pool sizes; no proxies, faults or periodic verification
	Settings     []string // NAME=value overrides for every process
}

// Env is a running test environment.
type Env struct {
	Config
	Postgres           *supervisor.Postgres
	Web, Worker        []*supervisor.Process
	StripeSim, MailSim *supervisor.Process
	Network            *Network
	Faults             *fault.Dir // arms fault points in all web servers and workers
	APIKey, StripeKey  string

	processes []*supervisor.Process
}

// Start starts an environment and waits until it is healthy. On error, nothing is left running.
func Start(ctx context.Context, c Config) (*Env, error) {
	// The Stripe key is fixed, because a reused Dir has a database that is bound to its account.
	e := &Env{Config: c, APIKey: "shop_" + randomToken(), StripeKey: "sk_test_lab"}
	if err := e.start(ctx); err != nil {
		return nil, errors.Join(err, e.Close())
	}
	return e, nil
}

func (e *Env) start(ctx context.Context) (err error) {
	if err := os.MkdirAll(filepath.Join(e.Dir, "logs"), 0o700); err != nil {
		return fmt.Errorf("creating the log directory: %w", err)
	}
	if e.Faults, err = fault.OpenDir(filepath.Join(e.Dir, "faults"), "operator"); err != nil {
		return err
	}
	if err := e.startDatabase(ctx); err != nil {
		return err
	}
	if err := e.createProcesses(); err != nil {
		return err
	}

	database, err := url.Parse(e.Postgres.URL())
	if err != nil {
		return fmt.Errorf("parsing the database URL: %w", err)
	}
	addrs := map[string]string{
		ToPostgres: database.Host, ToStripe: e.StripeSim.Addr(0), ToMail: e.MailSim.Addr(1),
	}
	if e.Resend {
		addrs[ToMail] = e.MailSim.Addr(0)
	}
	if e.Network, err = openNetwork(addrs); err != nil {
		return err
	}
	if !e.Benchmark {
		for name := range addrs {
			addrs[name] = e.Network.Addr(name)
		}
	}
	database.Host = addrs[ToPostgres]

	e.startProcesses(e.shopEnv(database.String(), addrs))
	for _, p := range e.processes {
		if err := p.WaitReady(ctx, startTimeout); err != nil {
			return err
		}
	}
	return nil
}

func (e *Env) startDatabase(ctx context.Context) (err error) {
	settings := map[string]string{
		"max_connections": "200",
		// Processes crash here but the kernel does not, so commits survive without fsync.
		"fsync": "off", "full_page_writes": "off",
		// Every crash resets the statistics that trigger autovacuum.
		"autovacuum_naptime": "5s", "autovacuum_vacuum_threshold": "500", "autovacuum_vacuum_scale_factor": "0.02",
	}
	if e.Benchmark {
		settings = map[string]string{
			"max_connections": "200", "shared_buffers": "1GB", "shared_preload_libraries": "pg_stat_statements",
		}
	}
	e.Postgres, err = supervisor.StartPostgres(ctx, localpg.Config{
		DataDir: e.PGData(), LogDir: filepath.Join(e.Dir, "pg"), BinDir: e.PGBin,
		ExitWithParent: true, Settings: settings,
	}, io.Discard)
	if err != nil {
		return err
	}

	args := []string{"migrate", "--seed"}
	if e.MovableClock {
		args = append(args, "--movable-clock")
	}
	if out, err := e.Command(ctx, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("running shop migrate: %w\n%s", err, out)
	}
	return nil
}

// createProcesses reserves every address, because the processes' settings refer to each other.
func (e *Env) createProcesses() (err error) {
	create := func(name string, sockets int) *supervisor.Process {
		p := &supervisor.Process{
			Name: name, Executable: e.Executable, LogDir: filepath.Join(e.Dir, "logs"), StopTimeout: 5 * time.Second,
		}
		for range sockets {
			err = errors.Join(err, p.Listen("127.0.0.1:0"))
		}
		e.processes = append(e.processes, p)
		return p
	}
	e.StripeSim, e.MailSim = create("stripe-sim", 1), create("mail-sim", 2)
	if e.Simulators != "" {
		e.StripeSim.Executable, e.MailSim.Executable = e.Simulators, e.Simulators
	}
	for i := range e.Webs {
		e.Web = append(e.Web, create(fmt.Sprint("web-", i+1), 1))
	}
	for i := range e.Workers {
		e.Worker = append(e.Worker, create(fmt.Sprint("worker-", i+1), 1))
	}
	return err
}

func (e *Env) startProcesses(shopEnv []string) {
	start := func(p *supervisor.Process, command string, env ...string) {
		p.Start(command, slices.Concat(env, e.Settings)...)
	}

	webhookSecret := "STRIPE_WEBHOOK_SECRET=whsec_" + randomToken()
	start(e.StripeSim, "stripe-sim", "STRIPE_SIM_ADDR=fd:3", "STRIPE_SIM_URL="+e.StripeSim.URL(),
		"STRIPE_SIM_JOURNAL="+filepath.Join(e.Dir, "stripe.journal"),
		"STRIPE_SIM_WEBHOOK="+e.Web[0].URL()+"/webhooks/stripe", webhookSecret)
	start(e.MailSim, "mail-sim", "MAIL_SIM_ADDR=fd:3", "MAIL_SIM_SMTP_ADDR=fd:4", "MAIL_SIM_URL="+e.MailSim.URL(),
		"MAIL_SIM_JOURNAL="+filepath.Join(e.Dir, "mail.journal"))
	for _, p := range e.Web {
		start(p, "web", append(shopEnv, "SHOP_ADDR=fd:3", "SHOP_API_KEY="+e.APIKey, webhookSecret)...)
	}
	for _, p := range e.Worker {
		start(p, "worker", append(shopEnv, "SHOP_WORKER_ADDR=fd:3")...)
	}
}

// shopEnv returns the settings that web servers and workers share. addrs is keyed by proxy name.
func (e *Env) shopEnv(databaseURL string, addrs map[string]string) []string {
	env := []string{
		"DATABASE_URL=" + databaseURL,
		"SHOP_URL=" + e.Web[0].URL(),
		"SHOP_DEMO=true", // exempts local clients from storefront limits
		"SHOP_TRUSTED_PROXIES=none",
		"SHOP_INBOX_URL=" + e.MailSim.URL(),
		"SHOP_WEBHOOK_ALLOW=127.0.0.0/8",
		"SHOP_LEASE=" + e.Lease.String(),
		"STRIPE_TIMEOUT=" + e.StripeTimeout.String(),
		"STRIPE_SECRET_KEY=" + e.StripeKey,
		"STRIPE_PUBLISHABLE_KEY=pk" + strings.TrimPrefix(e.StripeKey, "sk"),
		"STRIPE_API_BASE=http://" + addrs[ToStripe],
	}
	if e.Benchmark {
		env = append(env, "SHOP_VERIFY_INTERVAL=24h")
	} else {
		env = append(env, "SHOP_VERIFY_INTERVAL=1m", "SHOP_VERIFY_WINDOW=2m",
			"SHOP_DB_CONNS=7", "SHOP_WORKERS=10", "SHOP_FAULTS_DIR="+filepath.Join(e.Dir, "faults"))
	}
	if e.AuthenticationTimeout > 0 {
		env = append(env, "SHOP_AUTHENTICATION_TIMEOUT="+e.AuthenticationTimeout.String())
	}

	mail := addrs[ToMail]
	if e.Resend {
		return append(env, "SHOP_MAIL_PROVIDER=resend", "RESEND_API_KEY=re_lab", "RESEND_BASE_URL=http://"+mail)
	}
	return append(env, "SMTP_URL=smtp://"+mail)
}

// Shop returns the web servers and workers.
func (e *Env) Shop() []*supervisor.Process { return slices.Concat(e.Web, e.Worker) }

// PGData returns PostgreSQL's data directory. Delete it with localpg.Remove.
func (e *Env) PGData() string { return filepath.Join(e.Dir, "postgres") }

// Command returns a shop command that connects to the database and the Stripe simulator without a proxy.
func (e *Env) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, e.Executable, args...)
	cmd.Env = append(supervisor.CleanEnv(), "DATABASE_URL="+e.Postgres.URL())
	if e.StripeSim != nil {
		cmd.Env = append(cmd.Env, "STRIPE_SECRET_KEY="+e.StripeKey, "STRIPE_API_BASE="+e.StripeSim.URL())
	}
	return cmd
}

// Close stops every process and leaves the files in Dir.
func (e *Env) Close() error {
	supervisor.Stop(e.processes...)
	if e.Network != nil {
		e.Network.close()
	}
	if e.Postgres == nil {
		return nil
	}
	return e.Postgres.Stop(20 * time.Second)
}

func randomToken() string { return strings.ToLower(rand.Text()) }
