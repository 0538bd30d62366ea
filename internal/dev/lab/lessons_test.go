package lab

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/binarytest"
	"shop/internal/dev/testutil/dbtest"
)

var binary string

func TestMain(m *testing.M) {
	os.Exit(binarytest.With(func(path string) int {
		binary = path
		return m.Run()
	}))
}

func run(t *testing.T, name string) Result {
	t.Helper()
	r, err := Run(t.Context(), Place{Executable: binary, DatabaseURL: dbtest.New(t).Config().ConnString()}, name)
	require.NoError(t, err)
	require.NotEmpty(t, r.Seen)
	require.NotEmpty(t, r.Why)
	for _, v := range r.Variants {
		require.NotEmpty(t, v.Steps, "%s has a timeline", v.Name)
	}
	var table bytes.Buffer
	require.NoError(t, r.Print(&table))
	require.Contains(t, table.String(), r.Seen)
	return r
}

// told counts the steps of a timeline that say something.
func told(v Variant, text string) (n int) {
	for _, s := range v.Steps {
		if strings.Contains(s.Text, text) {
			n++
		}
	}
	return n
}

// Each experiment shows what it is there to show: the numbers, not the words.
func TestEveryExperimentShowsItsPoint(t *testing.T) {
	t.Parallel()
	n := func(v Variant, column string) int64 { return v.Numbers[column] }
	for name, check := range map[string]func(t *testing.T, v []Variant){
		"retries": func(t *testing.T, v []Variant) {
			require.EqualValues(t, 6, n(v[0], "charges"))
			require.EqualValues(t, 1, n(v[1], "charges"))
			require.EqualValues(t, 5, n(v[1], "replays"))
			require.Len(t, v[1].Replayed, 5)
			require.Regexp(t, `^ch_\w+$`, v[1].Replayed[0])
			require.Len(t, slices.Compact(v[1].Replayed), 1, "it is the same charge each time")
		},
		"delivery": func(t *testing.T, v []Variant) {
			require.EqualValues(t, 2, n(v[0], "charges"))
			require.EqualValues(t, 2, n(v[1], "deliveries"))
			require.EqualValues(t, 1, n(v[1], "charges"))
		},
		"crash": func(t *testing.T, v []Variant) {
			require.EqualValues(t, 2, n(v[0], "charges"))
			require.EqualValues(t, 1, n(v[1], "charges"))
			require.EqualValues(t, 1, n(v[1], "replays"))
		},
		"claim": func(t *testing.T, v []Variant) {
			require.Positive(t, n(v[0], "several_holders"))
			require.Greater(t, n(v[0], "charges"), n(v[0], "rounds"))
			require.Zero(t, n(v[1], "several_holders"))
			require.Equal(t, n(v[1], "rounds"), n(v[1], "charges"))
		},
		"outbox": func(t *testing.T, v []Variant) {
			require.Positive(t, n(v[0], "lost"))
			require.Positive(t, n(v[1], "ghosts"))
			require.Zero(t, n(v[2], "lost")+n(v[2], "ghosts"))
			require.Equal(t, n(v[2], "orders"), n(v[2], "messages"))
			require.Equal(t, 5, told(v[2], "dies after the commit"))
			require.Equal(t, 1, told(v[2], "carries 5 messages on"), "those of the dead, and no others: %v", v[2].Steps)
		},
		"key": func(t *testing.T, v []Variant) {
			require.EqualValues(t, 4, n(v[0], "charges"))
			require.EqualValues(t, 1, n(v[1], "charges"))
		},
		"amount": func(t *testing.T, v []Variant) {
			require.EqualValues(t, 2, n(v[0], "charges"))
			require.EqualValues(t, 1, n(v[1], "charges"))
			require.EqualValues(t, 1, n(v[1], "refused"))
		},
		"forgotten": func(t *testing.T, v []Variant) {
			require.EqualValues(t, 2, n(v[0], "charges"))
			require.EqualValues(t, 1, n(v[1], "charges"))
			require.EqualValues(t, 1, n(v[1], "refused"))
			require.Equal(t, 1, told(v[1], "no usable answer (HTTP 502)"), "the answer of the confirm is lost: %v", v[1].Steps)
		},
		"fencing": func(t *testing.T, v []Variant) {
			require.EqualValues(t, 1, n(v[0], "stale_writes"))
			require.Zero(t, n(v[1], "stale_writes"))
			require.EqualValues(t, 1, n(v[1], "refused"))
		},
		"storm": func(t *testing.T, v []Variant) {
			require.Greater(t, n(v[0], "requests_while_down"), 3*n(v[1], "requests_while_down"))
			require.EqualValues(t, crowd, n(v[0], "charges"))
			require.EqualValues(t, crowd, n(v[1], "charges"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			check(t, run(t, name).Variants)
		})
	}
	require.Len(t, All, 10)
}

// The numbers stand beside the name of a variant, where a program looks for them.
func TestTheJSONHasTheNumbers(t *testing.T) {
	t.Parallel()
	raw, err := json.Marshal(run(t, "retries"))
	require.NoError(t, err)
	var read struct {
		Variants []struct {
			Name    string `json:"name"`
			Charges int64  `json:"charges"`
			Replays int64  `json:"replays"`

			Replayed []string `json:"replayed"`
		} `json:"variants"`
	}
	require.NoError(t, json.Unmarshal(raw, &read))
	require.Equal(t, "keyed", read.Variants[1].Name)
	require.EqualValues(t, 1, read.Variants[1].Charges)
	require.EqualValues(t, 5, read.Variants[1].Replays)
	require.Len(t, read.Variants[1].Replayed, 5)
	require.NotNil(t, read.Variants[0].Replayed)
}

// That replays were counted says nothing of what they brought: one with another charge
// fails the experiment.
func TestAReplayWithAnotherChargeIsNone(t *testing.T) {
	t.Parallel()
	log := []logged{{Key: "a", Object: "pi_1"}, {Key: "b", Object: "pi_2"}, {Key: "a"}, {Key: "a", Object: "pi_1", Replayed: true}, {Key: "b", Object: "pi_2", Replayed: true}}
	objects, err := replayed(log)
	require.NoError(t, err)
	require.Equal(t, []string{"pi_1", "pi_2"}, objects)
	_, err = replayed(append(log, logged{Key: "a", Object: "pi_2", Replayed: true}))
	require.ErrorContains(t, err, `"pi_1" first, and a replay with "pi_2"`)
}

// An experiment in somebody's database leaves nothing there.
func TestNothingIsLeftBehind(t *testing.T) {
	t.Parallel()
	pool := dbtest.New(t)
	_, err := Run(t.Context(), Place{Executable: binary, DatabaseURL: pool.Config().ConnString()}, "fencing")
	require.NoError(t, err)
	var schemas int
	require.NoError(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'lab\_%'`).Scan(&schemas))
	require.Zero(t, schemas)
}

func TestAnUnknownExperimentNamesTheKnown(t *testing.T) {
	t.Parallel()
	_, err := Run(t.Context(), Place{}, "nothing")
	require.ErrorContains(t, err, "retries")
}

func TestTheBenchmarkCountsItsEffects(t *testing.T) {
	t.Parallel()
	b, err := RunBench(t.Context(), Place{Executable: binary, DatabaseURL: dbtest.New(t).Config().ConnString()}, 2000, 3, 1)
	require.NoError(t, err)
	require.Len(t, b.Rows, 3)
	// How fast either is depends on the machine's other work; that every key had
	// one effect and no replay had one is checked by the runs themselves.
	for _, row := range b.Rows {
		require.Positive(t, row.UniqueMS, "%+v", row)
		require.Positive(t, row.ReplayMS, "%+v", row)
	}
	require.Contains(t, b.Seen, fmt.Sprintf("%.2f times as long as a replay in memory", b.Rows[1].Ratio))
	require.Contains(t, b.Seen, fmt.Sprintf("%.2f times as long in PostgreSQL", b.Rows[2].Ratio))
	var table bytes.Buffer
	require.NoError(t, b.Print(&table))
	require.Contains(t, table.String(), "16.56×")
}
