package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/outbox"
)

func TestNotifier_StopsAfterTheKeyWindowOrTheLastAttempt(t *testing.T) {
	f := newFixture(t, broker{})
	var calls atomic.Int64
	failing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer failing.Close()
	deliver := func(e envelope) error {
		_, err := f.pool.Exec(t.Context(), `UPDATE operations SET due_at = now() WHERE state = 'waiting'`)
		require.NoError(t, err)
		body, err := json.Marshal(e)
		require.NoError(t, err)
		return newNotifier(f.pool, failing.URL).handle(t.Context(), body)
	}

	require.NoError(t, deliver(envelope{ID: "old", CreatedAt: time.Now().Add(-keyLifetime + 3*time.Hour)}))
	require.Zero(t, calls.Load())

	for range maxAttempts - 1 {
		require.Error(t, deliver(envelope{ID: "new"}))
	}
	require.NoError(t, deliver(envelope{ID: "new"}))
	require.EqualValues(t, maxAttempts, calls.Load())
	require.Equal(t, 2, f.count(`once_operations WHERE state = 'stuck'`))
}

func TestNotifier_RetrySendsAfterTheKeyHasExpired(t *testing.T) {
	f := newFixture(t, broker{})
	var calls atomic.Int64
	provider := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { calls.Add(1) }))
	defer provider.Close()
	n := newNotifier(f.pool, provider.URL)
	body, err := json.Marshal(envelope{ID: "old", CreatedAt: time.Now().Add(-keyLifetime)})
	require.NoError(t, err)
	require.NoError(t, n.handle(t.Context(), body))
	require.Equal(t, 1, f.count(`once_operations WHERE reason = 'key_expired'`))

	for range 2 {
		require.NoError(t, n.retry(t.Context(), "old"))
	}
	require.EqualValues(t, 1, calls.Load())
}

func TestRelay_DoesNotMistakeAnOversizedMessageForAnOutage(t *testing.T) {
	payload := []byte(`"` + strings.Repeat("x", maxMessageSize) + `"`)
	err := new(publisher).dispatch(t.Context(), nil, []outbox.Message{{Payload: payload}})
	require.Error(t, err)
	require.NotErrorIs(t, err, outbox.ErrUnavailable)
}
