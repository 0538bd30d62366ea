// Package databasesql tests oncesql with the drivers and libraries that services use.
package databasesql

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/lib/pq"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncehttp"
	"once/oncesql"
	"once/oncetest"
)

const schema = `CREATE TABLE entries (
	id text PRIMARY KEY, note text, tags text[], at timestamptz, amount numeric(20, 2), doc jsonb, blob bytea)`

type entry struct {
	ID     string
	Note   sql.NullString
	Tags   pq.StringArray `gorm:"type:text[]"`
	At     time.Time
	Amount string
	Doc    document
	Blob   []byte
}

func (e *entry) values() []any {
	return []any{e.ID, e.Note, pq.Array([]string(e.Tags)), e.At, e.Amount, e.Doc, e.Blob}
}
func (e *entry) fields() []any {
	return []any{&e.ID, &e.Note, &e.Tags, &e.At, &e.Amount, &e.Doc, &e.Blob}
}

// document is a service's own JSON type. Like most, it returns and expects bytes.
type document string

func (d document) Value() (driver.Value, error) { return []byte(d), nil }

func (d *document) Scan(src any) error {
	text, ok := src.([]byte)
	if !ok {
		return fmt.Errorf("scanning a document from a %T", src)
	}
	*d = document(text)
	return nil
}

var sample = entry{
	ID: "a", Tags: pq.StringArray{"x", `y,"z"`}, At: time.Unix(1e9, 1000), Amount: "123456789012345678.90",
	Doc: `{"a": 1}`, Blob: []byte{0, 255},
}

type params struct{ ID, Note string }

var Grant = once.NewKind[params, string]("grant", func(p params) once.ID { return once.ID{"id": p.ID} })

// service is one library on one driver and one route to the database.
type service struct {
	library
	*testing.T
	env    *oncetest.Env
	client *once.Client
}

func (s service) count(from string) (n int) {
	require.NoError(s, s.env.DB.QueryRow(`SELECT count(*) FROM `+from).Scan(&n))
	return n
}

// enqueue enqueues p in a transaction that ends with the given error.
func (s service) enqueue(p params, end error) error {
	ctx, client := s.Context(), s.client
	return s.inTx(ctx, func(tx oncesql.Tx) error {
		key, err := oncesql.Enqueue(ctx, Grant, client, tx, p, nil)
		if err != nil {
			return err
		}
		want, _ := Grant.Key(p)
		require.Equal(s, want, key)
		return end
	})
}

func (s service) saveSample(ctx context.Context, tx *sql.Tx) error {
	_, err := s.save(ctx, tx, sample)
	return err
}

// work enqueues an operation and runs it once.
func (s service) work(handle func(*once.Op) error) {
	Grant.Handle(s.client, func(_ context.Context, op *once.Op, _ params) (string, error) { return "", handle(op) })
	require.NoError(s, s.enqueue(params{ID: "1"}, nil))
	due, err := s.client.Sweep(s.Context())
	require.NoError(s, err)
	require.Equal(s, 1, due)
}

func (s service) runTx(id string, fn func(context.Context, *sql.Tx) error) error {
	_, err := oncesql.RunTx(s.Context(), Grant, s.client, params{ID: id}, nil,
		func(ctx context.Context, tx *sql.Tx, _ once.Key) (string, error) { return "", fn(ctx, tx) })
	return err
}

