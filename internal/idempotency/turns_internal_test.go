package idempotency

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/operations"
)

func TestOnlySoManyRequestsWait(t *testing.T) {
	t.Parallel()
	s := newTurns(1)
	end, _ := s.take("k")
	none, over := s.take("k")
	require.Nil(t, none)
	waited := make(chan error, 1)
	go func() { waited <- s.wait(context.Background(), over, time.Hour) }()
	require.Eventually(t, func() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.waiting == 1 }, 30*time.Second, time.Millisecond)
	require.ErrorIs(t, s.wait(context.Background(), over, time.Hour), operations.ErrInFlight, "the next one is told at once to come again")
	other, _ := s.take("another key")
	require.NotNil(t, other)
	end()
	require.NoError(t, <-waited)
	end, _ = s.take("k")
	require.NotNil(t, end)
}
