package bullmq

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/examples/internal/exampletest"
	"shop/internal/dev/localpg"
	"shop/internal/dev/testenv"
)

func TestWorker_ChargesOnceWhenKilledMidJob(t *testing.T) {
	binary := os.Getenv("SHOP_TEST_BINARY")
	require.NotEmpty(t, binary, "run `make test-examples ARGS=./bullmq`")
	run(t, "npm", "ci", "--no-audit")
	redis, _ := exampletest.Redis(t)
	shop, err := testenv.Start(t.Context(), testenv.Config{
		Executable: binary, Dir: t.TempDir(), Webs: 1, Workers: 1,
		Lease: 15 * time.Second, StripeTimeout: 10 * time.Second,
	})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, errors.Join(shop.Close(), localpg.Remove(shop.PGData()))) })

	// The proxy withholds the shop's response until the first worker is dead.
	keys := make(chan string, 100)
	killed, markKilled := context.WithCancel(t.Context())
	defer markKilled()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: shop.Web[0].Addr(0)})
	proxy.ModifyResponse = func(r *http.Response) error {
		if r.StatusCode == http.StatusCreated {
			keys <- r.Request.Header.Get("Idempotency-Key")
			<-killed.Done()
		}
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(server.Close)
	t.Setenv("REDIS_URL", "redis://"+redis)
	env := []string{"SHOP_URL=" + server.URL, "SHOP_API_KEY=" + shop.APIKey}

	const jobID = "renewal-zoë-😀"
	run(t, "node", "enqueue.js", jobID)
	worker := exampletest.Start(t, env, "node", "worker.js")
	exampletest.WaitFor(t, "the order", func() bool { return len(keys) > 0 })
	worker.Kill()
	markKilled()
	require.Equal(t, run(t, binary, "opkey", "place-order", `{"queue":"orders","jobId":"`+jobID+`"}`), <-keys)

	run(t, "node", "enqueue.js") // a job with a default ID must be refused
	worker = exampletest.Start(t, env, "node", "worker.js")
	for _, want := range []string{"completed " + jobID, "Add the job with a jobId"} {
		exampletest.WaitFor(t, want, func() bool { return strings.Contains(worker.Output(), want) })
	}
	t.Log(worker.Output())
	require.Contains(t, worker.Output(), `"replayed":true`)

	db, err := pgx.Connect(t.Context(), shop.Postgres.URL())
	require.NoError(t, err)
	defer db.Close(t.Context())
	exampletest.WaitFor(t, "every order to be paid", func() (paid bool) {
		require.NoError(t, db.QueryRow(t.Context(), `SELECT bool_and(state = 'paid') FROM orders`).Scan(&paid))
		return paid
	})
	resp, err := http.Get(shop.StripeSim.URL() + "/_sim/ledger")
	require.NoError(t, err)
	defer resp.Body.Close()
	var ledger struct{ Accounts []struct{ Charges []any } }
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&ledger))
	require.Len(t, ledger.Accounts, 1)
	require.Len(t, ledger.Accounts[0].Charges, 1)
}

func run(t *testing.T, name string, args ...string) string {
	output, err := exec.CommandContext(t.Context(), name, args...).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return strings.TrimSpace(string(output))
}
