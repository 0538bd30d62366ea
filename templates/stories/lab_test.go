package stories

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/templates/lab"
)

func TestCrashStatus_NamesFaultsAfterTheirButtons(t *testing.T) {
	t.Parallel()
	var page strings.Builder
	require.NoError(t, lab.CrashStatus(recoveringStatus()).Render(t.Context(), &page))
	require.Contains(t, page.String(), "Freeze after the charge is claimed")
	require.Contains(t, page.String(), "Kill after the card is charged")
}
