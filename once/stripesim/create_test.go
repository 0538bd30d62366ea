package stripesim_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once/stripesim"
)

// https://github.com/BasedHardware/omi/issues/7184
func TestTransferReplaysALowBalanceAfterATopUp(t *testing.T) {
	s := stripesim.Start(t)
	send := func(key string) (*stripe.Transfer, error) {
		return s.API.Transfers.New(&stripe.TransferParams{
			Params: stripe.Params{IdempotencyKey: &key},
			Amount: stripe.Int64(500), Currency: stripe.String("usd"), Destination: stripe.String("acct_a"),
		})
	}
	wantRefused := func(key, replayed string) {
		t.Helper()
		_, err := send(key)
		var refusal *stripe.Error
		require.ErrorAs(t, err, &refusal)
		require.Equal(t, stripe.ErrorCodeBalanceInsufficient, refusal.Code)
		require.Equal(t, "false", refusal.LastResponse.Header.Get("Stripe-Should-Retry"))
		require.Equal(t, replayed, refusal.LastResponse.Header.Get("Idempotent-Replayed"))
	}

	wantRefused("first", "")
	s.TopUp(999, "usd")
	wantRefused("first", "true")
	sent, err := send("second")
	require.NoError(t, err)
	wantRefused("third", "")
	require.Equal(t, []stripesim.Transfer{
		{ID: sent.ID, Amount: 500, Currency: "usd", Destination: "acct_a", Metadata: map[string]string{}},
	}, s.Transfers())
}

// https://github.com/polarsource/polar/issues/2987
func TestTransferDrawsOnAPendingChargeAndTakesItsGroup(t *testing.T) {
	s := start(t, stripesim.Config{})
	sell := func(form string) response {
		return s.capture(s.post(intents, authorizeForm+form).id(), "amount_to_capture=500")
	}
	send := func(sale response, form string) response {
		return s.post("/v1/transfers",
			"currency=usd&destination=acct_a&source_transaction="+sale.str("latest_charge")+form)
	}
	grouped, plain := sell("&transfer_group=g"), sell("")

	send(grouped, "&amount=300&transfer_group=other").want(400, fields{"error.param": "transfer_group"})
	send(grouped, "&amount=300").want(200, fields{"transfer_group": "g"})
	send(grouped, "&amount=300").want(400, fields{"error.param": "amount"})
	send(plain, "&amount=300&transfer_group=other").want(200, fields{"transfer_group": "group_" + plain.id()})
	s.get("/v1/balance").want(200, fields{"available.0.amount": 0, "pending.0.amount": 400})
}

func TestCreatesAreListedAfterAFaultAndARestart(t *testing.T) {
	for fault, effects := range map[string]int{
		"error_500_with_effect": 1, "error_500_with_late_effect": 1, "drop_after": 1, "error_500_without_effect": 0,
	} {
		t.Run(fault, func(t *testing.T) {
			s := start(t, stripesim.Config{Journal: tempJournal(t)})
			s.post(intents, "amount=5000&currency=usd&confirm=true&payment_method=pm_card_visa&"+
				"payment_method_types[]=card").want(200, nil)
			s.advance("48h")
			first, second := s.post("/v1/customers", "").id(), s.post("/v1/customers", "").id()
			for _, c := range []struct{ path, form, filter, other string }{
				{"/v1/customers", "", "email=a@example.com", "email=b@example.com"},
				{"/v1/transfers", "amount=5&currency=usd&", "destination=acct_a", "destination=acct_b"},
				{"/v1/transfers", "amount=5&currency=usd&destination=acct_c&", "transfer_group=a", "transfer_group=b"},
				{"/v1/invoiceitems", "amount=5&currency=usd&", "customer=" + first, "customer=" + second},
			} {
				other := s.post(c.path, c.form+c.other).want(200, nil)
				s.failNext(fault)
				s.send("POST", c.path, c.form+c.filter)
				s.advance("1m")
				s.restart()
				require.Len(t, s.get(c.path+"?created[gte]=1&"+c.filter).list("data"), effects, c.filter)
				s.get(c.path+"/"+other.id()).want(200, fields{"id": other.id()})
			}
		})
	}
}

