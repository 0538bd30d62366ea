package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"

	"once/oncestripe"
	"once/oncetest"
	"once/stripesim"
)

const (
	host       = "acct_host"
	secureCard = "pm_card_threeDSecure2Required"
)

func TestPaysTheHostAndRefundsOnceWhateverFails(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		f := setUp(t, env)
		booking := f.book(secureCard)
		f.sim.Approve(f.challenge(booking))
		env.Do(f.deliverWebhooks)
		f.post(host, booking+"/accept", "")
		f.post(host, booking+"/refunds", "amount=2500")

		charges, refunds := f.sim.Charges(), f.sim.Refunds()
		require.Len(t, charges, 1)
		require.Equal(t, host, charges[0].Destination)
		require.EqualValues(t, 10000, charges[0].Amount)
		require.Len(t, refunds, 1)
		require.EqualValues(t, 2500, refunds[0].Amount)
		require.True(t, refunds[0].TransferReversed)
		require.Equal(t, "paid, fee 1000, refunded 2500", f.row())
	})
}

func TestDecliningReleasesTheAuthorizationWhateverFails(t *testing.T) {
	t.Parallel()
	oncetest.Run(t, func(t *testing.T, env *oncetest.Env) {
		f := setUp(t, env)
		f.post(host, f.book("pm_card_visa")+"/decline", "")

		// After a restore, the repeated booking finds its PaymentIntent canceled, and nothing is left to decline.
		require.Regexp(t, "^(voided|unpaid),", f.row())
		intents := f.stripe.V1PaymentIntents.List(t.Context(), &stripe.PaymentIntentListParams{})
		require.NotEmpty(t, intents.Data())
		for _, intent := range intents.Data() {
			require.Equal(t, stripe.PaymentIntentStatusCanceled, intent.Status)
		}
	})
}

func TestFailing3DSecureLeavesTheBookingUnpaid(t *testing.T) {
	t.Parallel()
	f := setUp(t, oncetest.New(t))
	booking := f.book(secureCard)
	f.sim.Reject(f.challenge(booking))
	f.env.Do(f.deliverWebhooks)
	require.Equal(t, "unpaid, fee 0, refunded 0", f.row())
	require.Equal(t, http.StatusPaymentRequired, f.send("GET", f.guest, booking+"/payment", "").Code)
}

func TestDecliningFindsACaptureThatARestoreHasErased(t *testing.T) {
	t.Parallel()
	f := setUp(t, oncetest.New(t))
	booking := f.book("pm_card_visa")
	backup := f.env.Backup()
	f.post(host, booking+"/accept", "")
	f.env.Restore(backup)
	f.post(host, booking+"/decline", "")
	f.post(host, booking+"/refunds", "amount=10000")
	require.Len(t, f.sim.Refunds(), 1)
}

func TestRefusesWhatTheBookingDoesNotAllow(t *testing.T) {
	t.Parallel()
	f := setUp(t, oncetest.New(t))
	booking := f.book("pm_card_visa")
	refused := func(method, account, path, form string) {
		t.Helper()
		require.Equal(t, http.StatusNotFound, f.send(method, account, booking+path, form).Code)
	}
	require.Equal(t, http.StatusOK, f.send("GET", f.guest, booking+"/payment", "").Code)
	refused("GET", "cus_other", "/payment", "")
	refused("POST", "acct_other", "/accept", "")
	refused("POST", host, "/refunds", "amount=1")

	f.post(host, booking+"/accept", "")
	require.Equal(t, "paid, fee 1000, refunded 0", f.row())
	refused("POST", host, "/decline", "")
	refused("POST", host, "/refunds", "amount=10001")
	refused("POST", host, "/refunds", "amount=all")
}

type fixture struct {
	t      *testing.T
	env    *oncetest.Env
	sim    *stripesim.Sim
	stripe *stripe.Client
	routes http.Handler
	guest  string
}

// setUp returns a service with a guest, and the listing "cabin" for $100.
func setUp(t *testing.T, env *oncetest.Env) *fixture {
	sim := stripesim.Start(t)
	env.Connect(sim)
	env.Exec(schema)
	env.Exec(`INSERT INTO listings VALUES ('cabin', $1, 10000)`, host)

	client := stripe.NewClient(sim.Key, stripe.WithBackends(stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL: &sim.URL, HTTPClient: sim.HTTPClient(),
	})))
	guest, err := client.V1Customers.Create(t.Context(), &stripe.CustomerCreateParams{})
	require.NoError(t, err)

	payments, err := oncestripe.New(sim.Key, "test",
		&oncestripe.Config{URL: sim.URL, HTTPClient: sim.HTTPClient()})
	require.NoError(t, err)
	s := &service{ops: env.Client, stripe: payments, url: "https://stay.example"}
	routes, err := s.register(t.Context(), sim.WebhookSecret)
	require.NoError(t, err)
	return &fixture{t, env, sim, client, routes, guest.ID}
}

// send makes a request. Repeating it repeats its idempotency key.
func (f *fixture) send(method, account, url, form string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(f.t.Context(), method, url, strings.NewReader(form))
	r.SetBasicAuth(account, "")
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Idempotency-Key", "key:"+form)
	w := httptest.NewRecorder()
	f.routes.ServeHTTP(w, r)
	return w
}

// post makes a request and runs its operation. It returns the response's Location.
func (f *fixture) post(account, url, form string) (location string) {
	f.t.Helper()
	f.env.Do(func(context.Context) error {
		w := f.send("POST", account, url, form)
		if w.Code >= http.StatusInternalServerError {
			return fmt.Errorf("POST %s: %d %s", url, w.Code, w.Body)
		}
		location = w.Header().Get("Location")
		return nil
	})
	return location
}

// book returns the URL of a new booking.
func (f *fixture) book(card string) string {
	return strings.TrimSuffix(f.post(f.guest, "/bookings", "listing=cabin&card="+card), "/payment")
}

// challenge returns the 3D Secure page to which the guest is sent.
func (f *fixture) challenge(booking string) string {
	w := f.send("GET", f.guest, booking+"/payment", "")
	require.Equal(f.t, http.StatusSeeOther, w.Code)
	return w.Header().Get("Location")
}

func (f *fixture) deliverWebhooks(context.Context) error {
	return f.sim.DeliverWebhooks(f.routes, "/webhooks/stripe")
}

// row describes the only booking.
func (f *fixture) row() (row string) {
	const sql = `SELECT format('%s, fee %s, refunded %s', status, fee, refunded) FROM bookings`
	require.NoError(f.t, f.env.Pool.QueryRow(f.t.Context(), sql).Scan(&row))
	return row
}
