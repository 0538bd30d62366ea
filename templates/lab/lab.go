// Package lab renders the experiments and the crash lab.
package lab

import (
	"strconv"
	"time"

	"shop/templates/ui"
)

// IndexView is the list of experiments.
type IndexView struct {
	ui.Shell
	Lessons []Lesson
	Crash   bool // there are fault points to run into
}

// Lesson is an experiment in the list.
type Lesson struct {
	Name, Title, Question string
	URL                   string
	Ran                   bool // there is a result to look at
}

// LessonView is one experiment, with what it showed the last time.
type LessonView struct {
	ui.Shell
	Lesson Lesson
	Notice ui.Notice
	Result *Result // nil until it has been run
}

// Result is what an experiment showed.
type Result struct {
	Columns   []string
	Variants  []Variant
	Seen, Why string
	Took      time.Duration
	At        time.Time
}

// Variant is what one way of doing it led to.
type Variant struct {
	Name    string
	Good    bool // the way that this program does it
	Numbers []string
	Steps   []Step
}

// Step is a moment on the timeline of a variant.
type Step struct {
	At   time.Duration
	Lane string // who did it
	Kind string // "", "effect", "bad" or "good"
	Text string
}

// CrashView is the page on which faults are armed.
type CrashView struct {
	ui.Shell
	Notice    ui.Notice
	Groups    []CrashGroup
	Armed     []CrashArmed
	Struck    []CrashStruck
	Recovered []CrashOperation
	Score     []CrashScore
	ScoreNote string // why there is no scoreboard, when there is none
	Lease     time.Duration
	Stripe    []CrashStripe
	StripeURL string
	Moving    bool // something is armed or has just struck, so the page is worth reading again
}

// CrashGroup is the points of one part of the journey.
type CrashGroup struct {
	Title  string
	How    string // what to do so that the shop comes by these points
	Lines  string // for a terminal; empty when a browser is enough
	Points []CrashPoint
}

// CrashPoint is a fault point.
type CrashPoint struct {
	Point, Where, Cut string
	Shop              bool // the web server comes by, which serves this page too
}

// CrashArmed is a fault that waits for somebody to come by.
type CrashArmed struct{ Where, Mode string }

// CrashStruck is a fault that has happened.
type CrashStruck struct {
	At                time.Time
	Where, Mode, Role string
	PID               int
	Cut               string // what is left, and who goes on
	Operation, URL    string // what was worked on; empty when it is not there
}

// CrashOperation is an operation that was struck, or that more than one process had to take up.
type CrashOperation struct {
	Title string // "charge of order 1042"
	State string
	Steps []Step // since it was claimed first
}

// CrashScore is one line of the scoreboard.
type CrashScore struct {
	ID, Title string
	OK        bool
	Checked   int64
	Broken    int64
	Pending   int64
}

// CrashStripe is a misbehaviour of the local Stripe.
type CrashStripe struct{ Kind, Says string }

// labModes are the modes with the words of their buttons.
var labModes = []struct{ Mode, Label, Says string }{
	{"exit", "Kill", "kill -9 of the process"},
	{"freeze", "Freeze", "SIGSTOP past the lease, then SIGCONT"},
	{"error", "Fail", "the step fails, whether or not it was done"},
	{"delay", "Delay", "the step waits three seconds"},
}

// modeLabel calls a fault as the button does that arms it.
func modeLabel(mode string) string {
	for _, m := range labModes {
		if m.Mode == mode {
			return m.Label
		}
	}
	return mode
}

// tick is the class of the moment at which a step appears, a sixtieth of the
// whole timeline each; lab.css has a delay for every one.
func tick(at, whole time.Duration) string {
	if whole <= 0 {
		return "tick-0"
	}
	return "tick-" + strconv.Itoa(int(min(60, 60*at/whole)))
}

// length is when the last step of a result happens, so that its timelines share a scale.
func (r Result) length() time.Duration {
	var last time.Duration
	for _, v := range r.Variants {
		for _, s := range v.Steps {
			last = max(last, s.At)
		}
	}
	return last
}

func stepClass(kind string) string {
	if kind == "" {
		return "step-plain"
	}
	return "step-" + kind
}
