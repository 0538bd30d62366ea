package stripesim_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once/stripesim"
)

func TestRefundControl_ReplacesTheScheduledChange(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		status                 string
		reason                 any
		refunded, failedEvents int
		nextChange             int // HTTP status
	}{
		{"pending", nil, 2500, 0, 200},
		{"succeeded", nil, 2500, 0, 200},
		{"canceled", nil, 0, 0, 400},
		{"failed", "insufficient_funds", 0, 1, 400},
	} {
		t.Run(tt.status, func(t *testing.T) {
			s := start(t, stripesim.Config{})
			refund := s.post(refunds, "payment_intent="+s.create(payWith+"pm_card_refundFail"))
			control := "/_sim/refunds/shop/" + refund.id()
			s.control(control, fields{"status": tt.status, "failure_reason": tt.reason})
			s.advance("500h")

			got := s.get(refunds+"/"+refund.id()).want(200, fields{"status": tt.status})
			if tt.reason != nil {
				got.want(200, fields{"failure_reason": tt.reason})
			} else {
				require.NotContains(t, got.body, "failure_reason")
			}
			s.get("/v1/charges/"+refund.str("charge")).want(200, fields{"amount_refunded": tt.refunded})
			s.get("/v1/balance").want(200, fields{"available.0.amount": 2500 - tt.refunded})
			s.wantNet(2500 - tt.refunded)
			s.get("/v1/events?type=refund.updated").want(200, fields{"data.#": 1})
			s.get("/v1/events?type=refund.failed").want(200, fields{"data.#": tt.failedEvents})

			// The Cancel refund button is offered exactly when it works.
			page := s.get("/_sim/objects/shop/" + refund.str("payment_intent")).body
			require.Equal(t, tt.nextChange == 200, strings.Contains(page, control))
			s.post(control, "status=canceled").want(tt.nextChange, nil)
		})
	}
}

func TestDisputeControl_OnlyAChargebackTakesFundsAndStopsRefunds(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	pi := s.create(payWith + "pm_card_bypassPending")
	for _, step := range []struct {
		status          string
		amount, balance int
		lastEvent       string
		refund          int // the HTTP status of a refund of one cent
	}{
		{"warning_needs_response", 0, 2500, "created", 200},
		{"warning_closed", 0, 2499, "closed", 200},
		{"needs_response", 0, -2, "funds_withdrawn", 400},
		{"needs_response", 1000, 1498, "funds_reinstated", 400},
		{"under_review", 0, 1498, "updated", 400},
		{"lost", 0, 1498, "closed", 400},
		{"won", 0, 2498, "funds_reinstated", 200},
	} {
		s.control("/_sim/payment_intents/shop/"+pi+"/dispute", fields{"status": step.status, "amount": step.amount})
		s.get("/v1/disputes").want(200, fields{"data.*.status": []string{step.status}})
		s.get("/v1/balance").want(200, fields{"available.0.amount": step.balance})
		s.get("/v1/events").want(200, fields{"data.0.type": "charge.dispute." + step.lastEvent})
		s.post(refunds, "amount=1&payment_intent="+pi).want(step.refund, nil)
	}
}

func TestStatusControls_RejectInvalidChanges(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	f := s.seed()
	before := s.snapshot()
	for _, request := range [][2]string{
		{"refunds/shop/re_missing", "status=failed"},
		{"refunds/shop/{refund}", "status=lost"},
		{"refunds/shop/{refund}", `{"status":"failed","reason":"declined"}`},
		{"payment_intents/shop/{authorized}/dispute", "status=lost"},
		{"payment_intents/shop/{paid}/dispute", "status=failed"},
		{"payment_intents/shop/{paid}/dispute", `{"status":"lost","amount":-1}`},
	} {
		s.post("/_sim/"+f.fill(request[0]), request[1]).want(400, nil)
	}
	s.post(f.fill("/_sim/refunds/other/{refund}"), "status=failed").want(404, nil)
	require.Equal(t, before, s.snapshot())
}
