package stripesim

import "strings"

// pathObjects maps a route's collection to the kind of object that its {id} names.
var pathObjects = map[string]struct{ kind, noun string }{
	"/v1/payment_intents":   {kindIntent, "payment_intent"},
	"/v1/refunds":           {kindRefund, "refund"},
	"/v1/payment_methods":   {kindMethod, "PaymentMethod"},
	"/v1/customers":         {kindCustomer, "customer"},
	"/v1/setup_intents":     {kindSetup, "setupintent"},
	"/v1/disputes":          {kindDispute, "dispute"},
	"/v1/webhook_endpoints": {kindEndpoint, "webhook_endpoint"},
}

// checkReferences returns resource_missing if a POST names an object that never existed. It runs before the idempotency
// key is looked up. It must therefore accept a deleted object: otherwise a retry after the deletion would get this
// error instead of its stored response.
func (c *call) checkReferences() *apiError {
	// Skip a request with unknown parameters, so that it gets the error for those from exchange.run.
	if c.ep.method != "POST" || c.ep.params.check(c.reader.p) != nil {
		return nil
	}
	missing := func(kind, id string) bool {
		testToken := kind == kindMethod && cardsByToken[id] != nil
		return id != "" && !testToken && c.acct.find(kind, id) == nil
	}

	collection, _, _ := strings.Cut(c.ep.path, "/{id}")
	if o, ok := pathObjects[collection]; ok && missing(o.kind, c.id) {
		return noSuch(o.noun, c.id)
	}
	if id := c.reader.str("charge"); missing(kindCharge, id) {
		return noSuch("charge", id)
	}
	if id := c.reader.str("payment_intent"); missing(kindIntent, id) {
		return noSuch("payment_intent", id)
	}
	if id := c.reader.str("customer"); missing(kindCustomer, id) {
		return noSuchParam("customer", id, "customer")
	}
	if id := c.reader.str("payment_method"); missing(kindMethod, id) {
		return noSuchMethod(id, "payment_method")
	}
	if id := c.reader.str("confirmation_token"); missing(kindToken, id) {
		return noSuchToken(id)
	}
	return nil
}

func noSuchMethod(id, param string) *apiError {
	if strings.HasPrefix(id, "pm_card_") {
		return noSuchParam("PaymentMethod test token", id, param)
	}
	return noSuchParam("PaymentMethod", id, param)
}

func noSuchToken(id string) *apiError {
	e := noSuch("confirmation_token", id)
	e.Param = "confirmation_token"
	return e
}
