package dbtest

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Statement is what was asked of a database.
type Statement struct {
	SQL  string
	Args []any
}

// Reads says whether the statement changes nothing, so that it can be explained
// by running it.
func (s Statement) Reads() bool {
	sql := strings.ToUpper(strings.TrimSpace(s.SQL))
	for _, change := range []string{"INSERT ", "UPDATE ", "DELETE "} {
		if strings.Contains(sql, change) {
			return false
		}
	}
	return strings.HasPrefix(sql, "SELECT") || strings.HasPrefix(sql, "WITH")
}

// Ear hears what is asked on a pool: every statement, each with its arguments
// once, and every round trip, however often it is the same.
type Ear struct {
	mu    sync.Mutex
	known map[string]bool
	heard []Statement
	trips []string
}

// Heard returns what was asked since it was called last and not before.
func (e *Ear) Heard() []Statement {
	e.mu.Lock()
	defer e.mu.Unlock()
	heard := e.heard
	e.heard = nil
	return heard
}

// Trips returns the round trips since it was called last: the text of each
// statement, "batch" for many that are sent together, and "copy".
func (e *Ear) Trips() []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	trips := e.trips
	e.trips = nil
	return trips
}

func (e *Ear) trip(text string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.trips = append(e.trips, text)
}

// TraceQueryStart is called by pgx.
func (e *Ear) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.trips = append(e.trips, data.SQL)
	name := data.SQL + fmt.Sprint(data.Args...)
	if e.known == nil {
		e.known = map[string]bool{}
	}
	if !e.known[name] {
		e.known[name] = true
		e.heard = append(e.heard, Statement{SQL: data.SQL, Args: data.Args})
	}
	return ctx
}

// TraceQueryEnd is called by pgx.
func (*Ear) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// TraceBatchStart is called by pgx.
func (e *Ear) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	e.trip("batch")
	return ctx
}

// TraceBatchQuery is called by pgx.
func (*Ear) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

// TraceBatchEnd is called by pgx.
func (*Ear) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

// TraceCopyFromStart is called by pgx.
func (e *Ear) TraceCopyFromStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceCopyFromStartData) context.Context {
	e.trip("copy")
	return ctx
}

// TraceCopyFromEnd is called by pgx.
func (*Ear) TraceCopyFromEnd(context.Context, *pgx.Conn, pgx.TraceCopyFromEndData) {}

// Listen opens another pool on the database of pool, with an ear on it.
func Listen(t testing.TB, pool *pgxpool.Pool) (*pgxpool.Pool, *Ear) {
	t.Helper()
	ear, config := &Ear{}, pool.Config()
	config.ConnConfig.Tracer = ear
	heard, err := pgxpool.NewWithConfig(context.Background(), config)
	if err != nil {
		t.Fatalf("opening a pool to listen on: %v", err)
	}
	t.Cleanup(heard.Close)
	return heard, ear
}
