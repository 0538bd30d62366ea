package torture

import (
	"maps"
	"net/http"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
)

// A misbehaviour that a simulator learns is one that the torture uses.
func TestTheTortureUsesEveryFaultOfTheSimulators(t *testing.T) {
	t.Parallel()
	var stripe struct {
		Kinds map[string]string `json:"kinds"`
	}
	require.NoError(t, call(t.Context(), http.MethodGet, simtest.Stripe(t)+"/_sim/faults", nil, &stripe))
	require.ElementsMatch(t, slices.Collect(maps.Keys(stripe.Kinds)), stripeFaults)

	// The inbox names its own when it is asked for one that it does not know.
	inbox, _ := simtest.Inbox(t)
	err := post(t.Context(), inbox+"/api/faults", map[string]any{"kind": "", "count": 1})
	require.ErrorContains(t, err, "expected one of [")
	var known []string
	for _, quoted := range regexp.MustCompile(`\\"([a-z_]+)\\"`).FindAllStringSubmatch(err.Error(), -1) {
		known = append(known, quoted[1])
	}
	require.ElementsMatch(t, known, slices.Concat(anyMailFaults, smtpFaults, resendFaults, []string{refusal}))
}
