package receipts_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

func TestSend_RendersAndRecordsEachType(t *testing.T) {
	f := newFixture(t)
	payload := func(members string) []byte {
		return fmt.Appendf(nil, `{"order_id":%d,"order_public_id":%q,%s}`, f.order.ID, f.order.PublicID, members)
	}
	check := func(key once.Key, kind, reference string, phrases ...string) {
		f.send(key)
		emails, record := f.emails(), f.records()[0]
		for _, phrase := range phrases {
			require.Contains(t, strings.Join(strings.Fields(emails[len(emails)-1].Text), " "), phrase)
		}
		_, hash, err := f.service().Preview(ctx, key)
		require.NoError(t, err)
		require.Equal(t, []string{kind, reference, hash}, []string{record.Kind, record.Reference, record.ContentHash})
	}

	check(f.receipt, "paid", "", "$36.00")
	tip := f.plan(receipts.ChargeRequestFor(payload(`"id":"pay_1","purpose":"tip","amount":200`)))
	check(tip, "charge", "pay_1", "$2.00")

	f.plan(receipts.RefundRequestFor(payload(`"refund_id":"rfd_1","amount":500,"paid":3600,"net":1500`)))
	refund, err := receipts.ReceiptKey(f.order, "rfd_1")
	require.NoError(t, err)
	check(refund, "refund", "rfd_1",
		"$36.00", "Previous refunds -$16.00", "This refund -$5.00", "Adjusted total $15.00")

	reversed := payload(`"refund_id":"rfd_1","amount":500,"reversed_at":"2026-01-02T00:00:00Z"`)
	check(f.plan(receipts.FailureRequestFor(reversed)), "refund_failed", "rfd_1", "$5.00")

	_, err = receipts.FailureRequestFor(payload(`"refund_id":"rfd_2","amount":500`))
	require.ErrorIs(t, err, receipts.ErrNoEmail, "a refund that never succeeded has no email")
}

// Report: https://github.com/alphagov/email-alert-api/pull/1482
func TestSend_CancelsObsoleteReminder(t *testing.T) {
	f := newFixture(t)
	now := time.Date(2026, 3, 1, 23, 0, 0, 0, time.UTC)
	f.config.Zone = time.FixedZone("UTC+10", 10*3600)
	f.config.Now = func(context.Context) (time.Time, error) { return now, nil }
	remind := func(date string) once.Outcome {
		request := receipts.ReminderRequest(f.order.ID, f.order.PublicID, date, now, receipts.Letterhead{})
		return f.send(f.plan(request, nil)).Outcome
	}

	f.exec(`UPDATE orders SET state = 'payment_failed'`)
	require.Equal(t, once.Canceled, remind("2026-03-01"))
	require.Equal(t, once.Succeeded, remind("2026-03-02"))

	now = now.AddDate(0, 0, 1)
	f.exec(`UPDATE products SET active = false`)
	require.Equal(t, once.Canceled, remind("2026-03-03"))

	now = now.AddDate(0, 0, 1)
	f.exec(`
		UPDATE products SET active = true;
		INSERT INTO unclaimed_intents (provider_ref, payment, order_public_id, amount, currency, note, created_at)
		SELECT 'pi_1', public_id, public_id, total, currency, '', now() FROM orders`)
	require.Equal(t, once.Canceled, remind("2026-03-04"), "the shop has the customer's money")

	// https://github.com/mollie/magento2/issues/625, in another browser
	now = now.AddDate(0, 0, 1)
	f.exec(`DELETE FROM unclaimed_intents; UPDATE orders SET cart = 'phone'`)
	f.place("Ada@example.com")
	require.Equal(t, once.Canceled, remind("2026-03-05"))

	now = now.AddDate(0, 0, 1)
	f.exec(`UPDATE orders SET state = 'paid', paid_at = now(), attempted_at = '2000-01-01'`)
	require.Equal(t, once.Canceled, remind("2026-03-06"))
	require.Len(t, f.emails(), 1)
}

