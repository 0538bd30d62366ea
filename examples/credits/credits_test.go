package main

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"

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
