package postgres

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// InPipe is InTx with two round trips less: the transaction begins together with
// the statements that first queues, and commits together with those of what f
// returns, which may be nil. When PostgreSQL refuses one of them the rest is left
// undone, the commit included; an error of a function that reads a result of the
// last ones comes too late for that. What the statements read is there when f runs, or when InPipe
// has returned.
//
// A crash before the last trip has arrived leaves nothing; after it the
// transaction is whole, whether its answer came or not.
func InPipe(ctx context.Context, pool *pgxpool.Pool, first func(*pgx.Batch), f func(tx pgx.Tx) (last func(*pgx.Batch), err error)) error {
	return again(ctx, func() error { return inPipe(ctx, pool, first, f) })
}

func inPipe(ctx context.Context, pool *pgxpool.Pool, first func(*pgx.Batch), f func(tx pgx.Tx) (last func(*pgx.Batch), err error)) (err error) {
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer conn.Release() // a connection that is still in a transaction is closed, which rolls back
	tx := piped{conn.Conn(), &pgx.Batch{}}
	defer func() {
		if err != nil {
			_ = tx.Rollback(ctx)
		}
	}()
	batch := &pgx.Batch{}
	batch.Queue("begin")
	first(batch)
	if err := tx.SendBatch(ctx, batch).Close(); err != nil {
		return err
	}
	last, err := f(tx)
	if err != nil {
		return err
	}
	if last != nil {
		last(tx.ending)
	}
	tx.ending.Queue("commit").Exec(func(tag pgconn.CommandTag) error {
		if tag.String() == "ROLLBACK" {
			return pgx.ErrTxCommitRollback // an error that f has kept to itself
		}
		return nil
	})
	return tx.SendBatch(ctx, tx.ending).Close()
}

// ExecLate runs a statement on whose effect nothing else in its transaction
// depends. In one of InPipe it travels with the commit, and its error comes back
// from there; in any other it runs at once.
func ExecLate(ctx context.Context, tx pgx.Tx, sql string, args ...any) error {
	if p, ok := tx.(piped); ok {
		p.ending.Queue(sql, args...)
		return nil
	}
	_, err := tx.Exec(ctx, sql, args...)
	return err
}

// piped is a transaction that was begun by a batch.
type piped struct {
	*link
	ending *pgx.Batch // what travels with the commit
}

type link = pgx.Conn

var errPiped = errors.New("a transaction in a pipe has no savepoints, no large objects, and commits by itself")

func (p piped) Conn() *pgx.Conn                       { return p.link }
func (p piped) Begin(context.Context) (pgx.Tx, error) { return nil, errPiped }
func (p piped) Commit(context.Context) error          { return errPiped }
func (p piped) LargeObjects() pgx.LargeObjects        { return pgx.LargeObjects{} }

func (p piped) Rollback(ctx context.Context) error {
	_, err := p.Exec(ctx, "rollback")
	return err
}
