package fault_test

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/fault"
)

// docs/order-cycle.md lists every point, so that nobody has to look for them here.
func TestTheOrdersCycleListsEveryPoint(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/order-cycle.md")
	require.NoError(t, err)
	seen := map[string]bool{}
	for _, p := range fault.Places {
		require.False(t, seen[p.Point], "%s is listed twice", p.Point)
		seen[p.Point] = true
		require.Contains(t, string(page), "| `"+p.Point+"` | "+p.Where+" | "+p.Cut+" |")
	}
}
