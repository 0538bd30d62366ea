//go:build slow

package torture

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testenv"
	"shop/internal/platform/fault"
)

// calm is a run in which nothing goes wrong, so that a test can do it.
func calm(t *testing.T, orders int) *run {
	t.Helper()
	r := &run{Config: Config{Executable: binary, Orders: orders, Clients: 4, Seed: 1, Drain: 2 * time.Minute, Out: t.Output(), Dir: t.TempDir()}.withDefaults(),
		began: time.Now()}
	var err error
	small := r.world()
	small.Workers = 1
	r.w, err = testenv.Start(t.Context(), small)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, r.w.Close()) })
	r.pool, err = openPool(t.Context(), r.w.Postgres.URL())
	require.NoError(t, err)
	t.Cleanup(r.pool.Close)
	require.NoError(t, r.book.open(t.Context(), r.w))
	r.storm.prepare(r)
	require.NoError(t, r.merchant.open(t.Context(), r))
	t.Cleanup(r.merchant.close)
	for i := range r.Clients {
		r.client(t.Context(), i)
	}
	require.NoError(t, r.letTimePass(t.Context()))
	require.NoError(t, r.drain(t.Context()))
	return r
}

// stripe speaks to the simulator as the shop does.
func (r *run) stripe(t *testing.T, path string, form url.Values) map[string]any {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, r.w.StripeSim.URL()+path, strings.NewReader(form.Encode()))
	require.NoError(t, err)
	req.Header.Set("Authorization", "Bearer "+r.w.StripeKey)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode)
	var body map[string]any
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&body))
	return body
}

// What a broken shop would do is done by hand; each has to be found.
func TestTheJudgeFindsWhatIsWrong(t *testing.T) {
	t.Parallel()
	r := calm(t, 12)
	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
	require.Equal(t, 12, report.Orders.Placed)
	require.Equal(t, report.Orders.Paid, report.Charges.Made)
	require.Equal(t, report.Orders.Paid, report.Receipts.Sent)

	var paid []int64
	rows, err := r.pool.Query(t.Context(), `SELECT id FROM orders WHERE state = 'paid' ORDER BY id`)
	require.NoError(t, err)
	for rows.Next() {
		var id int64
		require.NoError(t, rows.Scan(&id))
		paid = append(paid, id)
	}
	require.Greater(t, len(paid), 6)

	// A second charge of a paid order.
	pi := r.stripe(t, "/v1/payment_intents", url.Values{"amount": {"4800"}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "metadata[order_id]": {text(paid[0])}})
	r.stripe(t, "/v1/payment_intents/"+pi["id"].(string)+"/confirm", url.Values{"payment_method": {goodCard}})
	// A charge of an order that is gone.
	pi = r.stripe(t, "/v1/payment_intents", url.Values{"amount": {"4800"}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "metadata[order_id]": {"999999999"}})
	r.stripe(t, "/v1/payment_intents/"+pi["id"].(string)+"/confirm", url.Values{"payment_method": {goodCard}})
	// A hold that was never given up.
	r.stripe(t, "/v1/payment_intents", url.Values{"amount": {"4800"}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "capture_method": {"manual"},
		"payment_method": {goodCard}, "confirm": {"true"}, "metadata[order_id]": {text(paid[5])}})
	// An order that was answered and is gone, one that is not what was charged,
	// one that nobody asked for, and a charge that waits for a person.
	for _, sql := range []string{
		`UPDATE orders SET email = 'somebody.else@example.com' WHERE id = ` + text(paid[1]),
		`UPDATE orders SET total = total + 1 WHERE id = ` + text(paid[2]),
		`UPDATE orders SET state = 'payment_failed', paid_at = NULL WHERE id = ` + text(paid[3]),
		`UPDATE operations SET state = 'stuck', outcome = NULL, result = NULL, finished_at = NULL, error = 'by hand' WHERE kind = 'charge' AND subject_id = '` + text(paid[4]) + `'`,
	} {
		tag, err := r.pool.Exec(t.Context(), sql)
		require.NoError(t, err, sql)
		require.EqualValues(t, 1, tag.RowsAffected(), sql)
	}
	_, err = r.pool.Exec(t.Context(), `DELETE FROM operations WHERE kind = 'stripe-event' AND subject_id = (SELECT provider_ref FROM payments ORDER BY id LIMIT 1)`)
	require.NoError(t, err)
	// An event that came here an hour after Stripe had been told that it is taken.
	look, stop := context.WithCancel(t.Context())
	var keeping sync.WaitGroup
	keeping.Go(func() { r.acks.keep(look, r) })
	require.Eventually(t, func() bool { r.acks.mu.Lock(); defer r.acks.mu.Unlock(); return len(r.acks.seen) > 0 }, time.Minute, 10*time.Millisecond)
	stop()
	keeping.Wait()
	for event := range r.acks.seen {
		r.acks.seen[event] = time.Now().Add(-time.Hour)
	}
	// What the simulator had in memory is gone, and the event is missed all the same.
	require.True(t, r.w.StripeSim.Kill())
	require.Eventually(t, func() bool { return len(r.w.StripeSim.Runs()) == 1 }, time.Minute, 10*time.Millisecond)
	require.NoError(t, r.w.StripeSim.WaitReady(t.Context(), time.Minute))
	report, err = r.judge(t.Context())
	require.NoError(t, err)
	require.False(t, report.Passed)
	problems := strings.Join(report.Problems, "\n")
	require.Positive(t, report.Events.Lost)
	require.Regexp(t, `event evt_\w+ was answered as taken, and is not here`, problems)
	require.Regexp(t, `event evt_\w+ was answered as taken, and came here only (59m|1h)`, problems)
	require.Equal(t, 2, report.Charges.Duplicate, problems)
	require.Contains(t, problems, "for order 999999999 and holds 0, and there is no such order")
	require.Equal(t, 2, report.Orders.Lost, problems)
	require.Equal(t, 2, report.Orders.WrongAmount, problems) // by the books and by what the client was told
	require.Equal(t, 1, report.Orders.StillHeld, problems)
	require.Equal(t, 1, report.Stuck, problems)
	require.Contains(t, problems, "no client asked for")
	require.Contains(t, problems, "I1: ")
	require.Contains(t, problems, "I3: ")
	var table bytes.Buffer
	require.NoError(t, report.Print(&table))
	require.Contains(t, table.String(), "FAILED")
}

