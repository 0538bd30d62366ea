package verify_test

import (
	"fmt"
	"net/http"
	"net/smtp"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/payments/stripe"
	"shop/internal/receipts"
	"shop/internal/verify"
)

func TestRun_PassesForHealthyShop(t *testing.T) {
	f := newFixture(t)
	f.requireClean()

	f.tipped()
	f.refunded()
	f.captured()
	f.authorized()
	f.RequestVoid(f.authorized(), "void_1")
	f.RequestRetry(f.declined(), 1, paymentstest.Visa)
	resend := receipts.ResendRequest{ID: "rsd_1", Receipt: f.latest(receipts.Kind).Key, Actor: "ada", Reason: "lost"}
	_, _, err := paymentstest.Submit(f.Fixture, receipts.RequestResend, resend)
	require.NoError(t, err)
	f.drain()
	require.True(t, f.verify().Drained)

	f.order(paymentstest.ThreeDSecure)
	f.Place(paymentstest.Visa)
	f.requireClean()
	report := f.verify()
	require.Equal(t, verify.Open{Operations: 1, Authenticating: 1, Messages: 1}, report.Open)
	require.False(t, report.Drained)
	require.EqualValues(t, 4, report.Results[0].Checked)
}

func TestRun_ConcurrentPaymentIsPending(t *testing.T) {
	f := newFixture(t)
	f.paid()
	f.sources.Provider = editedIntents{f.Gateway, func(*sdk.PaymentIntent) { f.paid() }}
	f.requirePending(findings{verify.NoDuplicateCharges: {"order 1002"}, verify.KeysMatchOperations: {"operation "}})
}

func TestRun_PassesAfterRestoreIsResolved(t *testing.T) {
	f := newFixture(t)
	kept := f.Paid()
	restore := f.Backup()
	f.RequestRefund(kept, "rfd_1", 1000)
	retried, orphan := f.paid(), f.IntentID(f.paid())
	f.declined()
	f.Exec(`TRUNCATE receipts, merchant_events`)
	restore()
	f.drain() // sends the first receipt again
	f.requireViolations(findings{
		verify.NoUnrecordedCharges: {"pi_", "pi_"},
		verify.KeysMatchOperations: {"pi_", "pi_"},
		verify.RefundsMatchStripe:  {"re_"},
	})

	f.Advance(2 * time.Hour)
	f.paid() // reuses an order number
	f.PlaceWith(retried.PublicID, payments.Method{PaymentMethod: paymentstest.Visa, ShopURL: "http://shop.example"})
	f.RequestRefund(kept, "rfd_1", 1000)
	f.drain()
	f.requireViolations(unrecorded(orphan))

	_, err := reconcile.New(f.Pool, f.Ops, f.Gateway, f.Installation, f.Log).All(t.Context())
	require.NoError(t, err)
	f.returnOrphan(orphan)
	f.requireClean()

	// This window contains the retries, but not the Stripe objects that they adopted.
	f.sources.Since = time.Now().Add(time.Hour)
	f.requireClean()
}

func TestRun_SinceIncludesRecentChangesToOldOrders(t *testing.T) {
	f := newFixture(t)
	order := f.paid()
	charge := f.latest(payments.ChargeKind).Key
	f.plantCharge("")
	f.Exec(`UPDATE orders SET amount_captured = 3599`)
	f.Advance(20 * day)
	f.sources.Since = time.Now().Add(13 * day)
	f.requireClean()

	f.RequestCharge(order, "pay_tip", payments.Tip, 300)
	f.drain()
	f.Exec(underrecordTip)
	f.Exec(`INSERT INTO operation_events (op_key, type, fence) VALUES ($1, 'completed', 1)`, charge)
	want := unrecorded(f.plantCharge(order.PublicID))
	want[verify.NoDuplicateCharges] = []string{firstOrder}
	want[verify.OrdersMatchPayments] = []string{firstOrder, firstOrder}
	want[verify.NoStaleWrites] = []string{"operation " + string(charge)}
	f.requireViolations(want)
}

// The trigger simulates a takeover that the completing statement failed to notice.
func TestStaleWrites_CompletionWithOldToken(t *testing.T) {
	f := newFixture(t)
	f.Exec(`
		CREATE FUNCTION take_over() RETURNS trigger LANGUAGE plpgsql AS
			'BEGIN NEW.fence := NEW.fence + 1; RETURN NEW; END';
		CREATE TRIGGER take_over BEFORE UPDATE ON operations FOR EACH ROW
		WHEN (NEW.kind = 'charge' AND NEW.state = 'done') EXECUTE FUNCTION take_over()`)
	f.paid()
	f.requireViolations(findings{verify.NoStaleWrites: {"operation " + string(f.latest(payments.ChargeKind).Key)}})
}

