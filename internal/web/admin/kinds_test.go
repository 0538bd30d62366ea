package admin

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
)

// kindNamed is how a package names a kind of operation of its own.
var kindNamed = regexp.MustCompile(`(?m)^(?:const |\t)\w*[kK]ind += "([a-z-]+)"`)

// Whatever kind of operation there is can be asked for on the list, also one that
// somebody adds tomorrow.
func TestEveryKindOfOperationCanBeAskedFor(t *testing.T) {
	t.Parallel()
	found := map[string]bool{}
	internal := os.DirFS("../..")
	require.NoError(t, fs.WalkDir(internal, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(internal, path)
		for _, kind := range kindNamed.FindAllStringSubmatch(string(source), -1) {
			found[kind[1]] = true
			require.Contains(t, kinds, kind[1], path)
		}
		return err
	}))
	require.Len(t, found, len(kinds), "the list has each kind once, and no other")
}

// Whatever is stuck can be ended by a person, of whatever kind it is, also when it was
// begun before and nobody knows what came of that: money by asking the provider, and
// all else by giving it up. A bulk goes on, or is stopped on its page.
func TestWhateverIsStuckCanBeEnded(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	pool, log := dbtest.New(t), slog.New(slog.DiscardHandler)
	ops := operations.NewStore(pool, operations.Options{Owner: "worker/1", Log: log})
	service := actions.NewService(pool, ops, orders.NewStore(pool), payments.NewEvents(pool, ops, log), actions.Config{}, nil, log)
	ada := auth.Actor{ID: "usr_ada", Name: "Ada", Role: auth.Operator}
	for _, kind := range kinds {
		outside, ends := true, actions.GiveUp
		switch kind {
		case idempotency.Kind:
			continue // it is done together with its answer, or not at all
		case payments.ChargeKind, payments.RefundKind, payments.CaptureKind, payments.VoidKind, payments.ReturnKind:
			ends = actions.LookUp
		case payments.EventKind:
			outside = false
		case actions.BulkKind:
			outside, ends = false, actions.Replay
		}
		in, err := operations.NewIntent(operations.Spec{Kind: kind, Identity: map[string]int{"id": 1}, SubjectType: "thing", SubjectID: "1", Params: "unreadable"})
		require.NoError(t, err)
		var lease *operations.Lease
		for range 2 { // the first holder dies
			_, err = pool.Exec(ctx, `UPDATE operations SET lease_until = clock_timestamp() WHERE op_key = $1`, in.Key)
			require.NoError(t, err)
			lease, _, err = ops.Claim(ctx, in, operations.ClaimOptions{Outside: outside})
			require.NoError(t, err)
		}
		require.NoError(t, ops.StickUnreadable(ctx, lease, errors.New("unexpected end")))
		op, err := ops.Get(ctx, in.Key)
		require.NoError(t, err)
		require.Equal(t, outside, op.OutcomeUnknown, kind)
		all, err := service.Safe(ctx, op, ada)
		require.NoError(t, err)
		end, _ := actions.Find(all, ends)
		require.True(t, end.Allowed, "%s: %+v", kind, end)
		if ends != actions.GiveUp {
			continue
		}
		replay, _ := actions.Find(all, actions.Replay)
		require.Equal(t, outside, strings.Contains(replay.WhatItWillDo, "An earlier try may have arrived"), kind)
		_, err = service.Perform(ctx, actions.Request{ID: actions.NewID(), Name: ends, Key: op.Key, Actor: ada, Reason: "x", Outcome: operations.Failed, Sure: true})
		require.NoError(t, err, kind)
	}
}
