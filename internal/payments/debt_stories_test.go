package payments_test

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/alerts"
)

// playStory pays for an order of $36 with a card, and takes the steps of a story. Amounts are in dollars. The shop
// hears of each step before the next.
//
//	refund:N, stripe:N   refund in the shop, or in Stripe's dashboard
//	unheard:N            refund in Stripe's dashboard; the shop hears of it only after the next step
//	fail[:REASON]        the latest refund that Stripe still has fails, by default because the card is closed
//	cancel               that refund is canceled in Stripe
//	repay:N, undo        mark the payment as settled, or undo that
//	STATUS[:N]           the payment's dispute gets this status, and is for N or else the whole payment
func playStory(f *pt.Fixture, card, story string) (order orders.Order, intent string) {
	order, charge := f.Place(card)
	intent = f.Succeed(charge).ProviderRef
	var live []string
	var settlement payments.Settlement
	for i, step := range strings.Fields(story) {
		action, arg, _ := strings.Cut(step, ":")
		dollars, _ := strconv.ParseInt(arg, 10, 64)
		switch action {
		case "refund":
			op := f.Run(f.RequestRefund(order, fmt.Sprintf("rfd_%d_%d", order.ID, i), 100*dollars))
			require.NotEqual(f.T, once.Stuck, op.State, op.Error)
			if op.Outcome != once.Failed {
				live = append(live, op.ProviderRef)
			}
		case "stripe", "unheard":
			f.Advance(2 * time.Second) // Stripe's times are whole seconds, and must show that this step came later
			if live = append(live, f.RefundInStripe(intent, 100*dollars)); action == "stripe" {
				f.Notify("refund.created", intent)
			}
		case "fail", "cancel":
			f.SetRefundStatus(live[len(live)-1], action+"ed", cmp.Or(arg, "expired_or_canceled_card"))
			live = live[:len(live)-1]
			f.Notify("refund.updated", intent)
		case "repay":
			settlement = settle(f, intent, 100*dollars)
		case "undo":
			require.NoError(f.T, undo(f, settlement))
		default:
			f.SetDispute(intent, action, 100*dollars)
			f.Notify("charge.dispute.updated", intent)
		}
	}
	return order, intent
}

// Each amount is what the merchant meant to give back, less what the customer has received. None is derived from the
// shop's rule. Where the rule is known to list less, the story says so.
func TestDebt_Stories(t *testing.T) {
	t.Parallel()
	const ships, disputed, owedInFull, refunded = "", "chargeback|dispute|inquiry", "is owed", "fully refunded"
	f := pt.New(t)
	for _, s := range []struct {
		name, story string
		owed        int64  // dollars
		shipment    string // a pattern for the refusal
		warns       bool   // that a settled payment has changed
	}{
		{"meant 36, got nothing", "refund:36 fail", 36, owedInFull, false},
		{"meant 36, got 18", "refund:18 refund:18 fail", 18, owedInFull, false},
		{"meant 10, got nothing", "refund:10 fail", 10, ships, false},
		{"meant 10, got it the second time", "refund:10 fail stripe:10", 0, ships, false},
		{"meant 10, tried twice", "refund:10 fail refund:10 fail", 10, ships, false},
		{"took the goods instead", "refund:36 fail repay:0", 0, ships, false},

		{"the bank has given back 36", "needs_response refund:36", 0, disputed, false},
		{"the bank has given back 36 since", "refund:36 fail under_review", 0, disputed, false},
		{"the bank has given back 10 of 36", "refund:36 fail needs_response:10", 26, disputed, false},
		{"the bank has given back the 10", "needs_response:10 refund:10", 0, disputed, false},
		{"the customer keeps the chargeback", "needs_response refund:36 lost", 0, disputed, false},
		{"the bank has taken it away again", "needs_response refund:36 won", 36, owedInFull, false},
		{"refunded after winning", "needs_response refund:36 won refund:36", 0, refunded, false},
		{"repaid 26, then won the 10", "refund:36 fail needs_response:10 repay:26 won", 10, owedInFull, false},
		{"an inquiry gives nothing", "refund:10 fail warning_needs_response", 10, disputed, false},
		{"an inquiry has closed", "refund:10 fail warning_needs_response warning_closed", 10, ships, false},
		{"an inquiry has escalated", "refund:10 fail warning_needs_response needs_response", 0, disputed, false},

		{"refunded the wrong order", "refund:36 cancel", 0, ships, false},
		{"meant 10, mistyped the reissue", "refund:10 fail refund:30 cancel", 10, ships, false},
		{"meant 3, not 30", "refund:30 cancel refund:3 fail", 3, ships, false},

		{"meant 36, but the limit lists 18", "refund:18 fail refund:18 fail", 18, ships, false},
		{"meant 36, and repaid it", "refund:18 fail refund:18 fail repay:36", 0, refunded, false},
		{"repaid 10, then meant 7 more", "refund:5 fail refund:5 fail repay:10 unheard:7 fail", 7, ships, false},
		{"meant 10, mistyped the repayment", "refund:10 fail repay:30 undo", 10, ships, false},

		{"meant 10, got 20", "refund:10 fail repay:10 refund:10", 0, ships, true},
		{"repaid, then charged back", "refund:10 fail warning_needs_response repay:10 under_review", 0, disputed, true},
	} {
		order, intent := playStory(f, pt.Visa, s.story)
		require.Equal(t, 100*s.owed, owedOn(f, intent), s.name)
		if err := tryShip(f, order); s.shipment == ships {
			require.NoError(t, err, s.name)
		} else {
			require.Regexp(t, s.shipment, err, s.name)
		}
		_, warned, err := alerts.Dismiss(t.Context(), f.Pool, "settled_payment_changed")
		require.NoError(t, err)
		require.Equal(t, s.warns, warned, s.name)
	}
}

