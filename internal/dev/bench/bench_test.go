//go:build slow

package bench

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testutil/binarytest"
)

var binary string

func TestMain(m *testing.M) {
	os.Exit(binarytest.With(func(path string) int {
		binary = path
		return m.Run()
	}))
}

func TestRun_MeasuresEveryPageAndKeepsDatabases(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	c := Config{Executable: binary, Dir: t.TempDir(), Small: 150, Large: 600, Rounds: 1, Out: &out}
	for _, size := range []string{"150", "600"} {
		t.Cleanup(func() { require.NoError(t, localpg.Remove(filepath.Join(c.Dir, size, "postgres"))) })
	}

	report, err := Run(t.Context(), c)
	require.NoError(t, err)
	require.Len(t, report.Pages, len(pages()))
	require.EqualValues(t, 200, report.Records.Orders)
	for _, p := range report.Pages {
		require.Positive(t, min(p.Small.P50, p.Large.P50), p.Page)
		require.Positive(t, p.Bytes, p.Page)
	}
	list := report.Pages[slices.Index(pages(), "/admin/operations")]
	require.GreaterOrEqual(t, list.Large.Rows, 50)
	require.Greater(t, list.TotalBytes, list.Bytes+1000, "the total must include assets")

	s := &shop{operations: c.Small}
	require.NoError(t, errors.Join(s.start(t.Context(), c), s.close()))
	require.Contains(t, out.String(), "Reusing the database with 150 operations.")
}
