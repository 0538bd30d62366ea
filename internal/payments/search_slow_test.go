//go:build slow

package payments_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
)

// A search that times out resumes from the time range that failed.
func TestASearchThatTakesLongComesToItsEnd(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	_, key := w.place("pm_card_visa")
	w.fault("html_502", createIntent, 1)
	w.charge(key)
	for range 4 {
		w.pass(time.Hour)
		for range 4 {
			_, other := w.place("pm_card_visa")
			w.charge(other)
		}
	}
	w.pass(17 * time.Hour)
	first, cutAt, cutOff := "", "", 0
	b := &between{}
	b.at = func(number int, r *http.Request) bool {
		from := r.URL.Query().Get("created[gte]")
		switch {
		case r.URL.Query().Has("starting_after"):
			<-r.Context().Done() // the second page never comes in time
			return true
		case number == 1:
			first = from
		case cutOff == 0 && from != first: // a part of it has been read
			cutAt, cutOff = from, number
			return true
		}
		return false
	}
	w.through(b, 2*time.Second, 5)
	op := w.chargeUntilDone(key)
	require.NotEmpty(t, cutAt)
	require.Equal(t, cutAt, b.listed[cutOff], "it goes on with what had failed")
	require.Equal(t, operations.Stuck, op.State)
	require.False(t, op.OutcomeUnknown)
	require.Contains(t, *op.Error, "lists none")

	before := len(b.listed)
	w.sendRound(key)
	w.chargeUntilDone(key)
	require.Equal(t, first, b.listed[before], "whoever looks again sees it all")
}
