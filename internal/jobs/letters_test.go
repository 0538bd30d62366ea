package jobs_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/receipts"
)

// letter is a mail as the inbox shows it.
type letter struct {
	ID        int64  `json:"id"`
	Subject   string `json:"subject"`
	MessageID string `json:"message_id"`
	Text      string `json:"text"`
}

// letters returns the mails to an address whose subject begins like this, oldest first.
func (s *shop) letters(to, subject string) (found []letter) {
	s.t.Helper()
	var list struct{ Messages []letter }
	s.getJSON(s.inbox+"/api/messages?to="+url.QueryEscape(to), &list)
	for i := len(list.Messages) - 1; i >= 0; i-- {
		if m := list.Messages[i]; strings.HasPrefix(m.Subject, subject) {
			s.getJSON(fmt.Sprintf("%s/api/messages/%d", s.inbox, m.ID), &m)
			found = append(found, m)
		}
	}
	return found
}

// providerPost speaks to the local Stripe as somebody at its dashboard does.
func (s *shop) providerPost(path, key string, form url.Values) (id string) {
	s.t.Helper()
	req, err := http.NewRequest(http.MethodPost, s.stripe+path, strings.NewReader(form.Encode()))
	require.NoError(s.t, err)
	req.SetBasicAuth("sk_test_journey", "")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	req.Header.Set("Idempotency-Key", key)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	require.Equal(s.t, http.StatusOK, resp.StatusCode, string(body))
	var object struct{ ID string }
	require.NoError(s.t, json.Unmarshal(body, &object))
	return object.ID
}

func (s *shop) inTx(do func(ctx context.Context, tx pgx.Tx) error) error {
	ctx := context.Background()
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return do(ctx, tx) })
}

func (s *shop) refund(o orders.Order, id string, amount int64) {
	s.t.Helper()
	_, _, err := dbtest.InTx(context.Background(), s.pool, payments.EnterRefund, payments.RefundRequest{ID: id, OrderID: o.ID, Amount: amount, Reason: "damaged", Actor: "ada"})
	require.NoError(s.t, err)
	s.relay.Wake()
}

// Each refund has a receipt of its own, whoever made it, with what went back
// and what remains; delivering everything again adds none.
func TestRow109_EachRefundHasOneReceipt(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	s.refund(o, "rfd_1", 1000)
	s.settled()
	s.refund(o, "rfd_2", 600)
	s.settled()
	var intent string
	require.NoError(t, s.pool.QueryRow(context.Background(), `SELECT provider_ref FROM payments`).Scan(&intent))
	s.providerPost("/v1/refunds", "by-hand", url.Values{"payment_intent": {intent}, "amount": {"500"}})
	seen := func(ctx context.Context, tx pgx.Tx) error {
		return outbox.Append(ctx, tx, payments.TopicRefundsSeen, "payment_intent", intent, payments.RefundsSeen{PaymentIntent: intent})
	}
	require.NoError(t, s.inTx(seen))
	require.NoError(t, s.inTx(seen))
	s.settled()

	got := s.letters("ada@example.com", "Once: refund for order")
	require.Len(t, got, 3)
	for i, want := range [][2]string{{"$10.00", "$26.00"}, {"$6.00", "$20.00"}, {"$5.00", "$15.00"}} {
		text := strings.Join(strings.Fields(got[i].Text), " ")
		require.Contains(t, got[i].Subject, want[0])
		require.Contains(t, text, "This refund -"+want[0])
		require.Contains(t, text, "Remains paid "+want[1])
		require.Contains(t, text, fmt.Sprintf("Order %d $36.00", o.ID))
	}
	require.Contains(t, strings.Join(strings.Fields(got[2].Text), " "), "Refunded before -$16.00")

	_, err := s.pool.Exec(context.Background(), `UPDATE outbox_messages SET dispatched_at = NULL`)
	require.NoError(t, err)
	s.relay.Wake()
	s.settled()
	require.Len(t, s.letters("ada@example.com", "Once: refund for order"), 3)
	require.Equal(t, 3, s.count(`SELECT count(*) FROM receipts WHERE kind = 'refund' AND content_hash <> '' AND provider_response <> ''`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM receipts WHERE kind = 'paid'`))
	s.requireInvariants()
}

// Refunds that come to their end at once still add up in their letters: no two
// say that the same amount remains.
func TestRefundsAtOnceAddUpInTheirReceipts(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	for i := range 6 {
		s.refund(o, fmt.Sprintf("rfd_%d", i), 600)
	}
	s.settled()
	remains := map[string]bool{}
	for _, l := range s.letters("ada@example.com", "Once: refund for order") {
		_, after, _ := strings.Cut(l.Text, "Remains paid")
		remains[strings.Fields(after)[0]] = true
	}
	require.Equal(t, map[string]bool{"$30.00": true, "$24.00": true, "$18.00": true, "$12.00": true, "$6.00": true, "$0.00": true}, remains)
	s.requireInvariants()
}

func TestARefundThatFailsHasNoReceipt(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	// The comparison at the start has been: it would tell of the refund by hand.
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM river_job WHERE kind = 'reconcile' AND state = 'completed'`) == 1
	}, 60*time.Second, 20*time.Millisecond)
	var intent string
	require.NoError(t, s.pool.QueryRow(context.Background(), `SELECT provider_ref FROM payments`).Scan(&intent))
	s.providerPost("/v1/refunds", "by-hand", url.Values{"payment_intent": {intent}}) // so nothing is left
	s.refund(o, "rfd_1", 1000)
	s.settled()
	require.Equal(t, 1, s.count(`SELECT count(*) FROM refunds WHERE state = 'failed'`))
	require.Empty(t, s.letters("ada@example.com", "Once: refund"))
}

