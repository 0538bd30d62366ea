package onceadmin_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"once/internal/optest"
	"once/onceadmin"
)

func TestRewrite_RedactsTextButNotCodes(t *testing.T) {
	f := optest.New(t)
	key, other := f.Enqueue(1), f.Enqueue(2)
	for _, key := range []once.Key{key, other} {
		f.Finish(key, &once.SnoozeError{Reason: "ada", Err: errors.New("ada, ada")})
	}
	require.NoError(t, f.Commands.RecordAction(ctx, key, onceadmin.Action{Name: "retry", Reason: "ada asked"}))

	require.NoError(t, f.Commands.Rewrite(ctx, key, onceadmin.RewriteParams{Pattern: "a.a", Replacement: "x"}))
	require.Equal(t, "x, x", f.Read(key).Error)
	require.Equal(t, 1, f.Count(`operation_events WHERE detail @> '{"reason": "ada", "error": "x, x"}'`))
	require.Equal(t, 1, f.Count(`operation_events WHERE detail = '{"action": "retry", "by": "", "reason": "x asked"}'`))
	require.Equal(t, "ada, ada", f.Read(other).Error)
}

func TestRewrite_ReplacesParamsOnlyWhenDone(t *testing.T) {
	f := optest.New(t)
	key := f.Enqueue(1)
	erased := onceadmin.RewriteParams{Params: optest.Params{ID: "erased"}}
	require.ErrorIs(t, f.Commands.Rewrite(ctx, key, erased), onceadmin.ErrStateChanged)

	before := f.Finish(key, nil)
	require.NoError(t, f.Commands.Rewrite(ctx, key, erased))
	after := f.Read(key)
	require.JSONEq(t, `{"id": "erased", "amount": 0}`, string(after.Params))
	require.NotEqual(t, before.Fingerprint, after.Fingerprint)
	require.Equal(t, before.Result, after.Result)
}

func TestRewrite_FirstReplacementOfOldResultWins(t *testing.T) {
	f := optest.New(t)
	before := f.Finish(f.Enqueue(1), nil)
	replace := func(result string) error {
		return f.Commands.Rewrite(ctx, before.Key, onceadmin.RewriteParams{OldResult: "ok", Result: result})
	}
	require.NoError(t, replace("first"))
	require.ErrorIs(t, replace("second"), onceadmin.ErrStateChanged)

	before.Result = []byte(`"first"`)
	require.Equal(t, before, f.Read(before.Key))
}
