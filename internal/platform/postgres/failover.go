package postgres

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ErrReadOnly means that the server is a standby or a demoted primary.
var ErrReadOnly = errors.New("the database is read-only")

// CheckWritable returns ErrReadOnly if the server rejects writes.
func CheckWritable(ctx context.Context, db DB) error {
	var readOnly bool
	if err := db.QueryRow(ctx, `SELECT current_setting('transaction_read_only')::bool`).Scan(&readOnly); err != nil {
		return fmt.Errorf("checking that the database is writable: %w", err)
	}
	if readOnly {
		return ErrReadOnly
	}
	return nil
}

// discardReadOnly makes a pool leave a demoted primary. A switchover can leave connections open, and only a new
// connection resolves the host name and evaluates target_session_attrs.
func discardReadOnly(cfg *pgxpool.Config) *primaryConns {
	primary := &primaryConns{sockets: map[*pgconn.PgConn]trackedSocket{}}
	cfg.PrepareConn = func(_ context.Context, conn *pgx.Conn) (bool, error) { return primary.keep(conn.PgConn()), nil }

	keepOpen := cfg.ConnConfig.OnPgError
	cfg.ConnConfig.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		if err.Code != pgerrcode.ReadOnlySQLTransaction {
			return keepOpen(conn, err)
		}
		primary.demoted(conn)
		return false
	}
	return primary
}

// primaryConns tracks the connections that were writable when first acquired. Unlike Pool.Reset, it also reaches
// those hijacked from the pool, such as River's listener, which never writes and would not notice a switchover.
type primaryConns struct {
	pooler bool // the connections lead to a pooler, not to one server

	mu      sync.Mutex
	sockets map[*pgconn.PgConn]trackedSocket
}

type trackedSocket struct {
	net.Conn
	firstAcquired time.Time
}

// keep reports whether an acquired connection is usable. One that was never writable is, so that commands can read
// from a standby.
func (p *primaryConns) keep(conn *pgconn.PgConn) bool {
	readOnly := conn.ParameterStatus("default_transaction_read_only") == "on" ||
		conn.ParameterStatus("in_hot_standby") == "on"
	if readOnly {
		p.demoted(conn)
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	const wasWritable = "was_writable"
	if conn.CustomData()[wasWritable] != nil {
		return p.sockets[conn].Conn != nil
	}
	if !readOnly {
		for other := range p.sockets {
			select {
			case <-other.CleanupDone():
				delete(p.sockets, other)
			default:
			}
		}
		conn.CustomData()[wasWritable], p.sockets[conn] = true, trackedSocket{conn.Conn(), time.Now()}
	}
	return true
}

// demoted closes every tracked connection if conn is one of them.
func (p *primaryConns) demoted(conn *pgconn.PgConn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.sockets[conn].Conn != nil {
		p.closeAllLocked()
	}
}

// closeAll closes every tracked connection. Their users see the same errors as after a crash.
func (p *primaryConns) closeAll() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeAllLocked()
}

// closeOlderThan closes the tracked connections that were first acquired before t.
func (p *primaryConns) closeOlderThan(t time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for conn, socket := range p.sockets {
		if socket.firstAcquired.Before(t) {
			go socket.Close()
			delete(p.sockets, conn)
		}
	}
}

func (p *primaryConns) closeAllLocked() {
	for _, socket := range p.sockets {
		go socket.Close() // closing a TLS connection can block
	}
	clear(p.sockets)
}
