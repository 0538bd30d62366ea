package verify_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/smtp"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/fault"
	"shop/internal/receipts"
)

func TestI5_AReceiptThatTheLedgerDoesNotHave(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.paid()
	order := w.paid()
	w.exec(`DELETE FROM receipts WHERE order_id = $1`, order.ID)
	w.requireBroken(w.sources(), "I5", name(order))
}

func TestI5_ASecondReceiptInTheLedger(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	w.exec(`ALTER TABLE receipts DROP CONSTRAINT receipts_once, DROP CONSTRAINT receipts_op_key_key`)
	w.exec(`INSERT INTO receipts (order_id, kind, op_key, message_id, recipient, content_hash, provider_response)
		SELECT order_id, kind, op_key, 'other@once.example', recipient, content_hash, provider_response FROM receipts`)
	w.requireBroken(w.sources(), "I5", name(order), name(order))
}

func TestI5_ASecondReceiptInTheInbox(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.paid()
	order := w.paid()
	subject := w.subject(*w.operation(order, receipts.Kind).ProviderRef) // that is what tells whose a letter is
	w.mail(order, "made-up@once.example", subject)
	broken := w.requireBroken(w.sources(), "I5", name(order))
	require.Contains(t, broken.Violations[0].Detail, "made-up@once.example")
}

// mail sends a letter behind everybody's back.
func (w *world) mail(to orders.Order, messageID, subject string) {
	w.t.Helper()
	_, err := w.mailer.Send(context.Background(), receipts.Mail{MessageID: messageID, To: to.Email, ToName: to.Name, Subject: subject, Text: "again"})
	require.NoError(w.t, err)
}

// source gives out the faults of one test.
type source func(point string) (fault.Fault, bool)

func (s source) Take(_ context.Context, point string) (fault.Fault, bool) { return s(point) }

// A letter goes out again where nobody wrote down that it had left, which is worth a
// note. That it was claimed twice is no reason: whoever claims a letter that the mail
// server has taken enters it, and sends nothing.
func TestI5_ASecondCopyWantsATryWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	fault.Enable(nil)
	for _, tc := range []struct {
		name, point string
		fails       bool // the step; otherwise the lease passes there
		copies      int
	}{
		{"the answer of the mail server is lost", "receipt-email.smtp.after", true, 2},
		{"the holder is overtaken before it writes the answer down", "receipt-email.smtp.after", false, 2},
		{"the holder writes the answer down and cannot enter the letter", "receipt-email.complete.before", true, 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			order := w.place("pm_card_visa")
			w.pass()
			require.NoError(t, w.pay.Charge(t.Context(), w.operation(order, payments.ChargeKind).Key, operations.ClaimOptions{Source: operations.SourceQueue}))
			w.pass()
			key := w.operation(order, receipts.Kind).Key
			send := func(ctx context.Context) error {
				return w.send.Send(ctx, key, operations.ClaimOptions{Source: operations.SourceQueue, Early: true})
			}
			expire := func() {
				_, err := w.pool.Exec(t.Context(), `UPDATE operations SET lease_until = clock_timestamp() WHERE op_key = $1 AND state = 'running'`, key)
				require.NoError(t, err)
			}
			err := send(fault.With(t.Context(), source(func(point string) (fault.Fault, bool) {
				if point == tc.point && !tc.fails {
					expire()
				}
				return fault.Fault{Point: point, Mode: fault.Error}, point == tc.point && tc.fails
			})))
			require.Equal(t, tc.copies == 1, errors.Is(err, fault.ErrInjected), "%v", err)
			expire()
			require.NoError(t, send(t.Context()))
			w.drain()
			receipt := w.operation(order, receipts.Kind)
			require.True(t, receipt.Succeeded())
			require.EqualValues(t, 2, receipt.Claims)

			report, notes := w.run(w.sources()), []string{}
			require.NoError(t, report.Err())
			strict := w.sources()
			strict.Strict = true
			if tc.copies > 1 {
				notes = append(notes, name(order)+": its letter reached the inbox 2 times under one Message-ID, "+*receipt.ProviderRef)
				w.requireBroken(strict, "I5", name(order))
			}
			require.Equal(t, notes, result(t, report, "I5").Notes)

			w.mail(order, *receipt.ProviderRef, "again")
			broken := w.requireBroken(w.sources(), "I5", name(order))
			require.Contains(t, broken.Violations[0].Detail, fmt.Sprintf("reached the inbox %d times as %s, and by its timeline %d may have left", tc.copies+1, *receipt.ProviderRef, tc.copies))
		})
	}
}

// A refund has a receipt of its own, and one that nobody here sent is noticed.
func TestI5_AStrayRefundReceiptInTheInbox(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order, _ := w.refunded()
	own := *w.operation(order, receipts.RefundKind).ProviderRef
	require.NoError(t, w.run(w.sources()).Err())
	w.mail(order, "made-up@once.example", w.subject(own))
	broken := w.requireBroken(w.sources(), "I5", name(order))
	require.Contains(t, broken.Violations[0].Detail, "made-up@once.example")
}

// A letter that is sent again on request is no second receipt.
func TestI5_ALetterThatIsSentAgainIsCountedApart(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	order := w.paid()
	receipt := w.operation(order, receipts.Kind).Key
	for _, id := range []string{"rsd_1", "rsd_2", "rsd_2"} {
		require.NoError(t, pgx.BeginFunc(context.Background(), w.pool, func(tx pgx.Tx) error {
			_, _, err := receipts.EnterResend(context.Background(), tx, w.ops, receipts.ResendRequest{ID: id, Receipt: receipt, Actor: "grace", Reason: "lost"})
			return err
		}))
	}
	w.drain()
	require.NoError(t, w.run(w.sources()).Err())
	w.exec(`DELETE FROM receipts WHERE kind = 'resend' AND about LIKE 'rsd_1/%'`)
	w.requireBroken(w.sources(), "I5", name(order))
}

func TestI5_AFullInboxIsReadToItsEnd(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.paid()
	client, err := smtp.Dial(w.smtp)
	require.NoError(t, err)
	for i := range 1005 { // more than a page of the inbox
		require.NoError(t, client.Mail("news@once.example"))
		require.NoError(t, client.Rcpt("ada@example.com"))
		body, err := client.Data()
		require.NoError(t, err)
		_, err = fmt.Fprintf(body, "Message-ID: <news-%d@once.example>\r\nSubject: News\r\n\r\nNews\r\n", i)
		require.NoError(t, err)
		require.NoError(t, body.Close())
	}
	require.NoError(t, client.Quit())
	report := w.run(w.sources())
	require.NoError(t, report.Err())
	require.EqualValues(t, 1+1006, result(t, report, "I5").Checked, "the receipt came first, so it is on the last page")
}

// A receipt of the ledger that never reached the inbox is a violation; one from
// before the inbox was emptied is not.
func TestAReceiptThatNeverArrivedIsFound(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	lost := w.place("pm_card_visa")
	w.drain()
	req, err := http.NewRequest(http.MethodDelete, w.inbox+"/api/messages", nil)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	w.place("pm_card_visa")
	w.drain()
	require.NoError(t, w.run(w.sources()).Err(), "what was sent before the inbox was emptied is nobody's loss")
	_, err = w.pool.Exec(context.Background(), `UPDATE receipts SET sent_at = clock_timestamp() WHERE order_id = $1`, lost.ID)
	require.NoError(t, err)
	broken := w.requireBroken(w.sources(), "I5", name(lost))
	require.Contains(t, broken.Violations[0].Detail, "not in the inbox")
}
