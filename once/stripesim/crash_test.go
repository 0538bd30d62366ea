//go:build slow

package stripesim_test

import (
	"fmt"
	"io"
	"log/slog"
	"net/http/httptest"
	"os"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

// TestMain also serves as the entry point of the child processes that the crash tests kill.
func TestMain(m *testing.M) {
	for env, run := range map[string]func(journal string) error{
		"STRIPESIM_TEST_SERVE":   serveForever,
		"STRIPESIM_TEST_COMPACT": compactForever,
	} {
		if journal := os.Getenv(env); journal != "" {
			go func() { panic(run(journal)) }()
			_, _ = io.Copy(io.Discard, os.Stdin) // returns when the parent exits
			os.Exit(1)
		}
	}
	m.Run()
}

func serveForever(journal string) error {
	server, err := stripesim.New(stripesim.Config{Journal: journal, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	fmt.Println(httptest.NewServer(server.Handler()).URL)
	select {}
}

// compactForever alternates between compacting the journal and padding it enough to need compaction again.
func compactForever(journal string) error {
	cfg := stripesim.Config{Journal: journal, Logger: slog.New(slog.DiscardHandler)}.With(stripesim.Limits{
		CompactAt: 1, KeepRequests: 50,
	})
	for {
		server, err := stripesim.New(cfg)
		if err != nil {
			return err
		}
		for range 1000 {
			req := httptest.NewRequest("POST", intents, nil) // journaled, but rejected
			req.SetBasicAuth("sk_test_shop", "")
			server.Handler().ServeHTTP(httptest.NewRecorder(), req)
		}
		if err := server.Close(); err != nil {
			return err
		}
		fmt.Println("compacting")
	}
}

// startChild runs the test binary with env and returns its first line of output.
func startChild(t *testing.T, env string) (line string, kill func()) {
	cmd := exec.Command(os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), env), os.Stderr
	_, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	t.Cleanup(kill)

	_, err = fmt.Fscanln(stdout, &line)
	require.NoError(t, err)
	return line, kill
}

func TestJournal_KeepsAcknowledgedPaymentsAfterKill(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	s.stop()
	origin, kill := startChild(t, "STRIPESIM_TEST_SERVE="+s.cfg.Journal)

	var acknowledged sync.Map
	var sent atomic.Int64
	concurrently(4, func(int) response {
		for {
			n := sent.Add(1)
			if n == 300 {
				kill()
			}
			r := s.withKey(fmt.Sprint(n)).send("POST", origin+intents, payForm)
			if r.status != 200 {
				return r
			}
			acknowledged.Store(n, r)
		}
	})
	require.GreaterOrEqual(t, sent.Load(), int64(300))

	s.open()
	for n := int64(1); n <= sent.Load(); n++ {
		retry := s.withKey(fmt.Sprint(n)).post(intents, payForm)
		if first, ok := acknowledged.Load(n); ok {
			retry.wantReplayOf(first.(response))
		}
	}
	s.wantNet(int(sent.Load()) * 2500)
}

func TestCompact_LosesNothingAfterKill(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	s.seed()
	before := s.snapshot()
	for range 8 {
		s.stop()
		temporary := s.cfg.Journal + ".compact"
		require.NoError(t, os.RemoveAll(temporary))
		_, kill := startChild(t, "STRIPESIM_TEST_COMPACT="+s.cfg.Journal)
		require.Eventually(t, func() bool {
			_, err := os.Stat(temporary)
			return err == nil
		}, time.Minute, 100*time.Microsecond)
		kill()

		s.open()
		require.Equal(t, before, s.snapshot())
	}
}
