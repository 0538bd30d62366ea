//go:build slow

package torture

import (
	"context"
	"net/http"
	"net/smtp"
	"net/url"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/binarytest"
	"shop/internal/payments/stripe"
)

const waitTimeout = 3 * time.Minute

var binary string

func TestMain(m *testing.M) { os.Exit(binarytest.With(&binary, m.Run)) }

// fixture is a run without random faults.
type fixture struct {
	*run
	t *testing.T
}

func newFixture(t *testing.T, paidOrders int) fixture {
	t.Helper()
	t.Parallel()
	r := newRun(Config{Executable: binary, Seed: 1, DrainTimeout: waitTimeout, Dir: t.TempDir()})
	t.Cleanup(func() { require.NoError(t, r.close()) })
	require.NoError(t, r.start(t.Context()))
	for range paidOrders {
		r.buyPlain(t.Context())
	}
	require.NoError(t, r.drain(t.Context()))
	return fixture{r, t}
}

func (f fixture) report() *Report {
	f.t.Helper()
	report, err := f.audit(f.t.Context())
	require.NoError(f.t, err)
	return report
}

func (f fixture) requirePasses() *Report {
	f.t.Helper()
	require.NoError(f.t, f.drain(f.t.Context()))
	report := f.report()
	require.True(f.t, report.Passed, strings.Join(report.Problems, "\n"))
	return report
}

func (f fixture) exec(sql string) {
	f.t.Helper()
	_, err := f.pool.Exec(f.t.Context(), sql)
	require.NoError(f.t, err)
}

// value waits until a query returns a row.
func (f fixture) value(sql string) (value string) {
	f.t.Helper()
	require.NoError(f.t, retry(f.t.Context(), func(ctx context.Context) error {
		return f.pool.QueryRow(ctx, sql).Scan(&value)
	}))
	return value
}

func (f fixture) signalWorkers(signal syscall.Signal) {
	for _, worker := range f.env.Worker {
		require.True(f.t, worker.Signal(signal))
	}
}

