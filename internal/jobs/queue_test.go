package jobs

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/receipts"
)

// Deduplication must outlive River's job rows, which drain deletes.
// https://github.com/Particular/docs.particular.net/issues/1816, https://github.com/riverqueue/river/issues/677
func TestDispatch_EachMessageHasOneEffect(t *testing.T) {
	f := newFixture(t)
	manual := payments.Method{PaymentMethod: visa, Capture: payments.CaptureManual}
	order, voided := f.placeWith(manual), f.placeWith(manual)
	f.drain()
	f.requireRows(2, `orders WHERE state = 'authorized'`)
	f.requireEffects(totals{emails: 2})

	require.NoError(t, request(f, payments.RequestCapture,
		payments.CaptureRequest{ID: "cap_1", OrderID: order.ID, Amount: 2000, Reason: "test", Actor: "ada"}))
	require.NoError(t, request(f, payments.RequestVoid,
		payments.VoidRequest{ID: "void_1", OrderID: voided.ID, Reason: "test", Actor: "ada"}))
	f.drain()
	f.requireRows(1, `orders WHERE state = 'paid' AND amount_captured = 2000`)
	f.requireRows(1, `orders WHERE state = 'canceled'`)
	var receipt json.RawMessage
	f.call("GET", f.inboxURL+"/api/messages", "", &receipt)
	require.Contains(t, string(receipt), "$20.00")

	for _, r := range []payments.ChargeRequest{
		{ID: "pay_tip", Purpose: payments.Tip, Amount: 300}, {ID: "pay_balance", Purpose: payments.Balance},
	} {
		r.OrderID, r.Actor, r.Method = order.ID, "ada", payments.Method{PaymentMethod: visa}
		require.NoError(t, request(f, payments.RequestAdditionalCharge, r))
	}
	f.drain()
	require.NoError(t, request(f, payments.RequestRefund,
		payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Payment: "pay_tip", Reason: "test", Actor: "ada"}))
	f.drain()

	f.exec(`UPDATE outbox_messages SET dispatched_at = NULL`)
	f.dispatch()
	f.requireRows(0, `river_job WHERE kind = 'operation'`)
	f.requireRows(2+7, `operation_events JOIN operations USING (op_key)
		WHERE type = 'replayed' AND source = 'relay' AND (identity ? 'attempt' OR kind = 'receipt-email')`)
	f.drain()
	f.requireRows(0, unfinished)
	f.requireRows(1, `refunds WHERE state = 'succeeded' AND amount = 300`)
	f.requireEffects(totals{charges: 3, emails: 7})
}

// Report: https://github.com/woocommerce/woocommerce/issues/57131
func TestDispatch_ManualCaptureEmails(t *testing.T) {
	f := newFixture(t)
	manual := payments.Method{PaymentMethod: visa, Capture: payments.CaptureManual}
	captured, voided := f.placeWith(manual), f.placeWith(manual)
	canceledInStripe, expired := f.placeWith(manual), f.placeWith(manual)
	f.drain()
	f.requireRows(4, `receipts WHERE kind = 'authorized'`)

	require.NoError(t, request(f, payments.RequestCapture,
		payments.CaptureRequest{ID: "cap_1", OrderID: captured.ID, Reason: "test", Actor: "ada"}))
	require.NoError(t, request(f, payments.RequestVoid,
		payments.VoidRequest{ID: "void_1", OrderID: voided.ID, Reason: "test", Actor: "ada"}))
	f.drain()
	cancelURL := f.stripeURL + "/v1/payment_intents/" + f.lastCharge(canceledInStripe).ProviderRef + "/cancel"
	f.call("POST", strings.Replace(cancelURL, "://", "://sk_test_jobs:@", 1), "", nil)
	f.call("POST", f.stripeURL+"/_sim/clock", `{"advance":"192h"}`, nil)

	ended := []orders.Order{voided, canceledInStripe, expired}
	for range 2 { // Stripe's events can arrive twice
		for _, order := range ended {
			intent := f.lastCharge(order).ProviderRef
			f.publish(payments.TopicSyncAuthorization, payments.SyncRequest{PaymentIntent: intent})
		}
		f.drain()
	}

	var got, want []string
	for _, email := range simtest.Emails(t, f.inboxURL, captured.Email) {
		got = append(got, email.Subject)
	}
	for _, order := range append(ended, captured) {
		want = append(want, fmt.Sprintf("Once: order %d is confirmed", order.ID))
	}
	for _, order := range ended {
		want = append(want, fmt.Sprintf("Once: order %d was canceled", order.ID))
	}
	require.ElementsMatch(t, append(want, fmt.Sprintf("Once: receipt for order %d, $36.00", captured.ID)), got)
	f.requireInvariants()
}

