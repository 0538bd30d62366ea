//go:build slow

package supervisor

import (
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/localpg"
)

// On a busy disk, the shutdown checkpoint can outlast the timeout.
func TestPostgres_ForcedStopIsNotAnError(t *testing.T) {
	t.Parallel()
	config := localpg.Config{DataDir: filepath.Join(t.TempDir(), "postgres"), ExitWithParent: true}
	t.Cleanup(func() { require.NoError(t, localpg.Remove(config.DataDir)) })

	p, err := StartPostgres(t.Context(), config, t.Output())
	require.NoError(t, err)
	require.NoError(t, p.Shutdown(t.Context(), syscall.SIGSTOP))
	require.NoError(t, p.Stop(time.Nanosecond))

	p, err = StartPostgres(t.Context(), config, t.Output())
	require.NoError(t, err)
	require.NoError(t, p.Stop(time.Minute))
}
