// Package postgres opens the pool and brings the schema up to date.
package postgres

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Close closes a pool, and waits a moment at most for connections that are in use: one
// to a database that is silent would hold up the end of the process for half a minute.
func Close(pool *pgxpool.Pool) {
	closed := make(chan struct{})
	go func() { defer close(closed); pool.Close() }()
	select {
	case <-closed:
	case <-time.After(time.Second):
	}
}

// Options tune a pool. The zero value is right for one process on a small machine.
type Options struct {
	// MaxConns is the most connections that the pool opens; 0 means 12. More
	// connections than a few per core make PostgreSQL slower, not faster.
	MaxConns int32
	// Name is shown in pg_stat_activity.
	Name string
}

// lifeSigns end the session of a client that has vanished: its machine lost power,
// or the way to it is cut. Without them the locks of its transaction stay for up
// to two hours, and whoever needs the rows waits or passes them by. They are about
// as long as a lease, since what is held for longer is lost anyway. No transaction
// here waits for anything but the database, so none that is alive is idle for long.
//
// What the database URL says comes first.
var lifeSigns = map[string]string{
	"idle_in_transaction_session_timeout": "15s",
	"tcp_keepalives_idle":                 "5",
	"tcp_keepalives_interval":             "5",
	"tcp_keepalives_count":                "2",
	// A page that is read slowly may leave an answer waiting for as long as 30 s.
	"tcp_user_timeout": "40s",
}

// unreceived is how long what we send may stay without a sign that it has arrived. The
// answer may take longer.
const unreceived = 10 * time.Second

// Open returns a pool after one successful round trip, or an error that says
// which database did not answer. The password is not part of the error.
func Open(ctx context.Context, url string, o Options) (*pgxpool.Pool, error) {
	cfg, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, fmt.Errorf("reading the database URL: %w", err)
	}
	cfg.MaxConns = 12
	if o.MaxConns > 0 {
		cfg.MaxConns = o.MaxConns
	}
	cfg.MaxConnIdleTime = 5 * time.Minute
	// A connection may be dead without having said so. One that was idle for a second is
	// asked first; one that is in use breaks when what it sends is not received.
	if cfg.PingTimeout == 0 {
		cfg.PingTimeout = 2 * time.Second
	}
	cfg.ConnConfig.AfterNetConnect = func(_ context.Context, _ *pgconn.Config, conn net.Conn) (net.Conn, error) {
		breakWhenSilent(conn, unreceived)
		return conn, nil
	}
	if cfg.ConnConfig.ConnectTimeout == 0 {
		cfg.ConnConfig.ConnectTimeout = 5 * time.Second
	}
	if o.Name != "" {
		cfg.ConnConfig.RuntimeParams["application_name"] = o.Name
	}
	// Every instant leaves the database in UTC; only a page turns it into somebody's local time.
	cfg.ConnConfig.RuntimeParams["timezone"] = "UTC"
	// Statements outside InTx, including those of River, also rely on READ COMMITTED.
	cfg.ConnConfig.RuntimeParams["default_transaction_isolation"] = "read committed"
	// Statements here read tens of rows. One that the planner takes for dear would
	// be compiled for longer than it runs.
	cfg.ConnConfig.RuntimeParams["jit"] = "off"
	// Nor is it worth 10 ms to start a second process for one.
	cfg.ConnConfig.RuntimeParams["max_parallel_workers_per_gather"] = "0"
	for name, value := range lifeSigns {
		if _, given := cfg.ConnConfig.RuntimeParams[name]; !given {
			cfg.ConnConfig.RuntimeParams[name] = value
		}
	}
	pool, err := pgxpool.NewWithConfig(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("opening the database pool: %w", err)
	}
	if err := pool.Ping(ctx); err != nil {
		pool.Close()
		return nil, fmt.Errorf("reaching the database %q at %s:%d: %w",
			cfg.ConnConfig.Database, cfg.ConnConfig.Host, cfg.ConnConfig.Port, err)
	}
	return pool, nil
}
