package stripesim

import (
	"crypto/subtle"
	"strings"
	"unicode"
)

// intentFields are the parameters shared by create and update. Options for non-card payment methods are ignored.
var intentFields = []string{
	"amount", "currency", "customer", "description", "metadata[*]", "payment_method",
	"payment_method_types[]", "payment_method_options[*]", "payment_method_data[*]", "receipt_email",
	"setup_future_usage", "shipping[*]", "statement_descriptor", "statement_descriptor_suffix", "capture_method",
}

var createIntentSchema = accepts(intentFields...).and(
	"automatic_payment_methods[enabled]", "automatic_payment_methods[allow_redirects]", "confirmation_method",
	"confirm", "confirmation_token", "error_on_requires_action", "mandate", "mandate_data[*]", "off_session",
	"radar_options[*]", "return_url", "use_stripe_sdk",
	"application_fee_amount", "on_behalf_of", "transfer_data[amount]", "transfer_data[destination]", "transfer_group")

// createIntent creates a PaymentIntent, and confirms it if confirm=true.
func (c *call) createIntent() (any, *apiError) {
	r := &c.reader
	r.required("amount")
	r.required("currency")
	pi := &intent{apiPaymentIntent: apiPaymentIntent{
		Object:               "payment_intent",
		Created:              c.now,
		Status:               needsMethod,
		PaymentMethodOptions: methodOptions{Card: cardOptions{RequestThreeDSecure: "automatic"}},
	}}
	pi.CaptureMethod, pi.ConfirmationMethod = "automatic", "automatic"
	if v := r.oneOf("confirmation_method", "automatic", "manual"); v != "" {
		pi.ConfirmationMethod = v
	}

	c.readMethodTypes(pi)
	c.readIntentFields(pi)
	c.readConnectFields(pi)
	confirm := r.bool("confirm")
	conf := c.readConfirmation()
	r.fail(conf.checkFutureUsage(pi))
	if !confirm && r.err == nil {
		confirmOnly := []string{
			"return_url", "off_session", "error_on_requires_action", "mandate", "mandate_data", "confirmation_token",
		}
		for _, name := range confirmOnly {
			if r.p.has(name) {
				r.fail(invalid(name, "You can only provide `"+name+"` when `confirm` is true."))
			}
		}
	}

	if r.err != nil {
		return nil, r.err
	}
	pi.ID = newID("pi_3", 23)
	pi.ClientSecret = newID(pi.ID+"_secret_", 25)
	m, err := c.chooseMethod(pi, conf)
	if err != nil {
		return nil, err
	}
	if m != nil {
		pi.Status = needsConfirmation
	}

	c.put(pi)
	c.emit("payment_intent.created", pi)
	if confirm {
		return c.confirmIntent(pi.edit(), m, conf)
	}
	return &pi.apiPaymentIntent, nil
}

// readMethodTypes reads payment_method_types or automatic_payment_methods, the default since API version
// 2023-08-16.
func (c *call) readMethodTypes(pi *intent) {
	r := &c.reader
	types := r.p.all("payment_method_types[]")
	automatic := r.p.has("automatic_payment_methods")
	enabled := r.bool("automatic_payment_methods[enabled]")
	redirects := r.oneOf("automatic_payment_methods[allow_redirects]", "always", "never")
	if automatic && len(types) > 0 {
		r.fail(invalid("", "You may only specify one of these parameters: automatic_payment_methods, "+
			"payment_method_types."))
	}
	if _, sent := r.p.get("automatic_payment_methods[enabled]"); automatic && !sent {
		r.fail(missingParam("automatic_payment_methods[enabled]"))
	}

	for _, t := range types {
		if t != "card" {
			r.fail(invalid("payment_method_types",
				"The payment method type provided: "+t+" is invalid. This simulator knows card."))
		}
	}

	pi.PaymentMethodTypes = []string{"card"}
	if len(types) == 0 && (!automatic || enabled) {
		if redirects == "" {
			redirects = "always"
		}
		pi.AutomaticPaymentMethods = &automaticMethods{AllowRedirects: redirects, Enabled: true}
	}
}

