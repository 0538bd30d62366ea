// Package torture buys from a shop that is being destroyed: clients place orders
// while processes are killed and frozen, the database is restarted, connections
// are cut, the provider and the mail server misbehave, webhooks come twice and in
// the wrong order, jobs run again and refunds are asked for twice. Then it heals
// everything, waits until nothing is on its way, and counts from outside whether
// each order was paid once.
package torture

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testenv"
)

// Config of a run.
type Config struct {
	Executable string // the shop binary
	Dir        string // new or empty: a run that passes removes it; "" makes a temporary folder
	PGBin      string
	Orders     int           // to place
	Kills      int           // processes of the shop to end by kill -9
	Clients    int           // that place orders at the same time
	Seed       uint64        // of everything that is drawn
	Duration   time.Duration // after which no more orders begin; 0 is no limit
	Every      time.Duration // mean time between two kills
	Alone      int           // kills one at a time after it all, with nothing else wrong, to measure recovery
	Drain      time.Duration // how long to wait for the last order
	Lease      time.Duration
	Resend     bool // letters leave by an API with idempotency keys
	Strict     bool // recovery that misses its goal in the torrent is a failure, not a warning
	Keep       bool // keep the folder of a run that passes
	Terminal   bool // draw a bar instead of printing lines
	Out        io.Writer
}

// withDefaults fills in what a caller may leave out.
func (c Config) withDefaults() Config {
	c.Clients = max(c.Clients, 1)
	if c.Every == 0 {
		c.Every = 600 * time.Millisecond
	}
	if c.Drain == 0 {
		c.Drain = 10 * time.Minute
	}
	if c.Lease == 0 {
		c.Lease = 5 * time.Second
	}
	return c
}

// stripeTimeout leaves room for a recorded answer in the shortest lease.
const stripeTimeout = 2 * time.Second

// MinLease is the shortest lease that a run can have: one call to the provider
// and the time to record its answer.
const MinLease = stripeTimeout + 3*time.Second

// run is one run on its way.
type run struct {
	Config
	w      *testenv.World
	pool   *pgxpool.Pool
	book   book
	storm  storm
	clocks clocks
	watch  watch
	acks   acks
	began  time.Time

	merchant merchant
}

// Run tortures a shop. What it found wrong with the shop is in the report; the
// error says that the run itself could not be done whole, and where its evidence
// is. There may be a report beside it, of what is known all the same.
func Run(ctx context.Context, c Config) (_ *Report, err error) {
	r := &run{Config: c.withDefaults(), began: time.Now()}
	if r.Dir == "" {
		if r.Dir, err = os.MkdirTemp("", "shop-torture-"); err != nil {
			return nil, fmt.Errorf("making the folder of the run: %w", err)
		}
	}
	if r.Dir, err = filepath.Abs(r.Dir); err != nil {
		return nil, fmt.Errorf("resolving the folder of the run: %w", err)
	}
	if err := wantEmpty(r.Dir); err != nil {
		return nil, err
	}
	fmt.Fprintf(r.Out, "Torture: %d orders, %d kills, %d clients, seed %d, lease %s.\n", r.Orders, r.Kills, r.Clients, r.Seed, r.Lease)
	if r.w, err = testenv.Start(ctx, r.world()); err != nil {
		return nil, r.incomplete(err)
	}
	report, err := r.inWorld(ctx)
	if err = errors.Join(err, r.w.Close()); err != nil {
		return report, r.incomplete(err)
	}
	if report.Passed && !r.Keep {
		err = errors.Join(localpg.Remove(r.w.PGData()), os.RemoveAll(r.Dir))
		report.Dir = ""
	}
	return report, err
}

// wantEmpty refuses a folder with something in it: it would be removed with the
// run's own data, and the database of an earlier run would be judged with this one.
func wantEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("looking into the folder of the run: %w", err)
	}
	if len(entries) > 0 {
		return fmt.Errorf("%s is not empty, and a run that passes removes its folder with all that is in it; name a new or an empty one", dir)
	}
	return nil
}

