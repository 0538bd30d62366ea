package stripesim

import (
	"net/http"
)

// call is the state of one endpoint execution, during which the account's mutex is held. put and emit collect its
// changes for the journal.
type call struct {
	srv         *Server
	acct        *account
	ep          *endpoint
	reader      reader // the request's parameters
	id          string // {id} of the path
	sub         string // {sub} of the path
	now         int64  // Unix seconds, simulator clock
	key         string // idempotency key, empty for none
	requestID   string
	origin      string // the simulator's public origin
	publishable bool
	restricted  bool

	versions []object
	events   []*event
}

// put stores a new version of an object, and adds it to the versions that this call will write to the journal. If the
// call has already put the object, the new version takes the earlier one's place. The exception is a version that an
// event refers to, which the journal must keep.
func (c *call) put(o object) {
	c.acct.store(o)
	for i := len(c.versions) - 1; i >= 0; i-- {
		if c.versions[i].id() == o.id() && !c.hasEvent(i) {
			c.versions[i] = o
			return
		}
	}
	c.versions = append(c.versions, o)
}

// hasEvent reports whether an event emitted by this call references version i.
func (c *call) hasEvent(i int) bool {
	for _, e := range c.events {
		if e.Version == i {
			return true
		}
	}
	return false
}

// endpoint is one route of the API.
type endpoint struct {
	method string
	path   string // http.ServeMux pattern
	params schema
	public bool // a publishable key may call it
	run    func(*call) (any, *apiError)
	lockOn []string // parameters naming the object to lock; default: the path's ID
}

// lockID returns the ID of the object that the call must lock.
func (c *call) lockID() string {
	for _, name := range c.ep.lockOn {
		id := c.reader.str(name)
		if ch := c.acct.charges.get(id); ch != nil {
			return ch.PaymentIntent // a charge shares its PaymentIntent's lock
		}
		if id != "" {
			return id
		}
	}
	return c.id
}

// route returns an endpoint that requires a secret key.
func route(method, path string, run func(*call) (any, *apiError), params schema) endpoint {
	return endpoint{method: method, path: path, run: run, params: params}
}

// publicRoute returns an endpoint that also accepts a publishable key.
func publicRoute(method, path string, run func(*call) (any, *apiError), params schema) endpoint {
	return endpoint{method: method, path: path, run: run, params: params, public: true}
}

func (ep endpoint) locking(params ...string) endpoint {
	ep.lockOn = params
	return ep
}

