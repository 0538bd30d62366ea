package actions_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/platform/mail"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
	"shop/internal/webhooks"
)

const from = "orders@once.example"

// startMail makes f.Ops send emails over SMTP, and returns the URL of their inbox.
func (f *fixture) startMail() string {
	inbox, addr := simtest.Inbox(f.T)
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + addr, From: from})
	require.NoError(f.T, err)
	sender := receipts.NewSender(transport, from, f.Installation)
	receipts.NewService(f.Pool, f.Orders, sender, receipts.Config{}).Register(f.Ops)
	return inbox
}

// send plans an email about order and makes one attempt.
func (f *fixture) send(order orders.Order, requestFor func([]byte) (once.Request, error)) once.Operation {
	r, err := requestFor(fmt.Appendf(nil, `{"order_id":%d,"public_id":%q}`, order.ID, order.PublicID))
	require.NoError(f.T, err)
	var planned []once.Enqueued
	f.InTx(func(tx pgx.Tx) (err error) {
		planned, err = f.Ops.EnqueueManyTx(f.T.Context(), tx, r)
		return err
	})
	return f.runNow(planned[0].Key)
}

func (f *fixture) runNow(key once.Key) once.Operation {
	op, err := f.Ops.Run(f.T.Context(), key, &once.RunOptions{Early: true})
	require.NoError(f.T, err)
	return op
}

func TestMarkDelivered_RecordsASuccessWithoutSending(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	inbox, order := f.startMail(), f.Paid()
	simtest.MailFault(t, inbox, "accept_then_drop", 2)
	key := f.send(order, receipts.PaymentRequestFor).Key
	mark := request(actions.MarkDelivered, key)
	requireKind(t, apperr.Conflict, f.try(mark)) // it is still being retried
	require.Equal(t, once.Stuck, f.runNow(key).State)

	unconfirmed := mark
	unconfirmed.Confirmed = false
	requireKind(t, apperr.Invalid, f.try(unconfirmed))
	require.Len(t, race(t, 3, func(int) error { return f.try(mark) }), 1)
	require.Equal(t, 1, f.audited(`action = 'mark_as_delivered' AND after ->> 'outcome' = 'succeeded'`))

	emails := simtest.Emails(t, inbox, order.Email)
	require.Len(t, emails, 2)
	require.Equal(t, emails[0].MessageID, f.Op(key).ProviderRef)
	_, hash, err := receipts.NewService(f.Pool, f.Orders, nil, receipts.Config{}).Preview(t.Context(), key)
	require.NoError(t, err)
	require.Equal(t, 1, f.Count(
		`SELECT count(*) FROM receipts WHERE (message_id, recipient, content_hash) = ($1, $2, $3)`,
		emails[0].MessageID, order.Email, hash))
	f.RequireInvariants()
}

func TestMarkDelivered_AppliesOnlyToUnconfirmedEmails(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	notice, delivery := f.plan(webhooks.NoticeKind, struct{}{}), f.plan(webhooks.DeliveryKind, struct{}{})
	f.Exec(`UPDATE operations SET deadline_at = now()`)
	requireKind(t, apperr.Conflict, f.try(request(actions.MarkDelivered, notice)))

	f.Exec(`UPDATE operations SET outcome_unknown = true`)
	requireKind(t, apperr.Conflict, f.try(request(actions.MarkDelivered, delivery)))
	f.perform(request(actions.MarkDelivered, notice))
	require.True(t, f.Op(notice).Succeeded())
}

func TestErase_DoesNotWaitForAFullMailbox(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	inbox, order := f.startMail(), f.Paid()
	simtest.MailFault(t, inbox, "mailbox_tempfail", 1)
	receipt := f.send(order, receipts.PaymentRequestFor)
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)

	retried := make(chan error, 1)
	f.InTx(func(tx pgx.Tx) error {
		_, err := actions.Erase(t.Context(), tx,
			actions.Erasure{Email: order.Email, Actor: root, Reason: "asked", Confirmed: true})
		require.NoError(t, err)
		go func() {
			_, err := f.Ops.Run(t.Context(), receipt.Key, &once.RunOptions{Early: true})
			retried <- err
		}()
		f.awaitLockWaiter() // the retry must wait for the erasure
		return nil
	})
	require.NoError(t, <-retried)
	require.Equal(t, once.Canceled, f.Op(receipt.Key).Outcome)
	require.NotContains(t, dbtest.Dump(t, f.Pool), order.Email)
}