var cases = map[string]func(s service){
	"enqueue": func(s service) {
		require.ErrorIs(s, s.enqueue(params{ID: "1"}, errUndo), errUndo)
		require.Zero(s, s.count("once_operations"))
		require.NoError(s, s.enqueue(params{ID: "1"}, nil))
		require.NoError(s, s.enqueue(params{ID: "1"}, nil))
		require.ErrorIs(s, s.enqueue(params{ID: "1", Note: "other"}, nil), once.ErrFingerprint)
		require.Equal(s, 1, s.count("once_operations WHERE state = 'pending'"))
	},
	"OnCommit and a replay": func(s service) {
		s.work(func(op *once.Op) error { oncesql.OnCommit(op, s.saveSample); return nil })
		require.NoError(s, s.enqueue(params{ID: "1"}, nil))
		require.Equal(s, 1, s.count("entries"))
		require.Equal(s, 1, s.count("operations WHERE outcome = 'succeeded' AND replays = 1"))
	},
	"OnCommit fails": func(s service) {
		s.work(func(op *once.Op) error {
			oncesql.OnCommit(op, s.saveSample)
			oncesql.OnCommit(op, func(_ context.Context, tx *sql.Tx) error { return tx.Commit() })
			return nil
		})
		require.Zero(s, s.count("entries"))
		require.Equal(s, 1, s.count("once_operations WHERE state = 'waiting' AND error LIKE '%must not call Commit%'"))
	},
	"OnFailure": func(s service) {
		s.work(func(op *once.Op) error {
			oncesql.OnFailure(op, func(ctx context.Context, tx *sql.Tx, _ error) error { return s.saveSample(ctx, tx) })
			return once.Decline(errUndo)
		})
		require.Equal(s, 1, s.count("entries"))
		require.Equal(s, 1, s.count("once_operations WHERE outcome = 'declined'"))
	},
	"RunTx keeps values and pgx's errors": func(s service) {
		for range 2 {
			require.NoError(s, s.runTx("1", func(ctx context.Context, tx *sql.Tx) error {
				saved, err := s.save(ctx, tx, sample)
				require.NoError(s, err)
				require.Equal(s, sample, saved)
				return nil
			}))
		}
		var pgErr *pgconn.PgError
		require.ErrorAs(s, s.runTx("2", s.saveSample), &pgErr)
		require.Equal(s, "23505", pgErr.Code)
		require.Equal(s, 1, s.count("once_operations"))
	},
	"arguments as lib/pq takes them": func(s service) {
		type days int
		require.NoError(s, s.runTx("1", func(ctx context.Context, tx *sql.Tx) error {
			var got string
			err := tx.QueryRowContext(ctx,
				`SELECT concat_ws(',', ($1 || ' days')::interval, $2::text, $3::text, $4::text)`,
				days(3), 1.5, true, sql.NullInt64{Int64: 7, Valid: true}).Scan(&got)
			require.Equal(s, "3 days,1.5,true,7", got, err)
			return err
		}))
	},
	"middleware": func(s service) {
		handler := oncehttp.Middleware(oncehttp.NewStore(s.client, nil), func(*http.Request) string { return "acme" },
			oncesql.Handler(func(w http.ResponseWriter, r *http.Request, tx *sql.Tx, _ once.Key) {
				require.NoError(s, s.saveSample(r.Context(), tx))
				_, err := oncesql.Enqueue(r.Context(), Grant, s.client, tx, params{ID: "1"}, nil)
				require.NoError(s, err)
				w.WriteHeader(http.StatusCreated)
			}))
		for range 2 {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/", nil)
			r.Header.Set("Idempotency-Key", "a-key-for-the-test")
			handler.ServeHTTP(w, r)
			require.Equal(s, http.StatusCreated, w.Code)
		}
		require.Equal(s, 1, s.count("entries"))
		require.Equal(s, 1, s.count("once_operations WHERE kind = 'grant'"))
	},
}

func TestCases(t *testing.T) {
	for route, urls := range map[string]func(*testing.T, *oncetest.Env) map[string]string{
		"direct": direct, "pgbouncer": throughPgBouncer,
	} {
		t.Run(route, func(t *testing.T) {
			t.Parallel()
			env := oncetest.New(t)
			env.Exec(schema)
			urls := urls(t, env)
			pool, err := pgxpool.New(t.Context(), urls["pgx"])
			require.NoError(t, err)
			defer pool.Close()
			for driver, url := range urls {
				db, err := sql.Open(driver, url)
				require.NoError(t, err)
				defer db.Close()
				for lib, open := range libraries {
					if route == "pgbouncer" && lib == "gorm-prepared" {
						continue // PgBouncer before 1.21 has no named statements
					}
					for name, test := range cases {
						t.Run(driver+"/"+lib+"/"+name, func(t *testing.T) {
							env.Exec(`DELETE FROM entries; DELETE FROM operation_events; DELETE FROM operations`)
							test(service{open(t, db), t, env, once.NewClient(pool, nil)})
						})
					}
				}
			}
		})
	}
}

func TestGORM_SurvivesCrashesAndRestores(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		env.Exec(schema)
		s := service{withGORM(false)(t, env.DB), t, env, env.Client}
		Grant.Handle(env.Client, func(_ context.Context, op *once.Op, _ params) (string, error) {
			oncesql.OnCommit(op, s.saveSample)
			return "", nil
		})
		env.Do(func(context.Context) error { return s.enqueue(params{ID: "1"}, nil) })
		require.Equal(t, 1, s.count("entries"))
	})
}
