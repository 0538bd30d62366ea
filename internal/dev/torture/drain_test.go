//go:build slow

package torture

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A message that can never be dispatched leaves no operation behind that is not done,
// and to shop verify it is only pending.
func TestARunThatDidNotDrainHasNotPassed(t *testing.T) {
	t.Parallel()
	r := calm(t, 1)
	exec := func(sql string) {
		_, err := r.pool.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
	}
	exec(`INSERT INTO outbox_messages (topic, subject_type, subject_id, payload) VALUES ('nobody.listens', 'order', '1001', '{}')`)
	r.Drain = 2 * time.Second
	require.ErrorContains(t, r.drain(t.Context()), "0 operations, 1 messages and 0 jobs")
	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.False(t, report.Passed)
	require.Contains(t, report.Problems[0], "not everything came to its end")

	// Nobody but the queue brings a look at a hold again.
	exec(`DELETE FROM outbox_messages WHERE topic = 'nobody.listens'`)
	exec(`INSERT INTO river_job (kind, args, max_attempts, state, scheduled_at) VALUES ('sync_hold', '{"payment_intent": "pi_1"}', 25, 'scheduled', now() + interval '1 hour')`)
	require.ErrorContains(t, r.drain(t.Context()), "0 operations, 0 messages and 1 jobs")

	// What a run has found is not lost with the database that the judge was reading.
	r.pool.Close()
	report, err = r.judge(t.Context())
	require.Error(t, err)
	require.False(t, report.Passed)
	require.Contains(t, strings.Join(report.Problems, "\n"), "the judge did not come to an end: reading the orders")
	var table bytes.Buffer
	require.NoError(t, report.Print(&table))
	require.Contains(t, table.String(), r.Dir)
	require.ErrorContains(t, r.incomplete(err), r.Dir)
}

// A letter whose answer was lost twice is left to a person. Whoever reads the report
// sees how many there were, although none is stuck any more.
func TestALetterThatAPersonSendsAgainIsCounted(t *testing.T) {
	t.Parallel()
	r := calm(t, 1)
	require.NoError(t, r.storm.armMail(t.Context(), "accept_then_drop", 2))
	r.buyOne(t.Context())
	require.NoError(t, r.drain(t.Context()))
	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
	require.Equal(t, map[string]int{letterAgain: 1, "mail: accept_then_drop": 2}, report.Faults)
	require.Equal(t, 2, report.Receipts.SecondCopies)
}
