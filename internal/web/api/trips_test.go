package api_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
)

// trips runs what and returns the round trips to the database that it made, by
// how each begins. The API key is asked for once a second, whatever is sent.
func trips(ear *dbtest.Ear, what func()) (begins []string) {
	ear.Trips()
	what()
	for _, sql := range ear.Trips() {
		if strings.Contains(sql, "api_keys") {
			continue
		}
		begins = append(begins, strings.ToLower(strings.Fields(sql)[0]))
	}
	return begins
}

// What the contract costs does not depend on how busy a machine is when it is
// counted in round trips.
func TestTheContractCostsNoRoundTripAndARepeatNone(t *testing.T) {
	t.Parallel()
	pool, ear := dbtest.Listen(t, dbtest.New(t))
	w := newWorld(t, options{still: true, pool: pool})
	bare := httptest.NewServer(w.bare())
	t.Cleanup(bare.Close)
	post := func(url, key string) func() {
		return func() {
			req, err := http.NewRequest(http.MethodPost, url, strings.NewReader(good))
			require.NoError(t, err)
			req.Header.Set("Authorization", "Bearer shop_house")
			req.Header.Set("Idempotency-Key", key)
			resp, err := http.DefaultClient.Do(req)
			require.NoError(t, err)
			require.NoError(t, resp.Body.Close())
			require.Equal(t, http.StatusCreated, resp.StatusCode)
		}
	}
	api := w.url + "/api/v1/orders"
	w.serve() // another process
	elsewhere := w.url + "/api/v1/orders"
	post(api, "warm")() // the use of the API key is noted once a minute
	without := trips(ear, post(bare.URL, ""))
	// The feed of each process asks for changes beside it, at most once a second.
	const feeds = 2
	first := trips(ear, post(api, "k"))
	require.LessOrEqual(t, len(first), len(without)+feeds, fmt.Sprintln(without, first))
	require.Equal(t, 2, strings.Count(fmt.Sprint(first), "batch"), "one begins and one commits")
	for where, most := range map[string]int{api: 0, elsewhere: 2} {
		repeat := trips(ear, post(where, "k"))
		require.LessOrEqual(t, len(repeat), most+feeds, fmt.Sprint(repeat))
		for _, statement := range repeat {
			require.NotEqual(t, "insert", statement, "a repeat writes nothing before it is answered")
		}
	}
}

// The row of a request is written once, as done: no index is written twice.
func TestARequestIsWrittenOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	operation := ""
	for i := range 20 {
		r := w.post("/orders", fmt.Sprint("k", i), good)
		require.Equal(t, http.StatusCreated, r.status)
		operation = strings.TrimPrefix(r.header.Get("Operation"), "/api/v1")
	}
	var timeline []string
	for _, e := range w.get(operation).json(t)["timeline"].([]any) {
		timeline = append(timeline, e.(map[string]any)["type"].(string))
	}
	require.Equal(t, []string{"claimed", "completed"}, timeline)
	require.Equal(t, 20, w.count(`SELECT count(*) FROM operations WHERE kind = 'http-request' AND state = 'done' AND result IS NOT NULL AND claims = 1 AND finished_at > created_at`))
	var inserts, updates int
	// Counters reach the view a moment after a backend has become idle.
	require.Eventually(t, func() bool {
		require.NoError(t, w.pool.QueryRow(context.Background(), `SELECT n_tup_ins, n_tup_upd FROM pg_stat_user_tables WHERE relname = 'operations'`).Scan(&inserts, &updates))
		return inserts >= 20
	}, 30*time.Second, 50*time.Millisecond)
	require.Equal(t, 20, inserts)
	require.Zero(t, updates)
}
