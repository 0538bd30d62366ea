package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"
)

// drain waits until nothing is on its way: nobody helps, the shop gets there by itself.
func (r *run) drain(ctx context.Context) error {
	draining := "draining: nothing goes wrong any more, and nobody helps"
	r.storm.now.Store(&draining)
	ctx, cancel := context.WithTimeout(ctx, r.Drain)
	defer cancel()
	var open openCounts
	for quiet := 0; quiet < 3; {
		now, err := r.open(ctx)
		if err == nil {
			open = now
		}
		switch {
		case ctx.Err() != nil:
			err := fmt.Errorf("after %s there were still %d operations, %d messages and %d jobs on their way", r.Drain, open.Operations, open.Messages, open.Jobs)
			r.book.wrongWith("not everything came to its end: %v", err) // a judge of what has not happened yet proves nothing
			return err
		case err == nil && open.Operations+open.Messages+open.Jobs == 0 && r.decideLetters(ctx):
			quiet++ // three times, since a job that has just ended may leave a message
		default:
			quiet = 0
		}
		pause(ctx, 300*time.Millisecond)
	}
	return nil
}

// decideLetters does what the runbook asks of a person: a letter goes once more
// whose answer a mail server without keys lost twice. Nothing else is decided
// here. The report counts these letters, and this says whether there was none.
func (r *run) decideLetters(ctx context.Context) bool {
	if r.Resend {
		return true
	}
	tag, err := r.pool.Exec(ctx, `WITH freed AS (
			UPDATE operations SET state = 'pending', start_by = clock_timestamp(), updated_at = clock_timestamp()
			WHERE state = 'stuck' AND outcome_unknown AND error LIKE 'the answer of the mail server was lost twice%' RETURNING op_key, fence
		)
		INSERT INTO operation_events (op_key, type, fence, source, detail)
		SELECT op_key, 'operator_action', fence, 'operator', '{"action": "try again", "by": "torture"}' FROM freed`)
	r.storm.add(letterAgain, int(tag.RowsAffected()))
	return err == nil && tag.RowsAffected() == 0
}

// openCounts is what is on its way. A job of an operation may wait for long and is
// not needed, since the sweeper brings the operation; one without comes again by
// itself alone.
type openCounts struct{ Operations, Messages, Jobs int64 }

func (r *run) open(ctx context.Context) (o openCounts, err error) {
	err = r.pool.QueryRow(ctx, `SELECT (SELECT count(*) FROM operations o WHERE state IN ('pending', 'running', 'waiting') AND NOT (`+aboutStrangers+`)),
		(SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL),
		(SELECT count(*) FROM river_job WHERE NOT metadata ? 'periodic'
		 AND (state = 'available' OR state IN ('running', 'retryable', 'scheduled') AND NOT args ? 'op_key'))`).Scan(&o.Operations, &o.Messages, &o.Jobs)
	if err != nil {
		return o, fmt.Errorf("counting what is on its way: %w", err)
	}
	return o, nil
}

// Invariant is one answer of shop verify.
type Invariant struct {
	ID      string   `json:"id"`
	Title   string   `json:"title"`
	OK      bool     `json:"ok"`
	Checked int64    `json:"checked"`
	Failed  int64    `json:"failed"`
	Pending int64    `json:"pending"`
	Notes   []string `json:"-"`
	// Violations names the first offenders.
	Violations []struct {
		Subject string `json:"subject"`
		Detail  string `json:"detail"`
	} `json:"violations"`
}

// verify runs the shop's own check from outside.
func (r *run) verify(ctx context.Context) ([]Invariant, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	args := []string{"verify", "--json", "--inbox-url", r.w.MailSim.URL()}
	if r.Resend {
		args = append(args, "--strict") // with keys no letter may arrive twice
	}
	out, err := r.w.Command(ctx, args...).Output()
	var report struct {
		Results []Invariant `json:"results"`
	}
	if decodeErr := json.Unmarshal(out, &report); decodeErr != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			err = fmt.Errorf("%w: %s", err, exit.Stderr)
		}
		return nil, fmt.Errorf("running shop verify: %w", errors.Join(err, decodeErr))
	}
	return report.Results, nil // that something does not hold is in the results
}
