package torture

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testenv"
	"shop/internal/dev/testutil/simtest"
)

func TestRun_RefusesNonEmptyDirectory(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "thesis.txt")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	_, err := Run(t.Context(), Config{Dir: filepath.Dir(file)})
	require.ErrorContains(t, err, "is not empty")
	require.FileExists(t, file)
}

func TestReport_Conclude(t *testing.T) {
	t.Parallel()
	one, many, slow := Orders{Placed: 1, Paid: 1}, Orders{Placed: 60, Paid: 60}, Recovery{Count: 9, P99: 60, Max: 60}
	timed := Config{Duration: 2 * time.Minute, Orders: 100_000, Kills: 10_000}
	strict := Config{IsolatedKills: 1, Lease: MinLease, Strict: true}
	allFaults := map[string]int{}
	for _, name := range timed.faultNames() {
		allFaults[name] = 1
	}
	noFreeze := maps.Clone(allFaults)
	delete(noFreeze, faultFreeze)

	for _, test := range []struct {
		name   string
		config Config
		report Report
		passed bool
	}{
		{"nothing paid", Config{}, Report{}, false},
		{"too few orders", Config{Orders: 2}, Report{Orders: one}, false},
		{"too few kills", Config{Kills: 1}, Report{Orders: one}, false},
		{"timed run", timed, Report{Orders: many, Kills: 20}, true},
		{"timed run with too few orders", timed, Report{Orders: one, Kills: 20}, false},
		{"timed run with too few kills", timed, Report{Orders: many, Kills: 19}, false},
		{"no dashboard action", Config{}, Report{Orders: one, Kills: 100}, false},
		{"long run", Config{}, Report{Orders: one, Kills: 1000, Actions: 1, Faults: allFaults}, true},
		{"long run missing a fault", Config{}, Report{Orders: one, Kills: 1000, Actions: 1, Faults: noFreeze}, false},
		{"slow isolated kill", Config{IsolatedKills: 1}, Report{Orders: one, IsolatedKillRecovery: slow}, true},
		{"strict with a slow isolated kill", strict, Report{Orders: one, IsolatedKillRecovery: slow}, false},
		{"strict with slow compound faults", strict,
			Report{Orders: one, Recovery: slow, IsolatedKillRecovery: Recovery{Count: 1, Max: 6}}, true},
	} {
		test.report.conclude(test.config)
		require.Equal(t, test.passed, test.report.Passed, "%s: %v", test.name, test.report.Problems)
	}
}

func TestFaultKinds_CoverTheSimulators(t *testing.T) {
	t.Parallel()
	var stripe struct{ Kinds map[string]string }
	require.NoError(t, call(t.Context(), simtest.Stripe(t), get("/_sim/faults"), &stripe))
	delete(stripe.Kinds, "invalid_request") // these two need an operator by design
	delete(stripe.Kinds, "permission_denied")
	require.ElementsMatch(t, slices.Collect(maps.Keys(stripe.Kinds)), stripeFaultKinds)

	// The mail simulator lists its kinds only when it rejects an unknown one.
	inbox, _ := simtest.Inbox(t)
	err := call(t.Context(), inbox, postJSON("/api/faults", object{"kind": "", "count": 1}), nil)
	require.ErrorContains(t, err, rejectRecipient)
	used := slices.Concat(Config{}.mailFaultKinds(), Config{Resend: true}.mailFaultKinds(), []string{rejectRecipient})
	used = append(used, "mailbox_full", "mailbox_tempfail") // by design, these fail or hold back the recipient's email
	for _, quoted := range regexp.MustCompile(`\\"([a-z_]+)\\"`).FindAllStringSubmatch(err.Error(), -1) {
		require.Contains(t, used, quoted[1])
	}
}

func TestDatabaseClock_ConvertsToLocalTime(t *testing.T) {
	t.Parallel()
	at := func(seconds int64) time.Time { return time.Unix(seconds, 0) }
	clock := databaseClock{jumps: []clockJump{{at(100), 5 * time.Second}, {at(110), 9 * time.Second}}}
	for database, local := range map[int64]int64{99: 99, 105: 100, 114: 109, 119: 110} {
		require.Equal(t, at(local), clock.local(at(database)))
	}
}

func TestWorkload_ReportsStall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := &run{env: &testenv.Env{}}
		r.waitForStall(t.Context())
		require.Equal(t, 1, r.history.problems.len())
	})
}

func TestProgress_RedrawsOnlyOnTerminals(t *testing.T) {
	t.Parallel()
	for terminal, want := range map[bool]string{
		true:  `^(\r\x1b\[K\x1b\[\?7l\[#{8} {16}\] 100/300 orders  0/15 kills  starting\x1b\[\?7h)+\r\x1b\[K$`,
		false: `^([\d:]{8} 100/300 orders  0/15 kills  starting\n){2}$`,
	} {
		synctest.Test(t, func(t *testing.T) {
			var out strings.Builder
			r := newRun(Config{Orders: 300, Kills: 15, Terminal: terminal, Out: &out})
			r.env = &testenv.Env{}
			r.history.confirmed.Store(100)
			ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
			defer cancel()
			r.showProgress(ctx)
			require.Regexp(t, want, out.String())
		})
	}
}
