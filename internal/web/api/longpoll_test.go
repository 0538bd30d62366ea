package api

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestPollSlots_OneKeyCannotTakeAll(t *testing.T) {
	t.Parallel()
	slots := pollSlots{byKey: map[string]int{}}
	acquireAll := func(keyID string) (n int) {
		for slots.acquire(keyID) {
			n++
		}
		return n
	}
	require.Equal(t, maxPolls/2, acquireAll("busy"))
	require.Equal(t, maxPolls/10, acquireAll("other"))
	for range maxPolls / 2 {
		slots.release("busy")
	}
	require.Equal(t, maxPolls/2-maxPolls/10, acquireAll("busy"))
}
