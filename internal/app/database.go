package app

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/postgres"
	"shop/internal/platform/telemetry/export"
)

const (
	minPoolConns   = 2
	listenerConns  = 1 // River takes this connection out of its pool for LISTEN
	heartbeatConns = 1 // once.Client opens this one, outside its pool, to renew leases
	monitorConns   = 1 // for the probes of postgres.Monitor
	spareConns     = 2 // left on the server for commands such as migrate

	// directConns is the size of the pool that bypasses a pooler. River's reindexer and the check of the invariants can
	// each hold a connection for many minutes, and River needs a third to fetch and complete jobs meanwhile.
	directConns = 3
)

var errNoDirectURL = errors.New("DATABASE_URL leads to a connection pooler, but migrate, verify and workers need " +
	"a session; set DATABASE_DIRECT_URL to the PostgreSQL server itself")

// connector opens the pools of one process. Together they stay within SHOP_DB_CONNS.
type connector struct {
	DatabaseConfig
	role   string
	server postgres.Server
}

func (c DatabaseConfig) newConnector(ctx context.Context, role string) (connector, error) {
	server, err := postgres.Inspect(ctx, c.DatabaseURL)
	return connector{DatabaseConfig: c, role: role, server: server}, err
}

// connect opens the main pool without checking the schema.
func (c DatabaseConfig) connect(ctx context.Context, role string) (connector, *pgxpool.Pool, error) {
	connector, err := c.newConnector(ctx, role)
	if err != nil {
		return connector, nil, err
	}
	pool, err := connector.openMain(ctx)
	return connector, pool, err
}

// limit returns SHOP_DB_CONNS, lowered if necessary so that a web process and a worker both fit on the server.
// A request waits for a busy pool, but fails if the server refuses a connection. A pooler does its own queueing.
func (c connector) limit() int {
	if c.server.Pooler {
		return c.DBConns
	}
	const minWorkerConns = minPoolConns + monitorConns + listenerConns + heartbeatConns
	return min(c.DBConns, max((c.server.MaxConns-spareConns)/2, minWorkerConns))
}

// diagnose returns a problem that does not prevent startup but would show under load.
func (c connector) diagnose() error {
	const fix = "lower SHOP_DB_CONNS, raise max_connections or the CONNECTION LIMIT, or use a pooler"
	switch s := c.server; {
	case s.Pooler && s.Isolation != pgx.ReadCommitted:
		return fmt.Errorf("the default isolation level is %s, which causes retries behind a pooler; run "+
			"ALTER ROLE CURRENT_USER SET default_transaction_isolation = 'read committed'", s.Isolation)
	case !s.Pooler && s.FreeConns < c.limit():
		return fmt.Errorf("SHOP_DB_CONNS is %d, but only %d of the server's %d connections are free; %s",
			c.DBConns, max(s.FreeConns, 0), s.MaxConns, fix)
	case c.limit() < c.DBConns:
		return fmt.Errorf("SHOP_DB_CONNS is %d, but the server grants %d connections in total, so each process "+
			"uses at most %d; %s", c.DBConns, s.MaxConns, c.limit(), fix)
	}
	return nil
}

// check tests DATABASE_DIRECT_URL and SHOP_DB_CONNS against the server. The error says what to change.
func (c connector) check(ctx context.Context) error {
	if c.server.Pooler {
		direct, err := c.openDirect(ctx)
		if err != nil {
			return err
		}
		postgres.Close(direct)
	}
	return c.diagnose()
}

func (c connector) logProblem(ctx context.Context, log *slog.Logger) {
	if err := c.diagnose(); err != nil {
		log.WarnContext(ctx, "database settings need attention", "error", err)
	}
}

// openMain opens the pool on DATABASE_URL, leaving room for the process's other connections.
func (c connector) openMain(ctx context.Context) (*pgxpool.Pool, error) {
	reserved := 0
	if c.monitor != nil {
		reserved += monitorConns
	}
	if c.runsJobs {
		reserved += listenerConns + heartbeatConns
		if c.server.Pooler {
			reserved += directConns
		}
	}
	if err := CheckMin("SHOP_DB_CONNS", c.DBConns, minPoolConns+reserved); err != nil {
		return nil, err
	}
	options := postgres.Options{MaxConns: int32(c.limit() - reserved), Pooler: c.server.Pooler}
	return c.openPool(ctx, c.DatabaseURL, options)
}

// openDirect opens a small pool that supports LISTEN, session locks and temporary tables.
func (c connector) openDirect(ctx context.Context) (*pgxpool.Pool, error) {
	options := postgres.Options{MaxConns: directConns}
	if !c.server.Pooler {
		return c.openPool(ctx, c.DatabaseURL, options)
	}
	if c.DatabaseDirectURL == "" {
		return nil, errNoDirectURL
	}

	switch direct, err := postgres.Inspect(ctx, c.DatabaseDirectURL); {
	case err != nil:
		return nil, fmt.Errorf("checking DATABASE_DIRECT_URL: %w", err)
	case direct.Identity != c.server.Identity:
		return nil, errors.New("DATABASE_URL and DATABASE_DIRECT_URL must lead to the same database")
	}
	pool, err := c.openPool(ctx, c.DatabaseDirectURL, options)
	if err != nil {
		return nil, fmt.Errorf("DATABASE_DIRECT_URL must lead to the PostgreSQL server itself: %w", err)
	}
	return pool, nil
}

func (c connector) openPool(ctx context.Context, url string, options postgres.Options) (*pgxpool.Pool, error) {
	options.Name = "shop " + c.role
	options.Tracer, options.Monitor = export.QueryTracer(), c.monitor
	return postgres.Open(ctx, url, options)
}

// startMonitor opens the monitor's connection and probes the server until stop is called.
func (c connector) startMonitor(ctx context.Context) (stop func(), err error) {
	options := postgres.Options{MaxConns: monitorConns, Name: "shop " + c.role, Pooler: c.server.Pooler}
	probes, err := postgres.Open(ctx, c.DatabaseURL, options)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx)) // a draining process needs it too
	go c.monitor.Run(ctx, probes)
	return func() {
		cancel()
		postgres.Close(probes)
	}, nil
}

// sessionPool returns the main pool, or a direct one if the main pool leads to a pooler.
// It is not safe for concurrent use.
func (db *DB) sessionPool(ctx context.Context) (_ *pgxpool.Pool, err error) {
	if !db.connector.server.Pooler {
		return db.Pool, nil
	}
	if db.direct == nil {
		db.direct, err = db.connector.openDirect(ctx)
	}
	return db.direct, err
}
