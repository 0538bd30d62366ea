package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/client"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
)

func TestRefund_AppliedOnce(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{keyWait: 15 * time.Second})
	_, charge := e.paidOrder("k")
	refund := e.postDuplicates(10, "/charges/"+charge+"/refunds", "r", `{"amount":1000,"reason":"one mug broke"}`)
	refund.expect(http.StatusAccepted)
	done := e.get(refund.header.Get("Location") + "?wait=30s")
	done.expectState("succeeded")
	require.Equal(t, "one mug broke", done.text("reason"))
	require.Equal(t, 1000.0, e.get("/charges/"+charge).value("amount_refunded"))
	require.Equal(t, "succeeded", e.get(done.text("operation")).text("outcome"))

	// Only 2600 remains, which is also the default amount.
	refused := e.post("/charges/"+charge+"/refunds", "r2", `{"amount":2601}`).expect(http.StatusUnprocessableEntity)
	e.post("/charges/"+charge+"/refunds", "r2", `{"amount":2601}`).expectReplayOf(refused)
	rest := e.post("/charges/"+charge+"/refunds?wait=30s", "r3", "")
	require.Equal(t, 2600.0, rest.value("amount"))
	rest.expectState("succeeded")
	e.post("/charges/"+charge+"/refunds", "r4", `{"amount":-1}`).expect(http.StatusUnprocessableEntity)
	require.Equal(t, 2, e.count(`SELECT count(*) FROM refunds`))
}

// Report: https://github.com/antiwork/gumroad/pull/6193
func TestRefund_ConcurrentReceiptsAddUp(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	_, charge := e.paidOrder("k")
	for i := range 6 {
		e.post("/charges/"+charge+"/refunds", fmt.Sprint(i), `{"amount":600}`)
	}
	e.waitForCount(6, `SELECT count(*) FROM receipts WHERE kind = 'refund'`)

	var remaining []string
	for _, m := range simtest.Emails(t, e.inbox, "ada@example.com") {
		if _, after, found := strings.Cut(m.Text, "Adjusted total"); found {
			remaining = append(remaining, strings.Fields(after)[0])
		}
	}
	require.ElementsMatch(t, []string{"$30.00", "$24.00", "$18.00", "$12.00", "$6.00", "$0.00"}, remaining)
}

func TestCapture_PartialThenAdditionalCharges(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	order, charge := e.authorizedOrder("k")
	capture := e.post("/charges/"+charge+"/captures?wait=30s", "c", `{"amount":1500}`)
	capture.expect(http.StatusAccepted).expectState("succeeded")
	e.post("/charges/"+charge+"/captures", "c", `{"amount":1500}`).expectReplayOf(capture)
	require.Equal(t, 1500.0, e.get("/orders/"+order).expectState("paid").value("amount_captured"))

	// A partial charge reduces the balance. A tip does not.
	charges := "/orders/" + order + "/charges?wait=30s"
	e.post(charges, "tip", tipJSON).expectState("succeeded")
	partial := e.post(charges, "partial", `{"purpose":"partial","amount":100,"payment_method":"pm_card_visa"}`)
	require.Equal(t, 100.0, partial.expectState("succeeded").value("amount_captured"))
	balance := e.post(charges, "balance", balanceJSON)
	require.Equal(t, 2000.0, balance.value("amount_captured"))
	e.post(charges, "balance", balanceJSON).expectReplayOf(balance)

	excess := e.post(charges, "excess", `{"purpose":"partial","amount":1,"payment_method":"pm_card_visa"}`)
	excess.expect(http.StatusUnprocessableEntity)
	require.Len(t, e.get(charges).value("data"), 4)
}

func TestVoid_CancelsOrder(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	order, charge := e.authorizedOrder("k")
	e.post("/charges/"+charge+"/voids?wait=30s", "v", "").expectState("succeeded")
	e.get("/orders/" + order).expectState("canceled")
	capture := e.post("/charges/"+charge+"/captures", "c", "")
	require.Contains(t, []int{http.StatusConflict, http.StatusUnprocessableEntity}, capture.status, capture.body)
}