// resend asks for a receipt to be sent again.
func (s *shop) resend(r receipts.ResendRequest) (key operations.Key, repeat bool, err error) {
	err = s.inTx(func(ctx context.Context, tx pgx.Tx) error {
		key, repeat, err = receipts.EnterResend(ctx, tx, s.ops, r)
		return err
	})
	s.relay.Wake()
	return key, repeat, err
}

// Sending a receipt again is an operation of its own: asked for by somebody with
// a reason, once however often it is clicked, and counted apart.
func TestAReceiptIsSentAgainOnceForEachRequest(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	s.refund(o, "rfd_1", 1000)
	s.settled()
	paid, err := receipts.ReceiptOf(o.ID, "")
	require.NoError(t, err)
	refund, err := receipts.ReceiptOf(o.ID, "rfd_1")
	require.NoError(t, err)

	request := receipts.ResendRequest{ID: receipts.NewResendID(), Receipt: paid, Actor: "grace", Reason: "the shopper has deleted it"}
	var first, repeats sync.Map
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			key, repeat, err := s.resend(request)
			if err == nil && repeat {
				repeats.Store(i, key)
			} else if err == nil {
				first.Store(i, key)
			}
		})
	}
	wg.Wait()
	size := func(m *sync.Map) (n int) { m.Range(func(_, _ any) bool { n++; return true }); return n }
	require.Equal(t, 1, size(&first))
	require.Equal(t, 7, size(&repeats))
	s.settled()
	require.Len(t, s.letters("ada@example.com", "Once: receipt for order"), 2)

	request.ID = receipts.NewResendID()
	again, repeat, err := s.resend(request)
	require.NoError(t, err)
	require.False(t, repeat)
	request.Receipt = refund
	_, _, err = s.resend(request)
	require.NoError(t, err)
	s.settled()
	sent := s.letters("ada@example.com", "Once: receipt for order")
	require.Len(t, sent, 3)
	require.Len(t, s.letters("ada@example.com", "Once: refund for order"), 2)
	require.Equal(t, sent[0].Text, sent[2].Text, "the same letter")
	require.NotEqual(t, sent[0].MessageID, sent[2].MessageID, "under a name of its own, so that a mail program shows it")
	require.Equal(t, string(again)+"@once.example", sent[2].MessageID)

	require.Equal(t, 2, s.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'operator_action' AND source = 'operator'
		AND detail->>'action' = 'resend' AND detail->>'by' = 'grace' AND detail->>'reason' = 'the shopper has deleted it' AND detail ? 'operation'`, paid))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'operator_action' AND detail->>'by' = 'grace'`, again))
	require.Equal(t, 3, s.count(`SELECT count(*) FROM receipts WHERE kind = 'resend'`))
	s.requireInvariants()
}