// Report: https://github.com/saleor/saleor-dashboard/issues/4015
func TestResendReceipt_CorrectsTheAddress(t *testing.T) {
	t.Parallel()
	const typo, corrected = "Grace@exmaple.com", "grace@example.com"
	for _, erased := range []string{typo, corrected} {
		t.Run("then erasing "+erased, func(t *testing.T) {
			t.Parallel()
			f, ctx := newFixture(t), t.Context()
			inbox, order := f.startMail(), f.Paid()
			f.Exec(`UPDATE orders SET email = $1`, typo)
			simtest.MailFault(t, inbox, "reject_rcpt", 1)
			bounced := f.send(order, receipts.PaymentRequestFor)
			require.Equal(t, once.Failed, bounced.Outcome)

			resend := request(actions.ResendReceipt, bounced.Key)
			resend.Reason, resend.Recipient = typo+" should be "+corrected, "grace"
			requireKind(t, apperr.Invalid, f.try(resend))
			resend.Recipient = corrected
			f.perform(resend)
			require.Equal(t, 1, f.audited(
				`action = 'change_email' AND before ->> 'email' = $1 AND after ->> 'email' = $2`, typo, corrected))

			copies, err := opstore.NewQueries(f.Pool).List(ctx, opstore.Filter{Open: true})
			require.NoError(t, err)
			require.Len(t, copies, 1)
			f.Succeed(copies[0].Key)
			f.send(order, receipts.ShipmentRequestFor)
			require.Len(t, simtest.Emails(t, inbox, corrected), 2)

			action, err := actions.DescribeErasure(ctx, f.Pool, erased)
			require.NoError(t, err)
			require.Contains(t, action.Warning, order.SubjectID())
			f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)
			f.InTx(func(tx pgx.Tx) error {
				_, err := actions.Erase(ctx, tx,
					actions.Erasure{Email: erased, Actor: root, Reason: "asked", Confirmed: true})
				return err
			})
			require.NotRegexp(t, `(?i)grace@`, dbtest.Dump(t, f.Pool))
		})
	}
}

func (f *fixture) correctEmail(orderID int64, email string) error {
	return pgx.BeginFunc(f.T.Context(), f.Pool, func(tx pgx.Tx) error {
		_, err := actions.CorrectEmail(f.T.Context(), tx, orderID, email, ada, "typo")
		return err
	})
}

func TestCorrectEmail_CannotRedirectAnErasureAwaitingApproval(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	order := f.Paid()
	id, err := f.requestErasure(order)
	require.NoError(t, err)
	requireKind(t, apperr.Conflict, f.correctEmail(order.ID, "victim@example.com"))
	require.NoError(t, f.step(f.actions.Reject, id, bob))
	require.NoError(t, f.correctEmail(order.ID, "victim@example.com"))
}

func TestErase_SparesWhoeverTypedTheCustomersAddressByMistake(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	const address = "grace@example.com"
	own, moved, mistyped := f.Paid(), f.Paid(), f.Paid()
	f.Exec(`UPDATE orders SET email = $1, name = CASE WHEN id = $2 THEN 'Gracie' ELSE 'Grace' END`,
		address, mistyped.ID)
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)
	require.NoError(t, f.correctEmail(moved.ID, "hopper@example.com"))
	require.NoError(t, f.correctEmail(mistyped.ID, "gracie@example.com"))

	f.InTx(func(tx pgx.Tx) error {
		_, err := actions.Erase(t.Context(), tx,
			actions.Erasure{Email: address, Actor: root, Reason: "asked", Confirmed: true})
		return err
	})
	require.True(t, f.Order(own).Erased())
	require.True(t, f.Order(moved).Erased())
	require.Equal(t, "gracie@example.com", f.Order(mistyped).Email)
	require.NotContains(t, dbtest.Dump(t, f.Pool), address)
}