// readIntentFields applies the parameters that create and update share.
func (c *call) readIntentFields(pi *intent) {
	r := &c.reader
	if r.str("currency") != "" {
		pi.Currency = r.requiredCurrency()
	}
	if n, sent := r.int("amount"); sent {
		pi.Amount = n
		r.checkAmount(n, pi.Currency)
	}

	if v := r.str("customer"); v != "" {
		if c.acct.customers.get(v) == nil {
			r.fail(noSuchParam("customer", v, "customer"))
		}
		pi.Customer = &v
	}
	if v := r.oneOf("capture_method", "automatic", "automatic_async", "manual"); v != "" {
		pi.CaptureMethod = v
	}
	if v := r.oneOf("payment_method_options[card][request_three_d_secure]", "automatic", "any", "challenge"); v != "" {
		pi.PaymentMethodOptions.Card.RequestThreeDSecure = v
	}

	r.set("description", 1000, &pi.Description)
	r.setEmail("receipt_email", 800, &pi.ReceiptEmail)
	r.setDescriptor("statement_descriptor", &pi.StatementDescriptor)
	r.setDescriptor("statement_descriptor_suffix", &pi.StatementDescriptorSuffix)
	if _, sent := r.p.get("setup_future_usage"); sent {
		pi.SetupFutureUsage = optional(r.oneOf("setup_future_usage", "on_session", "off_session"))
	}
	if r.p.has("shipping") {
		pi.Shipping = r.readShipping()
	}

	pi.Metadata = r.metadata(pi.Metadata)
}

func (r *reader) setDescriptor(name string, field **string) {
	r.set(name, 22, field)
	if v := r.str(name); strings.ContainsAny(v, `<>'"\*`) {
		r.fail(invalid(name, "The statement descriptor contains one or more invalid characters: < > \\ ' \" *"))
	}
	nonLatin := func(c rune) bool { return c > unicode.MaxLatin1 && !unicode.Is(unicode.Latin, c) }
	if strings.ContainsFunc(r.str(name), nonLatin) {
		r.fail(invalid(name, "The statement descriptor must be in Latin characters."))
	}
}

func (r *reader) readShipping() *shipping {
	b := r.readBilling("shipping")
	return &shipping{
		Address:        b.Address,
		Name:           b.Name,
		Phone:          b.Phone,
		Carrier:        optional(r.str("shipping[carrier]")),
		TrackingNumber: optional(r.str("shipping[tracking_number]")),
	}
}

// findIntent returns the PaymentIntent named in the path. A publishable key must also send the client secret.
func (c *call) findIntent() (*intent, *apiError) {
	pi := c.acct.intents.get(c.id)
	if pi == nil {
		return nil, noSuch("payment_intent", c.id)
	}
	secret, sent := c.reader.p.get("client_secret")
	switch {
	case c.publishable && !sent:
		return nil, missingParam("client_secret")
	case sent && subtle.ConstantTimeCompare([]byte(secret), []byte(pi.ClientSecret)) != 1:
		return nil, invalid("client_secret", "The client_secret provided does not match the client_secret "+
			"associated with the PaymentIntent.").withCode("payment_intent_invalid_parameter")
	}
	return pi, nil
}

func (c *call) retrieveIntent() (any, *apiError) {
	pi, err := c.findIntent()
	if err != nil {
		return nil, err
	}
	return c.show(pi), nil
}

func (c *call) listIntents() (any, *apiError) {
	customer := c.reader.str("customer")
	return listOf(c, &c.acct.intents, "payment_intent", func(pi *intent) bool {
		return matchesFilter(customer, deref(pi.Customer))
	})
}

var updateIntentSchema = accepts(intentFields...)

// updateIntent updates a PaymentIntent. Payment details are frozen once it is authorized or canceled; metadata and
// description can always change. Any update clears last_payment_error.
func (c *call) updateIntent() (any, *apiError) {
	stored, err := c.findIntent()
	if err != nil {
		return nil, err
	}

	pi := stored.edit()
	pi.LastPaymentError = nil
	c.readIntentFields(pi)
	if c.reader.err != nil {
		return nil, c.reader.err
	}

	paymentDetails := []string{
		"amount", "currency", "payment_method", "payment_method_data", "customer", "capture_method",
		"setup_future_usage", "shipping", "payment_method_options",
	}
	for _, name := range paymentDetails {
		if c.reader.p.has(name) {
			if err := stored.may(verbUpdate); err != nil {
				return nil, err
			}
		}
	}
	if c.reader.p.has("payment_method") || c.reader.p.has("payment_method_data") {
		if _, err := c.chooseMethod(pi, confirmation{}); err != nil {
			return nil, err
		}
		pi.NextAction = nil
		pi.Status = needsConfirmation
	}

	c.put(pi)
	return &pi.apiPaymentIntent, nil
}

