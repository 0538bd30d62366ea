package web_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/receipts"
)

// The events of the provider stand in the timeline of what they are about: of a
// payment all, of a refund its own, and of a letter those that confirm what it says.
func TestDashboard_WebhooksStandWhereTheyBelong(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	ctx := context.Background()
	order, charge, _ := s.story() // with evt_1, payment_intent.succeeded
	number := fmt.Sprint(order.ID)
	refund := func(id string) operations.Intent {
		in := s.plan(payments.RefundKind, "order", number, map[string]any{"orderId": order.ID, "refundId": id},
			payments.RefundParams{RefundID: id, OrderID: order.ID, PaymentIntent: "pi_known", Amount: 100, Currency: "usd"})
		_, err := s.pool.Exec(ctx, `INSERT INTO refunds (public_id, order_id, payment_id, op_key, amount, currency, state, reason, requested_by)
			SELECT $1, order_id, id, $2, 100, currency, 'requested', 'test', 'Ada' FROM payments WHERE order_id = $3`, id, in.Key, order.ID)
		require.NoError(t, err)
		return in
	}
	first, second := refund("rfd_1"), refund("rfd_2")
	s.held(first, func(ctx context.Context, l *operations.Lease) error {
		return s.ops.Complete(ctx, l, operations.Completion{Outcome: operations.Succeeded, ProviderRef: "re_1"}, func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `UPDATE refunds SET provider_ref = 're_1' WHERE public_id = 'rfd_1'`)
			return err
		})
	})
	for _, e := range []payments.Event{
		{ID: "evt_2", Type: "charge.refunded", Object: "ch_1", Operation: charge.Key, RequestKey: "store." + string(first.Key) + ":create"},
		{ID: "evt_3", Type: "charge.refund.updated", Object: "re_1"},
		{ID: "evt_4", Type: "refund.created", Object: "re_2", Operation: second.Key},
		{ID: "evt_5", Type: "refund.created", Object: "re_by_hand"},
	} {
		e.PaymentIntent = "pi_known"
		s.plan(payments.EventKind, "payment_intent", "pi_known", map[string]string{"eventId": e.ID}, e)
	}
	_, err := s.pool.Exec(ctx, `INSERT INTO refunds (public_id, order_id, payment_id, provider_ref, amount, currency, state, reason, requested_by, finalized_at)
		SELECT 're_by_hand', order_id, id, 're_by_hand', 100, currency, 'succeeded', 'made at the provider', 'provider', now() FROM payments WHERE order_id = $1`, order.ID)
	require.NoError(t, err)

	v := s.operator()
	events := func(path string) (ids []string) {
		for _, e := range v.json("/admin/api/" + path)["timeline"].([]any) {
			if line := e.(map[string]any); line["lane"] == "webhook" {
				ids = append(ids, line["facts"].([]any)[0].(string))
			}
		}
		return ids
	}
	enter := func(in operations.Intent, err error) operations.Intent {
		t.Helper()
		require.NoError(t, err)
		require.NoError(t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return s.ops.Plan(ctx, tx, operations.SourceRelay, in) }))
		return in
	}
	ofRefund := func(id string) operations.Intent {
		t.Helper()
		in, ok, err := receipts.RefundIntent(fmt.Appendf(nil, `{"refund_id":%q,"order_id":%d,"amount":100,"currency":"usd","kept":3500}`, id, order.ID))
		require.True(t, ok)
		return enter(in, err)
	}
	for what, one := range map[string]struct {
		in   operations.Intent
		want []string
	}{
		"the charge":                  {charge, []string{"evt_1", "evt_2", "evt_3", "evt_4", "evt_5"}},
		"a refund":                    {first, []string{"evt_2", "evt_3"}},
		"a refund that is on its way": {second, []string{"evt_4"}},
		"the receipt":                 {enter(receipts.Intent(fmt.Appendf(nil, `{"order_id":%d}`, order.ID))), []string{"evt_1"}},
		"the receipt of a refund":     {ofRefund("rfd_1"), []string{"evt_2", "evt_3"}},
		"one of a refund by hand":     {ofRefund("re_by_hand"), []string{"evt_5"}},
		"one of an unknown refund":    {ofRefund("rfd_0"), nil},
	} {
		require.Equal(t, one.want, events("operations/"+string(one.in.Key)), what)
	}
	require.Equal(t, []string{"evt_1", "evt_2", "evt_3", "evt_4", "evt_5"}, events("orders/"+number), "each once, whatever of the order it is about")
	_, doc := v.get("/admin/operations/" + string(first.Key))
	require.Contains(t, strings.Join(strings.Fields(doc.Find(".timeline").Text()), " "), "Webhook came in charge.refunded")
}
