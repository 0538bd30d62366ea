package stripesim_test

import (
	"testing"

	"once/stripesim"
)

const toHost = "&transfer_data[destination]=acct_host"

func TestDestinationCharge_KeepsFeeAndReversalInLedger(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	id := s.post(intents, authorizeForm+toHost+"&application_fee_amount=300&on_behalf_of=acct_host&transfer_group=g").
		want(200, fields{
			"application_fee_amount": 300, "transfer_data.destination": "acct_host", "on_behalf_of": "acct_host",
			"transfer_group": "g",
		}).id()
	s.capture(id, "application_fee_amount=250").want(200, fields{"application_fee_amount": 250})
	s.post(refunds, "amount=500&reverse_transfer=true&payment_intent="+id)
	s.post(refunds, "amount=500&refund_application_fee=true&payment_intent="+id)

	s.get("/_sim/ledger").want(200, fields{
		"accounts.0.charges.0.destination":       "acct_host",
		"accounts.0.charges.0.fee":               250,
		"accounts.0.refunds.0.transfer_reversed": true,
		"accounts.0.refunds.0.fee_refunded":      absent,
		"accounts.0.refunds.1.transfer_reversed": absent,
		"accounts.0.refunds.1.fee_refunded":      true,
	})
	s.capture(s.create(authorizeForm+toHost), "transfer_data[amount]=2000").
		want(200, fields{"transfer_data": fields{"amount": 2000, "destination": "acct_host"}})
}

func TestFurtherParameters_AreRefusedWhereTheyCannotApply(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{})
	refund := "payment_intent=" + s.create(payForm)
	confirm := intents + "/" + s.create(createForm) + "/confirm"
	for _, c := range []struct{ path, form, param string }{
		{intents, createForm + "&application_fee_amount=1", "application_fee_amount"},
		{intents, createForm + toHost + "&application_fee_amount=-1", "application_fee_amount"},
		{intents, createForm + "&transfer_data[amount]=1", "transfer_data[destination]"},
		{intents, createForm + "&transfer_data[destination]=host", "transfer_data[destination]"},
		{intents, payForm + "&off_session=true&setup_future_usage=off_session", "setup_future_usage"},
		{confirm, visa + "&off_session=true&setup_future_usage=off_session", "setup_future_usage"},
		{refunds, refund + "&reverse_transfer=true", "reverse_transfer"},
		{refunds, refund + "&refund_application_fee=true", "refund_application_fee"},
	} {
		s.post(c.path, c.form).want(400, fields{"error.param": c.param})
	}
}

func TestStripeAccountHeader_SelectsSeparateAccount(t *testing.T) {
	t.Parallel()
	s := start(t, stripesim.Config{Journal: tempJournal(t)})
	host := s.withHeader("Stripe-Account", "acct_host")
	own := s.withKey("pay").create(payForm)
	direct := host.withKey("pay").create(payForm + "&application_fee_amount=300")
	s.restart()

	s.intent(direct).want(404, nil)
	host.intent(own).want(404, nil)
	host.get(intents).want(200, fields{"data.0.id": direct, "data.1": absent})
	host.get("/v1/events").want(200, fields{"data.0.account": "acct_host"})
	s.get("/v1/events").want(200, fields{"data.0.account": absent})
	s.get("/_sim/ledger?account=shop.acct_host").
		want(200, fields{"accounts.0.charges.0.account": "acct_host", "accounts.0.charges.0.fee": 300})
	s.withHeader("Stripe-Account", "host").get(intents).want(403, fields{"error.code": "account_invalid"})
}
