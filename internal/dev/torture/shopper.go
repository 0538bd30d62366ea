package torture

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

const purchaseTimeout = 3 * time.Minute

// Test payment methods from https://docs.stripe.com/testing.
const (
	cardValid             = "pm_card_visa"
	cardDeclined          = "pm_card_visa_chargeDeclined"
	cardInsufficientFunds = "pm_card_visa_chargeDeclinedInsufficientFunds"
	card3DS               = "pm_card_threeDSecure2Required"
	card3DSDeclined       = "pm_card_threeDSecureRequiredChargeDeclined"
)

// Final order states.
const (
	statePaid       = "paid"
	stateFailed     = "payment_failed"
	stateAuthorized = "authorized"
	stateCanceled   = "canceled"
)

type product struct {
	SKU   string
	Price int64
}

func (r *run) loadCatalog(ctx context.Context) error {
	var products struct{ Data []product }
	if err := call(ctx, r.env.Web[0].URL(), get("/api/v1/products").withAuth(r.env.APIKey), &products); err != nil {
		return fmt.Errorf("reading the catalog: %w", err)
	}
	if r.catalog = products.Data; len(r.catalog) == 0 {
		return errors.New("the catalog is empty")
	}
	return nil
}

// plainPurchase returns an API purchase with a valid card. One in 50 has an undeliverable address.
func (r *run) plainPurchase(n int) *purchase {
	p := &purchase{
		number: n, email: fmt.Sprintf("buyer.%d@example.com", n), product: r.catalog[0], quantity: 1, card: cardValid,
	}
	if n%50 == 7 {
		p.email = undeliverablePrefix + p.email
	}
	return p
}

func (r *run) randomPurchase(n int) *purchase {
	p, rnd := r.plainPurchase(n), r.rand(n)
	p.product, p.quantity, p.browser = pick(rnd, r.catalog...), 1+rnd.IntN(4), rnd.IntN(2) == 0
	p.browser = p.browser && p.product.SKU != scarceSKU
	switch percent := rnd.IntN(100); {
	case percent < 8:
		p.card = pick(rnd, cardDeclined, cardInsufficientFunds)
	case percent < 15:
		p.card, p.challenge = card3DS, pick(rnd, "approve", "approve", "approve", "fail", "")
	case percent < 16:
		p.card, p.challenge = card3DSDeclined, "approve"
	case percent < 24:
		p.manualCapture = !p.browser
	}
	p.ships = rnd.IntN(3) == 0
	return p
}

// buyPlain records and places one more plain purchase.
func (r *run) buyPlain(ctx context.Context) {
	p := r.plainPurchase(r.nextNumber())
	r.history.purchases.add(p)
	r.buy(ctx, p)
}

// buy places p's order and performs any follow-up step.
func (r *run) buy(ctx context.Context, p *purchase) {
	ctx, cancel := context.WithTimeout(ctx, purchaseTimeout)
	defer cancel()
	switch {
	case p.manualCapture:
		p.expect(stateAuthorized)
	case p.card == cardValid:
		p.expect(statePaid)
	default:
		p.expect(stateFailed)
	}

	c := r.newClient(p.number)
	if p.browser {
		c.checkOut(ctx, p)
	} else {
		c.orderThroughAPI(ctx, p)
	}

	switch {
	case p.orderID == "":
	case p.manualCapture:
		c.captureOrVoid(ctx, p)
	case p.challenge != "":
		c.authenticate(ctx, p)
	case p.browser && (p.card == cardDeclined || p.card == cardInsufficientFunds) && c.rnd.IntN(2) == 0:
		c.payAgain(ctx, p)
	case p.ships:
		c.shipRecentOrder(ctx, p)
	}
}

// expectStatus reports whether resp has the given status. Any other response is a defect; no response is not.
func (c *client) expectStatus(p *purchase, step string, resp response, status int) bool {
	if resp.err == nil && resp.status != status {
		c.problem("purchase %d: %s returned %d %s: %.200s", p.number, step, resp.status, resp.location, resp.body)
	}
	return resp.status == status
}

// confirm records the order in a response. Every response must name the same order, at the catalog price.
func (c *client) confirm(p *purchase, orderID string, total int64) {
	if p.orderID == "" {
		p.orderID = orderID
		c.history.confirmed.Add(1)
	}
	if !strings.HasPrefix(orderID, "ord_") || orderID != p.orderID || total != p.total() {
		c.problem("purchase %d: got %q for %d, expected %q for %d", p.number, orderID, total, p.orderID, p.total())
	}
}

func (c *client) apiPost(p *purchase, path string, body object) request {
	return postJSON("/api/v1"+path, body).withAuth(c.env.APIKey).withKey(fmt.Sprintf("torture-%d-%d", c.Seed, p.number))
}

func (c *client) orderThroughAPI(ctx context.Context, p *purchase) {
	body := object{
		"email": p.email, "name": "Buyer", "payment_method": p.card,
		"lines": []object{{"sku": p.product.SKU, "quantity": p.quantity}},
	}
	if p.manualCapture {
		body["capture_method"] = "manual"
	}
	q := c.apiPost(p, "/orders", body)
	q.onResponse = func(resp response) {
		if resp.outOfStock() && p.product.SKU == scarceSKU {
			if !p.soldOut {
				c.history.confirmed.Add(1)
			}
			p.soldOut = true
			return
		}
		if c.expectStatus(p, "creating the order", resp, http.StatusCreated) {
			var order struct {
				ID    string
				Total int64
			}
			_ = json.Unmarshal(resp.body, &order) // confirm rejects an empty order
			c.confirm(p, order.ID, order.Total)
		}
	}
	c.sendUntilFinal(ctx, q)
	if c.rnd.IntN(10) == 0 { // the client crashed before saving the response
		c.sendUntilFinal(ctx, q)
	}
}