func TestAmount_InvalidValueNeverMeansFullAmount(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	_, charge := e.paidOrder("k")
	order, authorized := e.authorizedOrder("authorized")
	const countPayments = `SELECT count(*) FROM operations WHERE kind IN ('charge', 'refund', 'capture', 'void')`
	before := e.count(countPayments)

	for _, body := range []string{
		`{"amount":0}`, `{"amount":null}`, `{"amount":-0}`, `{"amount":-5}`, `{"amount":1.5}`, `{"amount":"500"}`,
		`{"amount":1e300}`, `{"amount":9007199254740993}`, `{"amount":[]}`, `{"Amount":500}`, `{"AMOUNT":0}`,
		`{"amount":500,"Amount":1}`, `null`, `[]`, `0`, `"all"`,
	} {
		for _, path := range []string{charge + "/refunds", authorized + "/captures", authorized + "/voids"} {
			r := e.post("/charges/"+path, "x"+body+path, body)
			require.Contains(t, []int{http.StatusBadRequest, http.StatusUnprocessableEntity}, r.status, r.request)
		}
	}
	tip := e.post("/orders/"+order+"/charges", "tip", `{"purpose":"tip","amount":0,"payment_method":"pm_card_visa"}`)
	tip.expect(http.StatusUnprocessableEntity)
	require.Equal(t, before, e.count(countPayments))

	for _, body := range []string{`{"amount":500}`, `{"amount":500.0}`, `{"amount":5e2}`} {
		r := e.post("/charges/"+charge+"/refunds", "ok", body).expect(http.StatusAccepted)
		require.Equal(t, 500.0, r.value("amount"))
	}
	require.Equal(t, 500, e.count(`SELECT sum(amount) FROM refunds`))
}

func TestAdjustment_ConflictsWithUnpaidCharge(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	declined := e.declinedOrder("declined")
	e.stopWorker()
	pending := e.post("/orders", "pending", orderJSON).text("id")
	e.runRelay()

	for _, order := range []string{declined, pending} {
		for _, resource := range []string{"/refunds", "/captures", "/voids"} {
			path := e.onlyCharge(order).text("self") + resource
			first := e.post(path, "k", "").expect(http.StatusConflict)
			retry := e.post(path, "k", "")
			if order == pending {
				// After a restore, the request may have overtaken its order's charge, so its key must stay usable.
				require.Equal(t, "payment-pending", retry.errorType())
				require.Empty(t, retry.header.Get("Idempotent-Replayed"))
				continue
			}
			require.Equal(t, "conflict", first.errorType())
			retry.expectReplayOf(first)
		}
	}
}

func TestCharge_ReadableWhilePending(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	id := e.post("/orders", "k", orderJSON).text("id")
	require.Empty(t, e.get("/orders/"+id+"/charges").value("data"))
	e.runRelay()
	r := e.onlyCharge(id)
	r.expectState("requested")
	require.Equal(t, "order", r.text("purpose"))
	e.get("/charges/pay_unknown").expect(http.StatusNotFound)
	e.get("/refunds/rfd_unknown").expect(http.StatusNotFound)
	e.get("/captures/cap_unknown").expect(http.StatusNotFound)

	refused := e.post("/orders/"+id+"/charges", "t", tipJSON).expect(http.StatusConflict)
	require.Equal(t, "payment-pending", refused.errorType())
	require.Empty(t, e.post("/orders/"+id+"/charges", "t", tipJSON).header.Get("Idempotent-Replayed"))
}

