package oncestripe

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"once/internal/optest"
)

// TestStories_ChargeAtMostOnce generates stories about one payment, and plays each as a guest and as a customer. To run
// any number:
//
//	go test ./oncestripe -run TestStories_ChargeAtMostOnce -timeout 1h -rapid.checks=2000
//
// With -v, it prints how many stories reached each case.
func TestStories_ChargeAtMostOnce(t *testing.T) {
	tellStories(t, func(t *rapid.T, f optest.Fixture) map[string]bool {
		s := drawStory(t)
		guest, customer := play(t, f, s, false), play(t, f, s, true)
		if s.comparable() {
			guest.reached["compared with a customer's"] = true
			require.Equal(t, guest.ending, customer.ending, "a guest's ending, and then a customer's")
		}
		return guest.reached
	})
}

// tellStories calls tell for each story. It returns the cases that the story has reached.
func tellStories(t *testing.T, tell func(*rapid.T, optest.Fixture) map[string]bool) {
	if checks := flag.Lookup("rapid.checks"); checks.Value.String() == checks.DefValue {
		require.NoError(t, checks.Value.Set(fmt.Sprint(defaultStories)))
	}
	f, reached := optest.New(t), map[string]int{}
	f.Exec(backupTables)
	rapid.Check(t, func(t *rapid.T) {
		if reached["all"]%20 == 19 {
			f.Exec(`VACUUM clock, operations, operation_events, backup_operations, once_stripe_scans`)
		}
		for name := range tell(t, f) {
			reached[name]++
		}
	})
	for _, name := range slices.Sorted(maps.Keys(reached)) {
		t.Logf("%5d %s", reached[name], name)
	}
}

var defaultStories = 20

// story is what happens to one payment.
type story struct {
	Manual       bool
	Metadata     map[string]string
	CreateParams Params
	Steps        []storyStep
}

// storyStep is one event. Each action uses only some of the fields.
type storyStep struct {
	Action   string
	Card     string
	Wait     time.Duration
	Target   int // counts operations back from the latest
	Metadata map[string]string
	Params   Params
	Trouble  trouble
	OnError  string // what the handler does with an error that is not final: "ignore", "fall back" or else return it
}

// trouble is what goes wrong in one run.
type trouble struct {
	Fault, Endpoint string
	CrashAt         string // the end of a hook's point
	OverlapAt       int    // when another operation runs: 1 is before the first request, 2 after it, and so on
	OverlapCard     string // if set, that is a new attempt with this card, and otherwise the previous operation
	Unsettled       bool   // the story goes on before the operation has recovered
}

const (
	goodCard     = "pm_card_visa"
	declinedCard = "pm_card_visa_chargeDeclined"
	secureCard   = "pm_card_threeDSecure2Required"

	week = 7 * 24 * time.Hour
)

// comparable reports whether the story must end in the same way for a guest and a customer. They send different
// requests, so a run that is cut short leaves different things done, which matters if the story goes on at once.
func (s story) comparable() bool {
	return !slices.ContainsFunc(s.Steps, func(step storyStep) bool {
		return step.Trouble.Unsettled || step.Trouble.OverlapAt > 0
	})
}

// choose draws one of the values with equal probability. A failing story shrinks toward the first.
func choose[T any](t *rapid.T, values ...T) T {
	fraction := 0
	for range 8 { // rapid's own integers favor small values
		if fraction *= 2; rapid.Bool().Draw(t, "bit") {
			fraction++
		}
	}
	return values[fraction*len(values)>>8]
}

func drawStory(t *rapid.T) story {
	s := story{Manual: choose(t, false, false, true), Metadata: drawMetadata(t), CreateParams: drawParams(t)}
	phase := func(steps ...storyStep) {
		s.Steps = slices.Concat(s.Steps, steps, rapid.SliceOfN(rapid.Custom(drawStep), 2, 7).Draw(t, "steps"))
	}
	phase(storyStep{Action: "try", Card: choose(t, goodCard, secureCard, declinedCard, secureCard)})
	if choose(t, false, true) {
		at := rapid.IntRange(0, len(s.Steps)).Draw(t, "backup")
		s.Steps = slices.Insert(s.Steps, at, storyStep{Action: "back up"})
		phase(storyStep{Action: "restore"})
	}
	return s
}

func drawStep(t *rapid.T) storyStep {
	step := storyStep{Action: choose(t,
		"try", "try", "try", "try", "schedule", "schedule", "wait", "wait", "wait", "work", "work", "approve", "reject",
		"abandon", "abandon", "abandon", "retry", "capture", "refund", "refund twice", "resend")}
	switch step.Action {
	case "try", "schedule":
		step.Card = choose(t, goodCard, goodCard, secureCard, secureCard, declinedCard)
		step.Params, step.Trouble = drawParams(t), drawTrouble(t)
	case "capture", "refund":
		step.Metadata, step.Params, step.Trouble = drawMetadata(t), drawParams(t), drawTrouble(t)
	case "wait":
		step.Wait = choose(t, time.Minute, 25*time.Hour, 25*time.Hour, 20*time.Minute, 19*time.Hour, 21*time.Hour,
			week+time.Hour)
	case "abandon", "retry":
		step.Target = choose(t, 0, 0, 1, 2)
	}
	step.OnError = choose(t, "return", "ignore", "fall back")
	return step
}

// drawMetadata usually returns metadata that is allowed.
func drawMetadata(t *rapid.T) map[string]string {
	if choose(t, true, true, true, true, false) {
		return map[string]string{"note": "gift"}
	}
	name := choose(t, "installation", "installation", "payment_id", "generation", "operation", "capture_operation",
		"refund_sent_0", "x][installation", "")
	return map[string]string{name: choose(t, "48213", "", "0")}
}

// drawParams usually returns none.
func drawParams(t *rapid.T) Params {
	if choose(t, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 0) > 0 {
		return nil
	}
	return Params{choose(t, "metadata[installation]", "metadata[payment_id]", "metadata", "amount", "confirm"): "1"}
}

func drawTrouble(t *rapid.T) (tr trouble) {
	switch choose(t, "none", "none", "none", "none", "fault", "fault", "crash", "crash", "overlap", "overlap") {
	case "none":
		return tr
	case "fault":
		tr.Fault = choose(t, "drop_after", "drop_before", "rate_limit", "permission_denied",
			"error_500_without_effect", "error_500_with_effect", "error_500_with_late_effect")
		tr.Endpoint = choose(t, "POST /v1/payment_intents", "POST /v1/payment_intents/{id}/confirm", "", createRefund,
			"POST /v1/payment_intents/{id}/confirm", "POST /v1/payment_intents/{id}/cancel")
	case "crash":
		tr.CrashAt = choose(t, ".create.after", ".checkpoint.after", ".confirm.after", ".cancel.after", ".claim.after",
			".refund.after", ".complete.before")
	case "overlap":
		tr.OverlapAt = choose(t, 2, 1, 3, 4, 5, 6)
		tr.OverlapCard = choose(t, "", "", goodCard, declinedCard, secureCard)
	}
	tr.Unsettled = choose(t, false, true)
	return tr
}
