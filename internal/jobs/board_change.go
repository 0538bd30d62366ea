package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"riverqueue.com/riverui"

	"shop/internal/platform/apperr"
)

// Note writes down what a change did, in its transaction: how the jobs, or the
// queue, stood before and how they stand now.
type Note = func(ctx context.Context, tx pgx.Tx, before, after json.RawMessage) error

// Change answers a request of River's page that changes something. The change
// and its note commit together or not at all, because River works inside our
// transaction. An error means that nothing was changed and nothing was answered.
func (b *Board) Change(pool *pgxpool.Pool, w http.ResponseWriter, r *http.Request, note Note) error {
	ctx := r.Context()
	stand, err := standOf(r, strings.TrimPrefix(r.URL.Path, b.prefix))
	if err != nil {
		return err
	}
	answer := &answer{header: http.Header{}, status: http.StatusOK}
	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		before, err := stand(ctx, tx)
		if err != nil {
			return err
		}
		page, err := riverui.NewHandler(&riverui.HandlerOpts{Endpoints: riverui.NewEndpoints(b.client, &riverui.EndpointsOpts[pgx.Tx]{Tx: &tx}), Prefix: b.prefix, Logger: b.log})
		if err != nil {
			return fmt.Errorf("preparing the page of jobs for a change: %w", err)
		}
		if page.ServeHTTP(answer, r); answer.status >= http.StatusBadRequest {
			return errRefused
		}
		after, err := stand(ctx, tx)
		if err != nil {
			return err
		}
		return note(ctx, tx, before, after)
	})
	if err != nil && !errors.Is(err, errRefused) {
		return err
	}
	for name, values := range answer.header {
		w.Header()[name] = values
	}
	w.WriteHeader(answer.status)
	_, _ = w.Write(answer.body.Bytes()) // whoever asked has gone; the change stands
	return nil
}

// errRefused takes back the transaction of a change that River refused.
var errRefused = errors.New("refused by River")

// answer keeps what River answers until the change is there.
type answer struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (a *answer) Header() http.Header         { return a.header }
func (a *answer) WriteHeader(status int)      { a.status = status }
func (a *answer) Write(p []byte) (int, error) { return a.body.Write(p) }

// standOf returns how to read what a request is about: the jobs that its body
// names, or the queue of its address. They are locked, so that what was there
// before is what the change met.
func standOf(r *http.Request, address string) (func(context.Context, pgx.Tx) (json.RawMessage, error), error) {
	sql, arg := "", any(nil)
	if queue, ok := strings.CutPrefix(address, "/api/queues/"); ok {
		if path.Dir(queue) != "." {
			queue = path.Dir(queue)
		}
		sql, arg = `SELECT to_jsonb(q) FROM (SELECT name, paused_at, metadata FROM river_queue WHERE name = $1 FOR UPDATE) q`, queue
	} else {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return nil, fmt.Errorf("reading which jobs to change: %w", err)
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		var named struct {
			IDs []string `json:"ids"`
		}
		ids := []int64{}
		err = json.Unmarshal(body, &named)
		for _, text := range named.IDs {
			id, wrong := strconv.ParseInt(text, 10, 64)
			err = errors.Join(err, wrong)
			ids = append(ids, id)
		}
		if err != nil {
			return nil, apperr.New(apperr.Malformed, "The request does not say which jobs. Nothing was changed.").Because(err)
		}
		sql, arg = `SELECT jsonb_build_object('jobs', coalesce(jsonb_agg(to_jsonb(j) ORDER BY id), '[]')) FROM
			(SELECT id, kind, state, attempt FROM river_job WHERE id = ANY($1) ORDER BY id FOR UPDATE) j`, ids
	}
	return func(ctx context.Context, tx pgx.Tx) (stand json.RawMessage, err error) {
		if err = tx.QueryRow(ctx, sql, arg).Scan(&stand); errors.Is(err, pgx.ErrNoRows) {
			return json.RawMessage(`{}`), nil // no such queue, which River says itself
		}
		if err != nil {
			return nil, fmt.Errorf("reading jobs before and after a change: %w", err)
		}
		return stand, nil
	}, nil
}