func TestWhatCannotBeSentAgain(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.postJSON(s.inbox+"/api/faults", map[string]any{"kind": "tempfail", "count": 1000})
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	receipt, err := receipts.ReceiptOf(o.ID, "")
	require.NoError(t, err)
	charge, _, err := operations.Derive(payments.ChargeKind, map[string]int64{"orderId": o.ID, "attempt": 1})
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM operations WHERE kind = 'receipt-email' AND state = 'waiting'`) == 1
	}, 60*time.Second, 20*time.Millisecond)
	good := receipts.ResendRequest{ID: "rsd_1", Receipt: receipt, Actor: "grace", Reason: "lost"}
	for name, c := range map[string]struct {
		change func(*receipts.ResendRequest)
		kind   apperr.Kind
	}{
		"still on its way": {func(*receipts.ResendRequest) {}, apperr.Conflict},
		"unknown":          {func(r *receipts.ResendRequest) { r.Receipt = operations.Key(strings.Repeat("0", 64)) }, apperr.NotFound},
		"no receipt":       {func(r *receipts.ResendRequest) { r.Receipt = charge }, apperr.NotFound},
		"no reason":        {func(r *receipts.ResendRequest) { r.Reason = " " }, apperr.Invalid},
		"nobody":           {func(r *receipts.ResendRequest) { r.Actor = "" }, apperr.Invalid},
		"no id":            {func(r *receipts.ResendRequest) { r.ID = "" }, apperr.Invalid},
		"a strange id":     {func(r *receipts.ResendRequest) { r.ID = "a b" }, apperr.Invalid},
	} {
		r := good
		c.change(&r)
		_, _, err := s.resend(r)
		require.Equal(t, c.kind, apperr.KindOf(err), "%s: %v", name, err)
	}
	require.Zero(t, s.count(`SELECT count(*) FROM operations WHERE kind = 'receipt-resend'`))
	require.Zero(t, s.count(`SELECT count(*) FROM operation_events WHERE type = 'operator_action'`))
}

// A worker that dies between the server's 250 and our commit leaves a letter
// that nobody here knows of. One more goes out under the same Message-ID, and
// the timeline says that there may be two.
func TestACrashAfterTheServerTookTheMailIsToldOnTheTimeline(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	ctx := context.Background()
	o := s.place("grace@example.com", "pm_card_visa")
	s.settled()
	// Another worker sends the letter of another order and dies.
	require.NoError(t, s.client.StopAndCancel(ctx))
	s.place("ada@example.com", "pm_card_visa")
	second := o.ID + 1
	key := s.dieAfterSending(second, func(key operations.Key) {
		_, err := s.mailer.Send(ctx, receipts.Mail{MessageID: string(key) + "@once.example", To: "ada@example.com",
			Subject: fmt.Sprintf("Once: receipt for order %d, $36.00", second), Text: "t", HTML: "h"})
		require.NoError(t, err)
	})

	next := newWorker(t, s)
	require.NoError(t, next.Start(ctx))
	t.Cleanup(func() { require.NoError(t, next.Stop(context.Background())) })
	s.settled()
	ids := s.mails("ada@example.com")
	require.Len(t, ids, 2, "the one of the dead worker, and one more")
	require.Equal(t, ids[0], ids[1])
	const said = `SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'provider_call' AND detail->>'note' LIKE '%second copy%'`
	require.Equal(t, 1, s.count(said, key))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND (result->>'second_copy_possible')::boolean`, key))
	first, err := receipts.ReceiptOf(o.ID, "")
	require.NoError(t, err)
	require.Zero(t, s.count(said, first), "nothing of the kind is said of a letter that went out at once")
	require.Equal(t, 1, s.count(`SELECT count(*) FROM receipts WHERE op_key = $1`, key))
}

