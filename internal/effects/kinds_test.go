package effects

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// This test is not parallel, because it changes kinds.
func TestNewRoutes_RefusesAKindThatIsDeclaredTwice(t *testing.T) {
	declared := kinds
	t.Cleanup(func() { kinds = declared })
	kinds = append([]Kind{{Name: "refund"}}, kinds...)

	_, err := NewRoutes()
	require.ErrorContains(t, err, `the kind "refund" is declared twice`)
}
