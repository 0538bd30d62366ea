// Package bench measures the cost of an order, and the latency and size of the dashboard's pages.
//
// [Checkout] places orders through the API and reports throughput, latency and the resources used per order.
//
// [Dashboard] requests the dashboard's pages from a large database.
// The [DashboardReport] flags those that are too slow or too large.
package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"
)

// unindexedRounds limits the requests to each of unindexedPages, which would otherwise take most of the time.
const unindexedRounds = 3

// DashboardConfig configures [Dashboard].
type DashboardConfig struct {
	Executable string    // the shop binary
	Dir        string    // keeps the database for later runs; if empty, it is temporary
	PGBin      string    // directory of the PostgreSQL binaries; found automatically if empty
	Operations int       // operations to seed
	Rounds     int       // measured requests per page
	Only       string    // measure only pages whose name contains this text
	Out        io.Writer // receives progress messages
}

// Dashboard starts and seeds a shop, measures every page, and stops it.
// A page that misses a target is not an error; see [DashboardReport.Failed].
func Dashboard(ctx context.Context, c DashboardConfig) (_ *DashboardReport, err error) {
	selected := slices.DeleteFunc(pages(), func(page string) bool { return !strings.Contains(page, c.Only) })
	if len(selected) == 0 {
		return nil, fmt.Errorf("no page matches --only %q", c.Only)
	}

	fmt.Fprintln(c.Out, "Starting the shop.")
	s := &shop{operations: c.Operations}
	defer func() { err = errors.Join(err, s.close()) }()
	if err := s.start(ctx, c); err != nil {
		return nil, fmt.Errorf("preparing a shop with %d operations: %w", c.Operations, err)
	}

	// Interleave the pages, so that background load affects all results equally.
	warmUps := min(5, c.Rounds-1)
	results := make([]samples, len(selected))
	for round := range warmUps + c.Rounds {
		fmt.Fprintf(c.Out, "Round %d of %d (%d to warm up).\n", round+1, warmUps+c.Rounds, warmUps)
		values := placeholders(round, s.orders(), time.Now())
		for i, page := range selected {
			if slices.Contains(unindexedPages, page) && (round < warmUps || round >= warmUps+unindexedRounds) {
				continue
			}
			if err := results[i].measure(ctx, s.client, values.Replace(page)); err != nil {
				return nil, fmt.Errorf("measuring %s: %w", page, err)
			}
		}
		if round < warmUps {
			clear(results)
		}
	}

	r := &DashboardReport{At: time.Now().UTC(), CPUs: runtime.NumCPU(), Rounds: c.Rounds}
	for i, page := range selected {
		r.Pages = append(r.Pages, DashboardPage{
			Page: page, PageLatency: results[i].stats(), Bytes: results[i].bytes, TotalBytes: results[i].totalBytes,
		})
	}
	r.Records, err = s.records(ctx)
	return r, err
}

// samples holds the measurements of one page.
type samples struct {
	latencies         []time.Duration
	bytes, totalBytes int // maximum over all rounds
}

func (s *samples) measure(ctx context.Context, c *client, path string) error {
	resp, err := c.get(ctx, path)
	if err != nil {
		return err
	}
	assetBytes, err := c.assetBytes(ctx, resp.body)
	if err != nil {
		return err
	}

	s.latencies = append(s.latencies, resp.latency)
	s.bytes, s.totalBytes = max(s.bytes, resp.gzipBytes), max(s.totalBytes, resp.gzipBytes+assetBytes)
	return nil
}

// stats returns nearest-rank percentiles.
func (s *samples) stats() PageLatency {
	sorted := slices.Sorted(slices.Values(s.latencies))
	percentile := func(p int) time.Duration { return sorted[(len(sorted)*p+99)/100-1] }
	return PageLatency{P50: percentile(50), P95: percentile(95)}
}