func TestCharge_RetriesAfterDecline(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	order := e.declinedOrder("o")
	charges := "/orders/" + order + "/charges"
	wrongAmount := `{"purpose":"balance","amount":1,"payment_method":"pm_card_visa"}`
	e.post(charges, "x", wrongAmount).expect(http.StatusUnprocessableEntity)
	e.post(charges, "x", withCard(balanceJSON, "4242")).expect(http.StatusUnprocessableEntity)
	require.Equal(t, "conflict", e.post(charges, "x1", tipJSON).errorType())
	e.call(otherKey, http.MethodPost, charges, "k", balanceJSON).expect(http.StatusNotFound)

	declinedJSON := withCard(balanceJSON, declinedCard)
	second := e.post(charges+"?wait=30s", "a2", declinedJSON)
	second.expectState("declined")
	third := e.post(charges+"?wait=30s", "a3", balanceJSON).expect(http.StatusAccepted)
	third.expectState("succeeded")
	require.Equal(t, 3.0, third.value("attempt"))
	require.Equal(t, "order", third.text("purpose"))

	// Retrying either request starts no new attempt.
	e.post(charges, "a3", balanceJSON).expectReplayOf(third)
	e.post(charges, "a2", declinedJSON).expectReplayOf(second)
	e.get("/orders/" + order).expectState("paid")
	require.Equal(t, third.body, e.get("/charges/"+third.text("id")).body)
	require.Len(t, e.get(charges).value("data"), 3)
	e.waitForCount(2, `SELECT count(*) FROM merchant_events WHERE type = 'order.payment_failed'`)

	// The paid order has no balance to charge.
	e.post(charges, "a4", balanceJSON).expect(http.StatusUnprocessableEntity)
	require.Equal(t, 1, e.count(`SELECT count(*) FROM payments WHERE state = 'captured'`))
}

func TestCharge_ConcurrentRetriesStartOneAttempt(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	charges := "/orders/" + e.declinedOrder("o") + "/charges"
	responses := e.background(24, func(i int) response {
		return e.post(charges+"?wait=30s", fmt.Sprint(i%3), balanceJSON)
	})

	accepted := map[string]bool{}
	for r := range responses {
		if r.status == http.StatusAccepted {
			r.expectState("succeeded")
			accepted[r.text("id")] = true
			continue
		}
		// A request that arrives after the attempt succeeded gets invalid-fields, because the balance is 0.
		require.Contains(t, []string{"payment-undecided", "idempotency-key-in-use", "invalid-fields"}, r.errorType())
	}
	require.Len(t, accepted, 1)
	require.Equal(t, 2, e.count(`SELECT count(*) FROM operations WHERE kind = 'charge'`))
	require.Equal(t, 1, e.count(`SELECT count(*) FROM payments WHERE state = 'captured'`))
}

func TestCharge_NoNewAttemptWhileOutcomeUnknown(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	order := e.post("/orders", "o", orderJSON).text("id")
	charges := "/orders/" + order + "/charges"
	refused := e.post(charges, "early", balanceJSON).expect(http.StatusConflict)
	require.Equal(t, "payment-undecided", refused.errorType())

	e.runRelay()
	key := strings.TrimPrefix(e.onlyCharge(order).text("operation"), "/api/v1/operations/")
	op, err := e.ops.Claim(t.Context(), once.Key(key), nil)
	require.NoError(t, err)
	require.Equal(t, "payment-undecided", e.post(charges, "running", balanceJSON).errorType())
	require.NoError(t, op.Finish(t.Context(), nil, &once.SnoozeError{After: time.Hour, OutcomeUnknown: true}))
	require.Equal(t, "payment-undecided", e.post(charges, "unknown", balanceJSON).errorType())
	require.Equal(t, 1, e.count(`SELECT count(*) FROM operations WHERE kind = 'charge'`))
	e.post(charges, "early", balanceJSON).expectReplayOf(refused)

	_, _, err = e.client(&faultyTransport{}).Charge(t.Context(), order,
		client.ChargeRequest{Purpose: "balance", All: true, PaymentMethod: "pm_card_visa"})
	require.ErrorIs(t, err, client.ErrUndecided)
}

func TestShipment_DifferentKeysShipOnce(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	body := orderWith(`"capture_method":"manual","shipping_address":{"line1":"1 Nathan Rd","city":"HK","country":"hk"}`)
	e.post("/orders", "k", strings.Replace(body, "hk", "zz", 1)).expect(http.StatusUnprocessableEntity)
	order := e.post("/orders?wait=30s", "k", body).expectState("authorized").text("id")
	e.get("/shipments/" + order).expect(http.StatusNotFound)

	path := "/orders/" + order + "/shipments?wait=30s"
	responses := e.background(4, func(i int) response { return e.post(path, fmt.Sprint(i), `{"carrier":"UPS"}`) })
	for range 4 {
		(<-responses).expect(http.StatusAccepted).expectState("shipped")
	}
	require.Equal(t, "UPS", e.post(path, "empty", "").text("carrier"))
	e.post(path, "other", `{"carrier":"DHL"}`).expect(http.StatusConflict)
	require.Equal(t, "HK", e.get("/orders/"+order).expectState("paid").text("shipping_address.country"))

	e.waitForCount(3, `SELECT count(*) FROM receipts`)
	require.Equal(t, 1, e.count(`SELECT count(*) FROM merchant_events WHERE type = 'order.shipped'`))
	emails := simtest.Emails(t, e.inbox, "ada@example.com")
	require.Len(t, emails, 3, "confirmation, receipt and shipment")
	require.Equal(t, 1, strings.Count(emails[0].Text+emails[1].Text+emails[2].Text, "UPS"))
}

