package demo

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/PuerkitoBio/goquery"

	"once/stripesim"
	"shop/client"
	"shop/internal/dev/mailsim"
	"shop/internal/platform/backoff"
)

const (
	sampleDomain   = "@sample.example"
	sampleInterval = 400 * time.Millisecond
)

// A sample is an order that the demo places as a shopper would. Its faults match only its order ID or email address,
// and none kills a process, so they cannot affect a visitor's order.
type sample struct {
	name          string
	card          string // defaults to pm_card_visa
	scenario      string // the checkout form's field
	shipped       bool
	refundPercent int64
	stuckRefund   bool // the API key lacks the permission to refund, until the visitor grants it
	stuckReceipt  bool // the mail server accepts the receipt twice without confirming it
}

// samples starts with the orders that take longest to play out.
var samples = []sample{
	{name: "Leslie Lamport", scenario: "freeze-worker"},
	{name: "Radia Perlman", stuckReceipt: true},
	{name: "Jim Gray", refundPercent: 50, stuckRefund: true},
	{name: "Barbara Liskov", scenario: "lost-response"},
	{name: "Pat Helland", scenario: "duplicate-submit"},
	{name: "Nancy Lynch", scenario: "duplicate-webhook"},
	{name: "Maya Okafor", card: "pm_card_visa_chargeDeclinedInsufficientFunds"},
	{name: "Jonas Weber", refundPercent: 100},
	{name: "Priya Nair", card: "pm_card_mastercard"},
	{name: "Mateo Silva", shipped: true},
	{name: "Hana Sato", card: "pm_card_jcb"},
	{name: "Omar Haddad", scenario: "duplicate-submit"},
	{name: "Ingrid Berg", shipped: true},
	{name: "Lucas Martin", card: "pm_card_chargeDeclinedExpiredCard"},
	{name: "Mei Chen", card: "pm_card_amex"},
	{name: "Noah Fischer", shipped: true},
	{name: "Amara Diallo", refundPercent: 25},
	{name: "Elena Rossi", card: "pm_card_mastercard"},
	{name: "Tomas Novak", scenario: "lost-response"},
	{name: "Sofia Reyes", shipped: true},
	{name: "Kofi Mensah", card: "pm_card_visa_debit"},
	{name: "Freya Walsh"},
	{name: "Arjun Mehta", card: "pm_card_visa_chargeDeclined"},
	{name: "Leila Karimi"},
	{name: "Daniel Kim", refundPercent: 100},
	{name: "Clara Jensen", card: "pm_card_amex"},
	{name: "Emre Demir"},
	{name: "Nina Petrova", card: "pm_card_mastercard"},
	{name: "Samuel Brooks"},
	{name: "Aroha Ngata"},
}

func (d *demo) placeSamples(ctx context.Context) error {
	api, err := client.New(d.web.URL()+"/api/v1", d.keys.API)
	if err != nil {
		return err
	}
	products, err := api.Products(ctx)
	if err != nil {
		return fmt.Errorf("listing products: %w", err)
	}
	if len(products) == 0 {
		return errors.New("no product is active")
	}

	for i, s := range samples {
		orderID, err := d.checkOut(ctx, s, products[i%len(products)].SKU, 1+i%5/3)
		if err == nil && s.refundPercent > 0 {
			err = d.refund(ctx, api, s, orderID)
		}
		if err == nil && s.shipped {
			err = ship(ctx, api, orderID)
		}
		if err != nil {
			return fmt.Errorf("ordering as %s: %w", s.name, err)
		}
		if err := backoff.Sleep(ctx, sampleInterval); err != nil {
			return err
		}
	}
	return nil
}