func (r *run) world() testenv.Config {
	return testenv.Config{Executable: r.Executable, Dir: r.Dir, PGBin: r.PGBin, Webs: 2, Workers: 2, Lease: r.Lease,
		StripeTimeout: stripeTimeout, Resend: r.Resend, Action: actionTime, MovableClock: true}
}

// incomplete says where to look when a run could not be done whole.
func (r *run) incomplete(err error) error {
	return fmt.Errorf("the run was not completed; its database, logs and books are in %s: %w", r.Dir, err)
}

// inWorld does everything between the start and the stop of the processes.
func (r *run) inWorld(ctx context.Context) (*Report, error) {
	pool, err := openPool(ctx, r.w.Postgres.URL())
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	r.pool = pool
	if err := r.book.open(ctx, r.w); err != nil {
		return nil, err
	}
	r.storm.prepare(r)
	defer r.merchant.close()
	if err := errors.Join(r.deliverTwice(ctx), r.storm.refuseGone(ctx), r.merchant.open(ctx, r)); err != nil {
		return nil, err
	}
	r.merchant.unwell.Store(true)
	stopShowing := r.show(ctx)
	defer stopShowing()
	watching, stopWatching := context.WithCancel(ctx)
	var watch sync.WaitGroup
	watch.Go(func() { r.watch.keep(watching, r) })
	watch.Go(func() { r.acks.keep(watching, r) })
	defer func() { stopWatching(); watch.Wait() }()
	began := time.Now()
	if err := r.place(ctx); err != nil {
		return nil, err
	}
	placed, placedThen := time.Now(), r.book.begun()
	if err := within(ctx, healPatience, "the healing", r.storm.heal); err != nil {
		return nil, err
	}
	var drained time.Time
	var drainErr error
	if err := within(ctx, 4*r.Drain+movePatience+time.Duration(r.Alone)*aloneEach, "the draining", func(ctx context.Context) {
		r.askAgain(ctx)
		drainErr = errors.Join(r.letTimePass(ctx), r.drain(ctx))
		drained = time.Now()
		if drainErr == nil {
			drainErr = r.leaveToPeople(ctx)
		}
		if drainErr == nil && r.Alone > 0 {
			r.killAlone(ctx)
			drainErr = r.drain(ctx)
		}
	}); err != nil {
		return nil, err
	}
	stopShowing()
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if drainErr != nil {
		fmt.Fprintf(r.Out, "Not everything came to its end: %v\n", drainErr)
	}
	var report *Report
	if late := within(ctx, judgePatience, "the judge", func(ctx context.Context) { report, err = r.judge(ctx) }); late != nil {
		return nil, late
	}
	report.Seconds = Seconds{Placing: round(placed.Sub(began)), Draining: round(drained.Sub(placed)), Total: round(time.Since(r.began))}
	report.Throughput = float64(placedThen) / placed.Sub(began).Seconds()
	return report, err
}

// placeAndDestroy lets clients and destruction run beside each other until all
// orders are placed or the time is up.
func (r *run) placeAndDestroy(ctx context.Context) {
	if r.Duration > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.Duration)
		defer cancel()
	}
	destroying, stop := context.WithCancel(ctx)
	var destruction, clients sync.WaitGroup
	r.storm.rage(destroying, &destruction)
	for i := range r.Clients {
		clients.Go(func() { r.client(ctx, i) })
	}
	clients.Wait()
	// The last kills fall among what the last orders have set off.
	for since := time.Now(); ctx.Err() == nil && r.storm.kills() < r.Kills && time.Since(since) < lastKills; {
		pause(ctx, 100*time.Millisecond)
	}
	stop()
	destruction.Wait()
}

func openPool(ctx context.Context, address string) (*pgxpool.Pool, error) {
	c, err := pgxpool.ParseConfig(address)
	if err != nil {
		return nil, fmt.Errorf("reading the address of the database: %w", err)
	}
	c.MaxConns = 3
	pool, err := pgxpool.NewWithConfig(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("opening the database: %w", err)
	}
	return pool, nil
}
