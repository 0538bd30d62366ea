package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"once"
	"once/onceadmin"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

const (
	completed = "checkout.session.completed"
	paidLater = "checkout.session.async_payment_succeeded"
)

func TestKeepsTheCreditsAndThePlanWhateverFails(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		f := setUp(t, env)
		f.sim.Emit(completed, pack("1", "paid"))
		f.sim.Emit("refund.created", refundOf("1", "re_1", 250, "succeeded"))
		f.sim.Emit("customer.subscription.created", pro("sub_1", "incomplete"))
		f.sim.Emit("customer.subscription.updated", pro("sub_1", "active"))
		env.Do(f.deliverWebhooks)
		require.Equal(t, balance{"pro", 75}, f.balance())
	})
}

func TestGrantsAnUnpaidSessionWhenItIsPaid(t *testing.T) {
	f := newFixture(t)
	require.Zero(t, f.after(completed, pack("1", "unpaid")).Credits)
	f.env.Advance(96 * time.Hour)
	require.Equal(t, 100, f.after(paidLater, pack("1", "paid")).Credits)
}

// See https://github.com/strangerstudios/paid-memberships-pro/issues/3455.
func TestGrantsAFreeCheckout(t *testing.T) {
	free := pack("1", "no_payment_required").with("amount_total", 0).with("payment_intent", nil)
	require.Equal(t, 100, newFixture(t).after(completed, free).Credits)
}

func TestGrantsEachPurchaseAndNothingElse(t *testing.T) {
	staging := metadata("100").with("installation", "staging")
	require.Equal(t, 200, newFixture(t).after(completed,
		pack("1", "paid"),
		pack("2", "paid"),
		pack("3", "paid").with("metadata", staging),
		pack("4", "paid").with("metadata", nil).with("client_reference_id", "ada"),
		pack("5", "no_payment_required").with("status", "open"),
	).Credits)
}

func TestGrantsASubscriptionsFirstPaymentOnce(t *testing.T) {
	f := newFixture(t)
	f.after(completed, pack("1", "paid").with("mode", "subscription").with("metadata", metadata("1000")))
	require.Equal(t, 1000, f.after("invoice.paid", bill("in_1", "subscription_create", metadata("1000"))).Credits)
}

// See https://github.com/hackerai-tech/hackerai/issues/533.
func TestGrantsOnlyTheInvoicesThatStartAMonth(t *testing.T) {
	require.Equal(t, 2000, newFixture(t).after("invoice.paid",
		bill("in_1", "subscription_create", metadata("1000")),
		bill("in_2", "subscription_update", metadata("1000")).with("amount_paid", 60),
		bill("in_3", "subscription_update", metadata("1000")).with("amount_paid", 0),
		bill("in_4", "manual", nil).with("parent", nil),
		bill("in_5", "subscription_cycle", metadata("1000")),
		bill("in_6", "subscription_cycle", metadata("1000").with("installation", "staging")),
		bill("in_7", "subscription_cycle", nil),
	).Credits)
}

func TestTakesBackARefundOfAnInvoice(t *testing.T) {
	f := newFixture(t)
	f.after("invoice.paid", bill("in_1", "subscription_cycle", metadata("1000")).with("amount_paid", 2000))
	f.after("refund.created", refundOf("1", "re_1", 500, "succeeded"))
	require.Equal(t, 750, f.after("invoice_payment.paid",
		object{"id": "inpay_1", "invoice": "in_1", "payment": object{"payment_intent": "pi_1"}},
		object{"id": "inpay_2", "invoice": "in_2", "payment": object{"payment_record": "pr_1"}},
	).Credits)
}

func TestRefusesAnInvoiceOfAnEarlierAPIVersion(t *testing.T) {
	_, _, err := paidInvoice(stripe.Invoice{BillingReason: "subscription_cycle"})
	require.ErrorContains(t, err, "API version")
}