// https://github.com/woocommerce/woocommerce-paypal-payments/issues/1078
func TestDispute_IsVisibleAndBlocksShipment(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	ctx, c, request := t.Context(), e.client(&faultyTransport{}), orderRequest
	request.PaymentMethod = "pm_card_createDispute"
	order, _, err := c.PlaceOrder(ctx, request)
	require.NoError(t, err)
	e.get("/orders/" + order.ID + "?wait=30s").expectState("paid")

	// Stripe sends no events here, so only the worker finds the dispute.
	path := "/orders/" + order.ID + "/shipments?wait=30s"
	e.post(path, "first", "").expectState("failed")
	e.post(path, "second", "").expect(http.StatusConflict)

	order, err = c.Order(ctx, order.ID)
	require.NoError(t, err)
	require.Len(t, order.Disputes, 1)
	dispute, charge := order.Disputes[0], e.onlyCharge(order.ID)
	require.Equal(t, "needs_response", dispute.State)
	require.Equal(t, charge.text("self"), dispute.Charge)
	require.Equal(t, dispute.ID, charge.text("disputes.0.id"))
	require.Equal(t, dispute.ID, e.get("/orders").text("data.0.disputes.0.id"))

	e.waitForCount(1, `SELECT count(*) FROM merchant_events WHERE type = 'dispute.opened'`)
	require.Contains(t, e.get("/events").body,
		fmt.Sprintf(`"charge":%q,"dispute":%q,"dispute_state":"needs_response"`, charge.text("id"), dispute.ID))
}

// https://github.com/Automattic/woocommerce-payments/issues/8208
func TestAmounts_ReachTheLimitOfTheirCurrency(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{})
	for currency, limit := range map[string]int64{
		"idr": 999_999_999_999, "cop": 9_999_999_999, "inr": 999_999_999, "usd": 99_999_999,
	} {
		importPrice := func(amount int64) error {
			return pgx.BeginFunc(t.Context(), e.pool, func(tx pgx.Tx) error {
				file := fmt.Appendf(nil, "sku,currency,price\nenamel-mug,%s,%d.%02d", currency, amount/100, amount%100)
				_, err := orders.ImportProducts(t.Context(), tx, orders.ImportParams{CSV: file})
				return err
			})
		}
		require.ErrorContains(t, importPrice(limit+1), "up to")
		require.NoError(t, importPrice(limit))

		const body = `{"email":"ada@example.com","name":"Ada","payment_method":"pm_card_visa",
			"lines":[{"sku":"enamel-mug","quantity":%d}]}`
		e.post("/orders", currency+"-two", fmt.Sprintf(body, 2)).expect(http.StatusUnprocessableEntity)
		order := e.post("/orders?wait=30s", currency, fmt.Sprintf(body, 1)).expectState("paid").text("id")
		refunds := "/charges/" + e.onlyCharge(order).text("id") + "/refunds?wait=30s"
		refund := e.post(refunds, currency+"-refund", fmt.Sprintf(`{"amount":%d}`, limit))
		require.EqualValues(t, limit, refund.expectState("succeeded").value("amount"))

		const tip = `{"purpose":"tip","amount":%d,"payment_method":"pm_card_visa"}`
		charges := "/orders/" + order + "/charges?wait=30s"
		e.post(charges, currency+"-over", fmt.Sprintf(tip, limit+1)).expect(http.StatusUnprocessableEntity)
	}
}
