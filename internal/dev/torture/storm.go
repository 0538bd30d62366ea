package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"shop/internal/dev/testenv"
	"shop/internal/platform/fault"
)

// storm is everything that goes wrong on purpose.
type storm struct {
	run *run
	now atomic.Pointer[string] // the trouble of the moment, for the progress line

	mu     sync.Mutex
	counts map[string]int // of what is counted when it happens; see struck
	spells []spell
	frozen []testenv.Run // of each, when it began and who it was
	cutOff []spell       // when the way to the database was in trouble

	mailMu sync.Mutex
	mail   map[string]int // faults that the inbox was given and that are not counted yet

	clicks atomic.Int64 // of an operator at the dashboard that were carried out
}

// spell is a time in which one process was killed and nothing else was wrong.
type spell struct{ from, to time.Time }

func (s *storm) prepare(r *run) {
	s.run, s.counts, s.mail = r, map[string]int{}, map[string]int{}
	quiet := "calm"
	s.now.Store(&quiet)
}

// admit holds an order back until the killing has come as far: order i begins
// when its share of the kills is done, less a lead that keeps clients busy.
func (s *storm) admit(ctx context.Context, i int) bool {
	r := s.run
	if r.Kills == 0 {
		return true
	}
	lead := r.Clients + r.Orders/r.Kills
	for (i-lead)*r.Kills > r.Orders*s.kills() {
		if pause(ctx, 100*time.Millisecond); ctx.Err() != nil {
			return false
		}
	}
	return ctx.Err() == nil
}

// kills is how many processes of the shop have been ended by kill -9 in the storm.
// Those that are killed alone afterwards are not asked for as kills, and do not count.
func (s *storm) kills() (n int) {
	for _, died := range s.run.deaths() {
		if !s.diedAlone(died.End) {
			n++
		}
	}
	return n
}

// say tells what happens now.
func (s *storm) say(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	s.now.Store(&text)
}

// count notes that something has happened.
func (s *storm) count(kind string) { s.add(kind, 1) }

func (s *storm) add(kind string, n int) {
	if n > 0 {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.counts[kind] += n
	}
}

// alone remembers that a process is killed now, and nothing else is wrong for d.
func (s *storm) alone(from time.Time, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spells = append(s.spells, spell{from, from.Add(d)})
}

// rage starts to destroy.
func (s *storm) rage(ctx context.Context, wg *sync.WaitGroup) {
	wg.Go(func() { s.kill(ctx, s.run.draw(1<<40)) })
	for i := range uint64(2) {
		wg.Go(func() { s.weather(ctx, s.run.draw(1<<40+1+i)) })
	}
	wg.Go(func() { s.operate(ctx, s.run.draw(1<<40+9)) })
	wg.Go(func() { s.sitAtTheDashboard(ctx, s.run.draw(1<<40+10)) })
}

// somePoint draws a fault point that many come by. A stranger's money is given back
// too seldom: its points would wait in the way of others. Events about strangers
// end after ten minutes: until then their two points now and then take a place in vain.
func somePoint(rnd *rand.Rand) string {
	for {
		if point := choose(rnd, fault.Places...).Point; !strings.HasPrefix(point, "orphan-return.") {
			return point
		}
	}
}

// mostArmed is how many fault points may wait for somebody to come by.
const mostArmed = 6

// kill ends processes: half of them wherever they stand, half at named points.
func (s *storm) kill(ctx context.Context, rnd *rand.Rand) {
	r := s.run
	for ctx.Err() == nil && s.kills() < r.Kills {
		pause(ctx, r.Every/2+span(rnd, r.Every))
		if rnd.IntN(2) == 0 {
			f := fault.Fault{Point: somePoint(rnd), Mode: fault.Exit}
			if s.arm(f) {
				s.say("kill -9 at %s", f.Point)
			}
			continue
		}
		parts := append(r.w.Shop(), r.w.Worker...) // workers twice as often
		part := parts[rnd.IntN(len(parts))]
		// Killing what has not come up yet proves little; waiting for it is bounded,
		// since the database may be away.
		_ = part.WaitReady(ctx, 2*time.Second)
		pause(ctx, span(rnd, 300*time.Millisecond))
		if ctx.Err() == nil && part.Kill() {
			s.say("kill -9 %s", part.Name)
		}
	}
}

// arm sets a fault. What nobody has come by for a while makes room.
func (s *storm) arm(f fault.Fault) bool {
	armed, err := s.run.w.Faults.Armed()
	if err == nil && len(armed) >= mostArmed {
		err = s.run.w.Faults.Disarm()
	}
	return err == nil && s.run.w.Faults.Arm(f) == nil
}

// weather brings one trouble after the other.
func (s *storm) weather(ctx context.Context, rnd *rand.Rand) {
	var drawn []trouble
	for _, t := range troubles {
		drawn = append(drawn, slices.Repeat([]trouble{t}, t.weight)...)
	}
	for ctx.Err() == nil {
		pause(ctx, 300*time.Millisecond+span(rnd, 1500*time.Millisecond))
		if ctx.Err() == nil {
			drawn[rnd.IntN(len(drawn))].bring(ctx, s, rnd)
		}
	}
}

// heal takes every trouble away.
func (s *storm) heal(ctx context.Context) {
	healed := "healing"
	s.now.Store(&healed)
	r := s.run
	r.merchant.unwell.Store(false)
	_ = r.w.Faults.Disarm() // whoever takes one just now ran into it in time
	for _, p := range r.w.Shop() {
		p.Signal(syscall.SIGCONT)
	}
	s.calmNetwork()
	for range 50 {
		if s.calmSims(ctx) == nil {
			return
		}
		pause(ctx, 200*time.Millisecond) // a simulator may be on its way up
	}
}

// tally returns what happened how often.
func (s *storm) tally() map[string]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := map[string]int{}
	for k, n := range s.counts {
		out[k] = n
	}
	return out
}

func (s *storm) diedAlone(at time.Time) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.spells, func(one spell) bool { return at.After(one.from) && at.Before(one.to) })
}

// span draws a time shorter than d.
func span(rnd *rand.Rand, d time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(d))) }

// choose draws one of the values.
func choose[T any](rnd *rand.Rand, values ...T) T { return values[rnd.IntN(len(values))] }