func TestSend_CancelsCancellationOfPaidOrder(t *testing.T) {
	f := newFixture(t)
	payload := fmt.Appendf(nil, `{"order_id":%d,"public_id":%q}`, f.order.ID, f.order.PublicID)
	f.exec(`UPDATE orders SET state = 'paid', paid_at = now()`)
	require.Equal(t, once.Canceled, f.send(f.plan(receipts.CancellationRequestFor(payload))).Outcome)
}

func (f *fixture) resend(r receipts.ResendRequest) (duplicate bool, err error) {
	err = postgres.InTx(ctx, f.pool, func(tx pgx.Tx) error {
		_, duplicate, err = receipts.RequestResend(ctx, tx, f.ops, r)
		return err
	})
	return duplicate, err
}

func TestRequestResend_SendsOneCopyPerID(t *testing.T) {
	f := newFixture(t)
	f.send(f.receipt)
	var duplicates atomic.Int32
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			duplicate, err := f.resend(
				receipts.ResendRequest{ID: fmt.Sprint("rsd_", i%2), Receipt: f.receipt, Actor: "grace", Reason: "lost"})
			if assert.NoError(t, err) && duplicate {
				duplicates.Add(1)
			}
		})
	}
	wg.Wait()
	require.EqualValues(t, 6, duplicates.Load())

	copies, err := opstore.NewQueries(f.pool).List(ctx, opstore.Filter{Open: true})
	require.NoError(t, err)
	for _, op := range copies {
		require.Equal(t, "Receipt resend", receipts.Label(op))
		require.False(t, receipts.IsReceipt(op), "only an original can be resent")
		f.send(op.Key)
	}
	emails := f.emails()
	require.Len(t, emails, 3)
	require.Equal(t, emails[0].Text, emails[2].Text)
	require.NotEqual(t, emails[0].MessageID, emails[2].MessageID)
	require.Equal(t, "resend", f.records()[0].Kind)

	actions, err := opstore.NewQueries(f.pool).ListEvents(ctx,
		opstore.EventFilter{Type: onceadmin.EventOperatorAction, Limit: 10})
	require.NoError(t, err)
	require.Len(t, actions, 4, "each request appears on the original and on the copy")
}

func TestRequestResend_DeliversFailedReceipt(t *testing.T) {
	f := newFixture(t)
	f.fail("reject_rcpt", 1)
	require.Equal(t, once.Failed, f.send(f.receipt).Outcome)

	var key once.Key
	require.NoError(t, postgres.InTx(ctx, f.pool, func(tx pgx.Tx) (err error) {
		key, _, err = receipts.RequestResend(ctx, tx, f.ops,
			receipts.ResendRequest{ID: "rsd_1", Receipt: f.receipt, Actor: "grace", Reason: "mailbox restored"})
		return err
	}))
	require.True(t, f.send(key).Succeeded())
	require.Len(t, f.emails(), 1)
}

func TestRequestResend_RejectsInvalidRequests(t *testing.T) {
	f := newFixture(t)
	reminder := f.plan(
		receipts.ReminderRequest(f.order.ID, f.order.PublicID, "2026-03-01", time.Now(), receipts.Letterhead{}), nil)
	for request, want := range map[receipts.ResendRequest]apperr.Kind{
		{ID: "a", Receipt: f.receipt, Actor: "grace", Reason: "not sent yet"}: apperr.Conflict,
		{ID: "a", Receipt: "unknown", Actor: "grace", Reason: "lost"}:         apperr.NotFound,
		{ID: "a", Receipt: reminder, Actor: "grace", Reason: "lost"}:          apperr.NotFound,
		{ID: "a", Receipt: f.receipt, Actor: "grace", Reason: " "}:            apperr.Invalid,
		{ID: "a", Receipt: f.receipt, Reason: "lost"}:                         apperr.Invalid,
		{ID: "a b", Receipt: f.receipt, Actor: "grace", Reason: "lost"}:       apperr.Invalid,
	} {
		_, err := f.resend(request)
		require.Equal(t, want, apperr.KindOf(err), request)
	}
}