// A shop that sells nothing, or sends nothing, has not passed.
func TestTheJudgeWantsSomethingToJudge(t *testing.T) {
	t.Parallel()
	r := calm(t, 3)
	// Somebody never got an answer, and the shop has no order of his; when he comes
	// back he gets one.
	lost := r.purchase(r.book.number(), r.draw(77))
	lost.Browser, lost.Held, lost.Card, lost.Paying = false, false, goodCard, true
	r.book.enter(lost)
	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.Equal(t, 1, report.Orders.Lost, "%v", report.Problems)
	r.askAgain(t.Context())
	require.NoError(t, r.drain(t.Context()))
	report, err = r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
	require.Equal(t, 4, report.Orders.Placed)

	// One buyer cannot be written to. That is no receipt that was lost, and the shop
	// has to know of it.
	require.NoError(t, r.storm.refuseGone(t.Context()))
	r.book.numbers.Store(56)
	r.buyOne(t.Context())
	require.NoError(t, r.drain(t.Context()))
	report, err = r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
	require.Equal(t, report.Orders.Paid-1, report.Receipts.Sent)
	require.Equal(t, 1, report.Faults["mail: reject_rcpt"])
	tag, err := r.pool.Exec(t.Context(), `UPDATE operations SET outcome = 'canceled' WHERE kind = 'receipt-email' AND outcome = 'failed'`)
	require.NoError(t, err)
	require.EqualValues(t, 1, tag.RowsAffected())
	report, err = r.judge(t.Context())
	require.NoError(t, err)
	require.Equal(t, 1, report.Receipts.Missing)

	// The run was to place more, and to kill.
	r.Orders, r.Kills = 6, 2
	report, err = r.judge(t.Context())
	require.NoError(t, err)
	require.Contains(t, strings.Join(report.Problems, "\n"), "6 orders and 2 kills were asked for, and there were 5 and 0")

	// The letters are gone.
	require.NoError(t, call(t.Context(), http.MethodDelete, r.w.MailSim.URL()+"/api/messages", nil, nil))
	report, err = r.judge(t.Context())
	require.NoError(t, err)
	require.Equal(t, report.Orders.Paid, report.Receipts.Missing)
	require.False(t, report.Passed)

	empty := &Report{Invariants: make([]Invariant, 8)}
	for i := range empty.Invariants {
		empty.Invariants[i].OK = true
	}
	for _, tc := range []struct {
		asked Config
		found Report
		want  string
	}{
		{Config{Duration: time.Second}, Report{}, "not one order was paid"},
		// With a duration more is asked for than can be done, and still not nothing.
		{Config{Duration: 2 * time.Minute, Orders: 100_000, Kills: 10_000}, Report{Orders: Orders{Paid: 59}, Kills: 100}, "at least 60 orders were to be paid and 20 processes killed, and there were 59 and 100"},
		{Config{Duration: 2 * time.Minute, Orders: 100_000, Kills: 10_000}, Report{Orders: Orders{Paid: 600}, Kills: 19}, "and there were 600 and 19"},
		{Config{Alone: 1}, Report{Orders: Orders{Paid: 1}}, "recovery was not measured"},
		{Config{Alone: 1, Lease: 5 * time.Second}, Report{Orders: Orders{Paid: 1}, RecoveryAlone: Recovery{Count: 9, Max: 6.01}}, "work stood still for 6.0 s, and a lease and a second are 6.0 s"},
		{Config{Alone: 1, Lease: 5 * time.Second}, Report{Orders: Orders{Paid: 1}, RecoveryAlone: Recovery{Count: 9, Max: 6}}, ""},
		// In the torrent the goal is a warning, unless somebody asks for more.
		{Config{Lease: 5 * time.Second}, Report{Orders: Orders{Paid: 1}, Recovery: Recovery{Count: 9, P99: 6.01}}, ""},
		{Config{Lease: 5 * time.Second, Strict: true}, Report{Orders: Orders{Paid: 1}, Recovery: Recovery{Count: 9, P99: 6.01}}, "recovery missed its goal"},
		{Config{}, Report{Orders: Orders{Paid: 1}, Kills: killsForClick}, "not one click was carried out in 100 kills"},
		{Config{}, Report{Orders: Orders{Paid: 1}, Kills: killsForClick - 1}, ""},
	} {
		tc.found.Invariants = empty.Invariants
		tc.found.conclude(tc.asked)
		require.Equal(t, tc.want == "", tc.found.Passed)
		require.Equal(t, tc.found.Recovery.P99 > 6 && !tc.asked.Strict, strings.Contains(strings.Join(tc.found.Warnings, "\n"), "recovery missed its goal"))
		require.Contains(t, strings.Join(tc.found.Problems, "\n"), tc.want)
	}
}

