package oncestripe

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/internal/store"
)

func TestReadLimiter_SpreadsABacklog(t *testing.T) {
	var limiter readLimiter
	due, readsBySecond, runs := slices.Repeat([]time.Time{eventEpoch}, 1000), map[int64]int{}, 0
	for ; len(due) > 0; due, runs = due[1:], runs+1 {
		if delay := limiter.acquire(due[0], 8, 4); delay > 0 {
			due = append(due, due[0].Add(delay))
			continue
		}
		readsBySecond[due[0].Unix()]++
		require.LessOrEqual(t, readsBySecond[due[0].Unix()], 16)
		limiter.release()
	}
	require.Len(t, readsBySecond, 125)
	require.Less(t, runs, 2000, "no operation waits twice")
}

func TestSync_ABackfillHoldsUpNeitherEventsNorASuccessPage(t *testing.T) {
	m := newMirror(t) // its Concurrency allows one read at a time for each cause
	m.afterRead = func() {
		m.request("cus_b", "cus_c", "cus_d")
		m.runPending()
		assert.EqualValues(t, 1, m.reads.Load(), "the others wait, without a worker")

		m.change("active")
		m.deliver()
		m.runPending()
		assert.NoError(t, m.events.SyncAndWait(t.Context(), "plan", "cus_2"))
		assert.EqualValues(t, 3, m.reads.Load())
	}
	m.request("cus_a")
	m.Drain()
	require.EqualValues(t, 6, m.reads.Load())
}

func TestSync_ALongWaitNeedsAttentionOnlyAfterAFailedRead(t *testing.T) {
	m := newMirror(t)
	m.startWith(Sync("plan", m.since, customerOf, func(context.Context, *once.Op, string) error {
		return errors.New("no response")
	}, subscriptionUpdated))
	m.request("cus_failed")
	m.runPending()
	m.request("cus_new")
	for range 4 * 3600 { // two hours' backlog
		m.events.serviceReads.acquire(m.Now(), 2, 1)
	}
	for _, op := range m.list(store.EventRecordPrefix) {
		_, err := m.Client.Run(t.Context(), op.Key, &once.RunOptions{Early: true})
		require.NoError(t, err)
	}

	m.Advance(45 * time.Minute)
	alert := m.requireAlerts(reasonSyncPaced)[0]
	require.Equal(t, []string{"cus_failed", "no response"}, []string{alert.SubjectID, alert.Error})

	m.request("cus_crashed")
	key := m.list(store.EventRecordPrefix)[0].Key
	_, err := m.Client.Claim(t.Context(), key, nil)
	require.NoError(t, err)
	m.Advance(5 * time.Minute)
	_, err = m.Client.Run(t.Context(), key, nil)
	require.NoError(t, err)
	m.Advance(26 * time.Minute)
	m.requireAlerts(reasonSyncPaced, reasonSyncPaced)
}

func TestSync_IsNotDelayedIfPacingIsDisabled(t *testing.T) {
	m := newMirror(t)
	m.config.SyncRate = 1
	m.start()
	m.Client.Driver().DisablePacing()
	for range 5 {
		require.NoError(t, visit(t.Context(), m.events, "cus_1"))
		m.runPending()
	}
	require.EqualValues(t, 5, m.reads.Load())
}
