package stripesim

import (
	"cmp"
	"time"
)

// tokenTTL is how long a ConfirmationToken can be used.
const tokenTTL = 12 * time.Hour

// apiConfirmationToken is the API representation of payment details collected in the browser.
type apiConfirmationToken struct {
	ID               string        `json:"id"`
	Object           string        `json:"object"`
	Created          int64         `json:"created"`
	ExpiresAt        *int64        `json:"expires_at"`
	Livemode         bool          `json:"livemode"`
	MandateData      *struct{}     `json:"mandate_data"`
	PaymentIntent    *string       `json:"payment_intent"`
	Preview          methodPreview `json:"payment_method_preview"`
	ReturnURL        *string       `json:"return_url"`
	SetupFutureUsage *string       `json:"setup_future_usage"`
	SetupIntent      *string       `json:"setup_intent"`
	Shipping         *shipping     `json:"shipping"`
	UseStripeSDK     bool          `json:"use_stripe_sdk"`
}

type methodPreview struct {
	BillingDetails billingDetails `json:"billing_details"`
	Card           pmCard         `json:"card"`
	Type           string         `json:"type"`
}

type confirmationToken struct {
	apiConfirmationToken
	Sim tokenSim `json:"_sim"`
}

type tokenSim struct {
	Method        *method `json:"method"`                   // stored when the token is used
	CaptureMethod string  `json:"capture_method,omitempty"` // the captureMethod option of Stripe.js Elements, if any
}

func (t *confirmationToken) id() string       { return t.ID }
func (t *confirmationToken) createdAt() int64 { return t.Created }
func (t *confirmationToken) kind() string     { return kindToken }
func (t *confirmationToken) wire() any        { return &t.apiConfirmationToken }

var createTokenSchema = accepts(
	"payment_method", "payment_method_data[*]", "return_url", "setup_future_usage", "shipping[*]", "use_stripe_sdk",
	"mandate_data[*]", "payment_method_options[*]", "client_context[*]", "key",
)

// createToken serves both Stripe.js (publishable key, card data) and the test helper (secret key, a payment method
// or pm_card_… token).
func (c *call) createToken() (any, *apiError) {
	r := &c.reader
	conf := c.readConfirmation()
	conf.sdk = conf.sdk || !r.p.has("use_stripe_sdk") // the documented default is true
	usage := r.oneOf("setup_future_usage", "on_session", "off_session")
	capture := r.oneOf("client_context[capture_method]", "automatic", "automatic_async", "manual")
	if r.err != nil {
		return nil, r.err
	}

	m, err := c.tokenMethod()
	if err != nil {
		return nil, err
	}

	expires := c.now + int64(tokenTTL.Seconds())
	t := &confirmationToken{
		apiConfirmationToken: apiConfirmationToken{
			ID:               newID("ctoken_1", 23),
			Object:           "confirmation_token",
			Created:          c.now,
			ExpiresAt:        &expires,
			Preview:          methodPreview{BillingDetails: m.BillingDetails, Card: m.Card, Type: m.Type},
			ReturnURL:        optional(conf.returnURL),
			SetupFutureUsage: optional(usage),
			UseStripeSDK:     conf.sdk,
		},
		Sim: tokenSim{Method: m, CaptureMethod: capture},
	}
	if r.p.has("shipping") {
		t.Shipping = r.readShipping()
	}

	c.put(t)
	return &t.apiConfirmationToken, nil
}

func (c *call) tokenMethod() (*method, *apiError) {
	if c.reader.p.has("payment_method_data") {
		return c.readMethod("payment_method_data")
	}
	name := c.reader.str("payment_method")
	if card := cardsByToken[name]; card != nil {
		return c.newMethod(card, 12, expiryYear(c.now)), nil
	}
	if name == "" {
		return nil, missingParam("payment_method_data")
	}
	return c.methodByName(name, "payment_method")
}

// consumeToken applies a ConfirmationToken to pi and marks it as used.
func (c *call) consumeToken(pi *intent, conf confirmation) (*method, *apiError) {
	t := c.acct.tokens.get(conf.token)
	switch {
	case t == nil:
		return nil, noSuchToken(conf.token)
	case t.PaymentIntent != nil:
		return nil, executionError("payment_intent_confirmation_token_invalid", "", "The ConfirmationToken "+t.ID+
			" has already been used to confirm a PaymentIntent. Create a new ConfirmationToken.")
	case *t.ExpiresAt <= c.now:
		return nil, executionError("payment_intent_confirmation_token_invalid", "",
			"The ConfirmationToken "+t.ID+" has expired. Create a new ConfirmationToken.")
	case deref(t.SetupFutureUsage) != deref(pi.SetupFutureUsage):
		return nil, executionError("", "setup_future_usage",
			"The provided setup_future_usage ("+cmp.Or(deref(pi.SetupFutureUsage), "none")+
				") does not match the setup_future_usage from the ConfirmationToken ("+
				cmp.Or(deref(t.SetupFutureUsage), "none")+").")
	case t.Sim.CaptureMethod != "" && (t.Sim.CaptureMethod == "manual") != (pi.CaptureMethod == "manual"):
		return nil, executionError("", "capture_method", "The provided capture_method ("+pi.CaptureMethod+
			") does not match the expected capture_method ("+t.Sim.CaptureMethod+") from Stripe Elements.")
	}

	m, err := c.useMethod(pi, t.Sim.Method)
	if err != nil {
		return nil, err
	}
	if pi.Shipping == nil {
		pi.Shipping = t.Shipping
	}

	spent := *t
	spent.PaymentIntent = &pi.ID
	c.put(&spent)
	if c.acct.methods.get(m.ID) == nil {
		c.put(m)
	}
	return m, nil
}

func (c *call) retrieveToken() (any, *apiError) {
	t := c.acct.tokens.get(c.id)
	if t == nil {
		return nil, noSuchToken(c.id)
	}
	return &t.apiConfirmationToken, nil
}