func TestAudit_CountsPlantedDefects(t *testing.T) {
	f, ctx := newFixture(t, 8), t.Context()
	charge := f.value(`SELECT op_key FROM payments WHERE order_id = 1008`)
	operator := f.newClient(streamDashboard)
	for range 2 {
		operator.submitAction(ctx, "/admin/operations/"+charge+"/actions/refund", charge)
	}
	shipped := f.history.purchases.all()[7]
	require.True(t, operator.ship(ctx, shipped, shipped.orderID))
	report := f.requirePasses()
	require.Equal(t, Charges{Made: 8}, report.Charges)
	require.Equal(t, Shipments{Requests: 2, Made: 1}, report.Shipments)
	require.Equal(t, Refunds{Requested: 2, Made: 2}, report.Refunds)
	require.Equal(t, 7, report.Receipts.Sent, "one address is undeliverable")
	f.signalWorkers(syscall.SIGSTOP) // they would repair some of the defects

	purchases := f.history.purchases.all()
	for orderID, captureMethod := range map[string]string{
		purchases[0].orderID: "automatic", "ord_missing": "automatic", purchases[5].orderID: "manual",
	} {
		require.NoError(t, f.callStripe(ctx, postForm("/v1/payment_intents", url.Values{
			"amount": {"4800"}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "confirm": {"true"},
			"payment_method": {cardValid}, "capture_method": {captureMethod},
			"metadata[" + stripe.MetadataOrder + "]":        {orderID},
			"metadata[" + stripe.MetadataPayment + "]":      {orderID},
			"metadata[" + stripe.MetadataInstallation + "]": {f.value(`SELECT id FROM installation`)},
		}), nil))
	}
	require.NoError(t, f.callStripe(ctx, postForm("/v1/refunds", url.Values{
		"amount": {"1"}, "payment_intent": {f.value(`SELECT provider_ref FROM payments WHERE order_id = 1008`)},
		"metadata[operation]": {f.value(`SELECT op_key FROM refunds ORDER BY id`)},
	}), nil))
	for _, id := range []string{f.value(`SELECT message_id FROM receipts WHERE order_id = 1001`), "new@example.com"} {
		message := []byte("Subject: order has shipped\r\nMessage-ID: <" + id + ">\r\n\r\nHello\r\n")
		require.NoError(t, smtp.SendMail(f.env.Network.Addr("mail"), nil, id, []string{purchases[0].email}, message))
	}
	require.Error(t, call(ctx, f.merchant.server.URL, postJSON("/events", object{"type": "unsigned"}), nil))
	purchases[1].email = "other@example.com"
	f.exec(`
		UPDATE orders SET total = total + 1 WHERE id = 1003;
		UPDATE orders SET state = 'payment_failed', paid_at = NULL WHERE id = 1004;
		UPDATE operations SET state = 'stuck', outcome = NULL, finished_at = NULL, error = 'planted'
		WHERE kind = 'charge' AND subject_id = '1005';
		UPDATE operations SET outcome = 'canceled' WHERE kind = 'receipt-email' AND outcome = 'failed';
		UPDATE refunds SET reason = 'planted' WHERE id = (SELECT max(id) FROM refunds);
		UPDATE merchant_events SET public_id = 'evt_' || repeat('a', 26)
		WHERE body::json #>> '{data,number}' = '1001' AND type = 'order.paid';
		DELETE FROM operations WHERE kind = 'stripe-event';
		INSERT INTO operation_events (op_key, type, fence, owner)
		VALUES ('planted', 'claimed', 1, 'a'), ('planted', 'claimed', 2, 'b')`)
	require.NoError(t, f.checkRecentAcks(ctx))
	require.NotEmpty(t, f.history.lostAcks.all())
	f.history.lostAcks.counts = nil // the final audit must find them too
	require.NoError(t, f.retryFailedPayments(ctx))

	report = f.report()
	var table strings.Builder
	require.NoError(t, report.Print(&table))
	t.Log(table.String())
	require.False(t, report.Passed)
	require.Zero(t, report.Faults[manualPayment], "an unexplained failure is not retried")
	require.Equal(t,
		Orders{Placed: 8, Paid: 6, Declined: 1, Lost: 2, WrongAmount: 1, WrongAuthorization: 1}, report.Orders)
	require.Equal(t, 2, report.Charges.Duplicate)
	require.Equal(t, Refunds{Requested: 2, Made: 3, Duplicate: 1, Wrong: 3}, report.Refunds)
	require.Equal(t, Deliveries{Sent: 7, SecondCopies: 1}, report.Receipts)
	everyKind := Deliveries{Sent: 10, SecondCopies: 1}
	require.Equal(t, Emails{Deliveries: everyKind, Duplicate: 2, Missing: 1}, report.Emails)
	require.Equal(t, 1, report.Shipments.Duplicate)
	require.Positive(t, report.Events.Lost)
	require.Equal(t, 2, report.Webhooks.Missed)
	require.Equal(t, 2, report.Webhooks.Invalid)
	require.Equal(t, 1, report.OverlappingLeases)
	require.Equal(t, 1, report.Stuck)
	require.Contains(t, table.String(), "no client requested the order")
	require.Contains(t, table.String(), "problem: No duplicate charges: order 1001")

	require.NoError(t, call(ctx, f.env.MailSim.URL(), request{method: http.MethodDelete, path: "/api/messages"}, nil))
	f.exec(`UPDATE orders SET email = 'buyer.1@example.com' WHERE id = 1002`)
	report = f.report()
	require.Equal(t, 7, report.Emails.Missing)
	require.Equal(t, 1, report.Shipments.Lost)
	require.Equal(t, 1, report.Orders.Duplicate)
}

