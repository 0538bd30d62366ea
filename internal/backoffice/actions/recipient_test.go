package actions_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/receipts"
)

func (f *fixture) recipientOf(key once.Key) string {
	recipient, err := receipts.NewReader(f.Pool).Recipient(f.T.Context(), key)
	require.NoError(f.T, err)
	return recipient
}

func TestMarkDelivered_RecordsTheAddressOfTheLastAttempt(t *testing.T) {
	t.Parallel()
	const first, second, third = "First@example.com", "second@example.com", "third@example.com"
	f := newFixture(t)
	inbox := f.startMail()
	for name, test := range map[string]struct{ sql, want string }{
		"a complete checkpoint": {`SELECT $1::text`, second},
		"a checkpoint with only the first attempt's time": {
			`UPDATE operations SET checkpoint = checkpoint #- '{handler:email,last_sent_at}' WHERE op_key = $1`,
			first,
		},
		"a crash before any checkpoint": {`UPDATE operations SET checkpoint = NULL WHERE op_key = $1`, first},
	} {
		order := f.Paid()
		require.NoError(t, f.correctEmail(order.ID, first))
		simtest.MailFault(t, inbox, "accept_then_drop", 2)
		key := f.send(order, receipts.PaymentRequestFor).Key
		require.NoError(t, f.correctEmail(order.ID, second))
		require.Equal(t, once.Stuck, f.runNow(key).State)
		f.Exec(test.sql, key)

		resend := request(actions.ResendReceipt, key)
		resend.Recipient = third
		f.perform(resend)
		f.perform(request(actions.MarkDelivered, key))
		require.Equal(t, test.want, f.recipientOf(key), name)
	}
}

func TestReceipt_RecordedLateNamesTheAddressThatAcceptedIt(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	inbox, order := f.startMail(), f.Paid()
	f.Exec(`ALTER TABLE receipts ADD CONSTRAINT broken CHECK (false)`)
	key := f.send(order, receipts.PaymentRequestFor).Key
	f.Exec(`ALTER TABLE receipts DROP CONSTRAINT broken`)

	require.NoError(t, f.correctEmail(order.ID, "corrected@example.com"))
	require.True(t, f.runNow(key).Succeeded())
	require.Len(t, simtest.Emails(t, inbox, order.Email), 1)
	require.Equal(t, order.Email, f.recipientOf(key))
}

// https://github.com/woocommerce/woocommerce/issues/45771
func TestErase_RemovesAMistypedAddressFromReceipts(t *testing.T) {
	t.Parallel()
	const typed, address = "grace@bücher.example", "grace@xn--bcher-kva.example"
	f := newFixture(t)
	inbox, own, mistyped := f.startMail(), f.Paid(), f.Paid()
	f.Exec(`UPDATE orders SET email = $1, name = id::text`, address)
	mention := request(actions.Retry, chargeOf(own))
	mention.Reason = "asked by " + typed
	f.perform(mention)
	sent := f.send(mistyped, receipts.ShipmentRequestFor).Key
	simtest.MailFault(t, inbox, "accept_then_drop", 2)
	stuck := f.runNow(f.send(mistyped, receipts.PaymentRequestFor).Key).Key
	require.NoError(t, f.correctEmail(mistyped.ID, "gracie@example.com"))
	f.Exec(`UPDATE outbox_messages SET dispatched_at = now()`)

	f.InTx(func(tx pgx.Tx) error {
		_, err := actions.Erase(t.Context(), tx,
			actions.Erasure{Email: typed, Actor: root, Reason: "asked", Confirmed: true})
		return err
	})
	f.perform(request(actions.MarkDelivered, stuck))
	require.Empty(t, f.recipientOf(sent))
	require.Empty(t, f.recipientOf(stuck))
	dump := dbtest.Dump(t, f.Pool)
	require.NotContains(t, dump, address)
	require.NotContains(t, dump, typed)
	require.Contains(t, dump, "gracie@example.com")
}
