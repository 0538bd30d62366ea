package oncestripe

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"once/internal/optest"
)

// TestStories_EventsTakeEffectOnce generates stories about a service with two workers, which grants each paid Checkout
// Session and keeps a copy of each subscription. It takes the same flags as TestStories_ChargeAtMostOnce.
func TestStories_EventsTakeEffectOnce(t *testing.T) {
	told, reached := 0, map[string]bool{}
	tellStories(t, func(t *rapid.T, f optest.Fixture) map[string]bool {
		if told++; told == 1 {
			f.Exec(eventTables)
		} else if told%20 == 0 {
			f.Exec(`VACUUM once_stripe_cursors, once_stripe_syncs, grants, copies, backups`)
		}
		states := playEvents(t, f, drawEventStory(t))
		for name := range states {
			reached[name] = true
		}
		return states
	})
	if told >= 1000 { // fewer can miss a state by chance; the rarest is in 3% of stories
		for _, plot := range eventPlots {
			for _, name := range plot.reaches {
				require.True(t, reached[name], "no story has reached: %s", name)
			}
		}
	}
}

func TestStories_EventPlotsReachTheirStates(t *testing.T) {
	f := optest.New(t)
	f.Exec(eventTables)
	for _, plot := range eventPlots {
		t.Run(plot.reaches[0], func(t *testing.T) {
			reached := playEvents(t, f, plot.steps)
			for _, name := range plot.reaches {
				require.True(t, reached[name], "not reached: %s", name)
			}
		})
	}
}

// eventStep is one step of a story. Each action uses only some of the fields.
type eventStep struct {
	Do      string
	Worker  int
	Target  int // a session or a subscription; or else counts events or operations back from the latest
	Wait    time.Duration
	Release eventRelease

	// For an action at Stripe.
	Deliver bool // its event is delivered at once; otherwise late or never
	Late    bool // its event is listed late

	// For "deliver", "fetch" and "run". Each continues the worker's paused task of that name, if there is one.
	Until string // the point at which it pauses; by default, it finishes
	Crash bool   // it crashes there instead
}

// eventRelease is how a release differs from the first.
type eventRelease struct{ AddsTypes, AddsParam, Broken bool }

// The points at which a task can stop. The last two are inside a transaction, so it can only crash there.
const (
	eventClaimed    = ".claim.after"
	eventRead       = "read.after" // of a subscription
	eventListed     = "list.after"
	eventBeforeTx   = "transaction.before"
	eventCommitting = "stripe-events.commit.before"
	eventCompleting = ".complete.before"
)

// eventPlots are sequences that random steps seldom form, with the states that each reaches if nothing disturbs it.
var eventPlots = []struct {
	reaches []string
	steps   []eventStep
}{
	{[]string{"a healthy run", "a duplicate delivery", "a reordered delivery", "an event needs no read"}, []eventStep{
		{Do: "sell"}, {Do: "change"}, {Do: "change", Deliver: true}, {Do: "work"}, {Do: "pay", Deliver: true},
		{Do: "deliver", Target: 2}, {Do: "work"}, {Do: "deliver", Target: 1}, {Do: "change", Deliver: true},
		{Do: "change", Deliver: true}, {Do: "work", Worker: 1},
	}},
	{[]string{"a restore between a list and its batch", "a session is granted without a delivery"}, []eventStep{
		{Do: "back up"}, {Do: "sell"}, {Do: "change"}, {Do: "wait", Wait: fetchInterval}, {Do: "fetch"},
		{Do: "fetch", Until: eventListed}, {Do: "restore"}, {Do: "fetch"},
	}},
	{[]string{"a restore between batches"}, []eventStep{
		{Do: "back up"}, {Do: "sell"}, {Do: "browse"}, {Do: "change"}, {Do: "wait", Wait: fetchInterval},
		{Do: "fetch", Until: eventBeforeTx}, {Do: "fetch", Until: eventBeforeTx}, {Do: "restore"}, {Do: "fetch"},
	}},
	{[]string{"a restore during a delivery"}, []eventStep{
		{Do: "deploy", Release: eventRelease{AddsTypes: true}}, {Do: "back up"}, {Do: "sell"},
		{Do: "wait", Wait: 25 * time.Hour}, {Do: "fetch"}, {Do: "work"}, {Do: "pay"},
		{Do: "deliver", Until: eventBeforeTx}, {Do: "restore"}, {Do: "deliver"},
	}},
	{[]string{"a read is overtaken", "a run waits for its turn"}, []eventStep{
		{Do: "change", Deliver: true}, {Do: "run", Until: eventRead}, {Do: "change", Deliver: true}, {Do: "work"},
		{Do: "run", Worker: 1}, {Do: "run"},
	}},
	{[]string{"a change during a read"}, []eventStep{
		{Do: "change", Deliver: true}, {Do: "run", Until: eventRead}, {Do: "change", Deliver: true}, {Do: "run"},
	}},
	{[]string{
		"a request is overtaken", "a request needs no read", "a visitor's request is read",
		"a visitor's request is canceled",
	}, []eventStep{
		{Do: "request"}, {Do: "run", Until: eventRead}, {Do: "visit"}, {Do: "run", Worker: 1}, {Do: "run"},
		{Do: "work"}, {Do: "request", Deliver: true}, {Do: "visit", Target: 1},
	}},
	// The backup has the second run's lease, so only the mark of the last read can stop that run.
	{[]string{"a read is overtaken after a restore", "a restore during a read"}, []eventStep{
		{Do: "change", Deliver: true}, {Do: "run", Until: eventRead}, {Do: "change", Deliver: true},
		{Do: "run", Worker: 1, Until: eventClaimed}, {Do: "back up"}, {Do: "run"},
		{Do: "run", Worker: 1, Until: eventRead}, {Do: "restore"}, {Do: "change", Deliver: true}, {Do: "run"},
		{Do: "run", Worker: 1},
	}},
	{[]string{"a grant by hand", "an event of an abandoned object"}, []eventStep{
		{Do: "deploy", Release: eventRelease{Broken: true}}, {Do: "sell", Deliver: true}, {Do: "abandon"},
		{Do: "deploy", Release: eventRelease{AddsTypes: true}}, {Do: "pay", Deliver: true}, {Do: "work"}, {Do: "fetch"},
	}},
	{[]string{"a retry is abandoned after a crash"}, []eventStep{
		{Do: "deploy", Release: eventRelease{Broken: true}}, {Do: "sell", Deliver: true},
		{Do: "deploy", Release: eventRelease{AddsTypes: true}}, {Do: "retry"},
		{Do: "run", Until: eventClaimed, Crash: true}, {Do: "wait", Wait: fetchInterval}, {Do: "abandon"},
		{Do: "pay", Deliver: true},
	}},
	{[]string{"a retry is abandoned while it runs"}, []eventStep{
		{Do: "deploy", Release: eventRelease{Broken: true}}, {Do: "sell", Deliver: true}, {Do: "retry"},
		{Do: "run", Worker: 1, Until: eventBeforeTx}, {Do: "abandon"}, {Do: "run", Worker: 1},
	}},
	{[]string{"a retry routes an event", "a retry overrides an abandonment"}, []eventStep{
		{Do: "deploy", Release: eventRelease{Broken: true}}, {Do: "order", Deliver: true}, {Do: "abandon"},
		{Do: "work"}, {Do: "change", Deliver: true}, {Do: "deploy", Release: eventRelease{AddsTypes: true}},
		{Do: "retry"}, {Do: "pay", Deliver: true}, {Do: "retry"}, {Do: "work"},
	}},
	{[]string{"an old worker meets a new parameter", "a new type is read back"}, []eventStep{
		{Do: "sell", Deliver: true}, {Do: "order"}, {Do: "pay"}, {Do: "wait", Wait: fetchInterval}, {Do: "fetch"},
		{Do: "deploy", Worker: 1, Release: eventRelease{AddsTypes: true, AddsParam: true}}, {Do: "pay", Target: 1},
		{Do: "fetch", Worker: 1}, {Do: "work"},
	}},
	{[]string{"a crash", "a lost lease", "a fetch catches up"}, []eventStep{
		{Do: "change", Deliver: true}, {Do: "run", Until: eventRead}, {Do: "wait", Wait: 3 * time.Hour},
		{Do: "sell", Deliver: true}, {Do: "fetch", Until: eventCommitting, Crash: true}, {Do: "work", Worker: 1},
		{Do: "run"},
	}},
}

