// Package bench measures the cost of an order, and the latency and size of the dashboard's pages.
//
// [Checkout] places orders through the API and reports throughput, latency and the resources used per order.
//
// [Run] compares a small baseline database with a large one on the same machine. The [Report] flags pages that are
// slow, that slow down as the data grows, or that are too large.
package bench

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Config configures a benchmark.
type Config struct {
	Executable   string    // the shop binary
	Dir          string    // keeps the databases for later runs; if empty, they are temporary
	PGBin        string    // directory of the PostgreSQL binaries; found automatically if empty
	Small, Large int       // operations in each database
	Rounds       int       // measured requests per page and database
	Only         string    // measure only pages whose name contains this text
	Out          io.Writer // receives progress messages
}

// Run starts and seeds two shops, measures every page on both, and stops them.
// A page that misses a target is not an error; see [Report.Failed].
func Run(ctx context.Context, c Config) (_ *Report, err error) {
	selected := slices.DeleteFunc(pages(), func(page string) bool { return !strings.Contains(page, c.Only) })
	if len(selected) == 0 {
		return nil, fmt.Errorf("no page matches --only %q", c.Only)
	}

	var shops [2]*shop
	for i, operations := range []int{c.Small, c.Large} {
		s := &shop{operations: operations}
		defer func() { err = errors.Join(err, s.close()) }()
		if err := s.start(ctx, c); err != nil {
			return nil, fmt.Errorf("preparing a shop with %d operations: %w", operations, err)
		}
		shops[i] = s
	}

	// Interleave pages and alternate which shop goes first, so that background load affects all results equally.
	warmUps := min(5, c.Rounds-1)
	results := make([][2]samples, len(selected))
	for round := range warmUps + c.Rounds {
		for p, page := range selected {
			for _, i := range []int{round % 2, (round + 1) % 2} {
				path := placeholders(round, shops[i].orders(), time.Now()).Replace(page)
				if err := results[p][i].measure(ctx, shops[i].client, path); err != nil {
					return nil, fmt.Errorf("measuring with %d operations: %w", shops[i].operations, err)
				}
			}
		}
	}

	r := &Report{At: time.Now().UTC(), CPUs: runtime.NumCPU(), Small: c.Small, Large: c.Large, Rounds: c.Rounds}
	for p, page := range selected {
		small, large := results[p][0], results[p][1]
		r.Pages = append(r.Pages, PageResult{
			Page: page, Small: small.stats(warmUps), Large: large.stats(warmUps),
			Bytes: large.bytes, TotalBytes: large.totalBytes,
		})
	}
	r.Records, err = shops[1].records(ctx)
	return r, err
}

// samples holds the measurements of one page on one shop.
type samples struct {
	latencies               []time.Duration
	rows, bytes, totalBytes int // maximum over all rounds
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
	for _, rowMarker := range []string{"<tr", "<li", "},{"} {
		s.rows = max(s.rows, bytes.Count(resp.body, []byte(rowMarker)))
	}
	return nil
}

// stats discards the warm-up requests and returns nearest-rank percentiles.
func (s *samples) stats(warmUps int) Stats {
	sorted := slices.Sorted(slices.Values(s.latencies[warmUps:]))
	percentile := func(p int) time.Duration { return sorted[(len(sorted)*p+99)/100-1] }
	return Stats{P50: percentile(50), P95: percentile(95), Rows: s.rows}
}
