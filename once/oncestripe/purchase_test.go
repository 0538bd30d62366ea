package oncestripe

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/testdb"
	"once/onceadmin"
	"once/oncetest"
	"once/stripesim"
)

// purchase is a guest's new payment of $9, whose requests a test can disturb one at a time. The requests are named
// "list", "create", "retrieve", "confirm", "capture" and "cancel". An operation is named "capture" or "void", or else
// is the attempt with the card of that name.
type purchase struct {
	*oncetest.Env
	t      *testing.T
	sim    *stripesim.Sim
	client *Client

	payment  Payment
	history  History
	capture  CaptureParams
	runAt    time.Time
	pageSize string // replaces the limit of every list

	scripts   map[string][]roundTripFunc // what happens to the next requests of each name
	interrupt context.CancelFunc         // cancels the context of the running step

	// These describe the latest run.
	sent    []string
	details ChargeDetails
	err     error
}

const withoutCard = ""

// purchaseOp has the name of its test, so that tests share no idempotency keys.
type purchaseOp struct{ Test, Name string }

var purchaseKind = once.NewKind[purchaseOp, any]("purchase", func(o purchaseOp) once.ID {
	return once.ID{"name": o.Test + "/" + o.Name}
})

// purchaseCases are subtests that take turns with one database and simulator.
type purchaseCases map[string]func(p *purchase)

func (cases purchaseCases) run(t *testing.T) {
	env, sim := oncetest.New(t), stripesim.Start(t)
	env.Connect(sim)
	var p *purchase
	purchaseKind.Handle(env.Client, func(ctx context.Context, op *once.Op, o purchaseOp) (any, error) {
		return nil, p.handle(ctx, op, o.Name)
	})
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		t.Run(name, func(t *testing.T) {
			p = &purchase{Env: env, t: t, sim: sim, scripts: map[string][]roundTripFunc{}}
			p.Advance(2 * time.Hour) // so that the scan starts after the earlier cases' PaymentIntents
			p.erase()
			p.startScanNow()
			p.Advance(time.Minute)
			p.client = newClient(sim, Config{HTTPClient: &http.Client{Transport: p}, Timeout: time.Minute})
			p.payment = Payment{ID: name, Amount: 900, Currency: "usd", Since: p.Now()}
			cases[name](p)
			for request, left := range p.scripts {
				require.Empty(t, left, "expected another %s request", request)
			}
		})
	}
}

func (p *purchase) handle(ctx context.Context, op *once.Op, name string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	p.interrupt, p.sent = cancel, nil
	switch name {
	case "capture":
		p.details.Object, p.err = p.client.Capture(ctx, op, p.capture)
	case "void":
		p.details.Object, p.err = p.client.Void(ctx, op, p.capture.PaymentIntent)
	default:
		payment := p.payment
		payment.PaymentMethod = name
		p.details, p.err = p.client.Requests().Charge(ctx, op, payment, p.history)
	}
	return p.err
}

// operation returns the named operation, which it enqueues if necessary.
func (p *purchase) operation(name string) once.Operation {
	params := purchaseOp{p.t.Name(), name}
	key, err := purchaseKind.Enqueue(p.t.Context(), p.Client, params, &once.Options{RunAt: p.runAt})
	require.NoError(p.t, err)
	op, err := p.Client.Get(p.t.Context(), key)
	require.NoError(p.t, err)
	return op
}

// try runs an operation once. want is the outcome and any failure's code, or else the state and the reason.
func (p *purchase) try(name, want string) once.Operation {
	p.t.Helper()
	op, err := p.Client.Driver().ForceRun(p.t.Context(), p.operation(name).Key, &once.RunOptions{Early: true})
	require.NoError(p.t, err)
	got := string(op.Outcome)
	if op.State != once.Done {
		got = fmt.Sprintf("%s %s", op.State, op.Reason)
	} else if f, ok := errors.AsType[*Failure](p.err); ok {
		got += " " + f.Code
	}
	require.Equal(p.t, want, got, op.Error)
	return op
}

// stopAt runs an operation until a write that never reaches Stripe.
func (p *purchase) stopAt(request, name string) once.Operation {
	p.t.Helper()
	p.drop(request)
	return p.try(name, "waiting outcome_unknown")
}

// challenge starts an attempt with secureCard, and returns the PaymentIntent that waits for 3D Secure.
func (p *purchase) challenge() string {
	p.t.Helper()
	return p.try(secureCard, "waiting requires_action").ProviderRef
}

func (p *purchase) abandon(name string) {
	require.NoError(p.t, onceadmin.NewCommands(p.Pool).Abandon(p.t.Context(), p.operation(name), nil))
}

// erase has the effect of restoring a backup from before the purchase.
func (p *purchase) erase() {
	p.Exec(`DELETE FROM operations; DELETE FROM once_stripe_intents; DELETE FROM once_stripe_scans WHERE scope <> ''`)
}

// startScanNow gives the scan the position that it has in new tables.
func (p *purchase) startScanNow() { p.Exec(testdb.StartScansNow) }

// requireIntents checks the statuses of the payment's PaymentIntents, oldest first.
func (p *purchase) requireIntents(want ...string) {
	p.t.Helper()
	var got []string
	list := p.sim.API.PaymentIntents.List(&stripe.PaymentIntentListParams{
		CreatedRange: &stripe.RangeQueryParams{GreaterThan: p.payment.Since.Add(-time.Minute).Unix()},
	})
	for list.Next() {
		if intent := list.PaymentIntent(); intent.Metadata[MetadataPayment] == p.payment.ID {
			got = slices.Insert(got, 0, string(intent.Status))
		}
	}
	require.NoError(p.t, list.Err())
	require.Equal(p.t, want, got)
}

