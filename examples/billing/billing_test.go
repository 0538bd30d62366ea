package main

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

const confirm = "POST /v1/payment_intents/{id}/confirm"

func TestChargesOnceWhateverFails(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		f := setUp(t, env)
		env.Do(f.billMonth)
		require.Len(t, f.sim.Charges(), 1)
		require.Equal(t, "paid", f.status("ada"))
	})
}

func TestBillingAgainAfterARestoreDoesNotChargeAgain(t *testing.T) {
	t.Parallel()
	f := setUp(t, oncetest.New(t))
	backup := f.env.Backup()
	f.env.Do(f.billMonth)
	f.env.Restore(backup)
	f.env.Advance(25 * time.Hour)
	f.env.Do(f.billMonth)
	require.Len(t, f.sim.Charges(), 1)
	require.Equal(t, "paid", f.status("ada"))
}

func TestA500AfterChargingPaysTheInvoice(t *testing.T) {
	t.Parallel()
	f := setUp(t, oncetest.New(t))
	f.sim.FailNext(confirm, "error_500_with_effect")
	f.env.Do(f.billMonth)
	require.Equal(t, 1, f.sim.Faults()[0].Hits)
	require.Len(t, f.sim.Charges(), 1)
	require.Equal(t, "paid", f.status("ada"))
}

func TestAnotherCardPaysADeclinedInvoice(t *testing.T) {
	t.Parallel()
	f := setUp(t, oncetest.New(t))
	f.subscribe("bob", "pm_card_chargeCustomerFail")
	f.env.Do(f.billMonth)
	require.Equal(t, "declined", f.status("bob"))

	f.env.Exec(`UPDATE subscriptions SET card = 'pm_card_mastercard'`)
	f.subscribe("eve", "pm_card_visa")
	f.env.Do(f.billMonth)
	require.Equal(t, "paid", f.status("bob"))
	require.Equal(t, "paid", f.status("eve"))
	require.Len(t, f.sim.Charges(), 3)
}

func TestAChargedInvoiceCannotBeAbandoned(t *testing.T) {
	t.Parallel()
	f := setUp(t, oncetest.New(t))
	f.sim.FailNext(confirm, "drop_after")
	f.sim.Inject(stripesim.FaultRule{
		Kind: "unauthorized", Match: stripesim.FaultMatch{Endpoint: "GET /v1/payment_intents/{id}"},
	})
	require.NoError(t, f.billMonth(t.Context()))
	for range 2 {
		_, err := f.env.Client.Sweep(t.Context())
		require.NoError(t, err)
		f.env.Advance(time.Hour)
	}
	require.Positive(t, f.sim.Faults()[1].Hits)
	ops, err := onceadmin.NewQueries(f.env.Pool).List(t.Context(), onceadmin.Filter{NeedsAttention: true})
	require.NoError(t, err)
	require.Len(t, ops, 1)
	require.True(t, ops[0].OutcomeUnknown)

	require.NoError(t, onceadmin.NewCommands(f.env.Pool).Abandon(t.Context(), ops[0], nil))
	f.sim.ClearFaults()
	f.env.Drain()
	op, err := f.env.Client.Get(t.Context(), ops[0].Key)
	require.NoError(t, err)
	require.Equal(t, once.Succeeded, op.Outcome)
	require.Len(t, f.sim.Charges(), 1)
	require.Equal(t, "paid", f.status("ada"))
}

type fixture struct {
	t       *testing.T
	env     *oncetest.Env
	sim     *stripesim.Sim
	service *service
	month   string
}

// setUp returns a service with the subscription "ada", at the start of a month.
func setUp(t *testing.T, env *oncetest.Env) *fixture {
	sim := stripesim.Start(t)
	env.Connect(sim)
	env.Exec(schema)
	now := env.Now().UTC()
	start := time.Date(now.Year(), now.Month()+1, 1, 0, 0, 0, 0, time.UTC)
	env.Advance(start.Sub(now))

	payments, err := oncestripe.New(sim.Key, "test",
		&oncestripe.Config{URL: sim.URL, HTTPClient: sim.HTTPClient()})
	require.NoError(t, err)
	f := &fixture{t, env, sim, newService(env.Pool, env.Client, payments), start.Format("2006-01")}
	f.subscribe("ada", "pm_card_visa")
	return f
}

func (f *fixture) subscribe(id, card string) {
	customer, err := f.sim.API.Customers.New(&stripe.CustomerParams{})
	require.NoError(f.t, err)
	f.env.Exec(`INSERT INTO subscriptions VALUES ($1, $2, $3, 900)`, id, customer.ID, card)
}

func (f *fixture) billMonth(ctx context.Context) error { return f.service.bill(ctx, f.month) }

func (f *fixture) status(subscription string) (status string) {
	row := f.env.Pool.QueryRow(f.t.Context(), `SELECT status FROM invoices WHERE subscription = $1`, subscription)
	require.NoError(f.t, row.Scan(&status))
	return status
}
