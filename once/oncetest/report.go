package oncetest

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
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
	if other, ok := causesWithSync[cause]; ok && e.usesSync() {
		cause = other
	}
	if e.trial.backup != "" && e.deliveredEvents() > 0 && e.routes == "" && !e.trial.reversedEvents {
		cause += " " + causeLostEvent
	}
	if e.trial.backup != "" && e.hasStuck(reasonEventsExpired) {
		cause = causeLongStory
	}
	e.t.Logf("oncetest: the scenario %q failed.\nUsual cause: %s\n%s", e.trial.name, cause, e.describe())
}

// advice says what to do about the fields of the state that differ from those of the subtest without faults.
func (e *Env) advice(fields []string) string {
	var lines []string
	if !e.trial.reversedEvents && !e.trial.reversedOperations {
		lines = append(lines, "Change your tables only in OnCommit or OnFailure, because an error may not be final.")
	}
	for _, field := range fields {
		if rest, ok := strings.CutPrefix(field, resultPrefix); ok {
			kind, _ := strconv.QuotedPrefix(rest)
			lines = append(lines, "If the kind's results may rightly differ, add "+kind+" to Env.IgnoreKinds.")
		} else if table, ok := strings.CutPrefix(field, rowCountPrefix); ok {
			name := strings.Trim(table[strings.LastIndex(table, ".")+1:], `"`) // IgnoreTables takes no schema
			lines = append(lines,
				fmt.Sprintf("If the table is only a history or a log, add %q to Env.IgnoreTables.", name))
		}
	}
	lines = append(lines, `Env.IgnoreTables also takes "table.column". Never ignore money or credits.`)
	return strings.Join(slices.Compact(lines), "\n")
}

// explainNewKeys suggests adding a kind to IgnoreKinds if the kind has had an effect under a new idempotency key after
// a restore. newKeysAfterRestore explains why that can happen to a correct service.
func (e *Env) explainNewKeys() {
	e.t.Helper()
	for _, kind := range slices.Compact(slices.Sorted(maps.Values(e.newKeysAfterRestore()))) {
		if !slices.Contains(e.IgnoreKinds, kind) {
			e.t.Logf("oncetest: an effect has a new key after the restore. If it is a notice from a Sync handler, "+
				"and is harmless to repeat, add %q to Env.IgnoreKinds.", kind)
		}
	}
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
	// Sort by UpdatedAt, so that the report shows which operation wrote last. CreatedAt would not show that: an
	// operation that comes from a Stripe event takes it from Stripe's time, in whole seconds.
	ops := e.operations()
	slices.SortStableFunc(ops, func(a, b once.Operation) int { return a.UpdatedAt.Compare(b.UpdatedAt) })
	for _, op := range ops {
		fmt.Fprintf(&b, "%s is %s\n", describeOperation(op),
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

func describeOperation(op once.Operation) string {
	switch r := recordOf(op); {
	case r.Request != "":
		return fmt.Sprintf("the requested sync of %s (route %q)", r.Subject, r.Route)
	case r.Subject != "":
		return fmt.Sprintf("the sync of %s for the event %s about %s (route %q)", r.Subject, r.Event, r.Object, r.Route)
	case r.Event != "":
		return fmt.Sprintf("the event %s about %s (route %q)", r.Event, r.Object, r.Route)
	}
	return fmt.Sprintf("%s %s", op.Kind, op.Identity)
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
