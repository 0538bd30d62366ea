//go:build slow

package torture

import (
	"os"
	"testing"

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