// endpoints lists the supported Stripe API routes.
var endpoints = []endpoint{
	route("POST", "/v1/payment_intents", (*call).createIntent, createIntentSchema),
	route("GET", "/v1/payment_intents", (*call).listIntents, datedListSchema.and("customer")),
	route("GET", "/v1/payment_intents/search", (*call).searchIntents, accepts("query", "limit", "page")),
	publicRoute("GET", "/v1/payment_intents/{id}", (*call).retrieveIntent, accepts("client_secret", "key")),
	route("POST", "/v1/payment_intents/{id}", (*call).updateIntent, updateIntentSchema),
	publicRoute("POST", "/v1/payment_intents/{id}/confirm", (*call).confirmEndpoint, confirmIntentSchema),
	route("POST", "/v1/payment_intents/{id}/capture", (*call).captureIntent, captureIntentSchema),
	route("POST", "/v1/payment_intents/{id}/cancel", (*call).cancelEndpoint, cancelIntentSchema),

	route("GET", "/v1/charges", (*call).listCharges, datedListSchema.and("customer", "payment_intent")),
	route("GET", "/v1/charges/{id}", retrieve(kindCharge, "charge"), accepts()),

	route("POST", "/v1/refunds", (*call).createRefund, createRefundSchema).locking("payment_intent", "charge"),
	route("GET", "/v1/refunds", (*call).listRefunds, datedListSchema.and("charge", "payment_intent")),
	route("GET", "/v1/refunds/{id}", retrieve(kindRefund, "refund"), accepts()),
	route("POST", "/v1/refunds/{id}", (*call).updateRefund, accepts("metadata[*]")),

	publicRoute("POST", "/v1/payment_methods", (*call).createMethod, createMethodSchema),
	route("GET", "/v1/payment_methods", (*call).listMethods, listSchema.and("customer", "type")),
	route("GET", "/v1/payment_methods/{id}", retrieve(kindMethod, "PaymentMethod"), accepts()),
	route("POST", "/v1/payment_methods/{id}/attach", (*call).attachEndpoint, accepts("customer")),
	route("POST", "/v1/payment_methods/{id}/detach", (*call).detachEndpoint, accepts()),

	publicRoute("POST", "/v1/confirmation_tokens", (*call).createToken, createTokenSchema),
	publicRoute("GET", "/v1/confirmation_tokens/{id}", (*call).retrieveToken, accepts("key")),
	route("POST", "/v1/test_helpers/confirmation_tokens", (*call).createToken, createTokenSchema),

	route("POST", "/v1/customers", (*call).createCustomer, customerSchema),
	route("GET", "/v1/customers", (*call).listCustomers, datedListSchema.and("email")),
	route("GET", "/v1/customers/search", (*call).searchCustomers, accepts("query", "limit", "page")),
	route("GET", "/v1/customers/{id}", retrieve(kindCustomer, "customer"), accepts()),
	route("POST", "/v1/customers/{id}", (*call).updateCustomer, customerSchema),
	route("DELETE", "/v1/customers/{id}", (*call).deleteCustomer, accepts()),
	route("GET", "/v1/customers/{id}/payment_methods", (*call).listMethods, listSchema.and("type")),
	route("GET", "/v1/customers/{id}/payment_methods/{sub}", (*call).customerMethod, accepts()),

	route("POST", "/v1/transfers", (*call).createTransfer, transferSchema),
	route("GET", "/v1/transfers", (*call).listTransfers, datedListSchema.and("destination", "transfer_group")),
	route("GET", "/v1/transfers/{id}", retrieve(kindTransfer, "transfer"), accepts()),

	route("POST", "/v1/invoiceitems", (*call).createInvoiceItem, invoiceItemSchema),
	route("GET", "/v1/invoiceitems", (*call).listInvoiceItems, datedListSchema.and("customer")),
	route("GET", "/v1/invoiceitems/{id}", retrieve(kindInvoiceItem, "invoiceitem"), accepts()),

	route("POST", "/v1/setup_intents", (*call).createSetup, setupSchema),
	publicRoute("GET", "/v1/setup_intents/{id}", (*call).retrieveSetup, accepts("client_secret", "key")),
	publicRoute("POST", "/v1/setup_intents/{id}/confirm", (*call).confirmSetupEndpoint, setupSchema),

	route("GET", "/v1/disputes", (*call).listDisputes, datedListSchema.and("charge", "payment_intent")),
	route("GET", "/v1/disputes/{id}", retrieve(kindDispute, "dispute"), accepts()),
	route("POST", "/v1/disputes/{id}/close", (*call).closeDispute, accepts()),

	route("GET", "/v1/events", (*call).listEvents, datedListSchema.and("type", "types[]")),
	route("GET", "/v1/events/{id}", (*call).retrieveEvent, accepts()),

	route("POST", "/v1/webhook_endpoints", (*call).createHook, hookSchema),
	route("GET", "/v1/webhook_endpoints", (*call).listHooks, listSchema),
	route("GET", "/v1/webhook_endpoints/{id}", (*call).retrieveHook, accepts()),
	route("POST", "/v1/webhook_endpoints/{id}", (*call).updateHook, hookSchema),
	route("DELETE", "/v1/webhook_endpoints/{id}", (*call).deleteHook, accepts()),

	route("GET", "/v1/account", (*call).retrieveAccount, accepts()),
	route("GET", "/v1/balance", (*call).retrieveBalance, accepts()),
	route("GET", "/v1/balance_transactions/{id}", (*call).retrieveTxn, accepts()),
}

// routes builds the mux: the API, Stripe.js, the pages and the controls.
func (s *Server) routes() http.Handler {
	mux := http.NewServeMux()
	for i := range endpoints {
		ep := &endpoints[i]
		mux.HandleFunc(ep.method+" "+ep.path, func(w http.ResponseWriter, r *http.Request) { s.serve(ep, w, r) })
	}

	mux.HandleFunc("/v1/", func(w http.ResponseWriter, r *http.Request) {
		s.serve(&endpoint{method: r.Method, path: r.URL.Path, public: true, run: (*call).listEmitted}, w, r)
	})
	mux.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("ok\n")) })
	s.controls(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodOptions {
			preflight(w)
			return
		}
		mux.ServeHTTP(w, r)
	})
}

// preflight responds to a CORS preflight request.
func preflight(w http.ResponseWriter) {
	h := w.Header()
	allowOrigin(h)
	h.Set("Access-Control-Allow-Methods", "GET, HEAD, PUT, PATCH, POST, DELETE")
	h.Set("Access-Control-Allow-Headers", "Authorization, Content-Type, Idempotency-Key, Stripe-Version")
	h.Set("Access-Control-Max-Age", "300")
	w.WriteHeader(http.StatusOK)
}

func allowOrigin(h http.Header) {
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "Request-Id, Idempotency-Key, Idempotent-Replayed, Original-Request, "+
		"Stripe-Should-Retry, Stripe-Version")
}

// unknownURL returns Stripe's 404 for an unknown route.
func (c *call) unknownURL() (any, *apiError) {
	e := invalid("", "Unrecognized request URL ("+c.ep.method+": "+c.ep.path+
		"). Please see https://stripe.com/docs or we can help at https://support.stripe.com/.")
	e.status = 404
	return nil, e
}
