package actions_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
)

// What an operator cannot deliver again says who can, and what to do instead.
func TestWhatNoOperatorRepeatsSaysWhy(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	_, charge := w.paid()
	id := w.plan(actions.Replay, []operations.Operation{charge})
	require.NoError(t, w.actions.StartBulk(context.Background(), id, ada, "x", ""))
	key, err := w.bulk(id).Key()
	require.NoError(t, err)
	why := func() string {
		replay := w.may(key, actions.Replay, ada)
		require.False(t, replay.Allowed)
		return replay.WhyNot
	}
	require.Contains(t, why(), "goes on by itself")
	w.exec(`UPDATE operations SET kind = 'http-request' WHERE op_key = $1`, key)
	require.Contains(t, why(), "Idempotency-Key")
	w.exec(`UPDATE operations SET kind = 'bulk-action', state = 'stuck', error = 'index is corrupt' WHERE op_key = $1`, key)
	require.Contains(t, w.may(key, actions.Replay, ada).WhatItWillDo, "that are still open")
	w.do(ask(actions.Replay, key, ada))
	w.runBulk(id)
	require.Equal(t, 1, w.tally(id).Done)
	require.Contains(t, why(), "is over")
}