// drawEventStory returns random steps, or one or two plots with steps left out and added.
func drawEventStory(t *rapid.T) (steps []eventStep) {
	random := func(least, most int) []eventStep {
		return rapid.SliceOfN(rapid.Custom(drawEventStep), least, most).Draw(t, "steps")
	}
	plots := choose(t, 1, 1, 2, 0)
	if plots == 0 {
		return slices.Concat(random(4, 10), []eventStep{{Do: "back up"}}, random(8, 20))
	}
	for range plots {
		steps = append(steps, random(0, 3)...)
		swap := choose(t, 0, 1)
		for _, step := range choose(t, eventPlots...).steps {
			step.Worker ^= swap
			switch choose(t, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 2) {
			case 0:
				steps = append(steps, step)
			case 1:
				steps = slices.Concat(steps, random(1, 2), []eventStep{step})
			}
		}
	}
	return append(steps, random(0, 3)...)
}

func drawEventStep(t *rapid.T) eventStep {
	step := eventStep{Worker: choose(t, 0, 1), Do: choose(t,
		"change", "change", "change", "cancel", "sell", "sell", "order", "pay", "pay", "deliver", "deliver", "deliver",
		"fetch", "fetch", "fetch", "run", "run", "run", "run", "work", "wait", "wait", "wait", "deploy", "deploy",
		"retry", "abandon", "back up", "restore", "restore", "request", "visit")}
	switch step.Do {
	case "change", "cancel", "sell", "order", "pay", "request", "visit":
		step.Target, step.Deliver, step.Late = choose(t, 0, 0, 0, 1), choose(t, false, true), choose(t, false, true)
	case "deliver":
		step.Target, step.Until = choose(t, 0, 1, 2, 3, 5), choose(t, "", "", eventBeforeTx, eventCommitting)
	case "fetch":
		step.Until = choose(t, "", "", eventListed, eventBeforeTx, eventBeforeTx, eventCommitting)
	case "run":
		step.Target = choose(t, 0, 0, 1, 2)
		step.Until = choose(t, "", "", eventRead, eventRead, eventBeforeTx, eventClaimed, eventCompleting)
	case "retry", "abandon":
		step.Target = choose(t, 0, 1)
	case "wait":
		step.Wait = choose(t, time.Minute, 6*time.Minute, fetchInterval, fetchInterval, 3*time.Hour, 25*time.Hour)
	case "deploy":
		step.Release = eventRelease{choose(t, false, true), choose(t, false, true), choose(t, false, true)}
	}
	step.Crash = step.Until == eventCommitting || step.Until == eventCompleting ||
		step.Until != "" && choose(t, false, false, false, false, true)
	return step
}