func TestTakesBackEachPartialRefund(t *testing.T) {
	f := newFixture(t)
	f.after(completed, pack("1", "paid"), pack("2", "paid"))
	require.Equal(t, 167, f.after("refund.created", refundOf("1", "re_1", 333, "succeeded")).Credits)
	require.Equal(t, 134, f.after("refund.created", refundOf("1", "re_2", 333, "succeeded")).Credits)
	require.Equal(t, 100, f.after("refund.created", refundOf("1", "re_3", 334, "succeeded")).Credits)
}

func TestTakesBackARefundThatArrivesBeforeItsGrant(t *testing.T) {
	f := newFixture(t)
	require.Zero(t, f.after("refund.created", refundOf("1", "re_1", 400, "succeeded")).Credits)
	require.Equal(t, 60, f.after(completed, pack("1", "paid")).Credits)
}

func TestTakesBackARefundUntilItFails(t *testing.T) {
	f := newFixture(t)
	f.after(completed, pack("1", "paid"))
	require.Equal(t, 60, f.after("refund.created", refundOf("1", "re_1", 400, "pending")).Credits)
	require.Equal(t, 60, f.after("refund.updated", refundOf("1", "re_1", 400, "succeeded")).Credits)
	require.Equal(t, 100, f.after("refund.failed", refundOf("1", "re_1", 400, "failed")).Credits)

	f.after("refund.updated", refundOf("1", "re_2", 400, "canceled"))
	require.Equal(t, 100, f.after("refund.created", refundOf("1", "re_2", 400, "requires_action")).Credits) // late
}

func TestTakesNothingBackForAnotherPayment(t *testing.T) {
	f := newFixture(t)
	f.after(completed, pack("1", "paid"), pack("2", "paid").with("metadata", nil))
	f.after("invoice.paid", bill("in_1", "subscription_cycle", metadata("1000")))
	require.Equal(t, 1100, f.after("refund.created",
		refundOf("2", "re_1", 1000, "succeeded"),
		refundOf("of_another_invoice", "re_2", 1000, "succeeded"),
		refundOf("", "re_3", 1000, "succeeded").with("payment_intent", nil),
	).Credits)
}

// See https://github.com/laravel/cashier-stripe/issues/1201.
func TestKeepsThePlanWhenCreatedArrivesLast(t *testing.T) {
	f := newFixture(t)
	f.sim.Emit("customer.subscription.created", pro("sub_1", "incomplete"))
	f.sim.Emit("customer.subscription.updated", pro("sub_1", "active"))
	f.sim.ReverseEvents()
	f.env.Do(f.deliverWebhooks)
	require.Equal(t, "pro", f.balance().Plan)
}

func TestKeepsThePlanOfACustomerWhoSubscribesAgain(t *testing.T) {
	f := newFixture(t)
	require.Equal(t, "free", f.after("customer.subscription.created", pro("sub_1", "incomplete")).Plan)
	require.Equal(t, "pro", f.after("customer.subscription.updated", pro("sub_1", "active")).Plan)
	require.Equal(t, "free", f.after("customer.subscription.deleted", pro("sub_1", "canceled")).Plan)
	require.Equal(t, "pro", f.after("customer.subscription.created", pro("sub_2", "active")).Plan)

	f.after("customer.subscription.created", pro("sub_3", "active"), pro("sub_4", "active").with("metadata", nil))
	require.Equal(t, "pro", f.after("customer.subscription.deleted", pro("sub_2", "canceled")).Plan)
	require.Equal(t, "free", f.after("customer.subscription.deleted", pro("sub_3", "canceled")).Plan)
}

