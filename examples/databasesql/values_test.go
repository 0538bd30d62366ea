package databasesql

import (
	"context"
	"crypto/rand"
	"database/sql"
	"database/sql/driver"
	"encoding/json"
	"fmt"
	"math/big"
	random "math/rand/v2"
	"net"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/lib/pq"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"once/oncesql"
	"once/oncetest"
)

type (
	cents  int64
	plan   int
	days   int
	label  string
	masked string
	salted string
)

func (c cents) NumericValue() (pgtype.Numeric, error) {
	return pgtype.Numeric{Int: big.NewInt(int64(c)), Exp: -2, Valid: true}, nil
}
func (plan) String() string                   { return "Pro" }
func (masked) String() string                 { return "***" }
func (s salted) Value() (driver.Value, error) { return string(s) + rand.Text(), nil }

var columnTypes = []string{
	"text", "varchar", "int2", "int8", "numeric", "float4", "float8", "bool", "bytea", "json", "jsonb", "uuid", "inet",
	"date", "time", "timestamp", "timestamptz", "interval", "text[]", "int8[]", "numeric[]", "tier", "amount",
}

func generateValues(r *random.Rand) []any {
	n, f := r.IntN(1<<r.IntN(20))+1, r.NormFloat64()*100
	text := []string{"Pro", `\x41`, `{"a": 1}`, fmt.Sprint(n), `a"b`}[r.IntN(5)]
	at := time.UnixMicro(r.Int64N(2e15)).In(time.FixedZone("", (r.IntN(24)-12)*3600))
	id := fmt.Sprintf("a0eebc99-9c0b-4ef8-bb6d-%012d", n)
	return []any{
		nil, n, uint64(n), &n, f, float32(f), n%2 == 0, text, &text, id, at, &at, (*int)(nil), (*plan)(nil),
		[]byte(text), []byte(id), []byte(id[:16]), []byte{}, []byte(nil), json.RawMessage(text),
		cents(n), plan(n), new(plan(n)), days(n), label(text), masked(text), document(text), time.Duration(n) * 1e6,
		sql.NullInt64{Int64: int64(n), Valid: true}, sql.NullFloat64{Float64: f, Valid: true}, sql.NullString{},
		sql.NullString{String: text, Valid: true}, sql.NullTime{Time: at, Valid: true}, net.IPv4(10, 0, 0, byte(n)),
		[]int{n}, []string{text}, []plan{plan(n)}, []cents{cents(n)}, []any{plan(n)}, pq.StringArray{text},
		map[string]int{"a": n}, `\x41`, []label{label(text)}, []masked{masked(text)}, []*int{&n, nil},
	}
}

// stored returns what a column of the given type would hold, or "" after an error.
func stored(t *testing.T, tx *sql.Tx, column string, value any) (text string) {
	_, err := tx.Exec(`SAVEPOINT value`)
	require.NoError(t, err)
	_ = tx.QueryRow(`SELECT quote_nullable($1::`+column+`)`, value).Scan(&text)
	_, err = tx.Exec(`ROLLBACK TO value; RELEASE value`)
	require.NoError(t, err)
	return text
}

func lend(t *testing.T, pool *pgxpool.Pool, fn func(*sql.Tx)) {
	require.NoError(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		return oncesql.Lend(t.Context(), tx, func(tx *sql.Tx) error { fn(tx); return nil })
	}))
}

func TestLend_StoresWhatEitherDriverWouldOrFails(t *testing.T) {
	t.Parallel()
	env := oncetest.New(t)
	env.Exec(`CREATE TYPE tier AS ENUM ('Pro'); CREATE DOMAIN amount AS int8`)
	own := map[string]*sql.Tx{}
	for driver, url := range direct(t, env) {
		db, err := sql.Open(driver, url)
		require.NoError(t, err)
		defer db.Close()
		own[driver], err = db.BeginTx(t.Context(), nil)
		require.NoError(t, err)
	}
	pool, err := pgxpool.New(t.Context(), direct(t, env)["pgx"])
	require.NoError(t, err)
	defer pool.Close()

	lend(t, pool, func(tx *sql.Tx) {
		r, disagreements := random.New(random.NewPCG(1, 2)), 0
		for range 2 {
			for _, value := range generateValues(r) {
				for _, column := range columnTypes {
					byPgx, byPQ := stored(t, own["pgx"], column, value), stored(t, own["postgres"], column, value)
					allowed := []string{byPgx, byPQ} // if one driver fails, so may the lent transaction
					if byPgx != "" && byPQ != "" && byPgx != byPQ {
						allowed = []string{""}
						disagreements++
					}
					assert.Contains(t, allowed, stored(t, tx, column, value),
						"%T %#[1]v as %s: pgx stores %s, lib/pq %s", value, column, byPgx, byPQ)
				}
			}
		}
		require.Positive(t, disagreements)
		require.NotEmpty(t, stored(t, tx, "text", salted("a")), "a value that differs on every call")
		require.NotEmpty(t, stored(t, tx, "timestamp", time.Unix(1e9, 999)), "nanoseconds")
		require.Equal(t, "'10.0.0.1/32'", stored(t, tx, "inet", net.IP{10, 0, 0, 1}), "only pgx can store it")
		require.Equal(t, "'1'", stored(t, tx, "amount", plan(1)), "only lib/pq can store it")
		require.Empty(t, stored(t, tx, "int8", sql.NullFloat64{Float64: 1.5, Valid: true}), "pgx would truncate it")
	})
}

func TestGORM_ReadsATimestampInItsTimeZone(t *testing.T) {
	t.Parallel()
	env := oncetest.New(t)
	db, err := gorm.Open(postgres.Open(direct(t, env)["pgx"] + " TimeZone=Asia/Shanghai"))
	require.NoError(t, err)
	own, err := db.DB()
	require.NoError(t, err)
	defer own.Close()
	zone, err := time.LoadLocation("Asia/Shanghai")
	require.NoError(t, err)
	config, err := pgxpool.ParseConfig(direct(t, env)["pgx"])
	require.NoError(t, err)

	config.ConnConfig.RuntimeParams["timezone"] = zone.String()
	config.AfterConnect = func(_ context.Context, conn *pgx.Conn) error {
		codec := &pgtype.TimestampCodec{ScanLocation: zone}
		conn.TypeMap().RegisterType(&pgtype.Type{Name: "timestamp", OID: pgtype.TimestampOID, Codec: codec})
		return nil
	}

	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer pool.Close()
	lend(t, pool, func(tx *sql.Tx) {
		gtx := db.WithContext(t.Context())
		gtx.Statement.ConnPool = tx
		at := time.Unix(1e9, 0).In(zone)
		for _, db := range []*gorm.DB{db, gtx} {
			var got struct{ Sent, Converted time.Time }
			err := db.Raw(`SELECT ?::timestamp AS sent, to_timestamp(1e9)::timestamp AS converted`, at).Scan(&got).Error
			require.NoError(t, err)
			require.WithinDuration(t, at, got.Sent, 0)
			require.WithinDuration(t, at, got.Converted, 0)
		}
	})
}