func TestDebt_HasTheCauseOfItsFailure(t *testing.T) {
	t.Parallel()
	const pending, closed = "pm_card_pendingRefund", "pm_card_refundFail"
	f := pt.New(t)
	for _, s := range []struct{ card, story, cause, advice string }{
		{pt.Visa, "refund:10 fail:lost_or_stolen_card", "lost or stolen", "another way"},
		{pt.Visa, "stripe:10 fail:a_new_reason", "a_new_reason", "Check the payment's refunds"},
		{pt.Visa, "unheard:10 fail:merchant_request", "merchant's request", "settled with 0"},
		{pending, "refund:10 fail:insufficient_funds", "balance", "Add funds"},
		{pending, "stripe:10 fail:charge_for_pending_refund_disputed", "disputed", "repay nothing"},
		{"pm_card_chargeNotRefundable", "refund:10", "does not allow", "refuses further refunds"},
		{pt.Visa, "needs_response refund:10 won", "was disputed", "If you have won it, refund again"},
		{closed, "refund:10 fail refund:10 refund:10", "was closed", "refuses further refunds"},
		{pt.Visa, "refund:10 fail:insufficient_funds refund:10 fail", "was closed", "another way"},
		{pt.Visa, "refund:10 fail:insufficient_funds refund:10 cancel", "balance", "Add funds"},
	} {
		_, intent := playStory(f, s.card, s.story)
		debt := f.Debts()[0]
		require.EqualValues(t, 1000, debt.Amount.Amount, s.story)
		require.Contains(t, debt.Cause, s.cause, s.story)
		require.Contains(t, debt.Advice(), s.advice, s.story)
		settle(f, intent, 1000)
	}
}

func TestDebt_ExcludesACanceledRefundHoweverItIsRecorded(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	comparer := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log)
	for _, story := range []string{"refund:36 cancel", "stripe:36 cancel", "unheard:36 cancel"} {
		_, intent := playStory(f, "pm_card_pendingRefund", story)
		require.Empty(t, f.Debts(), story)

		f.Exec(`UPDATE refunds SET failure_code = NULL WHERE id = (SELECT max(id) FROM refunds)`) // as in 0.5.0
		require.Len(t, f.Debts(), 1)
		listed, _, err := f.Gateway.RefundsOf(t.Context(), intent)
		require.NoError(t, err)
		for _, want := range []payments.Finding{payments.FindingStale, payments.FindingNone} {
			finding, _, err := comparer.CompareRefund(t.Context(), listed[0])
			require.NoError(t, err)
			require.Equal(t, want, finding)
			require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
		}
		require.Empty(t, f.Debts(), story)
	}
	f.RequireInvariants()
}

func TestSettle_AcceptsNoMoreThanThePaymentHolds(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, intent := playStory(f, pt.Visa, "refund:4 refund:2 fail repay:2 refund:15 fail needs_response:10")
	require.EqualValues(t, 500, owedOn(f, intent))
	requireNotSettled(f, intent, 2001, "invalid")
	require.EqualValues(t, 2000, settle(f, intent, 2000).Amount.Amount)
	require.Empty(t, f.Debts())
}

func TestDebt_IsPaidByAChargebackThatIsRecordedBeforeTheFailure(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Paid()
	intent := f.IntentID(order)
	f.SetRefundStatus(f.Succeed(f.RequestRefund(order, "rfd_1", 1000)).ProviderRef, "failed", "declined")
	f.SetDispute(intent, "lost", 1000)
	f.Notify("charge.dispute.closed", intent)
	f.Notify("refund.updated", intent)
	require.Empty(t, f.Debts())
}

func TestDebt_EndsWithoutTheEventOfTheDisputeThatCausedIt(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	playStory(f, disputedCard, "refund:36")
	f.RunSyncs()
	require.Empty(t, f.Debts())
}
