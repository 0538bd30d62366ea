package bench

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testenv"
)

// shop is a running shop with a past.
type shop struct {
	*visitor
	world        *testenv.Env
	size, orders int
	temporary    bool // its database goes with it
}

// Lease and timeout of a worker, of which there is none.
const unused = time.Minute

// open starts a shop, fills it unless that was done before, and signs in to its
// dashboard.
func open(ctx context.Context, c Config, dir string, size int, temporary bool) (_ *shop, err error) {
	s := &shop{size: size, orders: (size + 2) / 3, temporary: temporary}
	s.world, err = testenv.Start(ctx, testenv.Config{Executable: c.Executable, Dir: dir, PGBin: c.PGBin, Webs: 1, Lease: unused, StripeTimeout: unused, Benchmark: true})
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, s.close())
		}
	}()
	if err := s.fill(ctx, c.Out); err != nil {
		return nil, err
	}
	email, password := "bench."+rand.Text()+"@example.com", "pass-"+rand.Text()
	add := s.world.Command(ctx, "user", "add", email, "--name", "Bench", "--role", "operator", "--password-file", "-")
	add.Stdin = strings.NewReader(password + "\n")
	if out, err := add.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("adding an operator: %w\n%s", err, out)
	}
	if err := s.settle(ctx); err != nil {
		return nil, err
	}
	if s.visitor, err = signIn(ctx, s.world.Web[0].URL(), email, password); err != nil {
		return nil, err
	}
	return s, s.awaitCheck(ctx)
}

// fill writes a past into a database that is empty. One that was kept from a run
// before has its past already, which is older by now.
func (s *shop) fill(ctx context.Context, out io.Writer) error {
	conn, err := pgx.Connect(ctx, s.world.Postgres.URL())
	if err != nil {
		return fmt.Errorf("opening the database: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	var orders int
	if err := conn.QueryRow(ctx, `SELECT count(*) FROM orders`).Scan(&orders); err != nil {
		return fmt.Errorf("looking whether the database is empty: %w", err)
	}
	if orders == s.orders {
		fmt.Fprintf(out, "%d operations are there from a run before.\n", s.size)
		return nil
	}
	start := time.Now()
	if said, err := s.world.Command(ctx, "seed", "--operations", fmt.Sprint(s.size)).CombinedOutput(); err != nil {
		return fmt.Errorf("running shop seed: %w\n%s", err, said)
	}
	fmt.Fprintf(out, "%d operations were seeded in %s.\n", s.size, time.Since(start).Round(100*time.Millisecond))
	return nil
}

// settlePatience is how long the charts may take to catch up with the past.
const settlePatience = 5 * time.Minute

// settle waits until the minutes of the past are counted, as they would have
// been long ago, and writes what the seed left in memory to the disk.
func (s *shop) settle(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, settlePatience)
	defer cancel()
	conn, err := pgx.Connect(ctx, s.world.Postgres.URL())
	if err != nil {
		return fmt.Errorf("opening the database: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for counted := false; !counted; {
		err := conn.QueryRow(ctx, `SELECT EXISTS (SELECT FROM stats_progress WHERE minute > clock_timestamp() - interval '5 minutes')`).Scan(&counted)
		if err != nil {
			return fmt.Errorf("waiting for the charts of %d operations: %w", s.size, err)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for the charts of %d operations: %w", s.size, ctx.Err())
		case <-tick.C:
		}
	}
	if _, err := conn.Exec(ctx, `VACUUM ANALYZE`); err != nil { // as autovacuum will have done by then
		return fmt.Errorf("analyzing the database: %w", err)
	}
	if _, err := conn.Exec(ctx, `CHECKPOINT`); err != nil {
		return fmt.Errorf("writing the seed to the disk: %w", err)
	}
	return nil
}

// checkPatience is how long the one check of the invariants may take. Of a
// database that was kept it reads ten million events.
const checkPatience = 20 * time.Minute

// awaitCheck waits for that check, so that it is over while pages are measured.
func (s *shop) awaitCheck(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkPatience)
	defer cancel()
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for {
		a, err := s.get(ctx, "/admin/api/overview")
		if err != nil {
			return err
		}
		var overview struct {
			Invariants struct {
				CheckedAt time.Time `json:"checked_at"`
			}
		}
		if err := json.Unmarshal(a.html, &overview); err != nil {
			return fmt.Errorf("reading the overview: %w", err)
		}
		if !overview.Invariants.CheckedAt.IsZero() {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for the invariants to be checked: %w", ctx.Err())
		case <-tick.C:
		}
	}
}

// records counts what is in the database.
func (s *shop) records(ctx context.Context) (n Records, err error) {
	conn, err := pgx.Connect(ctx, s.world.Postgres.URL())
	if err != nil {
		return n, fmt.Errorf("opening the database: %w", err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	err = conn.QueryRow(ctx, `SELECT (SELECT count(*) FROM operations), (SELECT count(*) FROM operation_events), (SELECT count(*) FROM orders), pg_database_size(current_database())`).
		Scan(&n.Operations, &n.Events, &n.Orders, &n.Bytes)
	if err != nil {
		return n, fmt.Errorf("counting records: %w", err)
	}
	return n, nil
}

// close stops the shop, and removes a database that is not to be kept.
func (s *shop) close() error {
	if !s.temporary {
		return s.world.Close()
	}
	return errors.Join(s.world.Close(), localpg.Remove(s.world.PGData()))
}