// signUp gives the payment a new customer.
func (p *purchase) signUp() {
	created, err := p.sim.API.Customers.New(nil)
	require.NoError(p.t, err)
	p.payment.Customer = created.ID
}

// plant creates a PaymentIntent of the payment's first generation that no create key returns, as if its key had
// expired. Any card is tried on it.
func (p *purchase) plant(card string) string {
	params := &stripe.PaymentIntentParams{
		Amount: &p.payment.Amount, Currency: &p.payment.Currency, Customer: optional(p.payment.Customer),
		PaymentMethodTypes: stripe.StringSlice([]string{"card"}),
		Metadata:           map[string]string{MetadataPayment: p.payment.ID, MetadataGeneration: "1"},
	}
	if p.payment.ManualCapture {
		params.CaptureMethod = new("manual")
	}
	intent, err := p.sim.API.PaymentIntents.New(params)
	require.NoError(p.t, err)
	if card != withoutCard {
		p.confirmElsewhere(intent.ID, card)
	}
	return intent.ID
}

func (p *purchase) confirmElsewhere(id, card string) {
	_, err := p.sim.API.PaymentIntents.Confirm(id, &stripe.PaymentIntentConfirmParams{PaymentMethod: &card})
	require.Equal(p.t, card == declinedCard, err != nil, err)
}

func (p *purchase) cancelElsewhere(id, reason string) {
	_, err := p.sim.API.PaymentIntents.Cancel(id, &stripe.PaymentIntentCancelParams{CancellationReason: &reason})
	require.NoError(p.t, err)
}

func (p *purchase) captureElsewhere(id string, amount int64) {
	_, err := p.sim.API.PaymentIntents.Capture(id, &stripe.PaymentIntentCaptureParams{AmountToCapture: &amount})
	require.NoError(p.t, err)
}

func (p *purchase) updateElsewhere(id string, params *stripe.PaymentIntentParams) {
	_, err := p.sim.API.PaymentIntents.Update(id, params)
	require.NoError(p.t, err)
}

func (p *purchase) RoundTrip(r *http.Request) (*http.Response, error) {
	name := path.Base(r.URL.Path)
	switch {
	case strings.HasPrefix(name, "pi_"):
		name = "retrieve"
	case r.Method == http.MethodGet:
		name = "list"
	case name == "payment_intents":
		name = "create"
	}
	if p.pageSize != "" {
		r = r.Clone(r.Context())
		r.URL.RawQuery = strings.Replace(r.URL.RawQuery, "limit=100", "limit="+p.pageSize, 1)
	}
	p.sent = append(p.sent, name)
	if scripts := p.scripts[name]; len(scripts) > 0 {
		p.scripts[name] = scripts[1:]
		return scripts[0](r)
	}
	return p.forward(r)
}

func (p *purchase) forward(r *http.Request) (*http.Response, error) {
	return p.sim.HTTPClient().Transport.RoundTrip(r)
}

// script makes fn handle the first request of the given name that has no script yet.
func (p *purchase) script(request string, fn roundTripFunc) {
	p.scripts[request] = append(p.scripts[request], fn)
}

// drop loses a request on its way to Stripe.
func (p *purchase) drop(request string) {
	p.script(request, func(*http.Request) (*http.Response, error) { return nil, io.ErrUnexpectedEOF })
}

// before calls fn just before a request arrives. For a confirm, capture or cancel request, id is the PaymentIntent.
func (p *purchase) before(request string, fn func(id string)) {
	p.script(request, func(r *http.Request) (*http.Response, error) {
		fn(path.Base(path.Dir(r.URL.Path)))
		return p.forward(r)
	})
}

// after lets fn change the body of a response. If fn returns an error, the response is lost.
func (p *purchase) after(request string, fn func(body map[string]any) error) {
	p.script(request, func(r *http.Request) (*http.Response, error) {
		response, err := p.forward(r)
		require.NoError(p.t, err)
		var body map[string]any
		require.NoError(p.t, errors.Join(json.NewDecoder(response.Body).Decode(&body), response.Body.Close()))
		if err := fn(body); err != nil {
			return nil, err
		}
		changed, err := json.Marshal(body)
		response.Body = io.NopCloser(bytes.NewReader(changed))
		return response, err
	})
}

// stopAfter runs an operation until a write whose response is lost, and returns any ID in that response.
func (p *purchase) stopAfter(request, name string) (id string) {
	p.t.Helper()
	p.after(request, func(body map[string]any) error {
		id, _ = body["id"].(string)
		return io.ErrUnexpectedEOF
	})
	p.try(name, "waiting outcome_unknown")
	return id
}

// report replaces a field of a response.
func (p *purchase) report(request, field string, value any) {
	p.after(request, func(body map[string]any) error {
		body[field] = value
		return nil
	})
}

// refuse answers a request with e, which is by default a 400 of the type "invalid_request_error".
func (p *purchase) refuse(request string, e Error) {
	p.script(request, func(*http.Request) (*http.Response, error) {
		w := httptest.NewRecorder()
		w.Header().Set("Idempotent-Replayed", strconv.FormatBool(e.replayed))
		if e.Executed {
			w.Header().Set("Stripe-Should-Retry", "false")
		}
		w.WriteHeader(cmp.Or(e.Status, http.StatusBadRequest))
		fields := map[string]string{"type": cmp.Or(e.Type, "invalid_request_error"), "code": e.Code, "param": e.Param}
		require.NoError(p.t, json.NewEncoder(w).Encode(map[string]any{"error": fields}))
		return w.Result(), nil
	})
}

// wrongState is Stripe's refusal of a request that the PaymentIntent's status does not allow.
var wrongState = Error{Code: "payment_intent_unexpected_state", Executed: true}
