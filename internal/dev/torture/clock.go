package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"shop/internal/platform/fault"
)

// actionTime is how long a shopper may take at the bank, the shortest that the shop allows.
const actionTime = time.Minute

// clocks knows how the time of the database has been moved. It is moved forward
// only: a clock that is set back keeps leases longer, and nothing else.
type clocks struct {
	mu    sync.Mutex
	jumps []jump
}

// jump is when, by this machine, the database was set so far ahead in all: between
// the two moments it was either way.
type jump struct {
	from, to time.Time
	ahead    time.Duration
}

// move sets the time of the database forward. Leases that pass by it have passed,
// although their holders are alive and know nothing of it.
func (r *run) move(ctx context.Context, by time.Duration) error {
	r.clocks.mu.Lock()
	defer r.clocks.mu.Unlock()
	// Whether a move without an answer was made is not known, so it is made until
	// there is one.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), movePatience)
	defer cancel()
	total := by
	if n := len(r.clocks.jumps); n > 0 {
		total += r.clocks.jumps[n-1].ahead
	}
	for from := time.Now(); ; pause(ctx, 100*time.Millisecond) {
		_, err := r.pool.Exec(ctx, `UPDATE movable_clock.ahead SET by = make_interval(secs => $1)`, total.Seconds())
		if err == nil {
			r.clocks.jumps = append(r.clocks.jumps, jump{from, time.Now(), total})
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("moving the clock of the database: %w", err)
		}
	}
}

// movePatience is longer than the database is away.
const movePatience = time.Minute

// real turns a time of the database into one of this machine.
func (c *clocks) real(at time.Time) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := len(c.jumps) - 1; i >= 0; i-- {
		if then := at.Add(-c.jumps[i].ahead); !then.Before(c.jumps[i].from) {
			return then
		}
	}
	return at
}

// underWay is how long a statement may take that began before a move: its lease is
// by the old time and its entry on the timeline by the new one.
const underWay = time.Second

// moved says whether the clock was moved between two moments of this machine.
func (c *clocks) moved(from, to time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, j := range c.jumps {
		if j.to.Add(underWay).After(from) && j.from.Before(to) {
			return true
		}
	}
	return false
}

// skewDatabase lets leases pass before their time. Some holders wait just then
// before their last write: they are overtaken, and by their own clock all is well,
// so that only the database can refuse them.
func skewDatabase(ctx context.Context, s *storm, rnd *rand.Rand) {
	for range 3 {
		s.arm(fault.Fault{Point: "charge.confirm.recorded", Mode: fault.Delay, For: 3 * time.Second})
	}
	pause(ctx, time.Second)
	by := s.run.Lease + span(rnd, 2*time.Second)
	s.say("the clock of the database jumps ahead by %s", by.Round(100*time.Millisecond))
	if s.run.move(ctx, by) == nil {
		s.count(skewPostgres)
	}
}

// letTimePass lets the time pass that the shop gives to those who are at the bank,
// when somebody is: they do not come back. A merchant who has refused an event more
// than once is given minutes, too.
func (r *run) letTimePass(ctx context.Context) error {
	var shoppers bool
	var merchant float64
	look := func() error {
		return r.pool.QueryRow(ctx, `SELECT coalesce(bool_or(wait_reason = 'customer action'), false),
			coalesce(extract(epoch FROM max(retry_at) FILTER (WHERE kind = 'webhook-delivery') - clock_timestamp()), 0)
			FROM operations WHERE state = 'waiting'`).Scan(&shoppers, &merchant)
	}
	// The last thing that went wrong may have been the database.
	for began, err := time.Now(), look(); err != nil; err = look() {
		if pause(ctx, 100*time.Millisecond); ctx.Err() != nil || time.Since(began) > movePatience {
			return fmt.Errorf("looking for whom the shop waits: %w", err)
		}
	}
	wait := time.Duration(merchant * float64(time.Second))
	if shoppers {
		wait = max(wait, actionTime)
	}
	if wait < 10*time.Second {
		return nil
	}
	return r.move(ctx, wait)
}
