package web_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/web"
)

var retryForm = url.Values{"attempt": {"1"}, "payment_method": {"pm_card_visa"}}

func hasCardForm(doc *goquery.Document) bool {
	return doc.Find("[data-card-form], #pay, input[name=payment_method]").Length() > 0
}

// https://github.com/calcom/cal.diy/issues/26768
func TestOrderPage_OffersPaymentOnlyAfterDefiniteFailure(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	requireUnpayable := func() string {
		t.Helper()
		before := v.rows()
		require.Contains(t, v.noticeAfter(order+"/pay", retryForm, order), "not used")
		require.Equal(t, before, v.rows())
		doc := v.open(order)
		require.False(t, hasCardForm(doc))
		return doc.Find("main").Text()
	}

	requireUnpayable()
	key := v.planCharge()
	requireUnpayable()
	v.run(key, func(_ context.Context, op *once.Op) error {
		require.Contains(t, requireUnpayable(), "Charging")
		return &once.SnoozeError{Reason: payments.ReasonOutcomeUnknown, OutcomeUnknown: true}
	})
	require.Contains(t, requireUnpayable(), "not be charged twice")

	v.decline("The reason.")
	for outcome, heading := range map[string]string{
		"declined": "Card declined",
		"canceled": "Payment failed",
		"failed":   "Payment failed",
	} {
		v.exec(`UPDATE operations SET outcome = $1 WHERE op_key = $2`, outcome, key)
		doc := v.open(order)
		require.Equal(t, heading, doc.Find("#status-heading").Text())
		require.Contains(t, doc.Find("#order-status").Text(), "The reason.")
		require.True(t, hasCardForm(doc))
	}

	for _, state := range []string{"authorized", "canceled", "expired", "needs_review", "paid"} {
		v.exec(`UPDATE orders SET state = $1, paid_at = CASE $1 WHEN 'paid' THEN now() END`, state)
		requireUnpayable()
	}
}

func TestRetryPayment_StartsOneAttemptPerForm(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	v.decline("Declined.")
	pay := func(form url.Values) string { return v.noticeAfter(order+"/pay", form, order) }

	resp, _ := v.post(order+"/pay", withField(retryForm, "payment_method", ""))
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Contains(t, pay(withField(retryForm, "attempt", "2")), "not used")
	require.Empty(t, pay(retryForm))
	require.Contains(t, pay(withField(retryForm, "payment_method", "pm_card_mastercard")), "not used")
	require.Empty(t, pay(retryForm))

	require.Equal(t, 1, v.countRows(`operations WHERE kind = $1 AND params ->> 'attempt' = '2'`, payments.ChargeKind))
	require.Equal(t, 1, v.countRows(`operations WHERE kind = 'form-submission' AND replays = 1`))
}

func TestOrderPage_ShowsReceiptStatus(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	v.exec(`UPDATE orders SET state = 'paid', paid_at = now()`)
	var id int64
	require.NoError(t, v.pool.QueryRow(t.Context(), `SELECT id FROM orders`).Scan(&id))

	requireStatus := func(milestone, text string) {
		t.Helper()
		doc := v.open(order)
		require.Contains(t, doc.Find(".stage").Last().Text(), milestone)
		require.Contains(t, doc.Find(".status-message").Text(), text)
	}

	receipt := v.enqueue(receipts.PaymentRequestFor(fmt.Appendf(nil, `{"order_id":%d,"public_id":"ord_1"}`, id)))
	requireStatus("in progress", "on its way")
	v.finish(receipt, &once.SnoozeError{Reason: receipts.ReasonMailConfiguration, Err: errors.New("504")})
	requireStatus("waiting", "delayed")
	v.finish(receipt, once.Fail(nil))
	requireStatus("failed", "could not confirm")

	resend := v.plan(receipts.Kind, "order", fmt.Sprint(id), once.ID{"template": "resend"},
		map[string]any{"order_id": id, "receipt": "paid", "resend_id": "rsd_1", "original": receipt})
	v.finish(resend, nil)
	requireStatus("complete", "We sent your receipt")

	v.exec(fmt.Sprintf(`
		INSERT INTO receipts (order_id, kind, reference, op_key, message_id, recipient, content_hash, provider_response)
		VALUES (%d, 'resend', 'rsd_1', '%s', '', 'old@example.com', '', '')`, id, resend))
	v.exec(`UPDATE orders SET email = 'new@example.com', former_emails = '{old@example.com}'`)
	requireStatus("complete", "We sent your receipt to old@example.com")
}

