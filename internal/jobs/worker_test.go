package jobs

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/dev/fault"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/effects"
	"shop/internal/payments"
	"shop/internal/platform/mail"
)

func TestWorker_RetriedJobsAreReplays(t *testing.T) {
	f := newFixture(t)
	const n = 10
	for range n - 1 {
		f.place(visa)
	}
	order := f.place(visa)
	f.start(f.ctx)
	f.awaitRows(n, `receipts`)
	f.awaitRows(0, `river_job WHERE state <> 'completed'`)

	var ids string
	require.NoError(t, f.pool.QueryRow(f.ctx,
		`SELECT json_agg(id::text)::text FROM river_job WHERE kind = 'operation'`).Scan(&ids))
	ui, err := NewUI(f.queue, "/jobs")
	require.NoError(t, err)
	retry := func(auditErr error) error {
		req := httptest.NewRequest("POST", "/jobs/api/jobs/retry", strings.NewReader(`{"ids":`+ids+`}`))
		audit := func(_ context.Context, _ pgx.Tx, before, after json.RawMessage) error {
			require.NotContains(t, string(before), "available", "a change without an audit entry was committed")
			require.Contains(t, string(after), "available")
			return auditErr
		}
		return ui.Change(f.pool, httptest.NewRecorder(), req, audit)
	}
	require.ErrorIs(t, retry(fault.ErrInjected), fault.ErrInjected)
	require.NoError(t, retry(nil))

	f.awaitRows(2*n, `operations WHERE kind IN ('charge', 'receipt-email') AND replays = 1`)
	f.requireRows(n, `payments`)
	f.requireEffects(totals{charges: n, emails: n})

	history, err := f.queue.Jobs(f.ctx, f.lastCharge(order).Key)
	require.NoError(t, err)
	require.True(t, slices.ContainsFunc(history, func(j Job) bool { return j.Attempt == 2 }))
}

// https://github.com/riverqueue/river/issues/658
func TestWorker_RunsSweeperAndPeriodicTasks(t *testing.T) {
	f := newFixture(t)
	f.place(visa)
	crash := f.at("charge.claim.after", func() error { return fault.ErrInjected })
	require.ErrorIs(t, f.runJobs(crash), fault.ErrInjected)
	f.exec(makeOverdue)

	f.start(f.ctx)
	f.awaitRows(1, `receipts`)
	f.awaitRows(len(f.periodicTasks()),
		`(SELECT DISTINCT args FROM river_job WHERE kind = 'periodic' AND state = 'completed') tasks`)
	f.requireEffects(totals{charges: 1, emails: 1})
}

// https://github.com/riverqueue/river/issues/400
func TestWorker_ShutdownFinishesRunningJobs(t *testing.T) {
	f := newFixture(t)
	f.place(visa)

	ctx, shutdown := context.WithCancel(f.ctx)
	defer shutdown()
	wait := f.start(fault.With(ctx, &onPoint{name: "charge.confirm.after", do: func() error {
		shutdown()
		return nil
	}}))
	wait()

	f.requireRows(1, `orders WHERE state = 'paid'`)
	f.requireRows(1, `operations WHERE kind = 'charge' AND claims = 1`)
}

func TestSyncJob_ReversedRefundSendsOneEmail(t *testing.T) {
	f := newFixture(t)
	order := f.place("pm_card_refundFail")
	f.drain()
	require.NoError(t, request(f, payments.RequestRefund,
		payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Amount: 1000, Reason: "test", Actor: "ada"}))
	f.drain()

	f.call("POST", f.stripeURL+"/_sim/clock", `{"advance":"1m"}`, nil)
	f.publish(payments.TopicSyncIntent, payments.SyncRequest{PaymentIntent: f.lastCharge(order).ProviderRef})
	f.drain()
	f.exec(`UPDATE outbox_messages SET dispatched_at = NULL`)
	f.drain()

	f.requireRows(1, `refunds WHERE reversed_at IS NOT NULL`)
	f.requireRows(1, `receipts WHERE kind = 'refund_failed' AND reference = 'rfd_1'`)
	f.requireEffects(totals{charges: 1, emails: 3})
}

// https://github.com/PHPMailer/PHPMailer/issues/104
func TestWorker_JobTimeoutDoesNotApplyToEmail(t *testing.T) {
	f := newFixture(t)
	simtest.MailFault(t, f.inboxURL, "tempfail", 1)
	f.place(visa)
	f.drain()
	f.requireRows(0, `receipts`)

	_, err := f.pool.Exec(f.ctx, makeOverdue)
	require.NoError(t, err)
	config := f.ops.Config()
	config.Timeout = time.Nanosecond
	queue, err := NewQueue(f.pool, once.NewClient(f.pool, &config), f.queue.log)
	require.NoError(t, err)
	f.Worker, err = NewWorker(f.ctx, queue, f.services, Config{DisablePeriodic: true})
	require.NoError(t, err)
	f.start(f.ctx)
	f.awaitRows(1, `receipts`)
	f.requireEffects(totals{charges: 1, emails: 1})
}

func TestEmailKinds_OutlastTheTransportsTimeouts(t *testing.T) {
	f := newFixture(t)
	for kind, queue := range effects.Queues() {
		if queue == queueEmail {
			require.Equal(t, mail.MaxSendDuration, f.ops.Timeout(kind), kind)
		}
	}
}