// A try that the server refused plainly leaves no doubt, so none is spread.
func TestARefusalForNowIsNoSecondCopy(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.postJSON(s.inbox+"/api/faults", map[string]any{"kind": "tempfail", "count": 2})
	s.run()
	s.place("ada@example.com", "pm_card_visa")
	s.settled()
	require.Len(t, s.mails("ada@example.com"), 1)
	require.Equal(t, 3, s.count(`SELECT claims FROM operations WHERE kind = 'receipt-email'`))
	require.Zero(t, s.count(`SELECT count(*) FROM operation_events WHERE detail ? 'note'`))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE kind = 'receipt-email' AND NOT result ? 'second_copy_possible'`))
	s.requireInvariants()
}

// Two clicks whose transactions overlap: the second waits for the first and is
// then told that it is a repeat. One letter, one entry on the timeline.
func TestTwoClicksThatOverlapAreOneLetter(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	receipt, err := receipts.ReceiptOf(o.ID, "")
	require.NoError(t, err)
	request := receipts.ResendRequest{ID: "rsd_1", Receipt: receipt, Actor: "grace", Reason: "lost"}
	ctx := context.Background()
	first, err := s.pool.Begin(ctx)
	require.NoError(t, err)
	defer first.Rollback(ctx)
	_, repeat, err := receipts.EnterResend(ctx, first, s.ops, request)
	require.NoError(t, err)
	require.False(t, repeat)
	second := make(chan bool, 1)
	go func() {
		_, repeat, err := s.resend(request)
		second <- err == nil && repeat
	}()
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`) == 1
	}, 60*time.Second, 5*time.Millisecond)
	require.NoError(t, first.Commit(ctx))
	require.True(t, <-second, "the second click is a repeat")
	s.settled()
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'operator_action'`, receipt))
	require.Len(t, s.mails("ada@example.com"), 2, "the receipt and one more")
}

// tooLate is a mailer whose caller's time is up the moment the server has said yes.
type tooLate struct {
	receipts.Mailer
	over context.CancelFunc
}

func (m tooLate) Send(ctx context.Context, mail receipts.Mail) (string, error) {
	defer m.over()
	return m.Mailer.Send(ctx, mail)
}

// A mail that was taken is written down even when the time of the job ends at
// that moment, so that it does not go out again.
func TestAMailThatWasTakenIsWrittenDownWhenTimeIsUp(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	o := s.place("ada@example.com", "pm_card_visa")
	in, err := receipts.Intent([]byte(fmt.Sprintf(`{"order_id":%d}`, o.ID)))
	require.NoError(t, err)
	require.NoError(t, s.inTx(func(ctx context.Context, tx pgx.Tx) error { return s.ops.Plan(ctx, tx, operations.SourceRelay, in) }))
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	service := receipts.NewService(s.ops, s.orders, tooLate{s.mailer, cancel}, receipts.Config{ShopURL: "http://shop.example", From: "Once <orders@once.example>"}, quiet)
	require.NoError(t, service.Send(ctx, in.Key, operations.ClaimOptions{Source: operations.SourceQueue}))
	require.Error(t, ctx.Err())
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE op_key = $1 AND outcome = 'succeeded'`, in.Key))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM receipts`))
	require.Len(t, s.mails("ada@example.com"), 1)
}

// Two databases that write to one inbox each have an order 1001, and its receipt
// is another letter.
func TestTwoDatabasesWriteDifferentLetters(t *testing.T) {
	t.Parallel()
	a, b := newShop(t), newShop(t)
	b.mailer, b.inbox = a.mailer, a.inbox
	a.name, b.name = "aaaaaaaaaaaa", "bbbbbbbbbbbb"
	for _, s := range []*shop{a, b} {
		_, err := s.pool.Exec(context.Background(), `UPDATE installation SET id = $1`, s.name)
		require.NoError(t, err)
		s.client = newWorker(t, s)
		s.run()
		s.place("ada@example.com", "pm_card_visa")
		s.settled()
	}
	ids := a.mails("ada@example.com")
	require.Len(t, ids, 2)
	require.NotEqual(t, ids[0], ids[1])
	a.requireInvariants()
	b.requireInvariants()
}

// The key of the mail provider is stored nowhere and shown nowhere, whatever goes wrong.
func TestRow121_TheKeyOfTheMailProviderIsStoredNowhere(t *testing.T) {
	t.Parallel()
	s := newShopByResend(t)
	for _, kind := range []string{"tempfail", "rate_limit", "accept_then_drop", "error_with_effect"} {
		s.postJSON(s.inbox+"/api/faults", map[string]any{"kind": kind, "count": 1})
	}
	s.run()
	s.place("ada@example.com", "pm_card_visa")
	s.settled()
	for _, table := range []string{"operations", "operation_events", "receipts", "river_job", "outbox_messages"} {
		require.Zero(t, s.count(`SELECT count(*) FROM `+table+` r WHERE r::text LIKE '%re_test%' OR r::text ILIKE '%bearer%'`), table)
	}
	require.Positive(t, s.count(`SELECT count(*) FROM operation_events WHERE detail->>'problem' LIKE '%resend%'`))
}
