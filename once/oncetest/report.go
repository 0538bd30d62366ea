package oncetest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"once"
	"once/onceadmin"
)

// maxEvents limits the timeline of each operation in a report.
const maxEvents = 30

// report explains a failed subtest.
func (e *Env) report() {
	if !e.t.Failed() {
		return
	}
	cause := e.trial.cause
	if e.trial.backup != "" && e.deliveredEvents() > 0 && e.routes == "" && !e.trial.reversedEvents {
		cause += " " + causeLostEvent
	}
	if e.trial.backup != "" && e.hasStuck(reasonEventsExpired) {
		cause = causeLongStory
	}
	e.t.Logf("oncetest: the scenario %q failed.\nUsual cause: %s\n%s", e.trial.name, cause, e.describe())
}

// describe lists the operations with their timelines.
func (e *Env) describe() string {
	var b strings.Builder
	if e.trial.backup != "" {
		b.WriteString("\nBefore the restore:\n" + e.beforeRestore + "\nAfter the restore:\n")
	}
	b.WriteString(e.timelines())
	for _, server := range e.servers {
		for _, effect := range server.Effects() {
			fmt.Fprintf(&b, "\nThe provider executed %s %s with the key %q.", effect.Method, effect.Path, effect.Key)
		}
	}
	return b.String()
}

func (e *Env) timelines() string {
	var b strings.Builder
	for _, op := range slices.DeleteFunc(e.operations(), isFinishedRecord) {
		fmt.Fprintf(&b, "%s %s is %s\n", op.Kind, op.Identity,
			strings.Join(strings.Fields(fmt.Sprintln(op.State, op.Outcome, op.Reason, op.Error)), " "))
		events, err := onceadmin.NewQueries(e.Pool).Timeline(e.t.Context(), op.Key)
		e.must(err)
		for i, event := range events {
			if i == maxEvents/2 && len(events) > maxEvents {
				b.WriteString("  ...\n")
			}
			if i < maxEvents/2 || i >= len(events)-maxEvents/2 {
				fmt.Fprintf(&b, "  %s %s\n", event.At.UTC().Format("Jan _2 15:04:05"), describeEvent(event))
			}
		}
	}
	return b.String()
}

func describeEvent(event onceadmin.Event) string {
	words := fmt.Sprintln(event.Type)
	var call once.CallInfo
	var detail onceadmin.EventDetail
	if event.Type == onceadmin.EventProviderCall && json.Unmarshal(event.Detail, &call) == nil {
		words = fmt.Sprintln("request", call.Name, call.Result, call.Error)
	} else if json.Unmarshal(event.Detail, &detail) == nil {
		words = fmt.Sprintln(event.Type, detail.Outcome, detail.Reason, detail.Error)
	}
	return strings.Join(strings.Fields(words), " ")
}
