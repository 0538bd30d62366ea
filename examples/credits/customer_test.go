package main

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"

	"once"
	"once/oncetest"
)

func TestKeepsTheCustomerAfterANewEmailAndARestore(t *testing.T) {
	f := newFixture(t)
	backup := f.env.Backup()
	id := f.checkOut("/checkout").Get("customer")
	require.Regexp(t, "^cus_", id)

	f.env.Exec(`UPDATE accounts SET email = 'lovelace@example.com'`)
	update := &stripe.CustomerUpdateParams{Email: new("lovelace@example.com")}
	_, err := f.sdk.V1Customers.Update(t.Context(), id, update)
	require.NoError(t, err)
	require.Equal(t, id, f.checkOut("/checkout").Get("customer"))

	f.env.Advance(72 * time.Hour)
	f.env.Restore(backup)
	f.env.Exec(`UPDATE accounts SET created_at = $1`, f.env.Now().Unix()) // as if it had been erased and added again
	require.Equal(t, id, f.checkOut("/checkout").Get("customer"))
}

// See https://github.com/masslight/ottehr/issues/7319.
func TestChecksOutOnceARefusedEmailIsCorrected(t *testing.T) {
	f := newFixture(t)
	for _, email := range []string{"", "ada@example"} {
		f.env.Exec(`UPDATE accounts SET email = $1`, email)
		require.Equal(t, http.StatusUnprocessableEntity, f.post("/checkout", "secret").Code)
	}
	require.Empty(t, f.attention())
	refused := f.env.Backup()

	f.env.Exec(`UPDATE accounts SET email = 'ada@example.com'`)
	id := f.onlyCustomer()

	// The list has no customer with this email, and the search lags. Only the idempotency key prevents a second one.
	f.env.Restore(refused)
	f.env.Exec(`UPDATE accounts SET email = 'lovelace@example.com'`)
	f.post("/checkout", "secret")
	require.Empty(t, f.attention())
	f.env.Advance(time.Hour)
	require.Equal(t, id, f.onlyCustomer())
}

// See https://github.com/craftcms/commerce-stripe/issues/121.
func TestReplacesADeletedCustomerOnce(t *testing.T) {
	f := newFixture(t)
	beforeFirst := f.env.Backup()
	first := f.onlyCustomer()
	withFirst := f.env.Backup()
	f.deleteCustomer(first)

	// Until the key expires, Stripe replays the deleted customer, or refuses the key with another email.
	require.Equal(t, http.StatusServiceUnavailable, f.post("/checkout", "secret").Code)
	f.env.Exec(`UPDATE accounts SET email = 'lovelace@example.com'`)
	require.Equal(t, http.StatusServiceUnavailable, f.post("/checkout", "secret").Code)
	require.Empty(t, f.attention())

	f.env.Advance(25 * time.Hour)
	f.drainDuring(func() {
		var tabs sync.WaitGroup
		for range 4 {
			tabs.Go(func() { f.serve("POST", "/checkout", "secret") })
		}
		tabs.Wait()
	})
	second := f.onlyCustomer()

	for _, backup := range []oncetest.Backup{withFirst, beforeFirst} { // both have the earlier email
		f.env.Advance(72 * time.Hour)
		f.env.Restore(backup)
		require.Equal(t, second, f.onlyCustomer())
	}
}

func TestChecksOutAfterItsOperationIsAbandoned(t *testing.T) {
	f := newFixture(t)
	key, err := customer.Enqueue(t.Context(), f.ops, account{ID: "ada", Email: "ada@example"}, nil)
	require.NoError(t, err)
	op, err := f.ops.Get(t.Context(), key)
	require.NoError(t, err)
	require.NoError(t, f.admin.Abandon(t.Context(), op, nil))
	op, err = f.ops.Run(t.Context(), key, nil)
	require.NoError(t, err)
	require.Equal(t, once.Canceled, op.Outcome)
	f.onlyCustomer()
}

// onlyCustomer checks out, and returns the session's customer, which must be the only undeleted one at Stripe.
func (f *fixture) onlyCustomer() string {
	f.t.Helper()
	id := f.checkOut("/checkout").Get("customer")
	var all []string
	for c, err := range f.sdk.V1Customers.List(f.t.Context(), &stripe.CustomerListParams{}).All(f.t.Context()) {
		require.NoError(f.t, err)
		all = append(all, c.ID)
	}
	require.Equal(f.t, []string{id}, all)
	return id
}

func (f *fixture) deleteCustomer(id string) {
	_, err := f.sdk.V1Customers.Delete(f.t.Context(), id, nil)
	require.NoError(f.t, err)
}
