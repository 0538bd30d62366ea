package torture

import (
	"context"
	"math/rand/v2"
	"syscall"
	"time"

	"shop/internal/dev/testenv"
	"shop/internal/platform/fault"
)

// trouble is one kind of weather. bring returns when it is over, or has been set
// in motion and ends by itself.
type trouble struct {
	weight int
	bring  func(context.Context, *storm, *rand.Rand)
}

var troubles = []trouble{
	{10, freeze},
	{10, freezeAtPoint},
	{12, failAtPoint},
	{3, restartDatabase},
	{2, restartSimulator},
	{18, troubleNetwork},
	{18, misbehaveStripe},
	{10, misbehaveMail},
	{8, trickWebhooks},
	{8, runJobsAgain},
	{5, publishAgain},
	{4, skewClock},
	{6, skewDatabase},
	{8, payAsStranger},
}

// freeze suspends a process past its lease: when it goes on, somebody else has
// its work, and its fence is old.
func freeze(ctx context.Context, s *storm, rnd *rand.Rand) {
	part := choose(rnd, s.run.w.Shop()...)
	d := s.run.Lease + time.Duration(rnd.IntN(1500))*time.Millisecond
	s.say("%s is frozen for %s", part.Name, d.Round(100*time.Millisecond))
	began := time.Now()
	if pid := part.Freeze(ctx, d); pid != 0 {
		s.count(freezes)
		s.froze(testenv.Run{Part: part.Name, PID: pid, Start: began, End: time.Now()})
	}
}

func (s *storm) froze(r testenv.Run) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.frozen = append(s.frozen, r)
}

// freezeAtPoint does the same at a named point. Half of the time that is one after
// which only the last write is left: nothing else could refuse a stale worker then.
func freezeAtPoint(_ context.Context, s *storm, rnd *rand.Rand) {
	point := somePoint(rnd)
	if rnd.IntN(2) == 0 {
		point = choose(rnd, "charge.confirm.recorded", "charge.confirm.recorded", "refund.refund.recorded", "capture.capture.recorded")
	}
	d := s.run.Lease + time.Duration(rnd.IntN(1500))*time.Millisecond
	if s.arm(fault.Fault{Point: point, Mode: fault.Freeze, For: d}) {
		s.say("freeze at %s", point)
	}
}

// failAtPoint lets a step fail, done or not, or wait.
func failAtPoint(_ context.Context, s *storm, rnd *rand.Rand) {
	f := fault.Fault{Point: somePoint(rnd), Mode: choose(rnd, fault.Error, fault.Error, fault.Delay)}
	if f.Mode == fault.Delay {
		f.For = time.Duration(200+rnd.IntN(3000)) * time.Millisecond
	}
	if s.arm(f) {
		s.say("%s at %s", f.Mode, f.Point)
	}
}

func restartDatabase(ctx context.Context, s *storm, rnd *rand.Rand) {
	how := choose(rnd, testenv.Shutdowns...)
	s.say("PostgreSQL ends: %s", how.Name)
	if s.run.w.Postgres.Shutdown(ctx, how.Signal) == nil { // it may be on its way up already
		s.count("PostgreSQL: " + how.Name)
	}
}

func restartSimulator(ctx context.Context, s *storm, rnd *rand.Rand) {
	part := choose(rnd, s.run.w.StripeSim, s.run.w.MailSim)
	s.say("kill -9 %s", part.Name)
	if part == s.run.w.MailSim {
		_ = s.calmMail(ctx) // it remembers no faults, and those that struck are to be counted
	}
	if part.Signal(syscall.SIGKILL) {
		s.count("kill -9 of " + part.Name)
	}
	pause(ctx, time.Second)
	if part == s.run.w.MailSim && part.WaitReady(ctx, 5*time.Second) == nil {
		_ = s.refuseGone(ctx) // killed once more, it is told when all is healed
	}
}

var ways = []string{testenv.ToPostgres, testenv.ToStripe, testenv.ToMail}

// toxics are all that can befall a way, drawn anew each time.
func toxics(rnd *rand.Rand) []testenv.Toxic {
	return []testenv.Toxic{
		{Type: "latency", Attributes: map[string]float64{"latency": float64(50 + rnd.IntN(600)), "jitter": 100}},
		{Type: "reset_peer", Attributes: map[string]float64{"timeout": float64(rnd.IntN(300))}},
		{Type: "timeout", Attributes: map[string]float64{"timeout": 0}}, // nothing arrives, nothing is said
		{Type: "limit_data", Attributes: map[string]float64{"bytes": float64(500 + rnd.IntN(4000))}},
		{Type: "slicer", Attributes: map[string]float64{"average_size": 64, "size_variation": 32, "delay": 500}},
		{Type: "bandwidth", Attributes: map[string]float64{"rate": 8}},
	}
}

// troubleNetwork puts a toxic on one of the ways for a moment.
func troubleNetwork(ctx context.Context, s *storm, rnd *rand.Rand) {
	way := choose(rnd, ways...)
	t := choose(rnd, toxics(rnd)...)
	t.Stream, t.Toxicity = choose(rnd, "upstream", "downstream"), choose(rnd, float32(1), 0.5)
	d := time.Duration(300+rnd.IntN(2500)) * time.Millisecond
	s.say("%s on the way to %s for %s", t.Type, way, d)
	began := time.Now()
	if s.run.w.Network.Trouble(way, t) == nil {
		s.count("network: " + t.Type + " to " + way)
		pause(ctx, d)
	}
	s.calm(way)
	if way == testenv.ToPostgres {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.cutOff = append(s.cutOff, spell{began, time.Now()})
	}
}

func (s *storm) calm(way string) {
	if err := s.run.w.Network.Heal(way); err != nil {
		s.say("%v", err)
	}
}

func (s *storm) calmNetwork() {
	for _, way := range ways {
		s.calm(way)
	}
}
