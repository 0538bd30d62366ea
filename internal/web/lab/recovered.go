package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"shop/internal/operations"
	views "shop/templates/lab"
	"shop/templates/ui"
)

// shownOperations is how many operations are shown that were struck or taken up
// again: the latter of the newest so many that were claimed more than once.
const shownOperations, lookedAt = 4, 40

// recovered lists what was struck, whoever went on with it, and then the newest
// operations whose holder was lost or failed. Others are claimed more than once too,
// when a shopper has to go to the bank.
func (l *lab) recovered(ctx context.Context, struck []operations.Operation) (shown []views.CrashOperation, err error) {
	again, err := l.Ops.Queries().List(ctx, operations.Filter{MinClaims: 2, Limit: lookedAt})
	if err != nil {
		return nil, err
	}
	seen := map[operations.Key]bool{}
	for i, op := range slices.Concat(struck, again) {
		if seen[op.Key] {
			continue
		}
		seen[op.Key] = true
		events, err := l.Ops.Queries().Timeline(ctx, op.Key)
		if err != nil {
			return nil, err
		}
		if i >= len(struck) && !slices.ContainsFunc(events, interrupted) {
			continue
		}
		shown = append(shown, views.CrashOperation{Title: title(op), State: string(op.State), Steps: steps(events)})
		if len(shown) == shownOperations {
			break
		}
	}
	return shown, nil
}

func title(op operations.Operation) string {
	return fmt.Sprintf("%s of %s %s", ui.Label(op.Kind), op.SubjectType, op.SubjectID)
}

// interrupted says whether a holder was lost, or put the operation off because of a
// problem.
func interrupted(e operations.Event) bool {
	return e.Type == "taken_over" || e.Type == "lease_expired" || e.Type == "fenced_off" || (e.Type == "waiting" && putOff(e).Error != "")
}

func putOff(e operations.Event) (w operations.EventDetail) {
	_ = json.Unmarshal(e.Detail, &w) // without them it is a wait like any other
	return w
}

// A long story keeps its beginning and its end.
const firstSteps, lastSteps = 8, 16

func steps(events []operations.Event) []views.Step {
	var all []views.Step
	var began time.Time
	newest, lost := int64(0), false
	for _, e := range events {
		newest = max(newest, e.Fence)
		switch {
		case e.Type == "lease_expired":
			lost = true
		case e.Type == "claimed" && lost: // the sweeper was there before the next holder
			e.Type, lost = "taken_over", false
		}
		if began.IsZero() {
			if e.Type == "planned" {
				continue
			}
			began = e.At
		}
		all = append(all, step(e, newest, e.At.Sub(began)))
	}
	left := len(all) - firstSteps - lastSteps
	if left <= 1 {
		return all
	}
	cut := views.Step{At: all[firstSteps].At, Text: fmt.Sprintf("%d steps are left out here", left)}
	return slices.Concat(all[:firstSteps], []views.Step{cut}, all[len(all)-lastSteps:])
}

// step says what an event means to somebody who watches a recovery.
func step(e operations.Event, newest int64, at time.Duration) views.Step {
	s := views.Step{At: at, Lane: lane(e), Text: strings.ReplaceAll(e.Type, "_", " ")}
	switch e.Type {
	case "claimed":
		s.Text = fmt.Sprintf("claims it, fence %d", e.Fence)
	case "taken_over":
		s.Kind, s.Text = "good", fmt.Sprintf("takes it over, fence %d", e.Fence)
	case "lease_expired":
		s.Kind, s.Text = "bad", "finds that the lease has passed and nobody has it"
	case "swept":
		s.Text = "sends it round again"
	case "fenced_off":
		s.Kind, s.Text = "bad", "wakes up and is refused: its lease has passed"
		if newest > e.Fence {
			s.Text = fmt.Sprintf("wakes up and is refused: fence %d is old", e.Fence)
		}
	case "replayed":
		s.Kind, s.Text = "good", "comes again, and gets the stored answer"
	case "waiting":
		s.Text = "puts it off: " + ui.Humanize(string(putOff(e).Reason))
	case "completed":
		s.Kind, s.Text = "good", "completes it, once"
	case "provider_call":
		var call operations.Call
		if json.Unmarshal(e.Detail, &call) == nil {
			s.Text = "calls " + call.Name + ": " + outcome(call)
		}
	}
	return s
}

func outcome(c operations.Call) string {
	switch {
	case c.Error != "":
		return "no usable answer"
	case c.Replayed:
		return "the stored answer again"
	case c.Result != "":
		return c.Result
	}
	return fmt.Sprint(c.Status)
}

// lane is the holder without the name of the machine: "worker 4711".
func lane(e operations.Event) string {
	if e.Owner == "" || e.Source == operations.SourceSweeper {
		return string(e.Source)
	}
	parts := strings.Split(e.Owner, "/")
	return parts[0] + " " + parts[len(parts)-1]
}
