package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// See https://github.com/laravel/cashier-stripe/issues/1201.
func TestKeepsThePlanWhenCreatedArrivesLast(t *testing.T) {
	f := newFixture(t)
	f.sim.Emit("customer.subscription.created", pro("sub_1", "incomplete"))
	f.sim.Emit("customer.subscription.updated", pro("sub_1", "active"))
	f.sim.ReverseEvents()
	f.env.Do(f.deliverWebhooks)
	require.Equal(t, "pro", f.balance().Plan)
}

func TestKeepsThePlanOfACustomerWhoSubscribesAgain(t *testing.T) {
	f := newFixture(t)
	require.Equal(t, "free", f.after("customer.subscription.created", pro("sub_1", "incomplete")).Plan)
	require.Equal(t, "pro", f.after("customer.subscription.updated", pro("sub_1", "active")).Plan)
	require.Equal(t, "free", f.after("customer.subscription.deleted", pro("sub_1", "canceled")).Plan)
	require.Equal(t, "pro", f.after("customer.subscription.created", pro("sub_2", "active")).Plan)

	f.after("customer.subscription.created", pro("sub_3", "active"), pro("sub_4", "active").with("metadata", nil))
	require.Equal(t, "pro", f.after("customer.subscription.deleted", pro("sub_2", "canceled")).Plan)
	require.Equal(t, "free", f.after("customer.subscription.deleted", pro("sub_3", "canceled")).Plan)
}
