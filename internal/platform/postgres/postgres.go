// Package postgres provides connection pools, a health monitor, transactions with retries, row count estimates and a
// test clock.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Close closes pool, waiting at most one second so that an unresponsive server cannot delay shutdown.
func Close(pool *pgxpool.Pool) {
	closed := make(chan struct{})
	go func() { defer close(closed); pool.Close() }()
	select {
	case <-closed:
	case <-time.After(time.Second):
	}
}

// Options configures a pool. The zero value suits one process on a small machine.
type Options struct {
	// MaxConns is the pool size. The default is 12. More than a few connections per core reduce throughput.
	MaxConns int32
	// Name is shown in pg_stat_activity.
	Name string
	// Pooler avoids all session state, which a transaction pooler does not preserve. See Inspect.
	Pooler bool
	// Tracer, if not nil, observes every statement.
	Tracer pgx.QueryTracer
	// Monitor, if not nil, makes the pool fail fast while the server is hung.
	Monitor *Monitor
}

// sessionTimeouts make the server release an unreachable client's locks after about one lease, instead of up to
// two hours. Healthy transactions are never idle this long, because they make no external calls.
// Parameters in the database URL take precedence.
var sessionTimeouts = map[string]string{
	"idle_in_transaction_session_timeout": "15s",
	"tcp_keepalives_idle":                 "5",
	"tcp_keepalives_interval":             "5",
	"tcp_keepalives_count":                "2",
	// A slow HTTP client can delay reading a result for up to 30 seconds.
	"tcp_user_timeout": "40s",
}

// ackTimeout limits how long sent data may remain unacknowledged. It does not limit query time.
const ackTimeout = 10 * time.Second

// ParseConfig is like [pgxpool.ParseConfig], but its errors quote no part of the URL that could be a password.
func ParseConfig(url string) (*pgxpool.Config, error) {
	cfg, err := pgxpool.ParseConfig(url)
	if fileErr, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, fileErr // a certificate or key
	}
	if err != nil {
		return nil, errors.New("invalid port, parameter or certificate; check sslmode and the other parameters, " +
			"and percent-encode special characters in them")
	}
	return cfg, nil
}

// Open creates a pool and pings the server. Errors never include the password.
func Open(ctx context.Context, url string, o Options) (*pgxpool.Pool, error) {
	cfg, err := ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("reading the database URL: %w", err)
	}
	cfg.MaxConns = 12
	if o.MaxConns > 0 {
		cfg.MaxConns = o.MaxConns
	}
	cfg.MaxConnIdleTime = 5 * time.Minute
	cfg.ConnConfig.Tracer = o.Tracer

	// Detect dead connections: idle ones with a ping on acquire, active ones with a TCP timeout.
	if cfg.PingTimeout == 0 {
		cfg.PingTimeout = 2 * time.Second
	}
	cfg.ConnConfig.AfterNetConnect = func(_ context.Context, _ *pgconn.Config, conn net.Conn) (net.Conn, error) {
		setTCPTimeout(conn, ackTimeout)
		return conn, nil
	}
	if cfg.ConnConfig.ConnectTimeout == 0 {
		cfg.ConnConfig.ConnectTimeout = 5 * time.Second
	}

	params := cfg.ConnConfig.RuntimeParams
	if o.Name != "" {
		params["application_name"] = o.Name
	}
	params["timezone"] = "UTC"
	// Statements outside InTx, including River's, also rely on READ COMMITTED.
	params["default_transaction_isolation"] = "read committed"
	// JIT compilation and parallel workers take longer to start than these queries take to run.
	params["jit"] = "off"
	params["max_parallel_workers_per_gather"] = "0"
	// A scan looks cheapest while a table is small or has no statistics, and a prepared statement keeps that plan as
	// the table grows. PostgreSQL still scans where no index applies.
	params["enable_seqscan"] = "off"
	for name, value := range sessionTimeouts {
		if _, ok := params[name]; !ok {
			params[name] = value
		}
	}

	if o.Pooler {
		configureForPooler(cfg)
	} else if c := cfg.ConnConfig; c.DefaultQueryExecMode != pgx.QueryExecModeCacheStatement {
		disablePreparedStatements(c)
	}

	conns := discardReadOnly(cfg)
	conns.pooler = o.Pooler
	if o.Monitor != nil {
		o.Monitor.attach(cfg, conns)
	}
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("opening the database pool: %w", err)
	}
	if err := pool.Ping(ctx); err != nil {
		pool.Close()
		return nil, fmt.Errorf("connecting to database %q at %s:%d: %w",
			cfg.ConnConfig.Database, cfg.ConnConfig.Host, cfg.ConnConfig.Port, err)
	}
	return pool, nil
}
