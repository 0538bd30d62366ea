package dbtest

import (
	"context"
	"encoding/json"
	"slices"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// plan is a step of how PostgreSQL answered a statement.
type plan struct {
	Node  string `json:"Node Type"`
	Table string `json:"Relation Name"`
	Hit   int    `json:"Shared Hit Blocks"`
	Read  int    `json:"Shared Read Blocks"`
	Parts []plan `json:"Plans"`
}

// mostPages is how many pages of 8 KiB a list may touch: fifty rows, each with
// its way through an index, and room to skip what a filter leaves out.
const mostPages = 700

// ReadsNoTableWhole fails when one of the tables is read from one end to the
// other to answer a statement, or when the answer touches more pages than a
// list of fifty rows should. The tables must be large and analyzed, or a scan
// is the best plan.
func ReadsNoTableWhole(t testing.TB, pool *pgxpool.Pool, sql string, args pgx.NamedArgs, tables ...string) {
	t.Helper()
	Statement{SQL: sql, Args: []any{args}}.ReadsNoTableWhole(t, pool, tables...)
}

// ReadsNoTableWhole is the same for a statement that was heard.
func (s Statement) ReadsNoTableWhole(t testing.TB, pool *pgxpool.Pool, tables ...string) {
	t.Helper()
	sql := s.SQL
	var raw []byte
	if err := pool.QueryRow(context.Background(), "EXPLAIN (ANALYZE, BUFFERS, TIMING OFF, FORMAT JSON) "+sql, s.Args...).Scan(&raw); err != nil {
		t.Fatalf("explaining %s: %v", sql, err)
	}
	var plans []struct{ Plan plan }
	if err := json.Unmarshal(raw, &plans); err != nil {
		t.Fatalf("reading the plan of %s: %v", sql, err)
	}
	for _, p := range plans {
		if pages := p.Plan.Hit + p.Plan.Read; pages > mostPages {
			t.Errorf("%d pages are touched for\n%s\n%s", pages, sql, raw)
		}
		if table := p.Plan.scanned(tables); table != "" {
			t.Errorf("the whole of %s is read for\n%s\n%s", table, sql, raw)
		}
	}
}

// scanned is a table of the list that is read as a whole; empty when none is.
func (p plan) scanned(tables []string) string {
	if p.Node == "Seq Scan" && slices.Contains(tables, p.Table) {
		return p.Table
	}
	for _, part := range p.Parts {
		if table := part.scanned(tables); table != "" {
			return table
		}
	}
	return ""
}