var captureIntentSchema = accepts(
	"amount_to_capture", "metadata[*]", "statement_descriptor", "statement_descriptor_suffix", "final_capture",
	"application_fee_amount", "transfer_data[amount]",
)

// captureIntent captures all or part of an authorization and releases the remainder.
func (c *call) captureIntent() (any, *apiError) {
	r := &c.reader
	stored, err := c.findIntent()
	if err != nil {
		return nil, err
	}

	amount, sent := r.int("amount_to_capture")
	pi := stored.edit()
	pi.Metadata = r.metadata(pi.Metadata)
	r.setDescriptor("statement_descriptor", &pi.StatementDescriptor)
	r.setDescriptor("statement_descriptor_suffix", &pi.StatementDescriptorSuffix)
	c.readConnectFields(pi)
	if r.err != nil {
		return nil, r.err
	}
	if err := stored.may(verbCapture); err != nil {
		return nil, err
	}

	switch {
	case !sent:
		amount = pi.AmountCapturable
	case amount < 1:
		return nil, badInteger("amount_to_capture", "This value must be greater than or equal to 1.")
	case amount > pi.AmountCapturable:
		return nil, executionError("amount_too_large", "amount_to_capture",
			"You cannot capture more than the amount authorized ("+formatMoney(pi.AmountCapturable, pi.Currency)+
				").").withIntent(stored)
	}

	ch := *c.acct.charges.get(*pi.LatestCharge)
	ch.Captured, ch.AmountCaptured = true, amount
	ch.ApplicationFeeAmount, ch.TransferData = pi.ApplicationFeeAmount, pi.TransferData
	ch.StatementDescriptor, ch.StatementDescriptorSuffix = pi.StatementDescriptor, pi.StatementDescriptorSuffix
	ch.PaymentMethodDetails.Card.CaptureBefore = nil
	pi.Status, pi.AmountReceived, pi.AmountCapturable = succeeded, amount, 0
	m := c.acct.methods.get(ch.PaymentMethod)
	c.recordCharge(&ch, m.card().fundsDelay())
	if rest := ch.Amount - amount; rest > 0 {
		c.release(&ch, rest, "")
	}

	c.put(pi)
	c.emit("charge.captured", &ch)
	c.emit("payment_intent.succeeded", pi)
	c.openDispute(&ch, m.card())
	return &pi.apiPaymentIntent, nil
}

var cancelIntentSchema = accepts("cancellation_reason")

func (c *call) cancelEndpoint() (any, *apiError) {
	stored, err := c.findIntent()
	if err != nil {
		return nil, err
	}
	reason := c.reader.oneOf("cancellation_reason", "duplicate", "fraudulent", "requested_by_customer", "abandoned")
	if c.reader.err != nil {
		return nil, c.reader.err
	}
	if err := stored.may(verbCancel); err != nil {
		return nil, err
	}
	pi := stored.edit()
	c.cancelIntent(pi, reason)
	return &pi.apiPaymentIntent, nil
}

// cancelIntent cancels pi, which must be a mutable copy, and voids its authorization.
func (c *call) cancelIntent(pi *intent, reason string) {
	if pi.Status == needsCapture {
		ch, refundReason := *c.acct.charges.get(*pi.LatestCharge), ""
		if reason == reasonAutomatic {
			refundReason = "expired_uncaptured_charge"
		}
		c.release(&ch, ch.Amount, refundReason)
		if reason == reasonAutomatic {
			c.emit("charge.expired", &ch)
		}
	}
	at := c.now
	pi.Status, pi.AmountCapturable, pi.NextAction = canceled, 0, nil
	pi.CanceledAt, pi.CancellationReason = &at, optional(reason)
	c.put(pi)
	c.emit("payment_intent.canceled", pi)
}

// reasonAutomatic is the cancellation_reason when Stripe itself cancels a PaymentIntent.
const reasonAutomatic = "automatic"

// expireAuthorizations cancels authorizations older than authorizationTTL.
func (c *call) expireAuthorizations() {
	for i := len(c.acct.intents.rows) - 1; i >= 0; i-- {
		pi := c.acct.intents.rows[i]
		if pi.Status == needsCapture && pi.Sim.CaptureBefore <= c.now {
			c.cancelIntent(pi.edit(), reasonAutomatic)
		}
	}
}
