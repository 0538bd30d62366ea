package stripesim

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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

// Sim is a simulator that runs for one test. If something goes wrong in a method that has no error result, the method
// fails the test.
type Sim struct {
	URL           string      // replaces https://api.stripe.com
	Key           string      // the secret key of the account that API and the methods use
	WebhookSecret string      // signs the events of DeliverWebhooks
	API           *client.API // a stripe-go v76 client that does not retry, so every fault reaches its caller

	t          TB
	server     *Server
	client     *http.Client
	delivered  sync.Map // IDs of the events that DeliverWebhooks has sent
	emitPauses atomic.Int32
	reversed   atomic.Bool // see ReverseEvents

	mu         sync.Mutex
	deliveries []webhookDelivery // by DeliverWebhooks, in order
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
	return &Sim{
		URL: web.URL, Key: key, WebhookSecret: "whsec_" + testAccount, API: api,
		t: t, server: server, client: httpClient,
	}
}

// HTTPClient returns the client through which API sends its requests. With URL and Key, it configures any other client,
// such as another version of stripe-go.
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

// Refunds returns the refunds that have not failed or been canceled, in the same order as Charges.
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

// Approve passes 3D Secure as the customer would. payment is the PaymentIntent's ID or the URL to which its next action
// redirects. The test fails if the PaymentIntent does not require an action.
func (s *Sim) Approve(payment string) {
	s.t.Helper()
	s.authenticate(payment, func(c *call, pi *intent) { c.finishChallenge(pi, true) })
}

// Reject is like Approve, but the customer fails 3D Secure.
func (s *Sim) Reject(payment string) {
	s.t.Helper()
	s.authenticate(payment, func(c *call, pi *intent) { c.finishChallenge(pi, false) })
}

func (s *Sim) authenticate(payment string, finish func(*call, *intent)) {
	s.t.Helper()
	page, _, _ := strings.Cut(payment, "?")
	status := "unknown to the simulator"
	for _, a := range s.accounts() {
		s.mutate(a, func(c *call) {
			if pi := a.intents.get(path.Base(page)); pi != nil {
				if status = pi.Status; status == needsAction {
					finish(c, pi)
				}
			}
		})
	}
	if status != needsAction {
		s.t.Fatal(fmt.Sprintf("stripesim: payment %q is %s, so it is not waiting for 3D Secure", payment, status))
	}
}

// mutate changes an account outside the API.
func (s *Sim) mutate(a *account, change func(*call)) {
	s.t.Helper()
	if err := s.server.mutate(a, s.URL, change); err != nil {
		s.t.Fatal(err)
	}
}

// DeliverWebhooks posts the events since its last call to handler at target, such as "/webhooks/stripe". It signs them
// with WebhookSecret, and returns when all are handled. A response other than a 2xx is an error, and the next call
// starts with that event again.
func (s *Sim) DeliverWebhooks(handler http.Handler, target string) error {
	for _, a := range s.accounts() {
		a.mu.Lock()
		events := slices.Clone(a.events.rows)
		a.mu.Unlock()
		if s.reversed.Load() {
			slices.Reverse(events)
		}
		for _, e := range events {
			if _, sent := s.delivered.Load(e.ID); sent {
				continue
			}
			d := webhookDelivery{a, e, handler, target}
			if err := s.deliver(d); err != nil {
				return err
			}
			s.mu.Lock()
			s.deliveries = append(s.deliveries, d)
			s.mu.Unlock()
		}
	}
	return nil
}

// webhookDelivery is an event and the handler that receives it.
type webhookDelivery struct {
	acct    *account
	event   *event
	handler http.Handler
	target  string
}

func (s *Sim) deliver(d webhookDelivery) error {
	r, err := d.event.request(context.Background(), d.target, []string{s.WebhookSecret}, time.Now())
	if err != nil {
		return err
	}
	w := httptest.NewRecorder()
	d.handler.ServeHTTP(w, r)
	if w.Code/100 != 2 {
		return fmt.Errorf("delivering %s to %s: status %d: %s", d.event.Type, d.target, w.Code, w.Body)
	}
	s.delivered.Store(d.event.ID, true)
	return nil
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