func TestRecovery_ResolvesCasesThatNeedAPerson(t *testing.T) {
	f, ctx := newFixture(t, 0), t.Context()
	f.signalWorkers(syscall.SIGSTOP)
	f.buyPlain(ctx)
	key := f.value(`SELECT op_key FROM operations WHERE kind = 'charge'`)
	f.newClient(streamDashboard).submitAction(ctx, "/admin/operations/"+key+"/actions/abandon", key)
	f.signalWorkers(syscall.SIGCONT)

	require.NoError(t, f.armStripe(ctx, confirmEndpoint, object{"kind": "error_500_without_effect", "count": 1}))
	f.buyPlain(ctx)                                          // the next generation pays it without help
	f.history.purchases.add(f.plainPurchase(f.nextNumber())) // never reached the shop
	for i := range 4 {
		f.createOrphan(ctx, f.rand(i))
	}
	require.NoError(t, f.drain(ctx))
	report := f.report()
	require.Equal(t, 2, report.Orders.Lost, report.Problems)
	require.Positive(t, report.Orphans.Unreturned)

	require.NoError(t, f.env.Postgres.Shutdown(ctx, syscall.SIGQUIT))
	require.NoError(t, f.recoverFromFaults(ctx))
	require.NoError(t, f.armMail(ctx, "accept_then_drop", 2))
	f.buyPlain(ctx)
	report = f.requirePasses()
	require.Equal(t, 4, report.Orders.Paid)
	require.Subset(t, report.Faults, map[string]int{
		manualPayment: 1, manualEmail: 1, prefixOperator + "return_payment": 4, prefixMail + "accept_then_drop": 2,
	})
}

func TestRecovery_IsMeasuredPerPhase(t *testing.T) {
	f, ctx := newFixture(t, 0), t.Context()
	f.arm(fault.Fault{Point: "charge.confirm.after", Mode: fault.Exit})
	f.arm(fault.Fault{Point: "refund.refund.after", Mode: fault.Error}) // never reached
	f.buyPlain(ctx)
	require.NoError(t, f.drain(ctx))
	f.IsolatedKills = 1
	require.NoError(t, f.runIsolatedKills(ctx))

	report := f.requirePasses()
	require.Equal(t, 1, report.Kills)
	require.Equal(t, 1, report.IsolatedKills)
	require.Positive(t, report.Recovery.Max)
	require.Positive(t, report.IsolatedKillRecovery.Max)
	require.NotContains(t, report.Faults, prefixPoint+string(fault.Error))
}

func TestWorkload_ReachesChallengesAndDashboardActions(t *testing.T) {
	f, ctx := newFixture(t, 0), t.Context()
	for i, test := range []struct{ card, challenge, want string }{
		{card3DS, "approve", statePaid},
		{card3DS, "approve", statePaid},
		{card3DS, "fail", stateFailed},
		{card3DS, "", stateFailed},
		{card3DSDeclined, "approve", stateFailed},
	} {
		p := f.plainPurchase(f.nextNumber())
		p.card, p.challenge, p.browser = test.card, test.challenge, i%2 == 0
		f.history.purchases.add(p)
		f.buy(ctx, p)
		require.Equal(t, []string{test.want}, p.allowed, test)
	}
	require.NoError(t, f.drain(ctx))

	missing := []string{"retry", "recheck", "redeliver", "refund", "resend_receipt", "republish"}
	for c, i := f.newClient(streamDashboard), 0; len(missing) > 0 && i < 2000; i++ {
		c.randomAction(ctx)
		done := f.history.faults.all()
		missing = slices.DeleteFunc(missing, func(name string) bool { return done[prefixOperator+name] > 0 })
	}
	require.Empty(t, missing)
	f.requirePasses()
}

func TestRun_FailsIfIncomplete(t *testing.T) {
	f, ctx := newFixture(t, 1), t.Context()
	f.exec(`
		INSERT INTO outbox_messages (topic, subject_type, subject_id, payload) VALUES ('unrouted', '', '', '{}');
		INSERT INTO river_job (kind, args, max_attempts, state, scheduled_at)
		VALUES ('sync', '{}', 1, 'scheduled', now() + interval '1 hour'), ('operation', '{}', 1, 'running', now())`)
	f.DrainTimeout, f.Out = 5*time.Second, t.Output()
	report, err := f.runPhases(ctx)
	require.NoError(t, err)
	require.False(t, report.Passed)
	require.Regexp(t, `unfinished after 5s: 1 sync job scheduled, [^;]*; 1 unrouted in the outbox, [^;]*$`,
		report.Problems[0])

	f.pool.Close()
	report, err = f.audit(ctx)
	require.Error(t, err)
	require.False(t, report.Passed)
}

func TestRun_StopsWhenCanceled(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	dir := t.TempDir()
	_, err := Run(ctx, Config{Executable: binary, Orders: 100_000, Kills: 1000, Clients: 2, Dir: dir, Out: t.Output()})
	require.ErrorContains(t, err, dir)
}
