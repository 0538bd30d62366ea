package stripesim

import (
	"strings"
	"time"
)

// apiPaymentMethod is the API representation of a card.
type apiPaymentMethod struct {
	ID             string            `json:"id"`
	Object         string            `json:"object"`
	BillingDetails billingDetails    `json:"billing_details"`
	Card           pmCard            `json:"card"`
	Created        int64             `json:"created"`
	Customer       *string           `json:"customer"`
	Livemode       bool              `json:"livemode"`
	Metadata       map[string]string `json:"metadata"`
	Type           string            `json:"type"`
}

type address struct {
	City       *string `json:"city"`
	Country    *string `json:"country"`
	Line1      *string `json:"line1"`
	Line2      *string `json:"line2"`
	PostalCode *string `json:"postal_code"`
	State      *string `json:"state"`
}

type billingDetails struct {
	Address address `json:"address"`
	Email   *string `json:"email"`
	Name    *string `json:"name"`
	Phone   *string `json:"phone"`
}

type pmCard struct {
	Brand             string       `json:"brand"`
	Checks            cardChecks   `json:"checks"`
	Country           string       `json:"country"`
	ExpMonth          int64        `json:"exp_month"`
	ExpYear           int64        `json:"exp_year"`
	Fingerprint       string       `json:"fingerprint"`
	Funding           string       `json:"funding"`
	Last4             string       `json:"last4"`
	Networks          cardNetworks `json:"networks"`
	ThreeDSecureUsage cardUsage    `json:"three_d_secure_usage"`
	Wallet            *struct{}    `json:"wallet"`
}

type cardChecks struct {
	AddressLine1Check      *string `json:"address_line1_check"`
	AddressPostalCodeCheck *string `json:"address_postal_code_check"`
	CVCCheck               *string `json:"cvc_check"`
}

type cardNetworks struct {
	Available []string `json:"available"`
	Preferred *string  `json:"preferred"`
}

type cardUsage struct {
	Supported bool `json:"supported"`
}

// method is a stored PaymentMethod with its internal state.
type method struct {
	apiPaymentMethod
	Sim methodSim `json:"_sim"`
}

type methodSim struct {
	CardToken string `json:"card"`               // key into cardsByToken
	SetUp     bool   `json:"set_up,omitempty"`   // saved for off-session use
	Spent     bool   `json:"spent,omitempty"`    // used without a customer: cannot be attached or used again
	Detached  bool   `json:"detached,omitempty"` // cannot be used again
}

func (m *method) id() string       { return m.ID }
func (m *method) createdAt() int64 { return m.Created }
func (m *method) kind() string     { return kindMethod }
func (m *method) wire() any        { return &m.apiPaymentMethod }
func (m *method) card() *testCard  { return cardsByToken[m.Sim.CardToken] }

// newMethod builds a PaymentMethod for a test card.
func (c *call) newMethod(card *testCard, month, year int64) *method {
	return &method{
		apiPaymentMethod: apiPaymentMethod{
			ID:       newID("pm_1", 23),
			Object:   "payment_method",
			Created:  c.now,
			Type:     "card",
			Metadata: map[string]string{},
			Card: pmCard{
				Brand:             card.brand,
				Checks:            cardChecks{CVCCheck: new("pass")},
				Country:           "US",
				ExpMonth:          month,
				ExpYear:           year,
				Fingerprint:       cardFingerprint(card.number),
				Funding:           card.funding,
				Last4:             card.number[len(card.number)-4:],
				Networks:          cardNetworks{Available: []string{card.brand}},
				ThreeDSecureUsage: cardUsage{Supported: card.auth != authNotSupported},
			},
		},
		Sim: methodSim{CardToken: card.token},
	}
}

var createMethodSchema = accepts(
	"type", "card[number]", "card[exp_month]", "card[exp_year]", "card[cvc]", "card[token]", "billing_details[*]",
	"metadata[*]", "allow_redisplay", "key", "payment_user_agent", "referrer", "time_on_page", "guid", "muid", "sid",
)

func expiryYear(now int64) int64 { return int64(time.Unix(now, 0).UTC().Year()) + 2 }

