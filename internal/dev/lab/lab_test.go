package lab

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
)

func TestRun_ReportsExpectedNumbers(t *testing.T) {
	t.Parallel()
	pool, url := dbtest.Open(t)

	// One row per variant, in the order of the experiment's columns.
	const varies = -1
	want := map[string][][]int64{
		"retries":     {{6, 6, 0}, {6, 1, 5}},
		"delivery":    {{2, 2, 0}, {2, 1, 1}},
		"crash":       {{2, 2, 0}, {2, 1, 1}},
		"claim":       {{rounds, varies, varies}, {rounds, 0, rounds}},
		"outbox":      {{40, 30, 10, 0}, {30, 40, 0, 10}, {35, 35, 0, 0}},
		"key":         {{4, 4, 0}, {4, 1, 3}},
		"amount":      {{2, 2, 0, 2*price + 4800}, {2, 1, 1, price}},
		"expired-key": {{2, 2, 0, 0}, {4, 1, 0, 1}},
		"fencing":     {{2, 1, 0}, {2, 0, 1}},
		"storm":       {{varies, varies, stormClients, varies}, {varies, varies, stormClients, varies}},
	}
	require.Len(t, All, len(want))

	for name, rows := range want {
		t.Run(name, func(t *testing.T) {
			r, err := Run(t.Context(), Config{DatabaseURL: url}, name)
			require.NoError(t, err)
			require.Len(t, r.Variants, len(rows))
			for i, v := range r.Variants {
				require.NotEmpty(t, v.Steps, v.Name)
				for j, column := range r.Columns {
					if rows[i][j] != varies {
						require.Equal(t, rows[i][j], v.Numbers[column], "%s: %s", v.Name, column)
					}
				}
			}

			naive, correct := r.Variants[0], r.Variants[len(rows)-1]
			switch name {
			case "claim":
				require.Positive(t, naive.Numbers["several_holders"])
				require.Greater(t, naive.Numbers["charges"], int64(rounds))
			case "outbox":
				require.Contains(t, fmt.Sprint(correct.Steps), "publishes 5 pending messages")
			case "expired-key":
				require.Contains(t, fmt.Sprint(correct.Steps), "HTTP 502")
			case "storm":
				require.Greater(t, naive.Numbers["requests_while_down"], 3*correct.Numbers["requests_while_down"])
			}
		})
	}

	tag, err := pool.Exec(t.Context(), `SELECT FROM pg_namespace WHERE nspname LIKE 'lab\_%'`)
	require.NoError(t, err)
	require.Zero(t, tag.RowsAffected(), "temporary schemas must be dropped")
}

func TestResult_FormatsTextAndJSON(t *testing.T) {
	t.Parallel()
	_, url := dbtest.Open(t)
	r, err := Run(t.Context(), Config{DatabaseURL: url}, "retries")
	require.NoError(t, err)

	var text strings.Builder
	require.NoError(t, r.Print(&text))
	require.Regexp(t, `keyed +6 +1 +5\n`, text.String())
	require.Regexp(t, `All 5 replays returned ch_\w+\.`, text.String())

	raw, err := json.Marshal(r)
	require.NoError(t, err)
	require.Contains(t, string(raw), `{"charges":6,"name":"naive","recommended":false,"replayed":[],"replays":0`)
	require.Regexp(t, `"charges":1,"name":"keyed","recommended":true,"replayed":\[("ch_\w+",?){5}\]`, string(raw))
}

func TestRun_UnknownNameListsExperiments(t *testing.T) {
	t.Parallel()
	_, err := Run(t.Context(), Config{}, "unknown")
	require.ErrorContains(t, err, "retries")
}

func TestCheckReplays_RejectsDifferentObject(t *testing.T) {
	t.Parallel()
	log := []loggedRequest{
		{Key: "a", Object: "pi_1"}, {Key: "b", Object: "pi_2"}, {Key: "a"}, {Key: "a", Object: "pi_1", Replayed: true},
	}
	require.NoError(t, checkReplays(log))
	require.Error(t, checkReplays(append(log, loggedRequest{Key: "a", Object: "pi_2", Replayed: true})))
}

func TestRunBench_MeasuresEachStore(t *testing.T) {
	t.Parallel()
	_, url := dbtest.Open(t)
	b, err := RunBench(t.Context(), Config{DatabaseURL: url}, BenchParams{Keys: 600, MemoryRuns: 2, DatabaseRuns: 1})
	require.NoError(t, err)
	require.Len(t, b.Rows, 3)

	var text strings.Builder
	require.NoError(t, b.Print(&text))
	for _, row := range b.Rows {
		require.Positive(t, row.Ratio, row.Store)
		require.Contains(t, text.String(), fmt.Sprintf("%.2f×", row.Ratio))
	}
}
