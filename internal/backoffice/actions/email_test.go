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
	"shop/internal/platform/apperr"
	"shop/internal/platform/mail"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
)

// Report: https://github.com/saleor/saleor-dashboard/issues/4015
func TestResendReceipt_CorrectsTheAddress(t *testing.T) {
	t.Parallel()
	const typo, corrected, from = "Grace@exmaple.com", "grace@example.com", "orders@once.example"
	for _, erased := range []string{typo, corrected} {
		t.Run("then erasing "+erased, func(t *testing.T) {
			t.Parallel()
			f, ctx := newFixture(t), t.Context()
			inbox, addr := simtest.Inbox(t)
			transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + addr, From: from})
			require.NoError(t, err)
			sender := receipts.NewSender(transport, from, f.Installation)
			receipts.NewService(f.Pool, f.Orders, sender, receipts.Config{}).Register(f.Ops)

			order := f.Paid()
			f.Exec(`UPDATE orders SET email = $1`, typo)
			send := func(requestFor func([]byte) (once.Request, error)) once.Operation {
				r, err := requestFor(fmt.Appendf(nil, `{"order_id":%d,"public_id":%q}`, order.ID, order.PublicID))
				require.NoError(t, err)
				var planned []once.Enqueued
				f.InTx(func(tx pgx.Tx) (err error) {
					planned, err = f.Ops.EnqueueManyTx(ctx, tx, r)
					return err
				})
				op, err := f.Ops.Run(ctx, planned[0].Key, nil)
				require.NoError(t, err)
				return op
			}
			simtest.MailFault(t, inbox, "reject_rcpt", 1)
			bounced := send(receipts.PaymentRequestFor)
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
			send(receipts.ShipmentRequestFor)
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
	order, r := f.Paid(), request(actions.EraseCustomer, "")
	r.Actor = root
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)
	f.InTx(func(tx pgx.Tx) error {
		_, err := f.actions.RequestErasure(t.Context(), tx, order.ID, r)
		return err
	})
	requireKind(t, apperr.Conflict, f.correctEmail(order.ID, "victim@example.com"))
	require.NoError(t, f.step(f.actions.Reject, r.ID, bob))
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
