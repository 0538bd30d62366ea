// Package lab renders the experiments and the crash lab.
package lab

import (
	"fmt"
	"time"

	"shop/templates/ui"
)

// Experiment is an experiment and its latest result.
type Experiment struct {
	Name, Title, Question string
	Result                *Result // nil until the experiment has run
}

// URL returns the path of the experiment's page.
func (e Experiment) URL() string { return "/lab/" + e.Name }

// BusyNotice explains why an experiment did not start.
var BusyNotice = ui.Notice{
	Kind: ui.NoticeWarn, Title: "Another experiment is running", Text: "Try again in a few seconds.",
}

// Result is the outcome of an experiment.
type Result struct {
	Columns              []string
	Variants             []Variant
	Summary, Explanation string
	At                   time.Time
	Duration             time.Duration
}

// Variant is the outcome of one solution in an experiment.
type Variant struct {
	Name        string
	Recommended bool     // the technique that the shop uses
	Numbers     []string // one per column
	Steps       []Step
}

// Step is an entry in a timeline.
type Step struct {
	At    time.Duration // since the start of the timeline
	Actor string
	Kind  string // "", "effect", "bad" or "good"
	Text  string
}

// delayClass returns the classes in lab.css that delay a step's animation. All variants share one time scale.
func (r Result) delayClass(step Step) string {
	end := time.Nanosecond
	for _, v := range r.Variants {
		for _, s := range v.Steps {
			end = max(end, s.At)
		}
	}
	tenths := 60 * step.At / end // a timeline plays over six seconds
	return fmt.Sprintf("seconds-%d tenths-%d", tenths/10, tenths%10)
}

// CrashView is the data for [CrashPage].
type CrashView struct {
	ui.Shell
	Notice       ui.Notice
	Status       Status
	Lease        time.Duration
	Groups       []FaultGroup
	StripeURL    string // origin of the simulator; if empty, StripeFaults are hidden
	StripeFaults []StripeFault
}

// FaultGroup holds the fault points of one stage of order processing.
type FaultGroup struct {
	Title        string
	Instructions string // how to reach the points
	Command      string // optional shell commands for the instructions
	Points       []FaultPoint
}

// FaultPoint is a place in the code where a fault can be armed.
type FaultPoint struct {
	Name, When, Recovery string
	InWebServer          bool
}

// StripeFault is a failure that the Stripe simulator can inject.
type StripeFault struct{ Kind, Label string }

// Status is the live part of the crash lab.
type Status struct {
	Armed           []Fault
	Triggered       []TriggeredFault // newest first
	Recoveries      []Recovery
	Invariants      []Invariant
	InvariantsStale bool // the latest check could not run
	Active          bool // changes are expected, so browsers without JavaScript reload the page
}

// Fault is a fault mode at a fault point.
type Fault struct{ Mode, When string }

var faultModes = []struct{ mode, label, description string }{
	{"exit", "Kill", "Kill the process with SIGKILL"},
	{"freeze", "Freeze", "Suspend the process until its lease has expired"},
	{"error", "Fail", "Return an error, even if the step succeeded"},
	{"delay", "Delay", "Wait three seconds"},
}

// label describes the fault with the name of the button that arms it.
func (f Fault) label() string {
	for _, m := range faultModes {
		if m.mode == f.Mode {
			return m.label + " " + f.When
		}
	}
	return f.Mode + " " + f.When
}

// TriggeredFault is a fault that a process has reached.
type TriggeredFault struct {
	Fault
	At                      time.Time
	Process                 string // role and PID
	Recovery                string // what happens next
	Operation, OperationURL string // empty if no operation was stored
}

// Recovery is the timeline of an interrupted operation.
type Recovery struct {
	Title, State string
	Steps        []Step
}

// Invariant is the result of checking one invariant. The counts are numbers of records.
type Invariant struct {
	Title                    string
	OK                       bool
	Checked, Failed, Pending int64
}
