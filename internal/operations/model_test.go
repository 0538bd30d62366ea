//go:build slow

package operations_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const modelFile = "../../docs/model/claim.pml"

// prove has spin go through every state of a model and returns what it found.
func prove(t *testing.T, model string, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "claim.pml"), []byte(model), 0o600))
	var said []byte
	for _, cmd := range [][]string{{"spin", "-a", "claim.pml"}, {"cc", "-O1", "-o", "pan", "pan.c"}, append([]string{"./pan", "-m100000"}, args...)} {
		run := exec.CommandContext(t.Context(), cmd[0], cmd[1:]...)
		run.Dir = dir
		var err error
		said, err = run.CombinedOutput()
		require.NoError(t, err, "%v: %s", cmd, said)
	}
	return string(said)
}

var noErrors = regexp.MustCompile(`errors: 0\b`)

// The model says what the claim is meant to guarantee, and that its statement of
// SQL is what is modelled; where spin is installed (Debian's spin), it is proved,
// and where CI is set it has to be there.
func TestTheModelOfTheClaimProtocol(t *testing.T) {
	t.Parallel()
	raw, err := os.ReadFile(modelFile)
	require.NoError(t, err)
	model := string(raw)
	for _, property := range []string{"one_holder", "last_fence", "moved_once", "ltl finished"} {
		require.Contains(t, model, property)
	}
	spin, spinErr := exec.LookPath("spin")
	_, ccErr := exec.LookPath("cc")
	if spinErr != nil || ccErr != nil {
		require.Empty(t, os.Getenv("CI"), "spin and a C compiler are needed to prove the model; install them with scripts/setup.sh test-all, or apt-get install spin gcc libc6-dev")
		t.Log("spin or a C compiler is not here, so the model is not proved in this run")
		return
	}
	t.Logf("proving with %s", spin)
	require.Regexp(t, noErrors, prove(t, model, "-noclaim"), "never two holders, never a write under an old fence")
	require.Regexp(t, noErrors, prove(t, model, "-a", "-f", "-N", "finished"), "done in the end if somebody lives")

	// Without what the protocol rests on, the same check finds what goes wrong.
	for what, change := range map[string][2]string{
		"a write that does not ask for its fence": {":: state == running && fence == mine && !passed ->", ":: state == running ->"},
		"a write after its lease":                 {":: state == running && fence == mine && !passed ->", ":: state == running && fence == mine ->"},
		"a claim of what somebody holds":          {"(state == pending || (state == running && passed)) && fence < MAXFENCE ->", "state != done && fence < MAXFENCE -> if :: fence > 0 -> fence-- :: else -> skip fi;"},
		"a provider without a key":                {":: !moved -> moved = true; effects++", ":: true -> moved = true; effects++"},
	} {
		require.Contains(t, model, change[0], what)
		require.NotRegexp(t, noErrors, prove(t, strings.Replace(model, change[0], change[1], 1), "-noclaim"), what)
	}
	// A dead holder without a sweeper and without time would be waited for in vain.
	stuck := strings.Replace(model, "state == running && !passed && fence < MAXFENCE -> passed = true", "false -> skip", 1)
	require.NotEqual(t, model, stuck)
	require.NotRegexp(t, noErrors, prove(t, stuck, "-a", "-f", "-N", "finished"))
}
