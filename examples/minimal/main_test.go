package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/onceadmin"
	"once/oncetest"
	"shop/internal/dev/testutil/dbtest"
)

// TestMain lets the test binary act as the service, so that the test has a real process to kill.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_SERVICE") != "" {
		main()
	}
	os.Exit(m.Run())
}

func TestService_SendsOnceWhenKilledMidEffect(t *testing.T) {
	pool, databaseURL := dbtest.Open(t)
	_, err := pool.Exec(t.Context(), `DROP SCHEMA public CASCADE; CREATE SCHEMA public`) // none of the shop's tables
	require.NoError(t, err)

	// The provider sends one SMS per distinct key. It withholds its response until the first process is dead.
	keys := make(chan string, 100)
	killed, markKilled := context.WithCancel(t.Context())
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet { // a request in flight is not found yet
			http.NotFound(w, r)
			return
		}
		keys <- r.Header.Get("Idempotency-Key")
		<-killed.Done()
	}))
	defer provider.Close()
	defer markKilled()

	process, url := start(t, databaseURL, "-provider", provider.URL)
	id := post(t, url)
	require.Eventually(t, func() bool { return len(keys) > 0 }, time.Minute, 10*time.Millisecond)
	require.NoError(t, process.Kill())
	markKilled()

	_, url = start(t, databaseURL, "-provider", provider.URL)
	require.Equal(t, id, post(t, url), "the client's retry is replayed")
	require.Eventually(t, func() bool {
		ops, err := onceadmin.NewQueries(pool).List(t.Context(), onceadmin.Filter{Kind: sendSMS.Name()})
		return err == nil && len(ops) == 1 && ops[0].Succeeded()
	}, time.Minute, 20*time.Millisecond)

	first := <-keys
	require.NotEmpty(t, first)
	require.NotEmpty(t, keys, "the second process retried the call")
	for range len(keys) {
		require.Equal(t, first, <-keys, "another key would send another SMS")
	}
}

func TestService_SendsOnceAfterARestoreAndAnExpiredKey(t *testing.T) {
	env := oncetest.New(t)
	messages := env.NewServer(nil)
	*provider = messages.URL
	service := httptest.NewServer(register(env.Client))
	defer service.Close()

	backup := env.Backup()
	id := post(t, service.URL)
	env.Drain()
	env.Restore(backup)
	env.Advance(25 * time.Hour)
	require.Equal(t, id, post(t, service.URL))
	env.Drain()

	require.Len(t, messages.Effects(), 1)
	ops, err := onceadmin.NewQueries(env.Pool).List(t.Context(), onceadmin.Filter{Kind: sendSMS.Name()})
	require.NoError(t, err)
	require.True(t, ops[0].Succeeded())
}

func start(t *testing.T, databaseURL string, args ...string) (process *os.Process, url string) {
	cmd := exec.CommandContext(t.Context(), os.Args[0], append(args, "-addr", "127.0.0.1:0")...)
	cmd.Env = append(os.Environ(), "RUN_SERVICE=1", "DATABASE_URL="+databaseURL)
	cmd.Stderr = t.Output()
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	_, err = fmt.Fscanln(stdout, &url)
	require.NoError(t, err)
	return cmd.Process, url
}

func post(t *testing.T, url string) string {
	req, err := http.NewRequest(http.MethodPost, url+"/messages", strings.NewReader(`{"to":"+15550100","text":"Hi"}`))
	require.NoError(t, err)
	req.Header.Set("Idempotency-Key", "k1")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, http.StatusAccepted, resp.StatusCode, "%s", body)
	return string(body)
}
