package actions_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/payments"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

// addedKind is a kind of operation for which the shop has no rules of its own.
const addedKind = "engraving"

func TestList_OffersTheActionsOfEachKindAndState(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	for _, test := range []struct {
		kind  string
		state once.State
		want  string
	}{
		{payments.RefundKind, once.Stuck, "[retry check_status abandon]"},
		{payments.RefundKind, once.Done, "[retry check_status]"},
		{payments.EventKind, once.Stuck, "[retry abandon]"},
		{payments.EventKind, once.Done, "[retry recheck]"},
		{webhooks.NoticeKind, once.Stuck, "[retry mark_as_delivered abandon]"},
		{webhooks.NoticeKind, once.Done, "[retry]"},
		{addedKind, once.Stuck, "[retry resolve abandon]"},
		{addedKind, once.Done, "[retry]"},
	} {
		op := once.Operation{Kind: test.kind, State: test.state, OutcomeUnknown: true}
		list, err := f.actions.List(t.Context(), op, ada)
		require.NoError(t, err)
		var names []actions.Name
		for _, action := range list {
			names = append(names, action.Name)
		}
		assert.Equal(t, test.want, fmt.Sprint(names), "a %s %s", test.state, test.kind)
	}
}

func TestDescribe_StatesTheRisksOfAnAction(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	charge, added := f.Op(f.stuckCharge()), once.Operation{Kind: addedKind, State: once.Stuck}
	email, webhook, event := added, added, added
	email.Kind, webhook.Kind, event.Kind = receipts.Kind, webhooks.DeliveryKind, payments.EventKind

	type op = once.Operation
	unknown := func(o op) op { o.OutcomeUnknown = true; return o }
	expired := func(o op) op { o.NeedsConsent = true; return unknown(o) }
	unsent := func(o op) op { o.Attempts = 0; return o }
	abandoned := func(o op) op { o.CancelRequested = true; return o }
	crashed := func(o op) op { o.State, o.DueAt = once.Running, &charge.CreatedAt; return o }
	deferred := func(o op) op { o.State, o.Reason = once.Waiting, receipts.ReasonRecipientUnavailable; return o }

	for i, test := range []struct {
		action      actions.Name
		op          op
		says, omits string // regular expressions
	}{
		{actions.Retry, charge, `moves at most \$36.00`, "duplicate"},
		{actions.Retry, expired(charge), "duplicate.*ask Stripe support", "same idempotency key"},
		{actions.Retry, expired(added), "duplicate.*use Resolve", "Stripe"},
		{actions.Retry, unknown(added), "same idempotency key", "duplicate"},
		{actions.Retry, email, "this same email", "duplicate"},
		{actions.Retry, crashed(email), "duplicate with the same Message-ID", "webhook"},
		{actions.Retry, webhook, "same idempotency key", "duplicate"},
		{actions.Retry, unknown(webhook), "duplicate with the same webhook-id", "SMTP"},

		{actions.CheckStatus, charge, "can send it", "cancel"},
		{actions.CheckStatus, unsent(charge), "No request to Stripe", "continues"},
		{actions.CheckStatus, unknown(unsent(charge)), "can send it", "No request"},
		{actions.CheckStatus, expired(charge), "if Stripe now shows one", "continues"},
		{actions.CheckStatus, abandoned(charge), "tries again to cancel", "moves"},
		{actions.ReleaseLease, abandoned(crashed(charge)), "tries again to cancel", "moves"},

		{actions.Abandon, charge, "can try another card", "money moves"},
		{actions.Abandon, crashed(charge), "Interrupts the running attempt", "money moves"},
		{actions.Abandon, expired(charge), "money moves for a canceled operation", "Resolve"},
		{actions.Abandon, expired(added), "stays canceled", "money"},
		{actions.Abandon, email, "Permanently ends", "delivered"},
		{actions.Abandon, unknown(email), "may have been delivered", "worker"},
		{actions.Abandon, unknown(event), "Permanently ends", "delivered"},
		{actions.Abandon, f.Op(f.plan(receipts.Kind, nil)), "needs no attention", "Permanently ends"},

		{actions.MarkDelivered, deferred(unknown(email)), "still being retried", "Records"},
		{actions.ResendReceipt, deferred(f.Op(f.stuckReceipt())), "corrected address", "still being sent"},
	} {
		a, err := f.actions.Describe(t.Context(), test.op, test.action, ada)
		require.NoError(t, err)
		shown := a.Unavailable + a.Description + a.Warning
		assert.Regexp(t, test.says, shown, "row %d", i)
		assert.NotRegexp(t, test.omits, shown, "row %d", i)
	}
}
