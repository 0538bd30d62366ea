package main

import (
	"testing"
	"time"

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

func TestKeepsThePlanWhenAReplacedCustomerIsSyncedLast(t *testing.T) {
	f := newFixture(t)
	f.env.Exec(`INSERT INTO plans (id, name) VALUES ('ada', 'free')`) // as an earlier release did
	f.after("customer.subscription.created", pro("sub_2", "active").with("customer", "cus_2"))
	require.Equal(t, "pro", f.after("customer.subscription.deleted", pro("sub_1", "canceled")).Plan)
}

func TestReportsADeletedAccountOnlyWhileItPays(t *testing.T) {
	f := newFixture(t)
	f.env.Exec(`DELETE FROM accounts`)
	f.sim.Emit("customer.subscription.updated", pro("sub_1", "active"))
	require.NoError(t, f.deliverWebhooks(t.Context()))
	_, _ = f.ops.Sweep(t.Context()) // Drain would wait for the sync to succeed
	f.env.Advance(time.Hour)
	groups := f.attention()
	require.Len(t, groups, 1)
	require.Contains(t, groups[0].Error, "plans_id_fkey")

	f.sim.Emit("customer.subscription.deleted", pro("sub_1", "canceled"))
	f.env.Do(f.deliverWebhooks)
	require.Empty(t, f.attention())
}
