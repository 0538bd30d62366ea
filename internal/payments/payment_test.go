package payments_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

func TestLists_FilterAndPage(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	paid, _ := playStory(f, pt.Visa, "unheard:10 fail")
	authorized := f.Authorized()
	list := func(filter payments.ListFilter) []payments.Payment {
		filter.Limit = 10
		all, err := payments.ListPayments(t.Context(), f.Pool, filter)
		require.NoError(t, err)
		return all
	}
	all := list(payments.ListFilter{})
	require.Len(t, all, 2)
	require.Equal(t, authorized.Total, all[0].Capturable())
	require.Zero(t, all[1].Capturable().Amount)
	for _, filter := range []payments.ListFilter{
		{OrderID: paid.ID}, {State: payments.PaymentCaptured}, {After: all[0].ID},
	} {
		require.Equal(t, all[1:], list(filter), "%+v", filter)
	}

	for state, want := range map[string]int{payments.StateFailed: 1, payments.StateRequested: 0} {
		refunds, err := payments.ListRefunds(t.Context(), f.Pool, payments.ListFilter{State: state, Limit: 10})
		require.NoError(t, err)
		require.Len(t, refunds, want, state)
	}

	debt := f.Debts()[0]
	for filter, want := range map[payments.ExceptionFilter]int{
		{OrderID: paid.ID}: 1, {OrderID: authorized.ID}: 0, {AfterAt: debt.Since, AfterRef: debt.PaymentIntent}: 0,
	} {
		filter.Limit = 10
		debts, err := payments.Debts(t.Context(), f.Pool, filter)
		require.NoError(t, err)
		require.Len(t, debts, want, "%+v", filter)
	}
}
