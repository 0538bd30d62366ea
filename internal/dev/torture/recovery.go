package torture

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/dev/testenv"
)

// Recovery is how long work that died with its process stood still.
type Recovery struct {
	Count int     `json:"count"`
	P50   float64 `json:"p50_seconds"`
	P99   float64 `json:"p99_seconds"`
	Max   float64 `json:"max_seconds"`
	// Slowest is the operation that stood longest.
	Slowest string `json:"slowest,omitempty"`
	// Longest are the longest of all, to see whether they came together.
	Longest []string `json:"longest,omitempty"`
}

// standstill is how long an operation stood still, and since when.
type standstill struct {
	key  string
	from time.Time
	time time.Duration
}

// longestTold is how many of the longest are told.
const longestTold = 40

func recoveryOf(times []standstill) Recovery {
	slices.SortFunc(times, func(a, b standstill) int { return cmp.Compare(a.time, b.time) })
	if len(times) == 0 {
		return Recovery{}
	}
	at := func(share float64) float64 {
		return round(times[min(len(times)-1, int(share*float64(len(times))))].time)
	}
	last := times[len(times)-1]
	r := Recovery{Count: len(times), P50: at(0.50), P99: at(0.99), Max: round(last.time), Slowest: last.key}
	for _, one := range slices.Backward(times[max(0, len(times)-longestTold):]) {
		r.Longest = append(r.Longest, fmt.Sprintf("%s %.1f s %.8s…", one.from.Format(time.TimeOnly), round(one.time), one.key))
	}
	return r
}

// holding is a claim as the timeline has it.
type holding struct {
	key   string
	fence int64
	owner string
	at    time.Time // by the clock of this machine
	ended bool      // given back, parked or completed under this fence
	told  bool      // it is the delivery of a webhook
	sent  time.Time // when it was sent round for somebody else; zero when it was not
}

// recoveries are the times that work stood still.
type recoveries struct {
	// chains are from the kill until the next claim, whatever came between.
	chains []standstill
	// losses are the same, but begin anew when the process that had taken the job was
	// itself killed or frozen before it could claim; of the parts the longest counts.
	// Time in which nobody could claim, since no worker answered, counts only as far
	// as the lease, which had to pass anyway. The clock begins when the database has
	// heard of the death, see lastWord.
	losses []standstill
	alone  []standstill // losses of the kills one at a time
	// told are the losses of webhooks, which are in none of the others: nobody waits for
	// one as for a payment, so they have no workers of their own after a loss.
	told []standstill
}

// recoveries finds what was held by processes at the moment they were killed,
// and when somebody else had it. Where the clock of the database was moved
// meanwhile a lease was not a lease, and only what took longer than two is measured.
func (r *run) recoveries(ctx context.Context, claims []holding) (found recoveries, err error) {
	lost, err := r.lostJobs(ctx)
	if err != nil {
		return found, err
	}
	kills := r.deaths()
	for i := 0; i+1 < len(claims); i++ {
		held, next := claims[i], claims[i+1]
		if held.ended || next.key != held.key {
			continue
		}
		died, killed := diedWith(kills, held, next)
		stood := standstill{held.key, died, next.at.Sub(died)}
		// A move of the clock ends a lease before its time; it explains no long wait.
		if !killed || stood.time <= 2*r.Lease && r.clocks.moved(held.at, next.at) {
			continue
		}
		loss := standstill{held.key, died, r.loss(r.storm.lastWord(died), held.sent, next.at, lost[held.key])}
		if held.told {
			found.told = append(found.told, loss)
			continue
		}
		found.chains = append(found.chains, stood)
		if r.storm.diedAlone(died) {
			found.alone = append(found.alone, loss)
		}
		found.losses = append(found.losses, loss)
	}
	return found, nil
}

// lastWord is when the database heard of a death. While the way to it is in trouble, the
// dead process keeps its locks, and what it has sent may still renew its lease.
func (s *storm) lastWord(died time.Time) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	last := died
	for _, trouble := range s.cutOff {
		if !trouble.from.After(died) && trouble.to.After(last) {
			last = trouble.to
		}
	}
	return last
}

// loss is the longest time between a death and the next claim in which nobody had
// the job. Whoever took one before the work was sent round was not sent for it.
func (r *run) loss(died, sent, claimed time.Time, lost []lostJob) (longest time.Duration) {
	from := died
	until := func(to time.Time) { longest = max(longest, to.Sub(from)-r.watch.away(from.Add(r.Lease), to)) }
	for _, job := range lost {
		if !sent.IsZero() && job.taken.After(sent) && job.taken.After(from) && job.lost.Before(claimed) {
			until(job.taken)
			from = job.lost
		}
	}
	until(claimed)
	return longest
}

// diedWith finds the death of the process that held a claim. Numbers of
// processes are given out again, so the time has to fit too.
func diedWith(kills []testenv.Run, held, next holding) (time.Time, bool) {
	number := held.owner[strings.LastIndex(held.owner, "/")+1:]
	pid, err := strconv.Atoi(number)
	if err != nil {
		return time.Time{}, false
	}
	for _, k := range kills {
		if k.PID == pid && !held.at.Before(k.Start) && held.at.Before(k.End) && next.at.After(k.End) {
			return k.End, true
		}
	}
	return time.Time{}, false
}

// claims reads every claim in the order of operation and fence.
func (r *run) claims(ctx context.Context) ([]holding, error) {
	rows, err := r.pool.Query(ctx, `SELECT c.op_key, c.fence, coalesce(c.owner, ''), c.at, EXISTS (
			SELECT FROM operation_events e WHERE e.op_key = c.op_key AND e.fence = c.fence
			AND e.type IN ('completed', 'waiting', 'stuck', 'released')),
			(SELECT min(e.at) FROM operation_events e WHERE e.op_key = c.op_key AND e.fence = c.fence AND e.type IN ('lease_expired', 'swept')),
			EXISTS (SELECT FROM operations o WHERE o.op_key = c.op_key AND o.kind = 'webhook-delivery')
		FROM operation_events c WHERE c.type IN ('claimed', 'taken_over') ORDER BY c.op_key, c.fence`)
	if err != nil {
		return nil, fmt.Errorf("reading the claims: %w", err)
	}
	claims, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (h holding, err error) {
		var sent *time.Time
		err = row.Scan(&h.key, &h.fence, &h.owner, &h.at, &h.ended, &sent, &h.told)
		h.at = r.clocks.real(h.at)
		if sent != nil {
			h.sent = r.clocks.real(*sent)
		}
		return h, err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the claims: %w", err)
	}
	return claims, nil
}

// round is seconds with two digits.
func round(d time.Duration) float64 {
	return float64(d.Round(10*time.Millisecond)) / float64(time.Second)
}
