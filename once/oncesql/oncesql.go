package oncesql

import (
	"context"
	"database/sql"
	"log/slog"
	"net/http"

	"github.com/jackc/pgx/v5"

	"once"
)

// OnCommit is [once.Op.OnCommit] with a *sql.Tx.
func OnCommit(op *once.Op, fn func(ctx context.Context, tx *sql.Tx) error) {
	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		return Lend(ctx, tx, func(tx *sql.Tx) error { return fn(ctx, tx) })
	})
}

// OnFailure is [once.Op.OnFailure] with a *sql.Tx.
func OnFailure(op *once.Op, fn func(ctx context.Context, tx *sql.Tx, cause error) error) {
	op.OnFailure(func(ctx context.Context, tx pgx.Tx, cause error) error {
		return Lend(ctx, tx, func(tx *sql.Tx) error { return fn(ctx, tx, cause) })
	})
}

// RunTx is [once.Kind.RunTx] with a *sql.Tx.
func RunTx[P, R any](
	ctx context.Context, kind once.Kind[P, R], c *once.Client, params P, opts *once.TxOptions,
	fn func(ctx context.Context, tx *sql.Tx, key once.Key) (R, error),
) (once.TxResult[R], error) {
	return kind.RunTx(ctx, c, params, opts, func(ctx context.Context, tx pgx.Tx, key once.Key) (result R, err error) {
		err = Lend(ctx, tx, func(tx *sql.Tx) (err error) {
			result, err = fn(ctx, tx, key)
			return err
		})
		return result, err
	})
}

// Handler adapts a handler that takes a *sql.Tx to oncehttp.Middleware.
func Handler(
	next func(w http.ResponseWriter, r *http.Request, tx *sql.Tx, key once.Key),
) func(http.ResponseWriter, *http.Request, pgx.Tx, once.Key) {
	return func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key) {
		if _, err := lend(r.Context(), tx, func(tx *sql.Tx) error { next(w, r, tx, key); return nil }); err != nil {
			// An HTTP handler cannot return an error. Rolling back keeps the middleware from storing or sending a
			// successful response.
			abort(context.WithoutCancel(r.Context()), tx)
			slog.WarnContext(r.Context(), "transaction rolled back", "error", err)
		}
	}
}
