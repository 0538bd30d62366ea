package actions_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/actions"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
)

func (w *world) held() (orders.Order, operations.Operation) {
	w.t.Helper()
	order := w.placeWith(payments.Method{PaymentMethod: "pm_card_visa", ShopURL: "http://shop.example", Capture: payments.CaptureManual})
	w.drain()
	return order, w.operation(order, payments.ChargeKind)
}

// Money that is held is taken, or released, from the page of its charge.
func TestHeldMoneyIsTakenOrReleasedOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, actions.Config{})
	for name, want := range map[actions.Name]orders.State{actions.Capture: orders.Paid, actions.Void: orders.Canceled} {
		order, charge := w.held()
		require.Equal(t, order.Total, w.may(charge.Key, actions.Capture, ada).Moves)
		require.Contains(t, w.may(charge.Key, actions.Refund, ada).WhyNot, "only held")
		r := ask(name, charge.Key, ada)
		require.False(t, w.do(r).Repeat)
		require.True(t, w.do(r).Repeat)
		for _, other := range []actions.Name{actions.Capture, actions.Void} {
			_, err := w.actions.Perform(t.Context(), ask(other, charge.Key, bob))
			require.Equal(t, apperr.Conflict, apperr.KindOf(err), "a hold ends once")
		}
		w.drain()
		now, err := w.orders.Order(t.Context(), order.PublicID)
		require.NoError(t, err)
		require.Equal(t, want, now.State)
		_, err = w.actions.Perform(t.Context(), ask(name, charge.Key, bob))
		require.Equal(t, apperr.Conflict, apperr.KindOf(err))
	}
	w.requireMovedOnce()
}
