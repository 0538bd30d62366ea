package admin_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/receipts"
)

// erasable returns the URL that erases the customer of a new order.
func (f *fixture) erasable() string {
	order := f.Paid()
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)
	return "/admin/orders/" + order.SubjectID() + "/actions/erase_customer"
}

func (f *fixture) erased() bool { return f.Count(`SELECT count(*) FROM orders WHERE email = ''`) > 0 }

func TestErase_RequiresReauthentication(t *testing.T) {
	t.Parallel()
	f := newFixtureWithoutApproval(t)
	root, path, form := f.newUser("root", auth.Admin), f.erasable(), newForm()
	root.post(path, form).want(200, "Confirm your password")
	root.post(path, with(form, "password", "wrong")).want(422)
	require.False(t, f.erased())

	root.post(path, with(form, "password", password)).want(303)
	require.True(t, f.erased())
}

func TestErase_RequiresASecondOperator(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root, ada, path := f.newUser("root", auth.Admin), f.newUser("ada", auth.Operator), f.erasable()
	request := root.post(path, newForm("password", password)).redirect()
	ada.get("/admin/approvals").want(200, "Erase customer")
	ada.get(request).want(200, "from 1 order", "cannot be undone")

	approve := newForm("decision", "approve", "password", password)
	root.post(request, approve).want(403)
	ada.post(request, newForm("decision", "approve")).want(200, "Confirm your password")
	f.Exec(`UPDATE users SET role = 'operator' WHERE id = $1`, root.user.ID)
	ada.post(request, approve).want(403)
	require.False(t, f.erased())

	f.Exec(`UPDATE users SET role = 'admin' WHERE id = $1`, root.user.ID)
	ada.get(ada.post(request, approve).redirect()).want(200, "Customer erased", "root", "ada")
	ada.get(request).want(200, "Approved by ada")
	require.True(t, f.erased())
}

func TestErase_WaitsForDebtsAndRedactsTheirNotes(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	root, bob := f.newUser("root", auth.Admin), f.newUser("bob", auth.Operator)
	settle := func(list string) {
		bob.post(root.post(root.openForm(list, settleLink, "amount", "0")).redirect(), approve).want(303)
	}

	// One of the customer's payments is settled while it has no order.
	restore := f.Backup()
	lost := f.Paid()
	intent := f.IntentID(lost)
	restore()
	require.NoError(t, f.Service.SyncIntent(t.Context(), intent))
	settle("/admin/payments/orphans")
	require.Equal(t, 1, root.get("/admin/payments/settlements").want(200, "No order").count(undoLink))
	_, resent := f.PlaceWith(lost.PublicID,
		payments.Method{PaymentMethod: paymentstest.Visa, ShopURL: "http://shop.example"})
	f.Run(resent)

	f.owed(1500)
	path, form := f.erasable(), newForm("password", password)
	root.post(path, form).want(409, "is owed a refund of $15.00")
	settle("/admin/payments/owed")
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)
	bob.post(root.post(path, form).redirect(), with(approve, "password", password)).want(303)

	require.Equal(t, 2, f.Count(`SELECT count(*) FROM approval_requests WHERE reason = 'wired to [erased]'`))
	for _, page := range []string{"/admin/audit", "/admin/payments/settlements"} {
		require.NotContains(t, root.get(page).want(200, "wired to [erased]").raw, "to Ada", page)
	}
}

func TestResendReceipt_FormKeepsNoCopyOfTheAddress(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	order := f.Paid()
	r, err := receipts.PaymentRequestFor(fmt.Appendf(nil, `{"order_id":%d,"public_id":%q}`, order.ID, order.PublicID))
	require.NoError(t, err)
	f.InTx(func(tx pgx.Tx) error {
		_, err := f.Ops.EnqueueManyTx(t.Context(), tx, r)
		return err
	})
	f.Exec(`UPDATE operations SET state = 'stuck', due_at = NULL, error = 'test' WHERE kind = $1`, receipts.Kind)
	key, err := r.Key()
	require.NoError(t, err)

	ada, path := f.newUser("ada", auth.Operator), "/admin/operations/"+string(key)+"/actions/resend_receipt"
	invalid := ada.post(path, newForm("recipient", "grace")).want(422, "Enter an email address")
	require.Equal(t, "grace", invalid.value("#recipient"))
	ada.post(path, newForm("recipient", "grace@example.com")).want(303)
	require.Equal(t, "grace@example.com", f.Order(order).Email)
	require.Zero(t, f.Count(`SELECT count(*) FROM operations o WHERE o::text ~ 'grace@'`))
}
