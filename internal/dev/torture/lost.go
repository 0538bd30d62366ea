package torture

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/testenv"
	"shop/internal/platform/fault"
)

// lostJob is a job that a process had taken when it was killed or frozen.
type lostJob struct{ taken, lost time.Time }

// lostJobs finds them by operation, in the order of time. The queue remembers who
// has taken a job, by a name that River makes up for each process, and when it was
// taken last. Of an earlier time it is only known that the process had it in the
// end, so that counts as the moment at which it was taken.
func (r *run) lostJobs(ctx context.Context) (map[string][]lostJob, error) {
	setbacks, err := r.setbacks()
	if err != nil {
		return nil, err
	}
	names, err := r.workerNames()
	if err != nil {
		return nil, err
	}
	rows, err := r.pool.Query(ctx, `SELECT args ->> 'op_key', created_at, attempted_at, attempted_by,
		ARRAY(SELECT (e ->> 'attempt')::int FROM unnest(errors) AS e) FROM river_job
		WHERE args ? 'op_key' AND attempted_at IS NOT NULL AND attempted_by IS NOT NULL`)
	if err != nil {
		return nil, fmt.Errorf("reading who took which job: %w", err)
	}
	lost := map[string][]lostJob{}
	var key string
	var created, taken time.Time
	var takers []string
	var failed []int // attempts after which the worker gave the job back
	_, err = pgx.ForEachRow(rows, []any{&key, &created, &taken, &takers, &failed}, func() error {
		for i, name := range takers {
			if slices.Contains(failed, i+1) {
				continue
			}
			since, last := created, i == len(takers)-1
			if last {
				since = taken
			}
			for _, at := range setbacks[names[name]] { // by time
				if at.After(since) {
					job := lostJob{at, at}
					if last {
						job.taken = taken
					}
					lost[key] = append(lost[key], job)
					break
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading who took which job: %w", err)
	}
	for _, jobs := range lost {
		slices.SortFunc(jobs, func(a, b lostJob) int { return a.taken.Compare(b.taken) })
	}
	return lost, nil
}

// life names one life of a worker: numbers of processes are given out again.
type life struct {
	part  string
	start time.Time
}

// setbacks are the moments at which each life of a worker was frozen or killed.
func (r *run) setbacks() (map[life][]time.Time, error) {
	points, err := r.w.Faults.All()
	if err != nil {
		return nil, err
	}
	r.storm.mu.Lock()
	frozen := slices.Clone(r.storm.frozen)
	r.storm.mu.Unlock()
	for _, hit := range points {
		if hit.Mode == fault.Freeze {
			frozen = append(frozen, testenv.Run{PID: hit.PID, Start: hit.At})
		}
	}
	found := map[life][]time.Time{}
	for _, worker := range r.w.Worker {
		for _, run := range worker.Lives() {
			id := life{worker.Name, run.Start}
			for _, f := range frozen {
				if f.PID == run.PID && f.Start.After(run.Start) && f.Start.Before(run.End) {
					found[id] = append(found[id], f.Start)
				}
			}
			if run.Killed {
				found[id] = append(found[id], run.End)
			}
			slices.SortFunc(found[id], time.Time.Compare)
		}
	}
	return found, nil
}

// introduction is how a worker tells its log under which name it takes jobs.
var introduction = regexp.MustCompile(`(?m)^time=(\S+) .*"River client started" client_id=(\S+)`)

// workerNames finds whose name is whose.
func (r *run) workerNames() (map[string]life, error) {
	names := map[string]life{}
	for _, worker := range r.w.Worker {
		log, err := os.ReadFile(worker.Log())
		if err != nil {
			return nil, fmt.Errorf("reading the log of %s: %w", worker.Name, err)
		}
		for _, said := range introduction.FindAllSubmatch(log, -1) {
			at, err := time.Parse(time.RFC3339, string(said[1]))
			if err != nil {
				return nil, fmt.Errorf("reading the log of %s: %w", worker.Name, err)
			}
			for _, run := range worker.Lives() {
				if at.After(run.Start) && at.Before(run.End) {
					names[string(said[2])] = life{worker.Name, run.Start}
				}
			}
		}
	}
	return names, nil
}
