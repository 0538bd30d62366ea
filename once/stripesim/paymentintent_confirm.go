package stripesim

import "net/url"

var confirmIntentSchema = accepts(
	"capture_method", "client_secret", "confirmation_token", "error_on_requires_action", "mandate",
	"mandate_data[*]", "off_session", "payment_method", "payment_method_data[*]", "payment_method_options[*]",
	"payment_method_types[]", "radar_options[*]", "receipt_email", "return_url", "setup_future_usage",
	"shipping[*]", "use_stripe_sdk", "key",
)

const returnURLNeeded = "This PaymentIntent is configured to accept payment methods enabled in your Dashboard. " +
	"Because some of these payment methods might redirect your customer off of your page, you must provide a " +
	"`return_url`. If you don't want to accept redirect-based payment methods, set " +
	"`automatic_payment_methods[enabled]` to `true` and `automatic_payment_methods[allow_redirects]` to `never` " +
	"when creating Setup Intents and Payment Intents."

const methodMissing = "You cannot confirm this PaymentIntent because it's missing a payment method. You can either " +
	"update the PaymentIntent with a payment method and then confirm it again, or confirm it again directly with a " +
	"payment method or ConfirmationToken."

// confirmation holds the parameters specific to confirming an intent.
type confirmation struct {
	returnURL     string
	offSession    bool
	errorOnAction bool
	sdk           bool
	token         string
}

func (c *call) readConfirmation() confirmation {
	r := &c.reader
	conf := confirmation{
		returnURL:     r.str("return_url"),
		errorOnAction: r.bool("error_on_requires_action"),
		sdk:           r.bool("use_stripe_sdk"),
		token:         r.str("confirmation_token"),
	}
	switch v := r.str("off_session"); v {
	case "true", "one_off", "recurring":
		conf.offSession = true
	case "", "false":
	default:
		r.fail(invalid("off_session", "Invalid off_session: must be one of true, false, one_off, recurring"))
	}

	u, err := url.Parse(conf.returnURL)
	if conf.returnURL != "" && (err != nil || u.Scheme == "" || u.Host == "" && u.Opaque == "" && u.Path == "") {
		r.fail(invalid("return_url", "Not a valid URL").withCode("url_invalid"))
	}
	if c.publishable && conf.offSession {
		r.fail(invalid("off_session", "You cannot set off_session with a publishable key."))
	}
	return conf
}

// checkFutureUsage refuses to save a payment method while the customer is away.
func (conf confirmation) checkFutureUsage(pi *intent) *apiError {
	if conf.offSession && pi.SetupFutureUsage != nil {
		return invalid("setup_future_usage", "You cannot confirm with `off_session=true` when "+
			"`setup_future_usage` is also set. The customer must be present to save a payment method.")
	}
	return nil
}

// confirmEndpoint handles POST /v1/payment_intents/{id}/confirm.
func (c *call) confirmEndpoint() (any, *apiError) {
	stored, err := c.findIntent()
	if err != nil {
		return nil, err
	}

	conf := c.readConfirmation()
	pi := stored.edit()
	c.readConfirmFields(pi)
	c.reader.fail(conf.checkFutureUsage(pi))
	if c.reader.err != nil {
		return nil, c.reader.err
	}
	if err := stored.may(verbConfirm); err != nil {
		return nil, err
	}

	m, err := c.chooseMethod(pi, conf)
	if err != nil {
		return nil, err
	}
	return c.confirmIntent(pi, m, conf)
}

func (c *call) readConfirmFields(pi *intent) {
	r := &c.reader
	r.setEmail("receipt_email", 800, &pi.ReceiptEmail)
	if v := r.oneOf("setup_future_usage", "on_session", "off_session"); v != "" {
		pi.SetupFutureUsage = &v
	}
	if v := r.oneOf("capture_method", "automatic", "automatic_async", "manual"); v != "" {
		pi.CaptureMethod = v
	}
	if r.p.has("shipping") {
		pi.Shipping = r.readShipping()
	}
}

// confirmIntent confirms pi, which must be a mutable copy. The PaymentIntent is stored even if confirmation fails.
func (c *call) confirmIntent(pi *intent, m *method, conf confirmation) (any, *apiError) {
	if tok := c.acct.tokens.get(conf.token); tok != nil { // request parameters override the token's
		if conf.returnURL == "" {
			conf.returnURL = deref(tok.ReturnURL)
		}
		if !c.reader.p.has("use_stripe_sdk") {
			conf.sdk = tok.UseStripeSDK
		}
	}
	if m == nil {
		return nil, c.failConfirmation(pi, executionError("payment_intent_unexpected_state", "", methodMissing))
	}

	if pi.returnURLRequired() && conf.returnURL == "" {
		return nil, c.failConfirmation(pi, executionError("", "", returnURLNeeded))
	}
	pi.Sim.ReturnURL = conf.returnURL
	pi.NextAction, pi.LastPaymentError = nil, nil
	pi.Sim.Confirmations++
	if pi.Sim.Confirmations > c.srv.cfg.limits.MaxConfirmations {
		c.cancelIntent(pi, reasonAutomatic)
		return c.show(pi), nil
	}
	if needsAuthentication(pi, m, conf) {
		return c.requireAction(pi, m, conf)
	}
	return c.chargeIntent(pi, m)
}

