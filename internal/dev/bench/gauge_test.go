//go:build slow

package bench

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/binarytest"
)

// binary is the shop, built once for this run.
var binary string

func TestMain(m *testing.M) {
	os.Exit(binarytest.With(func(path string) int {
		binary = path
		return m.Run()
	}))
}

// Two real shops are filled and visited; every page of the list answers, and
// what is kept of the databases is found again.
func TestTwoShopsAreMeasured(t *testing.T) {
	t.Parallel()
	c := Config{Executable: binary, Dir: t.TempDir(), Few: 150, Many: 600, Rounds: 1, Out: t.Output()}
	report, err := Run(t.Context(), c)
	require.NoError(t, err)
	require.Len(t, report.Rows, len(pages()))
	require.GreaterOrEqual(t, report.Records.Operations, int64(600))
	require.EqualValues(t, 6000, report.Records.Events)
	require.EqualValues(t, 200, report.Records.Orders)
	byName := map[string]Row{}
	for _, row := range report.Rows {
		require.Positive(t, row.Few.P50, row.Page)
		require.GreaterOrEqual(t, row.Many.P95, row.Many.P50, row.Page)
		require.Positive(t, row.Bytes, row.Page)
		byName[row.Page] = row
	}
	list := byName["/admin/operations"]
	require.GreaterOrEqual(t, list.Many.Rows, 50)
	require.Greater(t, list.Whole, list.Bytes+1000, "style and scripts are weighed too")
	require.Greater(t, byName["/admin?range=7d"].Whole, byName["/admin/api/overview?range=7d"].Whole)

	var said bytes.Buffer
	c.Out, c.Only = &said, "/admin/leases"
	_, err = Run(t.Context(), c)
	require.NoError(t, err)
	require.Contains(t, said.String(), "600 operations are there from a run before.")
}
