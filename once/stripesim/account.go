package stripesim

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
)

// account holds the objects of one key pair (sk_test_x and pk_test_x), or of one of its connected accounts. mu is
// held while an endpoint executes, but not during journal writes, injected delays or network I/O.
type account struct {
	name      string // the part of the key after sk_test_; see also connectedSeparator
	acct      string // acct_…
	connected string // equals acct in a connected account, and is otherwise empty

	mu           sync.Mutex
	intents      table[*intent]
	charges      table[*charge]
	methods      table[*method]
	tokens       table[*confirmationToken]
	customers    table[*customer]
	refunds      table[*refund]
	disputes     table[*dispute]
	setups       table[*setup]
	txns         table[*balanceTxn]
	endpoints    table[*hook]
	transfers    table[*transfer]
	invoiceItems table[*invoiceItem]
	payloads     table[*payload]
	tables       map[string]anyTable         // the tables above, by object kind
	emitted      map[string]*table[*payload] // the latest objects from Sim.Emit, by the URL of their list
	events       table[*event]
	idem         map[string]*idempotencyRecord
	claims       int                      // number of keys reserved; triggers pruning
	locked       map[string]chan struct{} // objects locked by a slow_inside fault
	late         []lateRequest            // requests deferred by an error_500_with_late_effect fault
	last         uint64                   // sequence number of the latest journal record
	reads        rateWindow
	writes       rateWindow
}

func newAccount(name string) *account {
	a := &account{
		name:   name,
		acct:   accountID(name),
		idem:   map[string]*idempotencyRecord{},
		locked: map[string]chan struct{}{},
		// These lists exist from the start, so that a request before the first Sim.Emit gets an empty list, not a 404.
		emitted: map[string]*table[*payload]{subscriptionsURL: {}, "/v1/invoices": {}, "/v1/checkout/sessions": {}},
	}
	if _, id, ok := strings.Cut(name, connectedSeparator); ok {
		a.acct, a.connected = id, id
	}
	a.tables = map[string]anyTable{
		kindIntent: &a.intents, kindCharge: &a.charges, kindMethod: &a.methods, kindToken: &a.tokens,
		kindCustomer: &a.customers, kindRefund: &a.refunds, kindDispute: &a.disputes, kindSetup: &a.setups,
		kindTxn: &a.txns, kindEndpoint: &a.endpoints, kindTransfer: &a.transfers,
		kindInvoiceItem: &a.invoiceItems, kindPayload: &a.payloads,
	}
	return a
}

// store makes o the current version of its object. The caller holds mu.
func (a *account) store(o object) { a.tables[o.kind()].store(o) }

// find returns the newest version of an object, or nil.
func (a *account) find(kind, id string) object {
	if s := a.tables[kind]; s != nil {
		return s.find(id)
	}
	return nil
}

// lookup finds an object of any kind, or an event, by its ID. The caller holds mu.
func (a *account) lookup(id string) object {
	for _, s := range a.tables {
		if o := s.find(id); o != nil {
			return o
		}
	}
	return a.events.find(id)
}

// retrieveAccount returns the caller's account. It is the only endpoint at which the simulator refuses a restricted API
// key (rk_test_…).
func (c *call) retrieveAccount() (any, *apiError) {
	if c.restricted {
		e := invalid("", "The provided key does not have the required permissions for this endpoint on account '"+
			c.acct.acct+"'.")
		e.status = 403
		return nil, e
	}
	return map[string]string{"id": c.acct.acct, "object": "account"}, nil
}

// Object kinds, as written to the journal.
const (
	kindIntent      = "payment_intent"
	kindCharge      = "charge"
	kindMethod      = "payment_method"
	kindToken       = "confirmation_token"
	kindCustomer    = "customer"
	kindRefund      = "refund"
	kindDispute     = "dispute"
	kindSetup       = "setup_intent"
	kindTxn         = "balance_transaction"
	kindEndpoint    = "webhook_endpoint"
	kindTransfer    = "transfer"
	kindInvoiceItem = "invoiceitem"
	kindPayload     = "payload"
)

// object is a stored version of an API object. Versions are never modified once stored, so they can be rendered
// without a lock.
type object interface {
	id() string
	createdAt() int64 // Unix seconds
	kind() string
	wire() any // the API representation
}

// kinds lists the object kinds in the order that compaction writes them.
var kinds = []string{
	kindCustomer, kindMethod, kindToken, kindIntent, kindCharge, kindTxn, kindRefund, kindDispute, kindSetup,
	kindEndpoint, kindTransfer, kindInvoiceItem, kindPayload,
}

// anyTable is a table of any object type.
type anyTable interface {
	store(object)
	find(id string) object // nil if not found
	all() []object
	decode(data []byte) (object, error)
}

// table holds the newest version of each object of a kind in order of creation.
type table[T object] struct {
	rows []T
	at   map[string]int
}

func (t *table[T]) get(id string) (none T) {
	if i, ok := t.at[id]; ok {
		return t.rows[i]
	}
	return none
}

func (t *table[T]) put(o T) {
	if i, ok := t.at[o.id()]; ok {
		t.rows[i] = o
		return
	}
	if t.at == nil {
		t.at = map[string]int{}
	}
	t.at[o.id()] = len(t.rows)
	t.rows = append(t.rows, o)
}

func (t *table[T]) store(o object) { t.put(o.(T)) }

func (t *table[T]) find(id string) object {
	if i, ok := t.at[id]; ok {
		return t.rows[i]
	}
	return nil
}

func (t *table[T]) all() []object {
	out := make([]object, len(t.rows))
	for i, o := range t.rows {
		out[i] = o
	}
	return out
}

// decode parses an object from the journal.
func (t *table[T]) decode(data []byte) (object, error) {
	var o T
	if err := json.Unmarshal(data, &o); err != nil {
		return nil, fmt.Errorf("decoding %T: %w", o, err)
	}
	return o, nil
}

// retrieve returns an endpoint that retrieves an object by ID.
func retrieve(kind, noun string) func(*call) (any, *apiError) {
	return func(c *call) (any, *apiError) {
		o := c.acct.find(kind, c.id)
		if o == nil {
			return nil, noSuch(noun, c.id)
		}
		return o.wire(), nil
	}
}

// optional returns a pointer to s, or nil (JSON null) if s is empty.
func optional(s string) *string {
	if s == "" {
		return nil
	}
	return &s
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

const idAlphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

// newID returns a Stripe-style ID or secret: prefix followed by n random letters and digits.
func newID(prefix string, n int) string {
	id := []byte(prefix)
	for range n {
		id = append(id, idAlphabet[rand.N(len(idAlphabet))])
	}
	return string(id)
}