// failConfirmation stores pi and attaches it to e. On Stripe, a create with confirm=true leaves a PaymentIntent
// behind even when it fails.
func (c *call) failConfirmation(pi *intent, e *apiError) *apiError {
	c.put(pi)
	return e.withIntent(pi)
}

// chargeIntent authorizes the payment and captures it unless capture_method is manual.
func (c *call) chargeIntent(pi *intent, m *method) (any, *apiError) {
	ch, out := c.authorize(pi, m)
	pi.LatestCharge = &ch.ID
	if out != approved {
		pi.Status, pi.PaymentMethod, pi.NextAction = needsMethod, nil, nil
		pi.Sim.Authenticated = ""
		pi.LastPaymentError = lastError(out, ch, m)
		c.spendMethod(m)
		c.put(ch)
		c.put(pi)
		c.emit("charge.failed", ch)
		c.emit("payment_intent.payment_failed", pi)
		return nil, declineError(out, ch, pi, m)
	}

	c.markMethodUsed(pi, m)
	pi.NextAction, pi.LastPaymentError = nil, nil
	if pi.CaptureMethod == "manual" {
		pi.Status, pi.AmountCapturable = needsCapture, pi.Amount
		pi.Sim.CaptureBefore = c.now + int64(authorizationTTL.Seconds())
		c.put(ch)
		c.put(pi)
		c.emit("charge.succeeded", ch)
		c.emit("payment_intent.amount_capturable_updated", pi)
		return c.show(pi), nil
	}

	pi.Status, pi.AmountReceived = succeeded, pi.Amount
	ch.Captured, ch.AmountCaptured = true, ch.Amount
	c.recordCharge(ch, m.card().fundsDelay())
	c.put(ch)
	c.put(pi)
	c.emit("charge.succeeded", ch)
	c.emit("payment_intent.succeeded", pi)
	c.openDispute(ch, m.card())
	return c.show(pi), nil
}

// show returns the fields of pi that the caller's API key may read.
func (c *call) show(pi *intent) any {
	if c.publishable {
		return pi.public()
	}
	return &pi.apiPaymentIntent
}

// chooseMethod resolves the PaymentMethod from confirmation_token, payment_method_data or payment_method, and
// falls back to the one already on pi. It returns nil if there is none.
func (c *call) chooseMethod(pi *intent, conf confirmation) (*method, *apiError) {
	r := &c.reader
	named := r.str("payment_method")
	switch {
	case conf.token != "" && named != "":
		return nil, invalid("", "You may only specify one of these parameters: confirmation_token, payment_method.")
	case conf.token != "":
		return c.consumeToken(pi, conf)
	case r.p.has("payment_method_data"):
		m, err := c.methodFromData("payment_method_data")
		if err != nil {
			return nil, err
		}
		return c.useMethod(pi, m)
	case named != "":
		m, err := c.methodByName(named, "payment_method")
		if err != nil {
			return nil, err
		}
		return c.useMethod(pi, m)
	case pi.PaymentMethod != nil:
		return c.acct.methods.get(*pi.PaymentMethod), nil
	}
	return nil, nil
}

// methodByName resolves a PaymentMethod ID, or creates a PaymentMethod from a pm_card_… test token.
func (c *call) methodByName(name, param string) (*method, *apiError) {
	if card := cardsByToken[name]; card != nil {
		m := c.newMethod(card, 12, expiryYear(c.now))
		c.put(m)
		return m, nil
	}

	m := c.acct.methods.get(name)
	if m == nil {
		return nil, noSuchMethod(name, param)
	}
	if m.Sim.Detached || m.Sim.Spent && m.Customer == nil {
		return nil, executionError("", "", "The provided PaymentMethod was previously used with a PaymentIntent "+
			"without Customer attachment, shared with a connected account without Customer attachment, or was "+
			"detached from a Customer. It may not be used again. To use a PaymentMethod multiple times, you must "+
			"attach it to a Customer first.")
	}
	return m, nil
}

// useMethod sets m on pi. It fails if m belongs to a different customer.
func (c *call) useMethod(pi *intent, m *method) (*method, *apiError) {
	if m.Customer != nil && deref(pi.Customer) != *m.Customer {
		return nil, executionError("", "", "The provided PaymentMethod belongs to a Customer; you must pass that "+
			"Customer in the request: `"+*m.Customer+"`.")
	}
	pi.PaymentMethod = &m.ID
	if pi.Sim.Authenticated != m.ID {
		pi.Sim.Authenticated = ""
	}
	return m, nil
}

// markMethodUsed updates m after a successful payment. With a customer and setup_future_usage, m is saved.
// Otherwise an unattached m cannot be reused.
func (c *call) markMethodUsed(pi *intent, m *method) {
	if pi.Customer == nil || pi.SetupFutureUsage == nil {
		c.spendMethod(m)
		return
	}
	next := *m
	next.Customer = pi.Customer
	next.Sim.SetUp = next.Sim.SetUp || *pi.SetupFutureUsage == "off_session"
	c.put(&next)
}

// spendMethod prevents the reuse of m unless it is attached to a customer.
func (c *call) spendMethod(m *method) {
	if m.Customer == nil {
		next := *m
		next.Sim.Spent = true
		c.put(&next)
	}
}
