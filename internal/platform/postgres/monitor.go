package postgres

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/backoff"
)

var (
	// ErrHung means that the server has stopped answering, although its connections may still be open.
	ErrHung = errors.New("the database is not responding")
	// ErrDiskFull means that the server could not write a file for lack of space.
	ErrDiskFull = errors.New("the database's disk is full")
)

const (
	probeInterval = time.Second
	probeTimeout  = 3 * time.Second
	// One unanswered probe proves little, because this process may have been the one that was paused.
	probesUntilHung = 2

	diskProbeInterval = 30 * time.Second
	diskFullFor       = 10 * time.Second // after the latest write that failed
)

// CheckDisk returns ErrDiskFull unless the server has room for a temporary file of about 300 KB. PostgreSQL does not
// report free space, and a small write can succeed on a full disk by reusing a page. CheckDisk changes no data.
func CheckDisk(ctx context.Context, db DB) error {
	_, err := db.Exec(ctx, `
		SELECT set_config('work_mem', '64kB', true), set_config('temp_tablespaces', '', true);
		SELECT count(*) FROM generate_series(1, 20000)`)
	switch {
	case err == nil || Code(err) == pgerrcode.ConfigurationLimitExceeded: // temp_file_limit forbids the check
		return nil
	case Code(err) == pgerrcode.DiskFull:
		return fmt.Errorf("%w: %w", ErrDiskFull, err)
	}
	return fmt.Errorf("checking for disk space: %w", err)
}

// Monitor detects a hung server and a full disk for the pools that name it in their Options.
//
// TCP timeouts miss a hung server, because its kernel still acknowledges packets, and a pool's own statements cannot
// tell it from a busy one. Monitor therefore probes on a separate connection. When neither the probe nor any other
// statement gets an answer for about seven seconds, it closes the pools' connections, and Acquire fails with ErrHung
// until a probe is answered. Callers see what they would after a crash, and recover in the same way.
//
// After a quick failover, the new primary answers before those seconds are up, while some statements still wait for
// the hung one. So when a different server answers a probe, Monitor closes the connections from before the change.
// It keeps connections to a pooler, which outlive a restart of the server and then lead to the new one.
type Monitor struct {
	answered atomic.Bool // a statement has succeeded since the latest probe began

	mu         sync.Mutex
	responsive context.Context // done while the server is hung
	markHung   context.CancelFunc
	diskFullAt time.Time
	pools      []*primaryConns

	// Only Run uses these.
	serverStarted time.Time // identifies the server that answered last
	silentSince   time.Time // when the first probe after that answer began
}

// NewMonitor returns a Monitor. Call Run to start probing.
func NewMonitor() *Monitor {
	m := &Monitor{}
	m.responsive, m.markHung = context.WithCancel(context.Background())
	return m
}

// Err returns ErrHung, ErrDiskFull or nil. It does not query the server.
func (m *Monitor) Err() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.responsive.Err() != nil:
		return ErrHung
	case time.Since(m.diskFullAt) < diskFullFor:
		return ErrDiskFull
	}
	return nil
}

// Run probes the server until ctx is done. probes must be a pool of its own, opened without the Monitor.
func (m *Monitor) Run(ctx context.Context, probes *pgxpool.Pool) {
	var unanswered int
	var diskProbedAt time.Time
	for {
		m.answered.Store(false)
		probeCtx, cancel := context.WithTimeout(ctx, probeTimeout)
		err := m.probe(probeCtx, probes)
		if err == nil && (m.Err() != nil || time.Since(diskProbedAt) >= diskProbeInterval) {
			diskProbedAt = time.Now()
			m.observe(CheckDisk(probeCtx, probes))
		}
		cancel()
		if ctx.Err() != nil {
			return
		}
		m.observe(err)

		// Any other error is an answer: statements fail quickly without our help.
		timedOut := errors.Is(err, context.DeadlineExceeded) || pgconn.Timeout(err)
		if timedOut && !m.answered.Load() {
			unanswered++
			if unanswered >= probesUntilHung {
				m.hang()
			}
			continue
		}
		unanswered = 0
		m.resume()
		if backoff.Sleep(ctx, probeInterval) != nil {
			return
		}
	}
}

// probe asks the server when it started. If the answer has changed, probe closes the connections to the previous
// server. It tells them by age: a connection first used after that server stopped answering is assumed to lead to the
// new server, and stays open. If that assumption is wrong, a statement on the connection waits for its own deadline.
func (m *Monitor) probe(ctx context.Context, probes *pgxpool.Pool) error {
	if m.silentSince.IsZero() {
		m.silentSince = time.Now()
	}
	var started time.Time
	if err := probes.QueryRow(ctx, `SELECT pg_postmaster_start_time()`).Scan(&started); err != nil {
		return err
	}
	if !m.serverStarted.IsZero() && !started.Equal(m.serverStarted) {
		m.mu.Lock()
		defer m.mu.Unlock()
		for _, conns := range m.pools {
			if !conns.pooler {
				conns.closeOlderThan(m.silentSince)
			}
		}
	}
	m.serverStarted, m.silentSince = started, time.Time{}
	return nil
}

func (m *Monitor) hang() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.markHung()
	for _, conns := range m.pools {
		conns.closeAll()
	}
}

func (m *Monitor) resume() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.responsive.Err() != nil {
		m.responsive, m.markHung = context.WithCancel(context.Background())
	}
}

// observe notes an error that reports a full disk.
func (m *Monitor) observe(err error) {
	if Code(err) == pgerrcode.DiskFull {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.diskFullAt = time.Now()
	}
}

// untilHung returns a context that is done once the server is hung.
func (m *Monitor) untilHung() context.Context {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.responsive
}

// attach puts a pool under the Monitor's control.
func (m *Monitor) attach(cfg *pgxpool.Config, conns *primaryConns) {
	tracers := []pgx.QueryTracer{waitTracer{m}}
	if cfg.ConnConfig.Tracer != nil {
		tracers = append(tracers, cfg.ConnConfig.Tracer)
	}
	cfg.ConnConfig.Tracer = multitracer.New(tracers...)

	keepOpen := cfg.ConnConfig.OnPgError
	cfg.ConnConfig.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		m.observe(err)
		return keepOpen(conn, err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.pools = append(m.pools, conns)
}
