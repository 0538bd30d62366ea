package verify_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/verify"
)

// unrecorded returns the findings for a PaymentIntent that holds money and that no operation has recorded.
func unrecorded(intentID string) findings {
	return findings{verify.NoUnrecordedCharges: {intentID}, verify.KeysMatchOperations: {intentID}}
}

func TestCharges_DuplicateIsReportedUntilRefunded(t *testing.T) {
	f := newFixture(t)
	order := f.paid()
	for _, plant := range []func() string{
		func() string { return f.plantCharge(order.PublicID) },
		func() string { return f.plantCharge(order.PublicID, "metadata["+stripe.MetadataGeneration+"]", "2") },
	} {
		duplicate := plant()
		f.requireViolations(findings{verify.NoDuplicateCharges: {firstOrder}, verify.KeysMatchOperations: {duplicate}})
		require.ErrorContains(t, f.verify().Err(), "No duplicate charges (order 1001: 2 succeeded PaymentIntents")
		f.RefundInStripe(duplicate, 3600)
		f.requireClean()
	}
}

func TestCharges_MissingAtStripe(t *testing.T) {
	f := newFixture(t)
	f.paid()
	f.sources.Provider = stripe.NewGateway(stripe.Config{
		SecretKey: "sk_test_other", BaseURL: f.StripeURL, Timeout: time.Minute,
	})
	want := findings{verify.NoDuplicateCharges: {firstOrder}, verify.KeysMatchOperations: {"operation"}}
	for _, f.sources.Since = range []time.Time{{}, time.Now().Add(-day)} {
		f.requireViolations(want)
	}
}

// Stripe counts the uncaptured remainder as refunded, which must not be mistaken for returning the captured part.
func TestCharges_PartialCaptureForUnpaidOrder(t *testing.T) {
	f := newFixture(t)
	order := f.declined()
	f.plantCharge(order.PublicID, "confirm", "false")
	f.requireClean()

	intent := f.plantCharge(order.PublicID, "capture_method", "manual")
	f.requireViolations(unrecorded(intent))
	f.CaptureInStripe(intent, 1000)
	f.requireViolations(unrecorded(intent))
}

func TestCharges_PendingUntilOperationIsStuck(t *testing.T) {
	f := newFixture(t)
	order, key := f.Place(paymentstest.Visa)
	intent := f.plantCharge(order.PublicID)
	f.requirePending(unrecorded(intent))
	f.markStuck(key)
	f.requireViolations(unrecorded(intent))

	var out strings.Builder
	require.NoError(t, f.verify().Print(&out))
	require.Contains(t, out.String(), "Needs attention: charge: 1 stuck")
}

func TestCharges_OrphanIsReportedUntilFullyReturned(t *testing.T) {
	f := newFixture(t)
	orphan := f.plantCharge("")
	f.RefundInStripe(orphan, 3599)
	f.requireViolations(unrecorded(orphan))
	f.RefundInStripe(orphan, 1)
	f.requireClean()

	disputed := f.plantCharge("", "payment_method", "pm_card_createDispute")
	f.requireViolations(unrecorded(disputed))
	require.NoError(t, f.Gateway.Disputes(t.Context(), stripe.Range{}, func(d *sdk.Dispute) error {
		f.post("/v1/disputes/"+d.ID+"/close", "", nil)
		return nil
	}))
	f.requireClean()
}

func TestCharges_IgnoresOtherInstallations(t *testing.T) {
	f := newFixture(t)
	for _, installation := range []string{"0123456789ab", ""} {
		f.plantCharge(unknownOrder, "metadata["+stripe.MetadataInstallation+"]", installation)
	}
	f.requireClean()
}

func TestAuthorizations_CanceledAtStripe(t *testing.T) {
	f := newFixture(t)
	f.post("/v1/payment_intents/"+f.IntentID(f.authorized())+"/cancel", "", nil)
	want := findings{verify.NoUnrecordedCharges: {firstOrder}}
	f.requirePending(want)
	f.Advance(25 * time.Hour)
	f.requireViolations(want)
}

func TestAuthorizations_CapturedButNotRecorded(t *testing.T) {
	for name, giveUp := range map[string]func(*fixture){
		"stuck":   func(f *fixture) { f.markStuck(f.latest(payments.CaptureKind).Key) },
		"expired": func(f *fixture) { f.Advance(9 * day) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			order := f.authorized()
			f.RequestCapture(order, "cap_1", 3600)
			f.CaptureInStripe(f.IntentID(order), 3600)
			want := findings{verify.NoUnrecordedCharges: {f.IntentID(order)}}
			f.requirePending(want)
			giveUp(f)
			f.requireViolations(want)
		})
	}
}

