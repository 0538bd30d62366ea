//go:build slow

package once_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const modelFile = "testdata/claim.pml"

// runSpin checks every state of a model and returns the verifier's report.
func runSpin(t *testing.T, model string, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "claim.pml"), []byte(model), 0o600))
	var output []byte
	for _, cmd := range [][]string{
		{"spin", "-a", "claim.pml"}, {"cc", "-O1", "-o", "pan", "pan.c"},
		append([]string{"./pan", "-m100000"}, args...),
	} {
		run := exec.CommandContext(t.Context(), cmd[0], cmd[1:]...)
		run.Dir = dir
		var err error
		output, err = run.CombinedOutput()
		require.NoError(t, err, "%v: %s", cmd, output)
	}
	return string(output)
}

var noErrors = regexp.MustCompile(`errors: 0\b`)

func TestClaimProtocol_ModelCheck(t *testing.T) {
	t.Parallel()
	for _, tool := range []string{"spin", "cc"} {
		if _, err := exec.LookPath(tool); err != nil {
			require.Empty(t, os.Getenv("CI"), "%s is required in CI", tool)
			t.Skipf("%s is not installed", tool)
		}
	}
	raw, err := os.ReadFile(modelFile)
	require.NoError(t, err)
	model := string(raw)

	safety, liveness := []string{"-noclaim"}, []string{"-a", "-f", "-N", "finished"}
	require.Regexp(t, noErrors, runSpin(t, model, safety...), "safety")
	require.Regexp(t, noErrors, runSpin(t, model, liveness...), "liveness")

	// Removing any safeguard must produce a counterexample.
	const writeGuard = ":: state == running && fence == my_fence && !expired ->"
	for _, mutation := range []struct {
		name, from, to string
		check          []string
	}{
		{"no fence check", writeGuard, ":: state == running ->", safety},
		{"no expiry check", writeGuard, ":: state == running && fence == my_fence ->", safety},
		{
			"claim shares a live lease",
			"(state == pending || (state == running && expired)) && fence < MAXFENCE ->",
			"state != done && fence < MAXFENCE -> if :: fence > 0 -> fence-- :: else -> skip fi;",
			safety,
		},
		{"no idempotency key", ":: !charged ->", ":: true ->", safety},
		{"leases never expire", "!expired && fence < MAXFENCE -> expired = true", "false -> skip", liveness},
	} {
		require.Contains(t, model, mutation.from, mutation.name)
		mutated := strings.Replace(model, mutation.from, mutation.to, 1)
		require.NotRegexp(t, noErrors, runSpin(t, mutated, mutation.check...), mutation.name)
	}
}
