package stripesim

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"time"

	"github.com/stripe/stripe-go/v76"
	"github.com/stripe/stripe-go/v76/client"
)

const testAccount = "default"

// TB is the part of testing.TB that [Start] needs. It keeps package testing out of programs that serve the simulator.
type TB interface {
	Helper()
	Cleanup(func())
	Fatal(args ...any)
}

// Sim is a simulator that runs for one test. Its methods fail the test instead of returning errors.
type Sim struct {
	URL string      // replaces https://api.stripe.com
	Key string      // the secret key of the account that API, Charges and Refunds use
	API *client.API // does not retry, so every fault reaches its caller

	t      TB
	server *Server
	client *http.Client
}

// Start runs an empty simulator on a loopback port until the test ends.
func Start(t TB) *Sim {
	t.Helper()
	server, err := New(Config{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	web := httptest.NewServer(server.Handler())
	t.Cleanup(func() {
		server.faults.remove("") // releases delayed requests
		web.Close()
		if err := server.Close(); err != nil {
			t.Fatal(err)
		}
	})

	// On a reused connection, net/http would resend a request whose response was dropped, and hide the fault.
	httpClient := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: time.Minute}
	key := "sk_test_" + testAccount
	api := client.New(key, stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL:               stripe.String(web.URL),
		HTTPClient:        httpClient,
		MaxNetworkRetries: stripe.Int64(0),
		LeveledLogger:     &stripe.LeveledLogger{Level: stripe.LevelNull},
	}))
	return &Sim{URL: web.URL, Key: key, API: api, t: t, server: server, client: httpClient}
}

// HTTPClient returns the client through which API sends its requests.
func (s *Sim) HTTPClient() *http.Client { return s.client }

// Charges returns the captured payments, oldest first, followed by those of each connected account. Declines and open
// authorizations are not among them.
func (s *Sim) Charges() []LedgerCharge {
	charges := []LedgerCharge{}
	for _, a := range s.accounts() {
		charges = append(charges, a.ledger().Charges...)
	}
	return charges
}

// Refunds returns the refunds that have not failed, in the same order as Charges.
func (s *Sim) Refunds() []LedgerRefund {
	refunds := []LedgerRefund{}
	for _, a := range s.accounts() {
		refunds = append(refunds, a.ledger().Refunds...)
	}
	return refunds
}

// accounts returns the account of Key, and then its connected accounts by ID.
func (s *Sim) accounts() []*account {
	return slices.DeleteFunc(s.server.allAccounts(), func(a *account) bool {
		platform, _, _ := strings.Cut(a.name, connectedSeparator)
		return platform != testAccount
	})
}

// Inject adds a fault rule. If several rules match a request, the oldest that has hits left applies.
func (s *Sim) Inject(rule FaultRule) {
	s.t.Helper()
	if _, err := s.server.faults.add(rule); err != nil {
		s.t.Fatal(err)
	}
}

// FailNext injects a fault, such as "drop_after", into the next request to an endpoint, such as
// "POST /v1/payment_intents/{id}/confirm". An empty endpoint matches any request.
func (s *Sim) FailNext(endpoint, kind string) {
	s.t.Helper()
	s.Inject(FaultRule{Kind: kind, Count: 1, Match: FaultMatch{Endpoint: endpoint}})
}

// Faults returns the rules with their numbers of hits, oldest first.
func (s *Sim) Faults() []FaultRule { return s.server.faults.list() }

// ClearFaults removes every rule.
func (s *Sim) ClearFaults() { s.server.faults.remove("") }

// Advance moves the simulator's clock forward. Idempotency keys expire after 24 hours.
func (s *Sim) Advance(d time.Duration) {
	s.t.Helper()
	if err := s.server.setClock(time.Duration(s.server.clock.offset.Load()) + d); err != nil {
		s.t.Fatal(err)
	}
}
