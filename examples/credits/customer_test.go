package main

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"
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
	require.Equal(t, id, f.checkOut("/checkout").Get("customer"))
}