func TestCreatesRefuseUnknownRecipients(t *testing.T) {
	s := start(t, stripesim.Config{})
	s.post("/v1/invoiceitems", "amount=5&currency=usd&customer=cus_x").
		wantInvalid(400, "resource_missing", "customer", "No such customer")
	s.post("/v1/transfers", "amount=5&currency=usd&destination=cus_x").
		wantInvalid(400, "resource_missing", "destination", "No such account")
}

func TestEmitListsAnyObjectFor30Days(t *testing.T) {
	s := stripesim.Start(t)
	const paid = "invoice.paid"
	first := s.Emit(paid, map[string]any{"id": "in_1"})
	s.Emit("invoice.voided", map[string]any{"id": "in_1"})
	s.Emit(paid, &stripe.Invoice{ID: "in_2"})
	s.Emit(paid, json.RawMessage(`{"id":"in_3"}`))
	list := func(types ...string) (objects []string, _ error) {
		events := s.API.Events.List(&stripe.EventListParams{Types: stripe.StringSlice(types)})
		for events.Next() {
			objects = append(objects, events.Event().GetObjectValue("id"))
		}
		return objects, events.Err()
	}

	objects, err := list(paid)
	require.NoError(t, err)
	require.Equal(t, []string{"in_3", "in_2", "in_1"}, objects)
	_, err = list(strings.Fields(strings.Repeat(paid+" ", 21))...)
	require.ErrorContains(t, err, "at most 20")

	_, err = s.API.Events.Get(first, nil)
	require.NoError(t, err)
	s.Advance(31 * 24 * time.Hour)
	_, err = s.API.Events.Get(first, nil)
	require.ErrorContains(t, err, "No such event")
}

func TestEmitServesTheLatestStateOfAnObject(t *testing.T) {
	s := stripesim.Start(t)
	list := func(status string) (found []string) {
		params := &stripe.SubscriptionListParams{Customer: stripe.String("cus_1")}
		params.Limit = stripe.Int64(1)
		params.AddExpand("data.latest_invoice")
		if status != "" {
			params.Status = &status
		}
		subscriptions := s.API.Subscriptions.List(params)
		for subscriptions.Next() {
			found = append(found, subscriptions.Subscription().ID+" "+string(subscriptions.Subscription().Status))
		}
		require.NoError(t, subscriptions.Err())
		return found
	}
	require.Empty(t, list("all"))

	s.Emit("customer.subscription.created", fields{"id": "sub_1", "customer": "cus_1", "status": "active"})
	require.NoError(t, s.DeliverWebhooks(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}), "/"))
	s.Emit("customer.subscription.deleted", fields{"id": "sub_1", "customer": "cus_1", "status": "canceled"})
	s.Emit("customer.subscription.created", &stripe.Subscription{
		ID: "sub_2", Customer: &stripe.Customer{ID: "cus_1"}, Status: "active",
	})
	s.Emit("customer.subscription.created", fields{"id": "sub_3", "customer": "cus_2", "status": "active"})
	require.NoError(t, s.RepeatEvents()) // only the first

	require.Equal(t, []string{"sub_2 active", "sub_1 canceled"}, list("all"))
	require.Equal(t, []string{"sub_2 active"}, list(""))
	require.Equal(t, []string{"sub_2 active"}, list("active"))
	require.Equal(t, []string{"sub_1 canceled"}, list("ended"))

	s.Emit("checkout.session.completed", fields{"id": "cs_1", "status": "complete"})
	session, err := s.API.CheckoutSessions.Get("cs_1", nil)
	require.NoError(t, err)
	require.EqualValues(t, "complete", session.Status)
	s.Emit("charge.refund.updated", fields{"id": "re_1"})
	_, err = s.API.Refunds.Get("re_1", nil)
	require.NoError(t, err)
	_, err = s.API.Invoices.Get("cs_1", nil)
	require.ErrorContains(t, err, "resource_missing")
}
