package actions_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// An admin who has seen somebody's password can sign in as both, so they do not approve
// what the other asked for, until a password was set where no admin sees it.
func TestOnePersonWithTwoAccountsApprovesNothing(t *testing.T) {
	t.Parallel()
	w := twoPeople(t)
	ctx, people := t.Context(), auth.NewStore(w.pool)
	commandLine := auth.Actor{ID: auth.CommandLine, Name: "command line", Role: auth.Admin}
	_, charge := w.paid()
	_, stuck := w.stuck()
	approve := func(asker, approver auth.Actor) []error {
		t.Helper()
		w.exec(`UPDATE action_requests SET requested_at = requested_at - interval '25 hours' WHERE state = 'open'`) // what was refused before stands in nobody's way
		r := ask(actions.Refund, charge.Key, asker)
		r.Amount = 1001
		require.True(t, w.do(r).Waiting)
		bulk := w.plan(actions.Replay, []operations.Operation{stuck})
		w.exec(`UPDATE bulks SET state = 'asked', reason = 'x', started_by = $2, started_name = $3, started_at = clock_timestamp() WHERE id = $1`, bulk, asker.ID, asker.Name)
		_, one := w.actions.Decide(ctx, r.ID, approver, true, "fine", "")
		return []error{one, w.actions.ApproveBulk(ctx, bulk, approver, "fine", "")}
	}
	require.NoError(t, people.SetPassword(ctx, bob, "changed by its owner", bob.ID, "four words do well", false))
	require.NoError(t, people.SetPassword(ctx, ada, "forgot it", bob.ID, "four words do well", false))
	require.NoError(t, people.SetPassword(ctx, bob, "changed by its owner", bob.ID, "four words do well", false))
	for _, pair := range [][2]auth.Actor{{ada, bob}, {bob, ada}} {
		for _, err := range approve(pair[0], pair[1]) {
			require.Equal(t, apperr.Forbidden, apperr.KindOf(err), err)
			require.ErrorContains(t, err, "do not count as two people")
		}
	}
	eve := auth.Actor{ID: "usr_eve", Name: "Eve", Role: auth.Operator}
	for _, err := range approve(ada, eve) {
		require.NoError(t, err)
	}
	require.NoError(t, people.SetPassword(ctx, commandLine, "for approvals", bob.ID, "four words do well", false))
	for _, err := range approve(ada, bob) {
		require.NoError(t, err)
	}

	made, err := people.AddUser(ctx, ada, "first day", auth.NewUser{Email: "new@example.com", Name: "New", Role: auth.Operator, Password: "four words do well"})
	require.NoError(t, err)
	for _, err := range approve(ada, made.Actor()) {
		require.ErrorContains(t, err, "do not count as two people")
	}
}
