package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/examples/internal/exampletest"
	"shop/internal/dev/testutil/dbtest"
)

// TestMain lets the test binary act as the command, so that a test has a real process to kill.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_COMMAND") == "" {
		os.Exit(m.Run())
	}
	main()
}

type fixture struct {
	server
	t           *testing.T
	pool        *pgxpool.Pool
	databaseURL string
	api         client
	batchSize   int
}

func newFixture(t *testing.T) *fixture {
	// The tests are not parallel, so that each one's progress output is readable.
	f := &fixture{t: t, batchSize: 50, server: server{credits: 1e6, hangAt: -1, calls: map[string]int{}}}
	f.pool, f.databaseURL = exampletest.Database(t, "")
	s := httptest.NewServer(&f.server)
	t.Cleanup(s.Close)
	f.api = client{baseURL: s.URL, endpoint: "emailvalidator", key: "key"}
	return f
}

func (f *fixture) job() *job {
	ops := once.NewClient(f.pool, &once.Config{Owner: "test", LeaseTTL: time.Hour})
	return &job{pool: f.pool, ops: ops, api: f.api}
}

func (f *fixture) run(items ...item) (lines []string, j *job) {
	var out strings.Builder
	j = f.job()
	assert.NoError(f.t, j.run(f.t.Context(), items, f.batchSize, &out))
	return strings.Fields(out.String()), j
}

func emails(n int) (items []item) {
	for i := range n {
		items = append(items, item{"email": fmt.Sprint(i, "@example.com")})
	}
	return items
}

func TestJob_RerunSpendsNoCredits(t *testing.T) {
	f, items := newFixture(t), emails(10_000)
	first, j := f.run(items...)
	require.Equal(t, len(items), j.spent)
	for i, it := range items {
		require.Contains(t, first[i], `"`+it["email"])
	}

	second, j := f.run(items...)
	require.Equal(t, first, second)
	require.Equal(t, len(items), j.saved)
	require.Equal(t, len(items), f.creditsSpent())
}

func TestJob_KilledRunPaysAgainOnlyForTheBatchInFlight(t *testing.T) {
	f, items := newFixture(t), emails(50)
	f.hangAt = 25
	var input []byte
	for _, it := range items {
		input = fmt.Appendf(input, "{\"email\":%q}\n", it["email"])
	}
	path := filepath.Join(t.TempDir(), "items.jsonl")
	require.NoError(t, os.WriteFile(path, input, 0o600))

	env := []string{"RUN_COMMAND=1", "APIVERVE_API_KEY=key", "DATABASE_URL=" + f.databaseURL}
	process := exampletest.Start(t, env, os.Args[0], "-url", f.api.baseURL, "-batch", "10", f.api.endpoint, path)
	exampletest.WaitFor(t, "the third batch", func() bool { return f.creditsSpent() == 30 })
	process.Kill()

	lines, _ := f.run(items...)
	require.Len(t, lines, 50)
	require.Equal(t, 50+10, f.creditsSpent())
}

func TestJob_ResendsOnlyRetryableItems(t *testing.T) {
	t.Run("single", func(t *testing.T) { testResends(t, 1) })
	t.Run("batch", func(t *testing.T) { testResends(t, 50) })
}

func testResends(t *testing.T, batchSize int) {
	f := newFixture(t)
	f.batchSize = batchSize
	f.script = map[string][]int{"limited": {429, 429}, "invalid": {400}, "broken": {500}}
	want := map[string]int{"limited": 3, "invalid": 1, "broken": 1, "good": 1}
	var items []item
	for email := range want {
		items = append(items, item{"email": email}, item{"email": email})
	}
	f.run(items...)
	f.run(items...)
	require.Equal(t, want, f.calls)
}

func TestJob_ResendsAfterALostResponse(t *testing.T) {
	f := newFixture(t)
	f.alter = func([]result) []result {
		f.alter = nil
		panic(http.ErrAbortHandler)
	}
	lines, _ := f.run(emails(3)...)
	require.Len(t, lines, 3)
	require.Equal(t, 6, f.creditsSpent())
}

func TestJob_StopsAtAMalformedBatch(t *testing.T) {
	for name, alter := range map[string]func([]result) []result{
		"missing result": func(r []result) []result { return r[1:] },
		"missing codes":  func(r []result) []result { return make([]result, len(r)) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.alter = alter
			require.ErrorContains(t, f.job().run(t.Context(), emails(3), 3, io.Discard), "one result")
			require.Equal(t, 3, f.creditsSpent())

			lines, _ := f.run(emails(1)...)
			require.Contains(t, lines[0], "0@example.com")
		})
	}
}

func TestJob_StopsAndResumes(t *testing.T) {
	f, items := newFixture(t), emails(30)
	f.api.key = "wrong"
	require.ErrorContains(t, f.job().run(t.Context(), items, 10, io.Discard), "401")
	f.api.key, f.credits = "key", 15
	for _, batchSize := range []int{10, 1} {
		require.ErrorIs(t, f.job().run(t.Context(), items, batchSize, io.Discard), errOutOfCredits)
	}

	f.credits = 30
	_, j := f.run(items...)
	require.Equal(t, 15, j.saved)
	require.Equal(t, 30, f.creditsSpent())
}

func TestJob_ConcurrentRunsShareResults(t *testing.T) {
	f := newFixture(t)
	var wg sync.WaitGroup
	for range 2 {
		wg.Go(func() { f.run(emails(200)...) })
	}
	wg.Wait()
	require.Equal(t, 200, f.creditsSpent())
}

func TestJob_ReturnsDigestsWithoutStoringSecrets(t *testing.T) {
	f := newFixture(t)
	f.api.endpoint = "hmac"
	lines, _ := f.run(item{"message": "order-1042:charge", "secret": "whsec_demo"})
	require.Contains(t, lines[0], "68662e751d739791260feae18b04c54e1a8cffceb85577d75bc9ad17987ca466")
	require.NotContains(t, dbtest.Dump(t, f.pool), "whsec_demo")

	f.api.endpoint = "hashgenerator"
	lines, _ = f.run(item{"text": "order-1042:charge", "algorithms": "sha256"})
	require.Contains(t, lines[0], "e2511a0675c71d1be210a69d4e4c14df3250d4ac2e10b665eb300aacf87436e1")
}
