//go:build slow

package torture

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// What nothing but a person can settle is settled by one: a charge that an operator
// gave up and one that Stripe has bound to a failure are paid by another attempt, and
// a stranger gets his money back.
func TestPeopleDoWhatIsLeftToThem(t *testing.T) {
	t.Parallel()
	r := calm(t, 1)
	c, err := r.newClicker(t.Context(), r.draw(1))
	require.NoError(t, err)

	// Nobody works, so that a charge waits to be given up.
	require.True(t, r.w.Worker[0].Signal(syscall.SIGSTOP))
	r.buyOne(t.Context())
	var key string
	require.Eventually(t, func() bool {
		return r.pool.QueryRow(t.Context(), `SELECT op_key FROM operations WHERE kind = 'charge' AND state = 'pending'`).Scan(&key) == nil
	}, time.Minute, 20*time.Millisecond)
	require.Eventually(t, func() bool {
		c.click(t.Context(), r, &r.storm, key)
		return r.storm.tally()["an operator: give_up"] > 0
	}, time.Minute, time.Millisecond)
	require.True(t, r.w.Worker[0].Signal(syscall.SIGCONT))

	require.NoError(t, post(t.Context(), r.w.StripeSim.URL()+"/_sim/faults", map[string]any{"kind": "error_500_without_effect", "count": 1,
		"match": map[string]any{"endpoint": "POST /v1/payment_intents/{id}/confirm"}}))
	r.buyOne(t.Context())
	for rnd := r.draw(2); r.storm.tally()["a stranger pays"] < 4; {
		payAsStranger(t.Context(), &r.storm, rnd)
	}
	require.NoError(t, r.drain(t.Context()), "events about strangers are not waited for")

	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.Equal(t, 2, report.Orders.Lost, "%v", report.Problems)
	require.Positive(t, report.Strangers.Kept)
	require.NoError(t, r.leaveToPeople(t.Context()))
	report, err = r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
	require.Zero(t, report.Strangers.Kept)
	pressed := r.storm.tally()
	require.Equal(t, 4, pressed["an operator: give_back"])
	require.Equal(t, 2, pressed["a shopper pays again after a stored failure or a charge that was given up"])

	// A payment that failed for no such reason is nobody's to mend: it is lost.
	tag, err := r.pool.Exec(t.Context(), `UPDATE orders SET state = 'payment_failed', paid_at = NULL WHERE email = $1`, r.book.all()[0].Email)
	require.NoError(t, err)
	require.EqualValues(t, 1, tag.RowsAffected())
	refused, err := r.refusedForNothing(t.Context())
	require.NoError(t, err)
	require.Empty(t, refused)
}

// A merchant who is told too little, or something else, is noticed.
func TestTheJudgeHearsWhatTheMerchantWasTold(t *testing.T) {
	t.Parallel()
	r := calm(t, 3)
	told := func() Webhooks {
		report, err := r.judge(t.Context())
		require.NoError(t, err)
		require.Equal(t, report.Webhooks.Missed+report.Webhooks.Wrong == 0, report.Passed, "%v", report.Problems)
		return report.Webhooks
	}
	first := told()
	require.GreaterOrEqual(t, first.Events, 6, "each order is placed, and then paid or not")
	require.Zero(t, first.Missed+first.Wrong)

	// Somebody who does not know the secret.
	resp, err := http.Post("http://"+r.merchant.address+"/events", "application/json", strings.NewReader(`{"type":"order.paid"}`))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusUnauthorized, resp.StatusCode)
	require.Equal(t, 1, told().Wrong)
	r.merchant.wrong = nil

	for id, one := range r.merchant.heard {
		delete(r.merchant.heard, id)
		r.merchant.heard["evt_of_nobody"] = one
		break
	}
	changed := told()
	require.Equal(t, 1, changed.Missed)
	require.Equal(t, 1, changed.Wrong)
}