func TestRecoveriesAreCountedFromTheKill(t *testing.T) {
	t.Parallel()
	r := calm(t, 1)
	require.NoError(t, r.w.Faults.Arm(fault.Fault{Point: "charge.confirm.after", Mode: fault.Exit}))
	require.NoError(t, r.w.Faults.Arm(fault.Fault{Point: "refund.refund.after", Mode: fault.Error})) // where nobody comes by
	require.NoError(t, r.storm.armMail(t.Context(), "tempfail", 3))
	r.buyOne(t.Context())
	require.NoError(t, r.drain(t.Context()))
	require.Equal(t, 1, r.storm.kills())
	claims, err := r.claims(t.Context())
	require.NoError(t, err)
	stood, err := r.recoveries(t.Context(), claims)
	require.NoError(t, err)
	require.Len(t, stood.chains, 1)
	next := slices.IndexFunc(claims, func(c holding) bool { return c.key == stood.chains[0].key && c.fence == 2 })
	require.Equal(t, claims[next].at.Sub(r.deaths()[0].End), stood.chains[0].time)
	require.Greater(t, stood.chains[0].time, r.Lease-3*time.Second)
	require.Len(t, stood.losses, 1)
	require.LessOrEqual(t, stood.losses[0].time, stood.chains[0].time)
	for i := range claims {
		claims[i].told = true
	}
	news, err := r.recoveries(t.Context(), claims)
	require.NoError(t, err)
	require.Contains(t, news.told, stood.losses[0], "what merchants are told has a line of its own")
	require.Empty(t, slices.Concat(news.chains, news.losses, news.alone))

	// One that is killed alone fills no shortfall of those that were asked for.
	r.storm.alone(r.deaths()[0].End.Add(-time.Second), 2*time.Second)
	require.Zero(t, r.storm.kills())
	r.storm.spells = nil

	// What was armed and did not strike is not counted.
	require.NoError(t, r.w.Faults.Disarm())
	require.NoError(t, r.storm.calmMail(t.Context()))
	struck, err := r.struck(t.Context())
	require.NoError(t, err)
	require.Equal(t, map[string]int{"kill at a named point": 1, "mail: tempfail": 3}, struck)

	// What nobody could do anything about does not count, but for the lease.
	died := time.Now()
	r.watch.spans = []spell{{died.Add(time.Second), died.Add(r.Lease + 2*time.Second)}}
	require.Equal(t, 2*time.Second, r.watch.away(died.Add(r.Lease), died.Add(time.Minute)))
	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
}

