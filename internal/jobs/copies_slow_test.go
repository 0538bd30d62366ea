//go:build slow

package jobs_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/receipts"
)

// An email whose SMTP response is lost is sent at most twice, then marked stuck.
func TestRow98_AMailWhoseAnswerIsLostGoesOutTwiceAtMost(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	// What fails before the mail is handed over, or is refused plainly, does not count.
	s.postJSON(s.inbox+"/api/faults", map[string]any{"kind": "refuse_connection", "count": 2})
	s.postJSON(s.inbox+"/api/faults", map[string]any{"kind": "tempfail", "count": 1})
	s.postJSON(s.inbox+"/api/faults", map[string]any{"kind": "accept_then_drop", "count": 1000})
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	ids := s.mails("ada@example.com")
	require.Len(t, ids, 2)
	require.Equal(t, ids[0], ids[1])
	receipt, err := receipts.ReceiptOf(o.ID, "")
	require.NoError(t, err)
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND state = 'stuck' AND outcome_unknown AND error LIKE '%may have arrived%'`, receipt))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'stuck' AND detail->>'reason' LIKE '%lost twice%'`, receipt),
		"the timeline says so")
	require.Equal(t, 2, s.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND (detail->>'lost')::boolean`, receipt), "a plain refusal is not one of them")

	// Somebody lets it go once more, and it is once.
	op, err := s.ops.Get(context.Background(), receipt)
	require.NoError(t, err)
	require.NoError(t, s.inTx(func(ctx context.Context, tx pgx.Tx) error {
		if err := s.ops.SendRound(ctx, tx, op); err != nil {
			return err
		}
		return s.ops.RecordAction(ctx, tx, op, operations.Action{Name: "replay", Actor: "grace", Reason: "nothing in the log of the server"})
	}))
	s.settled()
	require.Len(t, s.mails("ada@example.com"), 3)

	// The shopper asks for it: that is a letter of its own.
	s.calmInbox()
	_, _, err = s.resend(receipts.ResendRequest{ID: "rsd_1", Receipt: receipt, Actor: "grace", Reason: "the shopper asks for it"})
	require.NoError(t, err)
	s.settled()
	sent := s.mails("ada@example.com")
	require.Len(t, sent, 4)
	require.NotEqual(t, ids[0], sent[0])
	require.Equal(t, 1, s.count(`SELECT count(*) FROM receipts WHERE kind = 'resend'`))
}