func TestStaleWrites_EventAfterTakeover(t *testing.T) {
	f := newFixture(t)
	_, key := f.Place(paymentstest.ThreeDSecure)
	f.Run(key)
	f.Run(key)
	const insert = `INSERT INTO operation_events (op_key, type, fence, owner) VALUES ($1, $2, 1, 'worker/1')`
	f.Exec(insert, key, "fenced_off")
	f.requireClean()

	for _, event := range []string{"provider_call", "waiting", "stuck"} {
		f.Exec(insert, key, event)
	}
	f.requireViolations(findings{verify.NoStaleWrites: {"operation ", "operation ", "operation "}})
}

func TestMessages_DisputeNeverSynced(t *testing.T) {
	f := newFixture(t)
	order := f.paid()
	request := payments.SyncRequest{Dispute: "du_1", PaymentIntent: f.IntentID(order)}
	f.InTx(func(tx pgx.Tx) error {
		return outbox.Append(t.Context(), tx, payments.TopicSyncDispute, orders.SubjectType, order.SubjectID(), request)
	})
	f.drain()
	want := findings{verify.NoLostMessages: {"message "}}
	f.requirePending(want)
	f.Advance(25 * time.Hour)
	f.requireViolations(want)
}

// plantEmails sends n copies of an email directly to the customer.
func (f *fixture) plantEmails(n int, messageID, subject string) {
	message := fmt.Appendf(nil, "Message-ID: <%s>\r\nSubject: %s\r\n\r\nHello\r\n", messageID, subject)
	for range n {
		require.NoError(f.T, smtp.SendMail(f.smtpAddr, nil, "shop@example.com", []string{"ada@example.com"}, message))
	}
}

func TestEmails_CopyWithSameIDFailsOnlyStrictMode(t *testing.T) {
	f := newFixture(t)
	f.paid()
	f.plantEmails(1, f.latest(receipts.Kind).ProviderRef, "Copy")
	f.requireClean()
	require.Len(t, f.result(verify.NoDuplicateEmails).Notes, 1)
	f.sources.Strict = true
	f.requireViolations(findings{verify.NoDuplicateEmails: {firstOrder}})
}

func TestEmails_CopyWithAnotherID(t *testing.T) {
	f := newFixture(t)
	f.refunded()
	for _, email := range simtest.Emails(t, f.sources.InboxURL, "ada@example.com") {
		f.plantEmails(1, "random@once.example", email.Subject)
	}
	f.requireViolations(findings{verify.NoDuplicateEmails: {firstOrder, firstOrder}})
}

func TestEmails_MissingFromInbox(t *testing.T) {
	f := newFixture(t)
	f.paid()
	req, err := http.NewRequest(http.MethodDelete, f.sources.InboxURL+"/api/messages", nil)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	f.paid()
	f.requireClean() // the first receipt predates the emptied inbox

	f.Exec(`UPDATE receipts SET sent_at = now()`)
	f.requireViolations(findings{verify.NoDuplicateEmails: {firstOrder}})
}

func TestRun_FailsIfInboxIsUnreadable(t *testing.T) {
	f := newFixture(t)
	f.sources.InboxURL = f.StripeURL
	_, err := verify.Run(t.Context(), f.sources)
	require.ErrorContains(t, err, "reading the inbox")
}

func TestWaitIdle_DoesNotWaitForAuthentication(t *testing.T) {
	f := newFixture(t)
	f.Place(paymentstest.ThreeDSecure)
	open, err := verify.WaitIdle(t.Context(), f.Pool, 0)
	require.NoError(t, err)
	require.Equal(t, verify.Open{Operations: 1, Messages: 1}, open)

	done := make(chan verify.Open, 1)
	go func() {
		open, err := verify.WaitIdle(t.Context(), f.Pool, time.Hour)
		assert.NoError(t, err)
		done <- open
	}()
	f.drain()
	require.Equal(t, verify.Open{Authenticating: 1}, <-done)
}

func TestWaitIdle_DoesNotWaitForUnmatchedEvents(t *testing.T) {
	f := newFixture(t)
	event := f.Receive(stripe.Event{
		Type: "payment_intent.succeeded", PaymentIntent: "pi_orphan", Installation: f.Installation.ID,
	})
	f.drain()
	require.Equal(t, payments.ReasonUnmatchedEvent, f.Op(event.Key).Reason)

	open, err := verify.WaitIdle(t.Context(), f.Pool, 0)
	require.NoError(t, err)
	require.Zero(t, open)
}