func (c *call) createMethod() (any, *apiError) {
	m, err := c.readMethod("")
	if err != nil {
		return nil, err
	}
	c.put(m)
	return &m.apiPaymentMethod, nil
}

// methodFromData creates and stores a PaymentMethod from the parameters nested under name.
func (c *call) methodFromData(name string) (*method, *apiError) {
	m, err := c.readMethod(name)
	if err == nil {
		c.put(m)
	}
	return m, err
}

// readMethod builds a PaymentMethod from the parameters under prefix, or from the top level if prefix is empty.
func (c *call) readMethod(prefix string) (*method, *apiError) {
	r := &c.reader
	at := func(name string) string {
		if prefix == "" {
			return name
		}
		return prefix + "[" + name + "]"
	}
	kind := r.required(at("type"))
	if r.err == nil && kind != "card" {
		r.fail(invalid(at("type"), "Invalid "+at("type")+": this simulator knows card."))
	}

	billing := r.readBilling(at("billing_details"))
	if r.err != nil {
		return nil, r.err
	}

	var m *method
	if token := r.str(at("card") + "[token]"); token != "" {
		card := cardsByToken["pm_card_"+strings.TrimPrefix(token, "tok_")]
		if card == nil {
			return nil, noSuchParam("token", token, at("card")+"[token]")
		}
		m = c.newMethod(card, 12, expiryYear(c.now))
	} else {
		var err *apiError
		if m, err = c.readCard(r, at("card")); err != nil {
			return nil, err
		}
	}

	m.BillingDetails = billing
	if prefix == "" {
		m.Metadata = r.metadata(nil)
	}
	return m, r.err
}

func (c *call) attachEndpoint() (any, *apiError) {
	name := c.reader.required("customer")
	if c.reader.err != nil {
		return nil, c.reader.err
	}
	if c.findCustomer(name) == nil {
		return nil, noSuchParam("customer", name, "customer")
	}

	m := c.acct.methods.get(c.id)
	if m == nil && cardsByToken[c.id] == nil {
		return nil, noSuch("PaymentMethod", c.id)
	}

	m, err := c.methodByName(c.id, "id")
	if err != nil {
		return nil, err
	}
	if m, err = c.attach(m, name); err != nil {
		return nil, err
	}
	return &m.apiPaymentMethod, nil
}

func (c *call) attach(m *method, customer string) (*method, *apiError) {
	if m.Customer != nil && *m.Customer != customer {
		return nil, executionError("", "", "The payment method you provided has already been attached to a customer.")
	}
	next := *m
	next.Customer = &customer
	c.put(&next)
	c.emit("payment_method.attached", &next)
	return &next, nil
}

func (c *call) detachEndpoint() (any, *apiError) {
	m := c.acct.methods.get(c.id)
	if m == nil {
		return nil, noSuch("PaymentMethod", c.id)
	}
	if m.Customer == nil {
		return nil, executionError("", "",
			"The payment method you provided is not attached to a customer so detachment is impossible.")
	}
	return &c.detach(m).apiPaymentMethod, nil
}

// detach removes a PaymentMethod from its customer. It cannot be used again.
func (c *call) detach(m *method) *method {
	next := *m
	next.Customer, next.Sim.Detached = nil, true
	c.put(&next)
	c.emit("payment_method.detached", &next)
	return &next
}

// customerMethod handles GET /v1/customers/{id}/payment_methods/{sub}.
func (c *call) customerMethod() (any, *apiError) {
	m := c.acct.methods.get(c.sub)
	if m == nil || deref(m.Customer) != c.id {
		e := noSuch("PaymentMethod", c.sub)
		e.Param = "customer"
		return nil, e
	}
	return &m.apiPaymentMethod, nil
}

// listMethods serves both a customer's methods and GET /v1/payment_methods.
func (c *call) listMethods() (any, *apiError) {
	owner := c.id
	if owner == "" {
		owner = c.reader.str("customer")
	} else if c.findCustomer(owner) == nil {
		return nil, noSuch("customer", owner)
	}
	return listOf(c, &c.acct.methods, "PaymentMethod", func(m *method) bool {
		return owner != "" && deref(m.Customer) == owner
	})
}
