package actions_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// What somebody began is written down with the role that they have when it is
// done, and is not done when they may not do it any more.
func TestABulkIsDoneInTheTrueRole(t *testing.T) {
	t.Parallel()
	for change, note := range map[string]string{`role = 'admin'`: "", `role = 'viewer'`: "Ada, who asked for this, is no operator any more",
		`disabled_at = clock_timestamp()`: "The account of Ada, who asked for this, is disabled"} {
		w := newWorld(t, actions.Config{})
		_, stuck := w.stuck()
		id := w.plan(actions.Replay, []operations.Operation{stuck})
		require.NoError(t, w.actions.StartBulk(context.Background(), id, ada, "x", ""))
		w.exec(`UPDATE users SET `+change+` WHERE id = $1`, ada.ID)
		w.runBulk(id)
		if note == "" {
			require.Equal(t, 1, w.count(`SELECT count(*) FROM audit_entries WHERE action = 'replay' AND actor_role = 'admin' AND actor_id = $1`, ada.ID))
			require.Equal(t, 1, w.tally(id).Done)
			continue
		}
		items, err := w.actions.BulkItems(context.Background(), id, 0, 10)
		require.NoError(t, err)
		require.Equal(t, "refused", items[0].State)
		require.Contains(t, items[0].Note, note)
		require.Equal(t, operations.Stuck, w.op(stuck.Key).State)
		require.Zero(t, w.count(`SELECT count(*) FROM audit_entries WHERE action = 'replay'`))
	}
}

func TestWhatIsApprovedIsDoneInTheTrueRole(t *testing.T) {
	t.Parallel()
	for change, allowed := range map[string]bool{`role = 'admin'`: true, `role = 'viewer'`: false, `disabled_at = clock_timestamp()`: false} {
		w := twoPeople(t)
		_, charge := w.paid()
		r := ask(actions.Refund, charge.Key, ada)
		r.Amount = 1500
		require.True(t, w.do(r).Waiting)
		w.exec(`UPDATE users SET `+change+` WHERE id = $1`, ada.ID)
		res, err := w.actions.Decide(context.Background(), r.ID, bob, true, "fine", "")
		if allowed {
			require.NoError(t, err)
			require.Equal(t, "admin", res.Entry.ActorRole)
			continue
		}
		require.Equal(t, apperr.Forbidden, apperr.KindOf(err), err)
		require.Zero(t, w.count(`SELECT count(*) FROM refunds`))
		require.Equal(t, 1, w.count(`SELECT count(*) FROM action_requests WHERE state = 'open'`), "it can still be rejected")
	}
}