func TestDispatch_DatesOperationFromMessage(t *testing.T) {
	f := newFixture(t)
	f.place(visa)
	f.exec(`UPDATE outbox_messages SET created_at = '2020-01-01'`)
	f.dispatch()
	f.requireRows(1, `operations WHERE created_at = '2020-01-01'`)
}

func TestDispatch_FailureParksMessage(t *testing.T) {
	f := newFixture(t)
	f.publish("order.teleported", nil)
	f.place(visa)
	f.exec(`ALTER TABLE river_job ADD CONSTRAINT reject_all CHECK (false)`)
	f.dispatch()
	f.requireRows(0, `operations`)
	f.requireRows(2, `outbox_messages WHERE dispatched_at IS NULL AND attempts = 1`)

	f.exec(`ALTER TABLE river_job DROP CONSTRAINT reject_all; UPDATE outbox_messages SET retry_at = '-infinity'`)
	f.drain()
	f.requireRows(1, `orders WHERE state = 'paid'`)
	f.requireRows(1, `outbox_messages WHERE dispatched_at IS NULL AND last_error LIKE '%no route%order.teleported%'`)
}

func TestDispatch_RefusedRequestParksMessage(t *testing.T) {
	f := newFixture(t)
	for _, amount := range []int64{100, 200} {
		f.publish(orders.TopicPaid, orders.StateChange{OrderID: 1, PublicID: "ord_1", Amount: amount})
		f.dispatch()
	}
	f.requireRows(1, `river_job WHERE queue = 'email'`)
	f.requireRows(1, `outbox_messages WHERE dispatched_at IS NULL AND last_error LIKE '%different parameters%'`)
}

func TestDispatch_QueuesOneDeliveryPerEndpoint(t *testing.T) {
	f := newFixture(t)
	f.exec(`
		INSERT INTO webhook_endpoints (id, merchant, url, secret)
		SELECT 'we_' || repeat(chr(96 + i), 26), 'store', 'http://127.0.0.1:9/', decode(repeat('ab', 24), 'hex')
		FROM generate_series(1, 3) i`)
	f.place(visa)
	f.dispatch()
	f.requireRows(3, `river_job WHERE queue = 'webhooks'`)
}

// https://github.com/shopware/shopware/issues/13026
func TestDispatch_EmailKeepsTheLetterheadThatItWasQueuedWith(t *testing.T) {
	f := newFixture(t)
	zone, err := time.LoadLocation("Asia/Tokyo")
	require.NoError(t, err)
	acme := receipts.NewLetterhead("Acme & Sons", zone)
	order := f.place(visa)
	f.drain()
	f.requireRows(1, `operations WHERE kind = 'receipt-email' AND NOT params ?| '{shop_name,time_zone}'`)

	refund := func(id string, queued, later receipts.Letterhead) simtest.Email {
		f.queue.Letterhead = queued
		f.publish(payments.TopicRefunded, map[string]any{
			"order_id": order.ID, "order_public_id": order.PublicID, "refund_id": id, "amount": 100,
			"refunded_at": "2026-01-01T20:00:00Z",
		})
		f.dispatch()
		f.queue.Letterhead = later
		f.exec(`UPDATE outbox_messages SET dispatched_at = NULL WHERE topic = $1`, payments.TopicRefunded)
		f.drain()
		f.requireRows(0, `outbox_messages WHERE dispatched_at IS NULL`)
		emails := simtest.Emails(t, f.inboxURL, order.Email)
		return emails[len(emails)-1]
	}

	email := refund("rfd_1", receipts.NewLetterhead("Once", time.UTC), acme)
	require.Regexp(t, "^Once: refund", email.Subject)
	require.Contains(t, email.HTML, "January 1, 2026, 20:00 UTC")

	email = refund("rfd_2", acme, receipts.Letterhead{ShopName: "Other"})
	require.Regexp(t, "^Acme & Sons: refund", email.Subject)
	require.Regexp(t, "^ACME & SONS\n", strings.ReplaceAll(email.Text, "\r", ""))
	require.Contains(t, email.HTML, ">Acme &amp; Sons<")
	require.Contains(t, email.HTML, "January 2, 2026, 05:00 JST")

	f.queue.Letterhead = acme
	f.place(visa)
	f.drain()
	emails := simtest.Emails(t, f.inboxURL, order.Email)
	require.Regexp(t, "^Acme & Sons: receipt", emails[len(emails)-1].Subject)
	require.Contains(t, emails[len(emails)-1].HTML, " JST.")
}
