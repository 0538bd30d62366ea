// Package testenv runs a whole shop of its own, each part a process, so that a
// part can be killed, frozen or cut off without hurting anything else: a private
// PostgreSQL, web servers and workers, the local Stripe and the local inbox, with
// proxies on the ways between them.
package testenv

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"shop/internal/dev/localpg"
	"shop/internal/platform/fault"
)

// Config of a world.
type Config struct {
	Executable string // the shop binary
	Dir        string // everything that is kept; made when it is not there
	PGBin      string // folder of PostgreSQL's programs; "" looks for them
	Webs       int    // web servers
	Workers    int
	// Lease and StripeTimeout are handed to the workers. Short ones make many
	// recoveries fit into a run.
	Lease, StripeTimeout time.Duration
	// Action is how long a shopper may take at the bank; 0 leaves it to the shop.
	Action time.Duration
	// MovableClock lets the time of the database be moved.
	MovableClock bool
	// Resend lets letters leave by an API with idempotency keys instead of SMTP.
	Resend bool
	// Direct lets the shop reach its database without a proxy, and check its
	// invariants once only, for who measures.
	Direct bool
	Log    *slog.Logger // nil discards
}

// World is a shop that runs.
type World struct {
	Config
	Postgres  *Postgres
	Web       []*Part
	Worker    []*Part
	StripeSim *Part
	MailSim   *Part
	Network   *Network
	// Faults arms the fault points of all webs and workers.
	Faults *fault.Folder

	APIKey, StripeKey string
	secrets           struct{ webhook, publishable string }
	mail              socket // on which letters arrive
	cancel            context.CancelFunc
}

// Database is the name of the shop's database.
const Database = "shop"

// Start runs everything and returns when it answers. After an error nothing of
// it runs any more.
func Start(ctx context.Context, c Config) (_ *World, err error) {
	if c.Log == nil {
		c.Log = slog.New(slog.NewTextHandler(io.Discard, nil))
	}
	w := &World{Config: c}
	account := "lab" + token()
	w.APIKey, w.StripeKey = "shop_"+token(), "sk_test_"+account
	w.secrets.webhook, w.secrets.publishable = "whsec_"+token(), "pk_test_"+account
	var running context.Context
	running, w.cancel = context.WithCancel(context.WithoutCancel(ctx))
	defer func() {
		if err != nil {
			err = errors.Join(err, w.Close())
		}
	}()
	if err := os.MkdirAll(filepath.Join(c.Dir, "logs"), 0o700); err != nil {
		return nil, fmt.Errorf("making the folder of the run: %w", err)
	}
	if w.Faults, err = fault.OpenFolder(filepath.Join(c.Dir, "faults"), "operator"); err != nil {
		return nil, err
	}
	settings := map[string]string{"max_connections": "200"}
	if c.Direct {
		settings["shared_buffers"] = "1GB" // as a database of several gigabytes would have
	} else {
		// Processes die here and the machine does not, so what PostgreSQL has written
		// is kept without its disk. Commits wait until it is written, as ever.
		settings["fsync"], settings["full_page_writes"] = "off", "off"
		// A server that dies forgets how much there is to clean up, and this one dies often.
		settings["autovacuum_naptime"], settings["autovacuum_vacuum_threshold"], settings["autovacuum_vacuum_scale_factor"] = "5s", "500", "0.02"
	}
	if w.Postgres, err = startPostgres(ctx, running, localpg.Config{DataDir: w.PGData(), BinDir: c.PGBin, Tether: true, Logger: c.Log,
		RuntimeDir: filepath.Join(c.Dir, "pg"), Settings: settings}); err != nil {
		return nil, err
	}
	if err := w.Postgres.current().EnsureDatabase(ctx, Database); err != nil {
		return nil, err
	}
	if err := w.openParts(); err != nil {
		return nil, err
	}
	migrate := []string{"migrate", "--seed"}
	if c.MovableClock {
		migrate = append(migrate, "--movable-clock")
	}
	if out, err := w.Command(ctx, migrate...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("running shop migrate: %w\n%s", err, out)
	}
	for _, p := range w.all() {
		p.start(running, c.Log)
	}
	for _, p := range w.all() {
		if err := p.WaitReady(ctx, 60*time.Second); err != nil {
			return nil, err
		}
	}
	return w, nil
}

// openParts takes the sockets, starts the proxies and prepares the processes.
func (w *World) openParts() (err error) {
	make := func(name string, args []string, sockets int) *Part {
		p := &Part{Name: name, executable: w.Executable, args: args, log: filepath.Join(w.Dir, "logs", name+".log")}
		for range sockets {
			s, listenErr := listen()
			err = errors.Join(err, listenErr)
			p.sockets = append(p.sockets, s)
		}
		return p
	}
	w.StripeSim = make("stripe-sim", []string{"stripe-sim"}, 1)
	w.MailSim = make("mail-sim", []string{"mail-sim"}, 2)
	for i := range w.Webs {
		w.Web = append(w.Web, make("web-"+strconv.Itoa(i+1), []string{"web"}, 1))
	}
	for i := range w.Workers {
		w.Worker = append(w.Worker, make("worker-"+strconv.Itoa(i+1), []string{"worker"}, 1))
	}
	if err != nil {
		return err
	}
	w.mail = w.MailSim.sockets[1]
	if w.Resend {
		w.mail = w.MailSim.sockets[0]
	}
	pg, err := url.Parse(w.Postgres.URL())
	if err != nil {
		return fmt.Errorf("reading the address of the database: %w", err)
	}
	w.Network, err = openNetwork(map[string]string{ToPostgres: pg.Host, ToStripe: w.StripeSim.sockets[0].addr, ToMail: w.mail.addr})
	if err != nil {
		return err
	}
	for _, p := range w.all() {
		p.env = w.env(p)
	}
	return nil
}

func (w *World) all() []*Part {
	var all []*Part
	for _, p := range []*Part{w.StripeSim, w.MailSim} {
		if p != nil {
			all = append(all, p)
		}
	}
	return append(append(all, w.Web...), w.Worker...)
}

// Shop are the processes of the shop itself.
func (w *World) Shop() []*Part { return append(append([]*Part{}, w.Web...), w.Worker...) }

// PGData is where the database is kept; localpg.Remove takes it away.
func (w *World) PGData() string { return filepath.Join(w.Dir, "postgres") }

// Command prepares another command of the shop with the settings of a worker
// and no proxy on its way.
func (w *World) Command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, w.Executable, args...)
	cmd.Env = append(bareEnv(), "DATABASE_URL="+w.Postgres.URL(), "STRIPE_SECRET_KEY="+w.StripeKey, "STRIPE_API_BASE="+w.StripeSim.URL())
	return cmd
}

// Close stops everything. What was kept stays.
func (w *World) Close() error {
	for _, p := range w.all() {
		p.end()
	}
	for _, p := range w.all() {
		p.wait()
	}
	if w.Network != nil {
		w.Network.close()
	}
	w.cancel()
	if w.Postgres == nil {
		return nil
	}
	return w.Postgres.stop()
}

func token() string { return strings.ToLower(rand.Text()) }
