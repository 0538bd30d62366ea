package once_test

import (
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImports_LeaveStripeToItsAdapter(t *testing.T) {
	t.Parallel()
	deps, err := exec.CommandContext(t.Context(), "go", "list", "-deps", ".", "./onceadmin", "./oncemigrate").Output()
	require.NoError(t, err)
	require.Contains(t, string(deps), "github.com/jackc/pgx")
	require.NotRegexp(t, `stripe|testify`, string(deps))
}