func TestRecoversFromARestoreThreeDaysLater(t *testing.T) {
	f := newFixture(t)
	backup := f.env.Backup()
	f.after("customer.subscription.created", pro("sub_1", "active"))
	f.after("invoice.paid", bill("in_1", "subscription_create", metadata("1000")))
	f.after("customer.subscription.deleted", pro("sub_1", "canceled"))

	f.env.Advance(72 * time.Hour)
	f.env.Restore(backup)
	require.Zero(t, f.balance().Credits)
	f.env.Drain() // nothing is delivered again
	require.Equal(t, balance{"free", 1000}, f.balance())
}

func TestReadsAnErrorOfTheServicesSDK(t *testing.T) {
	sim := stripesim.Start(t)
	_, err := newSDK(sim.Key, sim.URL, nil).V1Transfers.Create(t.Context(), &stripe.TransferCreateParams{
		Amount: new(int64(100)), Currency: new("usd"), Destination: new("acct_1"),
	})
	require.ErrorAs(t, err, new(*stripe.Error))
	require.False(t, oncestripe.IsRetryable(err))
	require.Equal(t, http.StatusBadRequest, oncestripe.AsError(err).Status)
	require.Equal(t, "balance_insufficient", oncestripe.AsError(err).Code)
}

func TestCheckoutTakesOnlyTheTokenAndThePlanFromTheVisitor(t *testing.T) {
	t.Setenv("PACK_PRICE", "price_pack")
	t.Setenv("PRO_PRICE", "price_pro")
	f := setUp(t, oncetest.New(t))
	require.Equal(t, http.StatusUnauthorized, f.post("/checkout", "").Code)
	require.Equal(t, http.StatusUnauthorized, f.post("/checkout", "ada").Code)

	form := f.checkOut("/checkout?account=eve&credits=999")
	want := url.Values{
		"mode": {"payment"}, "customer": form["customer"], "success_url": {"https://example.com/thanks"},
		"line_items[0][price]": {"price_pack"}, "line_items[0][quantity]": {"1"},
	}
	for name, value := range metadata("100") {
		want.Set("metadata["+name+"]", value.(string))
	}
	require.Equal(t, want, form)

	want.Set("mode", "subscription")
	want.Set("line_items[0][price]", "price_pro")
	for name, value := range metadata("1000") {
		want.Set("metadata["+name+"]", value.(string))
		want.Set("subscription_data[metadata]["+name+"]", value.(string))
	}
	require.Equal(t, want, f.checkOut("/checkout?plan=pro"))
}

func TestKeepsTheCustomerAfterANewEmailAndARestore(t *testing.T) {
	f := newFixture(t)
	backup := f.env.Backup()
	id := f.checkOut("/checkout").Get("customer")
	require.Regexp(t, "^cus_", id)

	f.env.Exec(`UPDATE accounts SET email = 'lovelace@example.com'`)
	update := &stripe.CustomerUpdateParams{Email: new("lovelace@example.com")}
	_, err := f.sdk.V1Customers.Update(t.Context(), id, update)
	require.NoError(t, err)
	require.Equal(t, id, f.checkOut("/checkout").Get("customer"))

	f.env.Advance(72 * time.Hour)
	f.env.Restore(backup)
	require.Equal(t, id, f.checkOut("/checkout").Get("customer"))
}

type fixture struct {
	*service
	t      *testing.T
	env    *oncetest.Env
	sim    *stripesim.Sim
	routes http.Handler
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	return setUp(t, oncetest.New(t))
}

// setUp returns a service with the account "ada", whose token is "secret".
func setUp(t *testing.T, env *oncetest.Env) *fixture {
	sim := stripesim.Start(t)
	env.Connect(sim)
	env.Exec(schema)
	env.Exec(`INSERT INTO accounts (id, email, token_hash) VALUES ('ada', 'ada@example.com', sha256('secret'))`)
	db, err := gorm.Open(postgres.New(postgres.Config{Conn: env.DB}), &gorm.Config{Logger: logger.Discard})
	require.NoError(t, err)

	f := &fixture{t: t, env: env, sim: sim}
	config := &oncestripe.Config{URL: sim.URL, HTTPClient: sim.HTTPClient()}
	sdk := newSDK(sim.Key, sim.URL, sim.HTTPClient())
	env.Start(func() {
		payments, err := oncestripe.New(sim.Key, "test", config)
		require.NoError(t, err)
		f.service = &service{db, env.Client, payments, sdk}
		f.routes, err = f.register(t.Context(), sim.WebhookSecret)
		require.NoError(t, err)
	})
	return f
}

