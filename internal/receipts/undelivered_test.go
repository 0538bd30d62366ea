package receipts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
)

// Report: https://github.com/deltachat/deltachat-core/issues/223
func TestUndelivered_ListsFailuresUntilResentOrOld(t *testing.T) {
	f := newFixture(t)
	undelivered := func() []once.Operation {
		ops, err := receipts.NewReader(f.pool).Undelivered(ctx)
		require.NoError(t, err)
		return ops
	}
	resend := func(id string) {
		_, err := f.resend(receipts.ResendRequest{ID: id, Receipt: f.receipt, Actor: "ada", Reason: "test"})
		require.NoError(t, err)
		open, err := opstore.NewQueries(f.pool).List(ctx, opstore.Filter{Open: true})
		require.NoError(t, err)
		f.send(open[0].Key)
	}

	f.fail("reject_rcpt", 2)
	f.send(f.receipt)
	require.Len(t, undelivered(), 1)
	resend("rejected")
	require.Len(t, undelivered(), 1)
	resend("accepted")
	require.Empty(t, undelivered())

	f.fail("reject_rcpt", 1)
	resend("rejected-later")
	require.Len(t, undelivered(), 1)
	f.exec(`UPDATE operations SET finished_at = finished_at - interval '7 days'`)
	require.Empty(t, undelivered())
}