// checkOut orders through the storefront, like a browser without JavaScript.
func (c *client) checkOut(ctx context.Context, p *purchase) {
	c.sendUntilFinal(ctx, get("/"))
	item := c.sendUntilFinal(ctx, get("/products/"+p.product.SKU)).form("/cart/items")
	item.Set("quantity", strconv.Itoa(p.quantity))
	added := c.sendUntilFinal(ctx, postForm("/cart/items", item))
	if !c.expectStatus(p, "adding to the cart", added, http.StatusSeeOther) {
		return
	}
	page := c.sendUntilFinal(ctx, get("/checkout"))
	if !c.expectStatus(p, "the checkout page", page, http.StatusOK) {
		return
	}

	fill := func() url.Values {
		fields := page.form("/checkout")
		fields.Set("name", "Buyer")
		fields.Set("email", p.email)
		fields.Set("line1", "1 Main Street")
		fields.Set("city", "Dublin")
		fields.Set("country", "IE")
		fields.Set("payment_method", p.card)
		return fields
	}
	q := postForm("/checkout", fill())
	q.onResponse = func(resp response) {
		if c.expectStatus(p, "checkout", resp, http.StatusSeeOther) {
			shown, _ := strconv.ParseInt(fill().Get("expected_total"), 10, 64) // confirm rejects 0
			c.confirm(p, strings.TrimPrefix(resp.location, "/orders/"), shown)
		}
	}
	// A delayed "Add to cart" request can outdate the form. If the cart is now empty, the order has been placed.
	q.onConflict = func() string {
		if reloaded := c.send(ctx, get("/checkout")); reloaded.form("/checkout").Has("expected_total") {
			page = reloaded
		}
		return fill().Encode()
	}
	if !c.sendUntilFinal(ctx, q).redirected() {
		return
	}

	if c.rnd.IntN(10) == 0 { // the shopper goes back and resubmits
		q.body = fill().Encode()
		c.sendUntilFinal(ctx, q)
	}
	c.sendUntilFinal(ctx, get("/orders/"+p.orderID))
}

func (c *client) captureOrVoid(ctx context.Context, p *purchase) {
	var charges struct{ Data []struct{ ID, State string } }
	authorized := func(resp response) bool {
		return json.Unmarshal(resp.body, &charges) == nil &&
			len(charges.Data) == 1 && charges.Data[0].State == stateAuthorized
	}
	if !c.poll(ctx, get("/api/v1/orders/"+p.orderID+"/charges").withAuth(c.env.APIKey), authorized) {
		return
	}

	if p.ships {
		p.allow(statePaid)
		if c.ship(ctx, p, p.orderID) {
			p.expect(statePaid)
		}
		return
	}

	path, state := "/captures", statePaid
	if c.rnd.IntN(4) == 0 {
		path, state = "/voids", stateCanceled
	}
	p.allow(state)
	resp := c.sendUntilFinal(ctx, c.apiPost(p, "/charges/"+charges.Data[0].ID+path, object{}))
	if c.expectStatus(p, path, resp, http.StatusAccepted) {
		p.expect(state)
	}
}

// authenticate responds to the 3D Secure challenge. The shop may time the payment out first, so an approved
// payment must succeed only once Stripe has reported success.
func (c *client) authenticate(ctx context.Context, p *purchase) {
	var result response
	submit := func(redirect response) bool {
		if !strings.Contains(redirect.location, "/_sim/3ds/") {
			return false
		}
		if p.card == card3DS && p.challenge == "approve" {
			p.allow(statePaid)
		}
		result = postForm("", url.Values{"result": {p.challenge}}).do(ctx, c.http, redirect.location)
		return result.redirected()
	}
	if !c.poll(ctx, get("/orders/"+p.orderID+"/authenticate"), submit) {
		return
	}

	c.history.authentications.Add(1)
	returnURL, err := url.Parse(result.location)
	if err != nil {
		c.problem("purchase %d: invalid 3D Secure return URL: %v", p.number, err)
		return
	}
	if returnURL.Query().Get("redirect_status") == "succeeded" {
		p.expect(statePaid)
	}
	c.sendUntilFinal(ctx, get(returnURL.RequestURI()))
}

// payAgain pays with a valid card once the order page offers another attempt.
func (c *client) payAgain(ctx context.Context, p *purchase) {
	page := "/orders/" + p.orderID
	var fields url.Values
	offered := func(resp response) bool {
		fields = resp.form(page + "/pay")
		return fields.Has("attempt")
	}
	if !c.poll(ctx, get(page), offered) {
		return
	}
	fields.Set("payment_method", cardValid)
	p.allow(statePaid)
	if c.sendUntilFinal(ctx, postForm(page+"/pay", fields)).redirected() && !p.manualCapture {
		p.expect(statePaid)
	}
}