func TestRefunds_DuplicateIsReportedEvenAfterImport(t *testing.T) {
	for _, name := range []string{"same operation", "unknown operation"} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			order, key := f.refunded(), unknownKey
			if name == "same operation" {
				key = f.latest(payments.RefundKind).Key
			}
			want := findings{verify.RefundsMatchStripe: {f.plantRefund(order, key)}}
			f.requireViolations(want)

			f.syncIntent(order)
			require.Equal(t, 2, f.Count(`SELECT count(*) FROM refunds WHERE state = 'succeeded'`))
			f.requireViolations(want)
		})
	}
}

func TestRefunds_CreatedInStripeMustBeImported(t *testing.T) {
	f := newFixture(t)
	order := f.paid()
	want := findings{verify.RefundsMatchStripe: {f.RefundInStripe(f.IntentID(order), 100)}}
	f.requirePending(want)
	f.Advance(time.Hour)
	f.requireViolations(want)
	f.syncIntent(order)
	f.requireClean()
}

func TestRefunds_PendingUntilOperationIsStuck(t *testing.T) {
	f := newFixture(t)
	order := f.paid()
	key := f.RequestRefund(order, "rfd_1", 1000)
	f.requireClean()
	want := findings{verify.RefundsMatchStripe: {f.plantRefund(order, key)}}
	f.requirePending(want)
	f.markStuck(key)
	f.requireViolations(want)
}

func TestRefunds_MadeInStripeMayOvertakeARequest(t *testing.T) {
	f := newFixture(t)
	order := f.paid()
	f.RequestRefund(order, "rfd_1", 1000)
	f.RefundInStripe(f.IntentID(order), 3600)
	require.NoError(t, f.Service.SyncIntent(t.Context(), f.IntentID(order)))
	f.requireClean()

	f.Exec(`UPDATE refunds SET amount = 3601 WHERE public_id = 'rfd_1'`)
	f.requireViolations(findings{verify.RefundsMatchStripe: {firstOrder}})
}

func TestRefunds_FailedAfterSucceeding(t *testing.T) {
	f := newFixture(t)
	order := f.order("pm_card_refundFail")
	f.RequestRefund(order, "rfd_1", 1000)
	f.drain()
	want := findings{verify.RefundsMatchStripe: {firstOrder}}
	f.Advance(time.Minute)
	f.requirePending(want)
	f.Advance(time.Hour)
	f.requireViolations(want)
	f.syncIntent(order)
	f.requireClean()
}

func TestRefunds_ImportedAsPendingAndThenFailed(t *testing.T) {
	f := newFixture(t)
	order := f.order("pm_card_refundFail")
	f.RefundInStripe(f.IntentID(order), 100)
	f.syncIntent(order)
	_, err := f.Pool.Exec(t.Context(), `UPDATE refunds SET state = 'requested', finalized_at = NULL`)
	require.NoError(t, err)
	want := findings{verify.RefundsMatchStripe: {firstOrder}}
	f.Advance(time.Minute)
	f.requirePending(want)
	f.Advance(time.Hour)
	f.requireViolations(want)
	f.syncIntent(order)
	f.requireClean()
}

func TestRefunds_ExceedAmountReceived(t *testing.T) {
	f := newFixture(t)
	intent := f.IntentID(f.paid())
	f.sources.Provider = editedIntents{f.Gateway, func(pi *sdk.PaymentIntent) {
		pi.LatestCharge.AmountRefunded = pi.AmountReceived + 1
	}}
	f.requireViolations(findings{verify.RefundsMatchStripe: {intent}})
}

func TestKeys_RequestWithUnderivedKey(t *testing.T) {
	f := newFixture(t)
	f.declined()
	charge := f.latest(payments.ChargeKind)
	var want []string
	for _, key := range []string{
		"", "retry-2", string(charge.Key), f.Installation.ID + "." + unknownKey.Call("create"),
	} {
		f.post("/v1/payment_intents/"+charge.ProviderRef, key, url.Values{"description": {"changed"}})
		want = append(want, "req_")
	}
	f.requireClean() // somebody else may edit a PaymentIntent

	var log struct{ Requests []map[string]any }
	f.Sim(http.MethodGet, "/_sim/requests?limit=1000", nil, &log)
	for _, r := range log.Requests {
		call := once.CallInfo{Name: "update", RequestID: r["request_id"].(string)}
		require.NoError(t, onceadmin.NewCommands(f.Pool).RecordCall(t.Context(), charge.Key, "test", call))
	}
	f.requireViolations(findings{verify.KeysMatchOperations: want})
}
