package oncestripe

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
)

const liveKey = "sk_live_1"

// tryStart starts a new process with the given API key, and returns what that logs.
func (s *seller) tryStart(key string, routes ...Route) (logged string, err error) {
	var log strings.Builder
	ops := once.NewClient(s.Pool, &once.Config{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	s.events, err = mustNew(key, "prod", &s.config).ReceiveEvents(s.t.Context(), ops, routes...)
	return log.String(), err
}

func (s *seller) requireQuietStart(key string, routes ...Route) {
	s.t.Helper()
	logged, err := s.tryStart(key, routes...)
	require.NoError(s.t, err)
	require.Empty(s.t, logged)
}

func (s *seller) countCursors() (n int) {
	require.NoError(s.t, s.Pool.QueryRow(s.t.Context(), `SELECT count(*) FROM once_stripe_cursors`).Scan(&n))
	return n
}

func TestReceiveEvents_RefusesANewCursorWhoseSinceHasPassed(t *testing.T) {
	s := newSeller(t)
	plan := Sync("plan", s.since, customerOf, func(context.Context, *once.Op, string) error { return nil }, completed)
	ignore := func(context.Context, pgx.Tx, []byte) error { return nil }
	custom := Requests{}.Route("custom", s.since, ignore, completed)

	_, err := s.tryStart(liveKey, plan, custom, s.route(completed))
	for _, want := range []string{`"grant"`, completed, "just after this rollout", "AllowReadBack"} {
		require.ErrorContains(t, err, want)
	}
	require.Zero(t, s.countCursors(), "a refusal stores nothing, even for the other routes")

	s.since = s.Now().Add(time.Hour)
	running := s.route(completed)
	s.requireQuietStart(liveKey, plan, custom, running)
	s.Advance(24 * time.Hour)
	s.requireQuietStart(liveKey, running)
	s.requireQuietStart("a key without a mode", custom)

	renamed := running
	renamed.Name = "renamed"
	_, err = s.tryStart(liveKey, renamed)
	require.ErrorContains(t, err, `"renamed" has no cursor`)
	_, err = mustNew(liveKey, "other", nil).ReceiveEvents(t.Context(), s.Client, running)
	require.ErrorContains(t, err, `"grant" has no cursor`, "another installation's cursor does not count")
	_, err = s.tryStart(liveKey, s.route(completed, paidLater))
	require.ErrorContains(t, err, "no cursor for "+paidLater+", and")

	s.since = s.Now().Add(time.Hour)
	s.requireQuietStart(liveKey, running, s.route(paidLater))
	s.requireAlerts()
}

func TestReceiveEvents_ReadsBackAfterARestore(t *testing.T) {
	s := newSeller(t)
	backup := s.Backup()
	s.config.AllowReadBack = true
	s.requireQuietStart(liveKey, s.route(completed))
	s.config.AllowReadBack = false
	s.requireQuietStart(liveKey, s.route(completed))
	survivor := s.events

	s.Restore(backup)
	_, err := s.tryStart(liveKey, s.route(completed))
	require.ErrorContains(t, err, "after a restore")
	cursors, err := survivor.checkCursors(t.Context()) // as a fetch begins; the simulator refuses a live key
	require.NoError(t, err, "a running process needs no permission")
	require.Equal(t, s.since.Unix(), cursors[0].readTo.Unix())
	require.Equal(t, 1, s.countCursors())
}

func TestReceiveEvents_FailsIfItCannotStoreACursor(t *testing.T) {
	s := newSeller(t)
	s.Exec(`ALTER TABLE once_stripe_cursors ADD CONSTRAINT broken CHECK (false)`)
	_, err := s.tryStart(s.sim.Key, s.route(completed))
	require.ErrorContains(t, err, `"broken"`)
}

func TestReceiveEvents_OnlyWarnsOfReadingBackWithATestKey(t *testing.T) {
	s := newSeller(t)
	logged, err := s.tryStart(s.sim.Key, s.route(completed))
	require.NoError(t, err)
	require.Regexp(t, `level=WARN.*grant.*just after this rollout.*AllowReadBack`, logged)
	s.requireQuietStart(s.sim.Key, s.route(completed))
}