// A run that ends early says so and leaves no process.
func TestARunThatIsStopped(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	dir := t.TempDir()
	_, err := Run(ctx, Config{Executable: binary, Orders: 100_000, Kills: 1000, Clients: 2, Seed: 5, Dir: dir, Out: t.Output()})
	require.ErrorContains(t, err, dir)
}

// A run that passes removes its folder, so nothing of anybody else may be in it.
func TestAFolderWithSomethingInItIsRefused(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	theirs := filepath.Join(dir, "thesis.txt")
	require.NoError(t, os.WriteFile(theirs, []byte("ten years of work"), 0o600))
	_, err := Run(t.Context(), Config{Executable: binary, Orders: 1, Dir: dir, Out: t.Output()})
	require.ErrorContains(t, err, dir+" is not empty")
	require.ErrorContains(t, err, "name a new or an empty one")
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Len(t, entries, 1, "something was started")
	require.FileExists(t, theirs)
	require.NoError(t, wantEmpty(t.TempDir()))
	require.NoError(t, wantEmpty(filepath.Join(dir, "new")))
}

// The operator of the torture really gets in, and really presses something.
func TestTheOperatorPressesWhatIsOffered(t *testing.T) {
	t.Parallel()
	r := calm(t, 3)
	_, err := r.newClicker(t.Context(), r.draw(1))
	require.NoError(t, err)
	c, err := r.newClicker(t.Context(), r.draw(1)) // as after a command whose answer was lost
	require.NoError(t, err)
	rows, err := r.pool.Query(t.Context(), `SELECT op_key FROM operations WHERE kind = 'charge'
		UNION ALL (SELECT op_key FROM operations WHERE kind = 'stripe-event' AND result IS NOT NULL LIMIT 1)
		UNION ALL (SELECT op_key FROM operations WHERE kind = 'webhook-delivery' LIMIT 1)
		UNION ALL (SELECT op_key FROM operations WHERE kind = 'receipt-email' LIMIT 1)`)
	require.NoError(t, err)
	var keys []string
	for rows.Next() {
		var key string
		require.NoError(t, rows.Scan(&key))
		keys = append(keys, key)
	}
	require.Len(t, keys, 6)
	require.Eventually(t, func() bool {
		for _, key := range keys {
			c.click(t.Context(), r, &r.storm, key)
		}
		c.publish(t.Context(), r, &r.storm)
		c.actOnMany(t.Context(), &r.storm)
		done := r.storm.tally()
		return !slices.ContainsFunc([]string{"replay", "recheck", "redeliver", "refund", "resend_receipt", "publish", "many at once"}, func(name string) bool {
			return done["an operator: "+name] == 0
		})
	}, time.Minute, 100*time.Millisecond)
	require.NoError(t, r.drain(t.Context()))
	report, err := r.judge(t.Context())
	require.NoError(t, err)
	require.True(t, report.Passed, "%v", report.Problems)
}
