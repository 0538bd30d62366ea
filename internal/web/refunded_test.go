package web_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// An order stays paid when its money goes back, so the list says both.
func TestDashboard_TheListOfOrdersSaysWhatWasRefunded(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, _, _ := s.story()
	v := s.operator()
	refund := func(name string, amount int64) {
		_, err := s.pool.Exec(context.Background(), `INSERT INTO refunds (public_id, order_id, payment_id, provider_ref, amount, currency, state, reason, requested_by, finalized_at)
			SELECT $1, order_id, id, $1, $2, currency, 'succeeded', 'test', 'test', clock_timestamp() FROM payments WHERE order_id = $3`, name, amount, order.ID)
		require.NoError(t, err)
	}
	_, doc := v.get("/admin/orders")
	require.NotContains(t, doc.Find("tbody").Text(), "refunded")
	refund("re_1", 600)
	_, doc = v.get("/admin/orders")
	require.Contains(t, doc.Find("tbody").Text(), "partly refunded")
	require.Equal(t, "partly refunded", v.json("/admin/api/orders")["data"].([]any)[0].(map[string]any)["note"])
	refund("re_2", 3000)
	_, doc = v.get("/admin/orders")
	require.Contains(t, doc.Find("tbody").Text(), "refunded")
	require.NotContains(t, doc.Find("tbody").Text(), "partly")
	_, doc = v.get(fmt.Sprintf("/admin/orders/%d", order.ID))
	require.Contains(t, doc.Find(".admin-head").Text(), "refunded")
	_, doc = v.get("/orders/" + order.PublicID)
	require.Equal(t, "You have your money back", doc.Find("#status-heading").Text())
}
