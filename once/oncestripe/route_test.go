package oncestripe

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
)

// A delivered event's operation is dated from the cursor, which is up to 30 minutes behind.
func TestRouteTo_AStepNeedsALookupOrKeysThatLastAnHour(t *testing.T) {
	s := newSeller(t)
	notFound := func(context.Context, *once.CallInfo) (string, bool, error) { return "", false, nil }
	steps := map[string]once.Step[string]{
		"cs_short":  {KeyLifetime: 30 * time.Minute},
		"cs_lookup": {KeyLifetime: 30 * time.Minute, Lookup: notFound},
		"cs_hour":   {KeyLifetime: time.Hour},
	}
	ship := once.NewKind[session, string]("ship", func(o session) once.ID { return once.ID{"session": o.ID} })
	s.startWith(RouteTo(ship, s.since, func(o session) (session, bool, error) { return o, true, nil }, completed))
	var sent []string
	ship.Handle(s.Client, func(ctx context.Context, op *once.Op, o session) (string, error) {
		step := steps[o.ID]
		step.Name = "send"
		step.Send = func(context.Context, *once.CallInfo) (string, error) {
			sent = append(sent, o.ID)
			return "", nil
		}
		return once.Call(ctx, op, step)
	})

	s.Advance(time.Hour)
	s.fetch()
	s.Advance(fetchInterval)
	for id := range steps {
		s.pay(completed, id)
	}
	s.deliver()
	s.Drain()
	require.ElementsMatch(t, []string{"cs_lookup", "cs_hour"}, sent)
	s.requireAlerts(once.ReasonKeyExpired)
}
