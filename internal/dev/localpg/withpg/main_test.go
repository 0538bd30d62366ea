package main

import (
	"os"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRun_PassesURLAndExitCode(t *testing.T) {
	require.Equal(t, 7, run([]string{"sh", "-c", `[ "$TEST_DATABASE_URL" = url ] && exit 7`}, "url", nil))
	require.Equal(t, exitSetupFailed, run([]string{"no-such-command"}, "url", nil))
}

func TestRun_ForwardsSignals(t *testing.T) {
	signals := make(chan os.Signal, 1)
	signals <- syscall.SIGTERM
	require.Equal(t, 128+int(syscall.SIGTERM), run([]string{"sleep", "600"}, "url", signals))
}
