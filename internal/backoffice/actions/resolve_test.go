package actions_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/platform/apperr"
)

func TestResolve_RecordsAResultOnlyForASuccess(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	resolve := func(outcome once.Outcome, result string) (once.Operation, error) {
		r := request(actions.Resolve, f.markStuck(f.plan(addedKind, nil)))
		r.Outcome, r.Result = outcome, result
		err := f.try(r)
		return f.Op(r.Key), err
	}
	for entered, stored := range map[string]string{`"eng_1"`: `"eng_1"`, " ": "{}"} {
		op, err := resolve(once.Succeeded, entered)
		require.NoError(t, err)
		require.True(t, op.Succeeded())
		require.JSONEq(t, stored, string(op.Result))
	}
	for _, invalid := range []string{"{", " null", "1e999999"} {
		_, err := resolve(once.Succeeded, invalid)
		requireKind(t, apperr.Invalid, err)
	}

	_, err := resolve(once.Failed, `"eng_1"`)
	requireKind(t, apperr.Invalid, err)
	op, err := resolve(once.Failed, "")
	require.NoError(t, err)
	require.Equal(t, once.Failed, op.Outcome)
}
