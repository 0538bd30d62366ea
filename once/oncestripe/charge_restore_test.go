package oncestripe

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
)

// The payment is new, so nothing is listed: only the create key leads the second card to the paid PaymentIntent.
func TestCharge_AnotherCardFindsAnErasedPaymentByItsKey(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	first, backup := card{PaymentMethod: "pm_card_visa", Since: in.Now()}, in.Backup()
	in.sim.FailNext("POST /v1/payment_intents", "permission_denied") // not stored, so it must not use up a generation
	in.try(first)
	require.True(t, in.try(first).Succeeded())
	in.Restore(backup)

	require.True(t, in.try(card{PaymentMethod: "pm_card_mastercard", Since: first.Since}).Succeeded())
	require.Len(t, in.sim.Charges(), 1)
}

func TestCharge_CancelsItsPaymentIntentBeforeItFails(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	op := in.try(card{PaymentMethod: declinedCard, Since: in.Now()})
	require.Equal(t, once.Declined, op.Outcome)
	in.requireCanceled(op.ProviderRef)
}

func TestCharge_ReplacesAPaymentIntentThatTheSearchFinds(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	visa, backup := card{PaymentMethod: goodCard, Customer: in.newCustomer()}, in.Backup()
	in.sim.FailNext("POST /v1/payment_intents/{id}/confirm", "permission_denied")
	unconfirmed := in.try(visa).ProviderRef
	in.Restore(backup)

	require.True(t, in.try(visa).Succeeded())
	in.requireCanceled(unconfirmed)
}

func TestCharge_DoesNotFailIfAnErasedAttemptHasPaid(t *testing.T) {
	t.Parallel()
	in := newInvoice(t)
	first := card{PaymentMethod: "pm_card_threeDSecure2Required", Since: in.Now()}
	require.Equal(t, ReasonRequiresAction, in.try(first).Reason)
	backup := in.Backup()
	require.True(t, in.try(card{PaymentMethod: goodCard, Since: first.Since}).Succeeded())
	in.Restore(backup)

	require.Equal(t, once.Succeeded, in.try(first).Outcome)
	require.Len(t, in.sim.Charges(), 1)
}

func TestSearch_DoesNotTrustARecentPassForAnOldPayment(t *testing.T) {
	a := newAccount(t)
	since := a.Now()
	a.sim.FailNext("POST /v1/payment_intents", "error_500_without_effect")
	require.Equal(t, once.Waiting, a.charge("old", since).State)
	a.Advance(21 * time.Hour)
	a.charge("other", a.Now()) // runs a pass
	backup := a.Backup()
	require.True(t, a.charge("old", since).Succeeded()) // with generation 2
	a.Restore(backup)
	a.Advance(4 * time.Hour) // generation 1's key expires

	require.True(t, a.charge("old", since).Succeeded())
	require.Len(t, a.sim.Charges(), 2, "one for each payment")
}

func (in *invoice) requireCanceled(id string) {
	in.t.Helper()
	intent, err := in.sim.API.PaymentIntents.Get(id, nil)
	require.NoError(in.t, err)
	require.Equal(in.t, stripe.PaymentIntentStatusCanceled, intent.Status)
}