// checkOut buys a product in the storefront and returns the order's public ID.
func (d *demo) checkOut(ctx context.Context, s sample, sku string, quantity int) (string, error) {
	email := strings.ToLower(strings.ReplaceAll(s.name, " ", ".")) + sampleDomain
	if s.stuckReceipt {
		fault := mailsim.Fault{Kind: "accept_then_drop", Count: 2, Match: email}
		if err := postJSON(ctx, d.mailSim.URL()+"/api/faults", fault); err != nil {
			return "", err
		}
	}

	jar, _ := cookiejar.New(nil) // never fails
	browse := func(method, path string, form url.Values) (*goquery.Document, error) {
		const contentType = "application/x-www-form-urlencoded"
		return send(ctx, &http.Client{Jar: jar}, method, d.web.URL()+path, contentType, []byte(form.Encode()))
	}
	item := url.Values{"sku": {sku}, "quantity": {strconv.Itoa(quantity)}}
	if _, err := browse(http.MethodPost, "/cart/items", item); err != nil {
		return "", err
	}
	page, err := browse(http.MethodGet, "/checkout", nil)
	if err != nil {
		return "", err
	}

	form := url.Values{
		"name": {s.name}, "email": {email}, "scenario": {s.scenario},
		"line1": {"27 Harbor Street"}, "city": {"Portland"}, "state": {"OR"}, "postal_code": {"97205"},
		"country": {"US"}, "payment_method": {cmp.Or(s.card, "pm_card_visa")},
	}
	for _, name := range []string{"checkout_token", "expected_total"} {
		form.Set(name, page.Find("input[name="+name+"]").AttrOr("value", ""))
	}
	if page, err = browse(http.MethodPost, "/checkout", form); err != nil {
		return "", err
	}
	return path.Base(page.Url.Path), nil
}

// ship waits for the order's payment and ships it through the API.
func ship(ctx context.Context, api *client.Client, orderID string) error {
	order, err := client.Poll(ctx, api, client.Order{Self: "/api/v1/orders/" + orderID})
	if err == nil && order.PaidAt != nil {
		_, _, err = api.Ship(ctx, orderID, client.Tracking{Carrier: "UPS", Number: fmt.Sprint("1Z999", order.Number)})
	}
	return err
}

// refund waits for the order's payment and requests a refund through the API.
func (d *demo) refund(ctx context.Context, api *client.Client, s sample, orderID string) error {
	order, err := client.Poll(ctx, api, client.Order{Self: "/api/v1/orders/" + orderID})
	if err != nil {
		return err
	}
	charges, err := api.Charges(ctx, orderID)
	if err != nil || len(charges) == 0 {
		return err
	}

	if s.stuckRefund {
		match := stripesim.FaultMatch{Endpoint: "POST /v1/refunds", Order: orderID}
		fault := stripesim.FaultRule{Kind: "permission_denied", Match: match}
		if err := postJSON(ctx, d.stripeSim.URL()+"/_sim/faults", fault); err != nil {
			return err
		}
	}
	request := client.AdjustmentRequest{Amount: order.Total * s.refundPercent / 100, Reason: "damaged in transit"}
	_, _, err = api.Refund(ctx, charges[0].ID, request)
	return err
}

func postJSON(ctx context.Context, url string, v any) error {
	body, err := json.Marshal(v)
	if err == nil {
		_, err = send(ctx, http.DefaultClient, http.MethodPost, url, "application/json", body)
	}
	return err
}

// send returns the page that a request leads to after redirects. A 4xx or 5xx status is an error.
func send(ctx context.Context, c *http.Client, method, url, mediaType string, body []byte) (*goquery.Document, error) {
	var resp *http.Response
	for {
		req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
		if err != nil {
			return nil, err
		}
		req.Header.Set("Content-Type", mediaType)
		if resp, err = c.Do(req); err != nil {
			return nil, err
		}
		// A 503 means that the database is slow or restarting. Retry until ctx ends.
		if resp.StatusCode != http.StatusServiceUnavailable || backoff.Sleep(ctx, time.Second) != nil {
			break
		}
		_ = resp.Body.Close()
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusBadRequest {
		return nil, fmt.Errorf("%s %s: %s", method, url, resp.Status)
	}

	page, err := goquery.NewDocumentFromReader(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", url, err)
	}
	page.Url = resp.Request.URL
	return page, nil
}