func newSDK(key, url string, client *http.Client) *stripe.Client {
	return stripe.NewClient(key, stripe.WithBackends(stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL: &url, HTTPClient: client, MaxNetworkRetries: new(int64(0)), LeveledLogger: &stripe.LeveledLogger{},
	})))
}

func (f *fixture) deliverWebhooks(context.Context) error {
	return f.sim.DeliverWebhooks(f.routes, "/webhooks/stripe")
}

// after delivers an event for each object, checks that every operation succeeds, and returns the balance.
func (f *fixture) after(eventType string, objects ...object) balance {
	f.t.Helper()
	for _, o := range objects {
		f.sim.Emit(eventType, o)
	}
	f.env.Do(f.deliverWebhooks)
	ops, err := onceadmin.NewQueries(f.env.Pool).List(f.t.Context(), onceadmin.Filter{})
	require.NoError(f.t, err)
	for _, op := range ops {
		require.Equal(f.t, once.Succeeded, op.Outcome, op.Error)
	}
	return f.balance()
}

type balance struct {
	Plan    string
	Credits int
}

func (f *fixture) balance() (b balance) {
	require.NoError(f.t, f.db.Take(&b).Error)
	return b
}

// post sends a request, and runs the operations that it waits for.
func (f *fixture) post(target, token string) *httptest.ResponseRecorder {
	ctx, done := context.WithTimeout(f.t.Context(), time.Minute)
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, "POST", target, nil)
	r.Header.Set("Authorization", "Bearer "+token)
	var request sync.WaitGroup
	request.Go(func() { f.routes.ServeHTTP(w, r); done() })
	for ctx.Err() == nil {
		f.env.Drain()
	}
	request.Wait()
	return w
}

// checkOut returns the parameters of the session that a request opens. The simulator cannot create one.
func (f *fixture) checkOut(target string) url.Values {
	forms := make(chan url.Values, 1)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/checkout/sessions" && r.ParseForm() == nil {
			forms <- r.PostForm
			fmt.Fprint(w, `{"id": "cs_1", "url": "https://checkout.example/cs_1"}`)
		}
	}))
	defer api.Close()
	defer func(sdk *stripe.Client) { f.sdk = sdk }(f.sdk)
	f.sdk = newSDK(f.sim.Key, api.URL, nil)
	require.Equal(f.t, "https://checkout.example/cs_1", f.post(target, "secret").Header().Get("Location"))
	return <-forms
}

// object is the JSON of an object in an event.
type object map[string]any

func (o object) with(name string, value any) object {
	o[name] = value
	return o
}

func metadata(credits string) object {
	return object{"account": "ada", "credits": credits, "installation": "test"}
}

// pack returns a completed session for 100 credits, which cost $10.
func pack(id, paymentStatus string) object {
	return object{
		"id": "cs_" + id, "mode": "payment", "status": "complete", "payment_status": paymentStatus,
		"payment_intent": "pi_" + id, "amount_total": 1000, "metadata": metadata("100"),
	}
}

func refundOf(pack, id string, amount int, status string) object {
	return object{"id": id, "payment_intent": "pi_" + pack, "amount": amount, "status": status}
}

func pro(id, status string) object {
	return object{"id": id, "customer": "cus_1", "status": status, "metadata": metadata("1000")}
}

func bill(id, reason string, metadata object) object {
	parent := object{"subscription_details": object{"metadata": metadata}}
	return object{"id": id, "billing_reason": reason, "parent": parent}
}
