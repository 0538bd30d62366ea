package admin_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments/paymentstest"
	"shop/internal/platform/alerts"
)

func TestAlert_IsDismissedUntilItRecurs(t *testing.T) {
	t.Parallel()
	const path, button = "/admin/alerts/sync_dropped", "form[action='/admin/alerts/sync_dropped'] button"
	f := newFixture(t)
	ada, viewer := f.newUser("ada", auth.Operator), f.newUser("vic", auth.Viewer)
	alert := alerts.Alert{Code: "sync_dropped", Message: "Syncing pi_1 failed."}
	require.NoError(t, alerts.Raise(t.Context(), f.Pool, alert))

	require.Zero(t, viewer.get("/admin").want(200, alert.Message).count(button))
	viewer.post(path, nil).want(403)
	for range 2 {
		ada.post(path, nil).want(303)
	}
	ada.get("/admin").want(200, "Nothing needs attention")
	require.Equal(t, 1, f.audited("alert.dismiss"))
	ada.get("/admin/audit?action=alert.dismiss").want(200, "sync_dropped")

	require.NoError(t, alerts.Raise(t.Context(), f.Pool, alert))
	require.Equal(t, 1, ada.get("/admin").count(button))
}

func TestRepeatedRefund_IsReportedForEachOrderAndOnTheRetryForm(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ada := f.newUser("ada", auth.Operator)
	first, second := f.Paid(), f.Paid()
	for _, order := range []orders.Order{first, second} {
		f.RefundInStripe(f.IntentID(order), 300) // the requester knew of this one
		f.Notify("refund.created", f.IntentID(order))
		key := f.RequestRefund(order, "rfd_"+order.SubjectID(), 1000)
		f.Fault("permission_denied", paymentstest.CreateRefund, 1)
		f.Run(key)
		retry := "/admin/operations/" + string(key) + "/actions/retry"
		require.NotContains(t, ada.get(retry).want(200).Text(), "refunded in Stripe")

		f.RefundInStripe(f.IntentID(order), 900)
		f.Notify("refund.created", f.IntentID(order))
		ada.get(retry).want(200, "learned of $9.00 refunded in Stripe")
	}

	warning := func(o orders.Order) string { return "Order " + o.SubjectID() + " was refunded $9.00 in Stripe" }
	page := ada.get("/admin").want(200, warning(first), warning(second))
	task := page.Find(".tasks li:has(a[href='/admin/orders/" + first.SubjectID() + "'])")
	ada.post(task.Find("form").AttrOr("action", ""), nil).want(303)
	require.NotContains(t, ada.get("/admin").want(200, warning(second)).Text(), warning(first))
}
