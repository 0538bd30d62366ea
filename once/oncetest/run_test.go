package oncetest_test

import (
	"context"
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncetest"
)

var sms = once.NewKind[string, string]("sms", func(id string) once.ID { return once.ID{"id": id} })

// gateway is a provider that remembers idempotency keys for a day.
type gateway struct {
	env  *oncetest.Env
	keys map[string]time.Time
	sent int
}

func (g *gateway) send(key string) error {
	if at, ok := g.keys[key]; !ok || g.env.Now().Sub(at) > 24*time.Hour {
		g.keys[key] = g.env.Now()
		g.sent++
	}
	return g.env.Response("send")
}

// sendSMS is a user's test. bug selects a mistake in the service or in the test.
func sendSMS(bug string) func(*testing.T, *oncetest.Env) {
	return func(t *testing.T, env *oncetest.Env) {
		g := &gateway{env: env, keys: map[string]time.Time{}}
		sms.Handle(env.Client, func(ctx context.Context, op *once.Op, _ string) (string, error) {
			return once.Call(ctx, op, once.Step[string]{
				Name: "send",
				Send: func(_ context.Context, call *once.CallInfo) (string, error) {
					switch bug {
					case "random key":
						return "", g.send(rand.Text())
					case "unconnected provider":
						g.sent++
						return "", nil
					case "endless retries":
						return "", once.Snooze(time.Second)
					}
					return "", g.send(call.Key)
				},
			})
		})
		opts := &once.Options{RunAt: env.Now()}
		switch bug {
		case "no RunAt":
			opts = nil
		case "no work":
			return
		}
		env.Do(func(ctx context.Context) error {
			_, err := sms.Enqueue(ctx, env.Client, "welcome", opts)
			return err
		})
		require.Equal(t, 1, g.sent)
	}
}

// TestScenario passes as it is. TestRunReportsMistakes runs it in another process, with a bug.
func TestScenario(t *testing.T) { oncetest.Run(t, sendSMS(os.Getenv("ONCETEST_BUG"))) }

func TestRunReportsMistakes(t *testing.T) {
	for _, c := range []struct {
		bug, only, message string
		failed             []string
	}{
		{bug: "random key", message: `sms {"id": "welcome"}: state=done`, failed: []string{
			"lose_response_to_send", "crash_at_sms.send.after", "restore_before_work", "restore_after_enqueue",
		}},
		{bug: "random key", only: "crash_at_sms.send", failed: []string{"crash_at_sms.send.after"}},
		{bug: "no RunAt", only: "expired", failed: []string{"restore_before_work_with_expired_keys"}},
		{bug: "unconnected provider", message: "Env.Connect", failed: []string{"no_faults"}},
		{bug: "no work", message: "no operation ran", failed: []string{"no_faults"}},
		{bug: "endless retries", message: "unfinished after", failed: []string{"no_faults"}},
	} {
		t.Run(c.bug, func(t *testing.T) {
			t.Parallel()
			cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestScenario$/"+c.only)
			cmd.Env = append(os.Environ(), "ONCETEST_BUG="+c.bug)
			output, err := cmd.CombinedOutput()
			require.Error(t, err, "%s", output)

			var failed []string
			for _, m := range regexp.MustCompile(`--- FAIL: TestScenario/(\S+)`).FindAllSubmatch(output, -1) {
				failed = append(failed, string(m[1]))
			}
			require.Equal(t, c.failed, failed, "%s", output)
			require.Contains(t, string(output), c.message)
		})
	}
}

func TestRunRetriesALocalEffectAfterACrash(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		env.Exec(`CREATE TABLE notes (id serial)`)
		insert := func(ctx context.Context, tx pgx.Tx, _ once.Key) (string, error) {
			_, err := tx.Exec(ctx, `INSERT INTO notes DEFAULT VALUES`)
			return "", err
		}
		env.Do(func(ctx context.Context) error {
			_, err := sms.RunTx(ctx, env.Client, "a", nil, insert)
			return err
		})
		var notes int
		require.NoError(t, env.Pool.QueryRow(t.Context(), `SELECT count(*) FROM notes`).Scan(&notes))
		require.Equal(t, 1, notes)
	})
}

func TestRunLosesHTTPResponsesAfterTheProviderHasActed(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		var requests atomic.Int64
		server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
		defer server.Close()
		env.Do(func(context.Context) error {
			response, err := env.HTTPClient().Get(server.URL + "/v1/messages/msg_1/status")
			if err != nil {
				return err
			}
			return response.Body.Close()
		})
		if strings.HasSuffix(t.Name(), "/no_faults") {
			require.EqualValues(t, 1, requests.Load())
		} else {
			require.Regexp(t, `/(lose_response_to_GET_messages_status|duplicate|restore_.*)$`, t.Name())
			require.EqualValues(t, 2, requests.Load())
		}
	})
}

func TestRestoreRewindsTablesAndSequencesButNotTheClock(t *testing.T) {
	t.Parallel()
	env := oncetest.New(t)
	env.Exec(`CREATE TABLE notes (id serial PRIMARY KEY, at timestamptz DEFAULT clock_timestamp())`)
	backup := env.Backup()
	env.Exec(`INSERT INTO notes DEFAULT VALUES`)
	env.Advance(48 * time.Hour)
	env.Restore(backup)

	var (
		id int
		at time.Time
	)
	require.NoError(t, env.Pool.QueryRow(t.Context(), `INSERT INTO notes DEFAULT VALUES RETURNING *`).Scan(&id, &at))
	require.Equal(t, 1, id)
	require.WithinDuration(t, time.Now().Add(48*time.Hour), at, time.Minute)
}
