package demo

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/dev/supervisor"
	"shop/internal/platform/backoff"
	"shop/migrations"
	"shop/templates/lab"
)

const (
	startTimeout = 2 * time.Minute
	maxBusyPorts = 200
)

var errStarted = errors.New("the demo has started")

// start runs startProcesses, but fails as soon as any process exits. The usual cause is a wrong setting, which a
// restart would not fix.
func (d *demo) start(ctx context.Context) error {
	d.startup, d.endStartup = context.WithCancelCause(ctx)
	postgresOutput := followLog(d.path("postgres/postgresql.log"))
	go func() {
		select {
		case <-d.postgres.FirstExit():
			d.endStartup(fmt.Errorf("postgres exited during startup. %s", postgresOutput()))
		case <-d.startup.Done():
		}
	}()

	d.endStartup(cmp.Or(d.startProcesses(d.startup), errStarted))
	if err := context.Cause(d.startup); !errors.Is(err, errStarted) {
		return err
	}
	return nil
}

// followLog returns a function that quotes what is appended to a log from now on, leaving out earlier runs.
func followLog(path string) func() string {
	var offset int
	if info, err := os.Stat(path); err == nil {
		offset = int(info.Size())
	}
	return func() string {
		log, err := os.ReadFile(path)
		if err != nil {
			return fmt.Sprintf("Cannot read its output: %v", err)
		}
		return fmt.Sprintf("Its output, from %s:\n%s", path, bytes.TrimSpace(log[min(offset, len(log)):]))
	}
}

// startProcesses migrates the database and returns when the shop can take orders.
func (d *demo) startProcesses(ctx context.Context) error {
	d.web, d.worker, d.worker2 = d.newProcess("web"), d.newProcess("worker"), d.newProcess("worker-2")
	d.stripeSim, d.mailSim = d.newProcess("stripe-sim"), d.newProcess("mail-sim")
	d.stripeSim.Executable, d.mailSim.Executable = d.Executable, d.Executable
	simulators := []*supervisor.Process{d.stripeSim, d.mailSim}
	if d.Sandbox != nil {
		simulators = []*supervisor.Process{d.mailSim}
	}
	listeners := append([]*supervisor.Process{d.web}, simulators...)
	// The mail simulator has a second port, for SMTP.
	if err := d.reservePorts(append(listeners, d.mailSim, d.worker, d.worker2)...); err != nil {
		return err
	}

	awaitUnlocked(ctx, d.path("stripe.journal"))
	awaitUnlocked(ctx, d.path("mail.journal"))
	if d.Sandbox == nil {
		d.stripeSim.Start("stripe-sim", "STRIPE_SIM_ADDR=fd:3", "STRIPE_SIM_URL="+d.stripeSim.URL(),
			"STRIPE_SIM_JOURNAL="+d.path("stripe.journal"), "STRIPE_SIM_WEBHOOK="+d.web.URL()+"/webhooks/stripe",
			"STRIPE_WEBHOOK_SECRET="+d.keys.WebhookSecret, d.barEnv(ctx, lab.SectionStripe))
	}
	d.mailSim.Start("mail-sim", "MAIL_SIM_ADDR=fd:3", "MAIL_SIM_SMTP_ADDR=fd:4", "MAIL_SIM_URL="+d.mailSim.URL(),
		"MAIL_SIM_JOURNAL="+d.path("mail.journal"), d.barEnv(ctx, lab.SectionInbox))
	if err := d.migrate(ctx); err != nil {
		return err
	}
	if d.Sandbox != nil {
		if err := d.checkSandbox(ctx); err != nil {
			return err
		}
	}

	d.web.Start("web", append(d.webEnv(), "SHOP_ADDR=fd:3")...)
	workerEnv := append(d.shopEnv(), "SHOP_WORKER_ADDR=fd:3")
	d.worker.Start("worker", workerEnv...)
	d.worker2.Start("worker", workerEnv...)
	for _, p := range append(listeners, d.worker, d.worker2) {
		if err := p.WaitReady(ctx, startTimeout); err != nil {
			return err
		}
	}
	return nil
}