func TestOrderPage_ManualCapture(t *testing.T) {
	t.Parallel()
	v := newSite(t, func(c *web.Config) { c.Capture = payments.CaptureManual }).visitor()
	form := v.checkoutForm()
	require.Equal(t, "Authorize $36.00", v.open("/checkout").Find("#pay").Text())
	order := v.location(v.post("/checkout", form))

	v.decline("Declined.")
	require.Equal(t, "Authorize $36.00", v.open(order).Find("#pay").Text())
	v.location(v.post(order+"/pay", retryForm))
	require.Equal(t, 2, v.countRows(`operations WHERE kind = 'charge' AND params ->> 'capture_method' = 'manual'`),
		"both attempts use manual capture")

	v.exec(`UPDATE orders SET state = 'authorized'`)
	require.Contains(t, v.open(order).Find("#order-status").Text(), "will be charged when the order ships")
	v.exec(`UPDATE orders SET state = 'canceled', state_message = 'The authorization expired.'`)
	require.Regexp(t, "The authorization expired.*Any hold on your card", v.open(order).Find("#order-status").Text())
}

// https://github.com/twentyhq/twenty/issues/9588
func TestAuthenticationReturn_OnlyRequestsStatusCheck(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	v.run(v.planCharge(), func(_ context.Context, op *once.Op) error {
		op.SetProviderRef("pi_1")
		return &once.SnoozeError{After: time.Hour, Reason: payments.ReasonRequiresAction}
	})

	var wg sync.WaitGroup
	for range 50 {
		wg.Go(func() {
			assert.Equal(t, order, v.location(v.get(order+"/return?payment_intent=pi_x&redirect_status=succeeded")))
		})
	}
	wg.Wait()

	checks := v.countRows(`outbox_messages WHERE topic = $1`, payments.TopicCheck)
	require.Positive(t, checks)
	require.Less(t, checks, 20, "checks are rate limited")
	require.Equal(t, [3]int{1, 1 + checks, 2}, v.rows())
	doc := v.open(order)
	require.Equal(t, 1, doc.Find(`a[href="`+order+`/authenticate"]`).Length(), "the charge is still waiting")
	require.Equal(t, order+"/events", doc.Find("[data-events]").AttrOr("data-events", ""))
}

// Stripe's event for 3D Secure wakes the charge just as the shopper reaches for the link.
func TestOrderPage_KeepsAuthenticationLinkDuringStatusCheck(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	key := v.planCharge()
	links := func() int { return v.open(order).Find(`a[href$="/authenticate"]`).Length() }
	v.finish(key, &once.SnoozeError{After: time.Hour, Reason: payments.ReasonRequiresAction})

	require.NoError(t, v.ops.Wake(t.Context(), key))
	require.Equal(t, 1, links(), "the check is due")
	v.run(key, func(context.Context, *once.Op) error {
		require.Equal(t, 1, links(), "the check is running")
		return &once.SnoozeError{Reason: payments.ReasonProcessing}
	})
	require.Zero(t, links(), "the shopper has authenticated")
}

// The running check may have read the payment before the shopper authenticated.
func TestAuthenticationReturn_RequestsAnotherCheckDuringOne(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	key := v.planCharge()
	wait := &once.SnoozeError{After: time.Hour, Reason: payments.ReasonRequiresAction}
	v.run(key, func(_ context.Context, op *once.Op) error {
		op.SetProviderRef("pi_1")
		return wait
	})

	require.NoError(t, v.ops.Wake(t.Context(), key))
	v.run(key, func(context.Context, *once.Op) error {
		v.location(v.get(order + "/return"))
		return wait
	})
	require.Equal(t, 1, v.countRows(`outbox_messages WHERE topic = $1`, payments.TopicCheck))
}

// watchOrder opens an order's event stream. The returned function reads through the next line that contains text.
func (v *visitor) watchOrder(order string) func(text string) string {
	v.t.Helper()
	resp, err := v.client.Get(v.url + order + "/events")
	require.NoError(v.t, err)
	v.t.Cleanup(func() { _ = resp.Body.Close() })
	require.Equal(v.t, "text/event-stream", resp.Header.Get("Content-Type"))

	lines := bufio.NewScanner(resp.Body)
	return func(text string) (read string) {
		v.t.Helper()
		for !strings.Contains(read, text) {
			require.True(v.t, lines.Scan(), "the stream ended before %q: %v", text, lines.Err())
			read += lines.Text() + "\n"
		}
		return read
	}
}

func TestOrderEvents_FollowsCharge(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	readUntil := v.watchOrder(v.buy())
	readUntil("event: status")

	v.run(v.planCharge(), func(_ context.Context, op *once.Op) error {
		readUntil("Charging")
		return &once.SnoozeError{Reason: payments.ReasonProcessing}
	})
	v.decline("The reason.")
	require.Contains(t, readUntil("event: done"), "The reason.")
}

func TestOrderEvents_LimitsStreamsPerOrder(t *testing.T) {
	t.Parallel()
	v := newSite(t).visitor()
	order := v.buy()
	for range 20 {
		require.NotContains(t, v.watchOrder(order)("event: status"), "retry:")
	}

	_, body := v.roundTrip(http.MethodGet, order+"/events", "", nil)
	require.Contains(t, string(body), "retry: 5000\nevent: status")
	require.NotContains(t, string(body), "event: done")
	require.NotContains(t, v.watchOrder(v.buy())("event: status"), "retry:")
}
