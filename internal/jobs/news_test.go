package jobs_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/outbox"
	"shop/internal/payments"
)

// requireOneLetter checks that a letter left once under the name of its
// operation, that the ledger has it by what it is about, and that delivering
// every message again adds none.
func (s *shop) requireOneLetter(to, subject, kind, about string) letter {
	s.t.Helper()
	_, err := s.pool.Exec(context.Background(), `UPDATE outbox_messages SET dispatched_at = NULL`)
	require.NoError(s.t, err)
	s.relay.Wake()
	s.settled()
	got := s.letters(to, subject)
	require.Len(s.t, got, 1)
	require.Equal(s.t, 1, s.count(`SELECT count(*) FROM receipts WHERE kind = $1 AND about = $2 AND content_hash <> ''
		AND message_id = op_key || '@once.example' AND $3 IN (message_id, '<' || message_id || '>')`, kind, about, got[0].MessageID))
	return got[0]
}

// Money that is taken once more has a receipt of its own.
func TestEachFurtherChargeHasOneReceipt(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	o := s.place("ada@example.com", "pm_card_visa")
	s.settled()
	_, _, err := dbtest.InTx(context.Background(), s.pool, payments.EnterCharge, payments.FurtherCharge{ID: "pay_tip", OrderID: o.ID, Purpose: payments.Tip,
		Amount: 300, Actor: "ada", Method: payments.Method{PaymentMethod: "pm_card_visa"}})
	require.NoError(t, err)
	s.relay.Wake()
	s.settled()
	got := s.requireOneLetter("ada@example.com", "Once: receipt of a further payment", "charge", "pay_tip")
	require.Contains(t, got.Subject, "$3.00")
	text := strings.Join(strings.Fields(got.Text), " ")
	require.Contains(t, text, "This is the receipt of your tip for order")
	require.Contains(t, text, "Tip $3.00")
	require.Len(t, s.letters("ada@example.com", "Once: receipt for order"), 1, "that of the order is another")
	s.requireInvariants()
}

// A refund that the shopper was told of and that came back is told too, once;
// one that never succeeded is not.
func TestARefundThatCameBackIsToldOnce(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.run()
	ctx := context.Background()
	o := s.place("ada@example.com", "pm_card_refundFail")
	s.settled()
	s.refund(o, "rfd_1", 1000)
	s.settled()
	require.Len(t, s.letters("ada@example.com", "Once: refund for order"), 1)
	require.Empty(t, s.letters("ada@example.com", "Once: your refund failed"))

	resp, err := http.Post(s.stripe+"/_sim/clock", "application/json", strings.NewReader(`{"advance":"1m"}`))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusOK, resp.StatusCode)
	var intent string
	require.NoError(t, s.pool.QueryRow(ctx, `SELECT provider_ref FROM payments`).Scan(&intent))
	for range 2 {
		require.NoError(t, s.inTx(func(ctx context.Context, tx pgx.Tx) error {
			return outbox.Append(ctx, tx, payments.TopicRefundsSeen, "payment_intent", intent, payments.RefundsSeen{PaymentIntent: intent})
		}))
	}
	s.relay.Wake()
	require.Eventually(t, func() bool {
		return s.count(`SELECT count(*) FROM refunds WHERE reversed_at IS NOT NULL`) == 1
	}, 60*time.Second, 20*time.Millisecond)
	s.settled()
	got := s.requireOneLetter("ada@example.com", "Once: your refund failed", "refund_failed", "rfd_1")
	text := strings.Join(strings.Fields(got.Text), " ")
	require.Contains(t, text, "The bank of your card did not take the refund of $10.00")
	require.Contains(t, text, "another way to give it back")
	require.Len(t, s.letters("ada@example.com", "Once: refund for order"), 1, "nothing more went back")
	s.requireInvariants()
}

// However many endpoints a merchant's events have, each is told.
func TestEveryEndpointIsTold(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	ctx := context.Background()
	const n = 1100
	_, err := s.pool.Exec(ctx, `INSERT INTO webhook_endpoints (id, merchant, url, secret)
		SELECT 'we_' || lpad(i::text, 26, 'a'), 'store', 'http://127.0.0.1:9/', decode(repeat('ab', 24), 'hex') FROM generate_series(1, $1) i`, n)
	require.NoError(t, err)
	s.place("ada@example.com", "pm_card_visa")
	_, err = s.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Equal(t, n, s.count(`SELECT count(*) FROM operations WHERE kind = 'webhook-delivery'`))
}
