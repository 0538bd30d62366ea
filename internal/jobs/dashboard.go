package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"riverqueue.com/riverui"

	"once"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

// Job is one delivery of an operation. River deletes it about a day after it completes.
type Job struct {
	ID          int64
	Queue       string
	State       string // River's state, such as "available" or "completed"
	Attempt     int
	MaxAttempts int
	CreatedAt   time.Time
	AttemptedAt *time.Time // start of the latest attempt
	FinalizedAt *time.Time
	AttemptedBy []string // River client IDs, oldest first
	Errors      []JobError
}

// JobError is a failed or rescued attempt.
type JobError struct {
	At      time.Time `json:"at"`
	Attempt int       `json:"attempt"`
	Error   string    `json:"error"`
}

// Jobs returns an operation's latest 100 jobs, oldest first.
func (q *Queue) Jobs(ctx context.Context, key once.Key) ([]Job, error) {
	// Only River's index on args may apply to this query. By default, River filters by a list of all states and sorts
	// by ID. Without current statistics, PostgreSQL may then read every job through an index on one of those columns.
	list, err := q.client.JobList(ctx, river.NewJobListParams().
		States(). // removes the filter
		Where(`args @> jsonb_build_object('op_key', @op_key::text)`, river.NamedArgs{"op_key": string(key)}).
		OrderBy(river.JobListOrderByScheduledAt, river.SortOrderDesc).
		First(100))
	if err != nil {
		return nil, fmt.Errorf("listing the jobs of operation %s: %w", key, err)
	}

	var jobs []Job
	for _, row := range slices.Backward(list.Jobs) {
		job := Job{
			ID: row.ID, Queue: row.Queue, State: string(row.State),
			Attempt: row.Attempt, MaxAttempts: row.MaxAttempts, AttemptedBy: row.AttemptedBy,
			CreatedAt: row.CreatedAt, AttemptedAt: row.AttemptedAt, FinalizedAt: row.FinalizedAt,
		}
		for _, e := range row.Errors {
			job.Errors = append(job.Errors, JobError{At: e.At, Attempt: e.Attempt, Error: e.Error})
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// UI serves River UI (riverqueue.com/riverui, MPL-2.0), which can retry, cancel and delete jobs and pause queues.
// None of these can duplicate or lose an operation. The caller must authorize requests, and pass those that write
// to Change instead of ServeHTTP.
type UI struct {
	http.Handler
	queue  *Queue
	prefix string
}

// NewUI returns the UI for URLs under prefix, such as "/admin/jobs".
func NewUI(q *Queue, prefix string) (_ *UI, err error) {
	ui := &UI{queue: q, prefix: prefix}
	ui.Handler, err = ui.newHandler(nil)
	return ui, err
}

func (ui *UI) newHandler(opts *riverui.EndpointsOpts[pgx.Tx]) (http.Handler, error) {
	handler, err := riverui.NewHandler(&riverui.HandlerOpts{
		Endpoints: riverui.NewEndpoints(ui.queue.client, opts), Prefix: ui.prefix, Logger: ui.queue.log,
	})
	if err != nil {
		return nil, fmt.Errorf("creating River UI: %w", err)
	}
	return handler, nil
}

// AuditFunc records the state of the affected jobs or queue before and after a change.
type AuditFunc = func(ctx context.Context, tx pgx.Tx, before, after json.RawMessage) error

var errRejected = errors.New("request rejected by River UI")

// Change serves a request that modifies jobs or a queue, and calls audit in the same transaction.
// If it returns an error, it has written no response.
func (ui *UI) Change(pool *pgxpool.Pool, w http.ResponseWriter, r *http.Request, audit AuditFunc) error {
	ctx := r.Context()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return fmt.Errorf("reading the request body: %w", err)
	}

	var response *bufferedResponse
	err = postgres.InTx(ctx, pool, func(tx pgx.Tx) error {
		before, err := ui.snapshot(ctx, tx, r.URL.Path, body)
		if err != nil {
			return err
		}
		handler, err := ui.newHandler(&riverui.EndpointsOpts[pgx.Tx]{Tx: &tx})
		if err != nil {
			return err
		}

		response = &bufferedResponse{header: http.Header{}, status: http.StatusOK}
		r.Body = io.NopCloser(bytes.NewReader(body))
		if handler.ServeHTTP(response, r); response.status >= http.StatusBadRequest {
			return errRejected
		}

		after, err := ui.snapshot(ctx, tx, r.URL.Path, body)
		if err != nil {
			return err
		}
		return audit(ctx, tx, before, after)
	})
	if err != nil && !errors.Is(err, errRejected) {
		return err
	}

	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.status)
	_, _ = response.body.WriteTo(w)
	return nil
}

// bufferedResponse holds a response back until its transaction has committed.
type bufferedResponse struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (b *bufferedResponse) Header() http.Header         { return b.header }
func (b *bufferedResponse) WriteHeader(status int)      { b.status = status }
func (b *bufferedResponse) Write(p []byte) (int, error) { return b.body.Write(p) }

// snapshot describes the queue named in a request's path, or the jobs named in its body.
func (ui *UI) snapshot(ctx context.Context, tx pgx.Tx, path string, body []byte) (json.RawMessage, error) {
	rest, isQueue := strings.CutPrefix(path, ui.prefix+"/api/queues/")
	if !isQueue {
		return ui.snapshotJobs(ctx, tx, body)
	}

	name, _, _ := strings.Cut(rest, "/")
	queue, err := ui.queue.client.QueueGetTx(ctx, tx, name)
	if errors.Is(err, river.ErrNotFound) {
		return json.RawMessage(`{}`), nil
	}
	if err != nil {
		return nil, fmt.Errorf("reading queue %s: %w", name, err)
	}
	return json.Marshal(map[string]any{
		"name": name, "paused_at": queue.PausedAt, "metadata": json.RawMessage(queue.Metadata),
	})
}

func (ui *UI) snapshotJobs(ctx context.Context, tx pgx.Tx, body []byte) (json.RawMessage, error) {
	malformed := apperr.New(apperr.Malformed, "The request must list job IDs. Nothing was changed.")
	var request struct{ IDs []string }
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, malformed.WithCause(err)
	}

	jobs := []map[string]any{}
	for _, text := range request.IDs {
		id, err := strconv.ParseInt(text, 10, 64)
		if err != nil {
			return nil, malformed.WithCause(err)
		}
		job, err := ui.queue.client.JobGetTx(ctx, tx, id)
		if errors.Is(err, river.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("reading job %d: %w", id, err)
		}
		jobs = append(jobs, map[string]any{"id": id, "kind": job.Kind, "state": job.State, "attempt": job.Attempt})
	}
	return json.Marshal(map[string]any{"jobs": jobs})
}
