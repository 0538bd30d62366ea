// Package bench measures the dashboard: how long each of its pages takes with a
// few operations in the database and with very many, side by side on the same
// machine, and how heavy it is.
package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Config of a measurement.
type Config struct {
	Executable string // the shop binary
	Dir        string // for both databases, which are kept in it for the next run; "" makes a temporary one, which is removed
	PGBin      string
	Few, Many  int    // operations in the one database and in the other
	Rounds     int    // how often each page is asked for
	Only       string // of an address: others are left out; "" leaves out none
	Out        io.Writer
}

// The demands on the larger database.
const (
	MostTime   = 50 * time.Millisecond // p95 of each page
	MostGrowth = 150                   // of a hundred: its p50 beside that of the smaller one
	MostWeight = 100 << 10             // bytes, compressed, with all that a page loads
)

// warmUps are requests that are not counted: the first of a process fills its
// caches of statements, and the first of a page those of the database. Who asks for
// each page only once wants to know whether it answers, and not how fast.
func (c Config) warmUps() int { return min(5, c.Rounds-1) }

// Run measures. It starts two shops of its own, fills them, and asks for each
// page in turn from the one and from the other, so that what else the machine
// does is shared alike.
func Run(ctx context.Context, c Config) (_ *Report, err error) {
	var all []*measurement
	for _, p := range pages() {
		if strings.Contains(p.name, c.Only) {
			all = append(all, &measurement{page: p})
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no page has %q in its address; leave --only out to see all", c.Only)
	}
	temporary := c.Dir == ""
	if temporary {
		if c.Dir, err = os.MkdirTemp("", "shop-bench-"); err != nil {
			return nil, fmt.Errorf("making the folder of the run: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(c.Dir)) }()
	}
	var shops [2]*shop
	for i, size := range []int{c.Few, c.Many} {
		shops[i], err = open(ctx, c, filepath.Join(c.Dir, fmt.Sprint(size)), size, temporary)
		if err != nil {
			return nil, err
		}
		defer func() { err = errors.Join(err, shops[i].close()) }()
	}
	r := &Report{Few: c.Few, Many: c.Many, Rounds: c.Rounds, At: time.Now().UTC(), CPUs: runtime.NumCPU()}
	// Round by round, so that a moment in which the machine did something else
	// is shared by all pages and decides none.
	for n := range c.Rounds + c.warmUps() {
		for _, m := range all {
			if err := m.ask(ctx, shops, n, n >= c.warmUps()); err != nil {
				return nil, err
			}
		}
	}
	for _, m := range all {
		r.Rows = append(r.Rows, m.row())
	}
	if r.Records, err = shops[1].records(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// measurement is what is known of a page, of each of the two shops.
type measurement struct {
	page
	took         [2][]time.Duration
	rows         [2]int
	bytes, whole int
}

// ask asks both shops for the page.
func (m *measurement) ask(ctx context.Context, shops [2]*shop, n int, counts bool) error {
	for turn := range shops {
		i := (turn + n) % len(shops) // each is first as often as the other
		s := shops[i]
		a, err := s.get(ctx, m.path(asked{n: n, orders: s.orders, now: time.Now()}))
		if err != nil {
			return fmt.Errorf("with %d operations: %w", s.size, err)
		}
		if counts {
			m.took[i] = append(m.took[i], a.took)
		}
		m.rows[i] = max(m.rows[i], bytes.Count(a.html, []byte("<tr")), bytes.Count(a.html, []byte("<li")), bytes.Count(a.html, []byte("},{")))
		if i == 0 {
			continue
		}
		whole, err := s.weigh(ctx, a)
		if err != nil {
			return err
		}
		m.bytes, m.whole = max(m.bytes, a.bytes), max(m.whole, whole)
	}
	return nil
}

func (m *measurement) row() Row {
	return Row{Page: m.name, Bytes: m.bytes, Whole: m.whole, Few: summarize(m.took[0], m.rows[0]), Many: summarize(m.took[1], m.rows[1])}
}

func summarize(took []time.Duration, rows int) Times {
	slices.Sort(took)
	at := func(percent int) time.Duration { return took[max((len(took)*percent+99)/100, 1)-1] }
	return Times{P50: at(50), P95: at(95), Rows: rows}
}
