package devweb

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"once"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
)

var httpClient = &http.Client{
	Timeout:       15 * time.Second,
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// callSimulator sends a request to the Stripe or mail simulator and decodes the JSON response into v.
func callSimulator(ctx context.Context, method, address, body string, v any) error {
	req, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return fmt.Errorf("calling a simulator: %w", err)
	}
	resp, err := httpClient.Do(req)
	if err != nil {
		return apperr.New(apperr.Unavailable, "The simulator is not responding.").WithCause(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("calling %s: %s", req.URL.Path, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(v)
}

// failConfirm injects a fault into the order's next PaymentIntent confirmation.
func (s *Scenarios) failConfirm(ctx context.Context, kind, orderID string) error {
	rule := fmt.Sprintf(`{"kind": %q, "count": 1,
		"match": {"endpoint": "POST /v1/payment_intents/{id}/confirm", "order": %q}}`, kind, orderID)
	return callSimulator(ctx, http.MethodPost, s.StripeURL+"/_sim/faults", rule, &struct{}{})
}

// countCharges returns the number of times that Stripe has charged for an order.
func (s *Scenarios) countCharges(ctx context.Context, orderID string) (n int64, err error) {
	var ledger struct {
		Accounts []struct {
			Charges []struct{ Metadata map[string]string }
		}
	}
	err = callSimulator(ctx, http.MethodGet, s.StripeURL+"/_sim/ledger", "", &ledger)
	for _, account := range ledger.Accounts {
		for _, charge := range account.Charges {
			if charge.Metadata[stripe.MetadataOrder] == orderID {
				n++
			}
		}
	}
	return n, err
}

// countLostResponses returns the number of a PaymentIntent's confirmations that returned a 502.
func (s *Scenarios) countLostResponses(ctx context.Context, intent string) (n int64, err error) {
	var log struct{ Requests []struct{ Status int } }
	address := s.StripeURL + "/_sim/requests?path=/v1/payment_intents/" + intent + "/confirm"
	err = callSimulator(ctx, http.MethodGet, address, "", &log)
	for _, r := range log.Requests {
		if r.Status == http.StatusBadGateway {
			n++
		}
	}
	return n, err
}

// countEmails returns the number of emails in the inbox that the given operations sent, including duplicates.
func (s *Scenarios) countEmails(ctx context.Context, to string, senders []once.Key) (n int64, err error) {
	var inbox struct {
		Messages []struct {
			MessageID string `json:"message_id"`
		}
	}
	err = callSimulator(ctx, http.MethodGet, s.InboxURL+"/api/messages?to="+url.QueryEscape(to), "", &inbox)
	for _, m := range inbox.Messages {
		if key, _, _ := strings.Cut(m.MessageID, "@"); slices.Contains(senders, once.Key(key)) {
			n++
		}
	}
	return n, err
}

// delivery is a webhook request that the Stripe simulator has sent.
type delivery struct {
	Time                time.Time
	Event, Type, Object string
	Status              int
}

// duplicateDeliveries returns the acknowledged deliveries of a PaymentIntent's duplicated event, once all have
// arrived. Only the simulator knows of them, because the shop does not store redundant events.
func (s *Scenarios) duplicateDeliveries(ctx context.Context, run *scenarioRun, intent string) ([]delivery, error) {
	if saved, ok := run.deliveries.Load().([]delivery); ok {
		return saved, nil
	}

	var log struct{ Deliveries []delivery }
	err := callSimulator(ctx, http.MethodGet, s.StripeURL+"/_sim/deliveries", "", &log)
	byEvent := map[string][]delivery{}
	for _, d := range slices.Backward(log.Deliveries) {
		if d.Object != intent || d.Status != http.StatusOK {
			continue
		}
		if byEvent[d.Event] = append(byEvent[d.Event], d); len(byEvent[d.Event]) == webhookDeliveries {
			run.deliveries.Store(byEvent[d.Event])
			return byEvent[d.Event], nil
		}
	}
	return nil, err
}
