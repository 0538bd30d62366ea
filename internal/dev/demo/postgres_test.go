package demo

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/localpg"
)

// On a busy disk the last checkpoint takes longer than anybody waits after Ctrl-C.
func TestADatabaseThatStopsSlowlyIsNoFailure(t *testing.T) {
	t.Parallel()
	data := filepath.Join(t.TempDir(), "postgres")
	t.Cleanup(func() { require.NoError(t, localpg.Remove(data)) })
	var out strings.Builder
	for _, limit := range []time.Duration{time.Nanosecond, time.Minute} {
		ctx, cancel := context.WithCancel(t.Context())
		p, err := startPostgres(ctx, localpg.Config{DataDir: data, Tether: true}, &out)
		require.NoError(t, err, "it starts again after it was ended at once")
		if limit < time.Second {
			pause(t, p.current().Dir()) // or it may be done before anybody looks
		}
		cancel()
		require.NoError(t, p.stop(limit))
		<-p.current().Done()
	}
	require.Equal(t, 1, strings.Count(out.String(), "slow to stop"))
}

// pause stops a server in its tracks, as SIGSTOP does.
func pause(t *testing.T, dir string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "cluster", "postmaster.pid"))
	require.NoError(t, err)
	first, _, _ := strings.Cut(string(text), "\n")
	pid, err := strconv.Atoi(first)
	require.NoError(t, err)
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
}
