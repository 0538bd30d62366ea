package devweb

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"once"
	"once/onceadmin"
	"shop/internal/platform/opstore"
	views "shop/templates/lab"
	"shop/templates/ui"
)

// A long timeline is shortened to its first and last steps.
const headSteps, tailSteps = 8, 16

func detail[T any](e onceadmin.Event) (d T) {
	_ = json.Unmarshal(e.Detail, &d) // a missing detail is the zero value
	return d
}

// steps converts an operation's events to a timeline.
func steps(events []onceadmin.Event) []views.Step {
	var all []views.Step
	expired := false
	for _, e := range events {
		switch {
		case e.Type == onceadmin.EventLeaseExpired:
			expired = true
		case e.Type == onceadmin.EventClaimed && expired: // a takeover by way of the sweeper
			e.Type, expired = onceadmin.EventTakenOver, false
		}
		kind, text := describe(e)
		all = append(all, views.Step{At: e.At.Sub(events[0].At), Actor: actor(e), Kind: kind, Text: text})
	}

	if omitted := len(all) - headSteps - tailSteps; omitted > 1 {
		gap := views.Step{At: all[headSteps].At, Text: fmt.Sprintf("%d steps omitted", omitted)}
		return slices.Replace(all, headSteps, headSteps+omitted, gap)
	}
	return all
}

func describe(e onceadmin.Event) (kind, text string) {
	switch e.Type {
	case onceadmin.EventClaimed:
		return "", fmt.Sprintf("claims the operation with fencing token %d", e.Fence)
	case onceadmin.EventTakenOver:
		return "good", fmt.Sprintf("takes over with fencing token %d", e.Fence)
	case onceadmin.EventLeaseExpired:
		return "bad", "detects the expired lease"
	case onceadmin.EventSwept:
		return "", "requeues the operation"
	case onceadmin.EventFencedOff:
		return "bad", fmt.Sprintf("resumes; its write with fencing token %d is rejected", e.Fence)
	case onceadmin.EventReplayed:
		return "good", "replays the stored result"
	case onceadmin.EventWaiting:
		return "", "schedules a retry: " + ui.Humanize(string(detail[onceadmin.EventDetail](e).Reason))
	case onceadmin.EventCompleted:
		return "good", "completes the operation"
	case onceadmin.EventProviderCall:
		call := detail[once.CallInfo](e)
		if call.Error != "" {
			kind = "bad"
		}
		return kind, "calls " + call.Name + ": " + callOutcome(call)
	}
	return "", strings.ReplaceAll(e.Type, "_", " ")
}

func callOutcome(c once.CallInfo) string {
	switch {
	case c.Error != "":
		return "error"
	case c.Replayed:
		return "replayed response"
	}
	return cmp.Or(c.Result, strconv.Itoa(c.Status))
}

// actor shortens a lease owner such as "worker/host/4711" to "worker 4711".
func actor(e onceadmin.Event) string {
	if e.Owner == "" || e.Source == opstore.SourceSweeper {
		return string(e.Source)
	}
	parts := strings.Split(e.Owner, "/")
	return parts[0] + " " + parts[len(parts)-1]
}