// awaitUnlocked gives the simulator of a killed demo time to exit, which unlocks its journal. If the journal stays
// locked or cannot be opened, the new simulator reports that.
func awaitUnlocked(ctx context.Context, journal string) {
	file, err := os.Open(journal)
	if err != nil {
		return
	}
	defer file.Close() // releases the lock
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		if backoff.Sleep(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

func (d *demo) stopProcesses() {
	fmt.Fprintln(d.Out, "  Stopping.")
	supervisor.Stop(d.web) // stop taking orders first
	supervisor.Stop(d.worker, d.worker2, d.stripeSim, d.mailSim)
}

func (d *demo) shopBinary() string { return cmp.Or(d.Production, d.Executable) }

func (d *demo) newProcess(name string) *supervisor.Process {
	p := &supervisor.Process{
		Name: name, Executable: d.shopBinary(), LogDir: d.path("logs"),
		StopTimeout: 2 * time.Second, MaxRestartDelay: 5 * time.Second,
	}
	output := followLog(p.LogFile())
	p.OnExit = func(err error) {
		err = cmp.Or(err, errors.New("exit status 0"))
		if d.startup.Err() == nil {
			d.endStartup(fmt.Errorf("%s exited during startup (%v). %s", name, err, output()))
		}
		if errors.Is(context.Cause(d.startup), errStarted) {
			fmt.Fprintf(d.Out, "  %s exited (%v); restarting\n", name, err)
		}
	}
	return p
}

// reservePorts gives each process the next free port, starting at Addr.
func (d *demo) reservePorts(processes ...*supervisor.Process) error {
	host, portText, splitErr := net.SplitHostPort(d.Addr)
	port, parseErr := strconv.ParseUint(portText, 10, 16)
	if splitErr != nil || parseErr != nil {
		return fmt.Errorf("invalid --addr %q: use a host and port, such as 127.0.0.1:8080", d.Addr)
	}

	for busy := 0; len(processes) > 0; {
		err := processes[0].Listen(net.JoinHostPort(cmp.Or(host, "127.0.0.1"), fmt.Sprint(port)))
		switch {
		case err == nil:
			processes = processes[1:]
		case errors.Is(err, syscall.EADDRINUSE) && busy < maxBusyPorts:
			busy++
			fmt.Fprintf(d.Out, "  Port %d is in use; trying the next one for %s.\n", port, processes[0].Name)
		default:
			return fmt.Errorf("%w; choose another address with --addr", err)
		}
		if port != 0 {
			port++
		}
	}
	return nil
}

// command returns a one-off shop command. When ctx is canceled, it gets time to clean up.
func (d *demo) command(ctx context.Context, env []string, args ...string) (*exec.Cmd, error) {
	cmd := exec.CommandContext(ctx, d.shopBinary(), args...)
	cmd.Env = slices.Concat(supervisor.CleanEnv(), env, []string{"SHOP_EXIT_ON_EOF=stdin"})
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = 15 * time.Second
	// The pipe closes if the demo is killed, which stops the command.
	if _, err := cmd.StdinPipe(); err != nil {
		return nil, fmt.Errorf("opening stdin of shop %s: %w", args[0], err)
	}
	return cmd, nil
}

func (d *demo) migrate(ctx context.Context) error {
	env := []string{"DATABASE_URL=" + d.databaseURL(), "SHOP_CURRENCY=" + d.Currency}
	cmd, err := d.command(ctx, env, "migrate", "--seed")
	if err != nil {
		return err
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		if d.hasIncompatibleSchema(ctx) {
			name := "demo"
			if d.Sandbox != nil {
				name = "sandbox"
			}
			return fmt.Errorf("the %s's data in %s is from a version with a different schema and cannot be "+
				"upgraded. To delete it and start over, run make %[1]s ARGS=--fresh (or shopdev %[1]s --fresh)",
				name, d.DataDir)
		}
		return fmt.Errorf("running shop migrate: %w\n%s", err, out)
	}
	return nil
}

func (d *demo) hasIncompatibleSchema(ctx context.Context) bool {
	pool, err := pgxpool.New(ctx, d.databaseURL())
	if err != nil {
		return false
	}
	defer pool.Close()
	err = migrations.CheckApplied(ctx, pool)
	return errors.Is(err, migrations.ErrIncompatible) || errors.Is(err, migrations.ErrBeforeBaseline)
}

// connectionEnv returns the settings that connect any shop command to the demo, except for the Stripe secret key.
func (d *demo) connectionEnv() []string {
	return []string{
		"DATABASE_URL=" + d.databaseURL(),
		"STRIPE_PUBLISHABLE_KEY=" + d.keys.StripePublishable,
		"STRIPE_API_BASE=" + d.stripeURL(),
		"SMTP_URL=smtp://" + d.mailSim.Addr(1),
		"SHOP_URL=" + d.web.URL(),
		"SHOP_SECRETS_KEY=" + d.keys.Secrets,
	}
}

// shopEnv returns the settings that the web server and workers share.
func (d *demo) shopEnv() []string {
	env := append(d.connectionEnv(), "STRIPE_SECRET_KEY="+d.keys.StripeSecret,
		"SHOP_WEBHOOK_ALLOW=127.0.0.0/8,::1/128")
	if d.Production == "" {
		env = append(env, "SHOP_DEMO=true", "SHOP_LOCAL_DEMO=true", "SHOP_INBOX_URL="+d.mailSim.URL(),
			"SHOP_SIGN_IN_TOKEN="+d.keys.SignIn, "SHOP_DEV="+strconv.FormatBool(d.Dev))
	}
	if d.Sandbox != nil {
		return env // the default timing suits Stripe's latency and read allocation
	}
	env = append(env, "SHOP_VERIFY_INTERVAL=15s") // the simulator has no read allocation
	if d.Faults {
		env = append(env, "SHOP_FAULTS_DIR="+d.path("faults"))
	}
	env = append(env, "SHOP_LEASE=4s") // so that a visitor can watch a takeover
	// Inherited timing settings take precedence, for tests.
	for _, name := range []string{"SHOP_LEASE", "STRIPE_TIMEOUT"} {
		if value := os.Getenv(name); value != "" {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// webEnv returns the web server's settings, except for its address.
func (d *demo) webEnv() []string {
	return append(d.shopEnv(), "SHOP_API_KEY="+d.keys.API, "STRIPE_WEBHOOK_SECRET="+d.keys.WebhookSecret,
		"SHOP_TRUSTED_PROXIES=127.0.0.1,::1", // so that visitors through a local tunnel are rate limited
	)
}
