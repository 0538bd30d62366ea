package oncestripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"once"
)

// See "The create protocol" in once/DESIGN.md. Create is a once.Step whose lookup is creation.find, and whose request
// is creation.send. The lookup recognizes the object by its reference, a value in its metadata that is derived from the
// operation's key and the step's name. create_check.go checks the object that was found or created.

// CreateParams describes an object for [Client.Create]. Build it only from the operation's parameters and from the IDs
// of earlier steps, so that it is the same in every run.
type CreateParams struct {
	// Name identifies the object within its operation, such as "payout". It is required, and is part of the idempotency
	// key and of the object's [MetadataReference], so never change it.
	Name string
	// APIVersion is the version of Params and of the result, such as your SDK's "2026-05-27.dahlia". It is required,
	// because Stripe's defaults depend on it. Write it out, so that an upgrade of the SDK changes no request in flight.
	APIVersion string

	// Path is where a POST creates the object and a GET lists it, such as "/v1/transfers".
	Path     string
	Params   Params
	Metadata map[string]string // see MetadataPayment for the reserved keys

	// ListBy names the parameter in Params by which to filter the list, such as "customer" or "transfer_group". Few
	// objects should share the parameter's value. The value must not change later, unless it is a customer's email. A
	// list that belongs to another object, such as "/v1/customers/cus_1/balance_transactions", needs no filter.
	ListBy string
}

// Create makes one object, such as a transfer, an invoice item, a customer or a subscription. Stripe must support
// metadata on that type of object, and be able to list it. A handler can make several objects, each with its own Name.
// When the handler runs again, it gets the same IDs, with the objects' current state.
//
// Success means that the object exists, not that it is paid: check the Status of a subscription or an invoice.
//
// Before each request, Create looks in the list for the object's [MetadataReference], so it is safe after a restore. A
// deleted object is not listed, so after a restore it can be created again. If a request's outcome is still unknown
// after Config.KeyWindow, the operation is stuck as once.ReasonKeyExpired.
//
// If the listed object has another amount or currency, the operation is stuck as [ReasonAmountMismatch]. If a new
// object comes back in a form that Create could not find in the list, the operation is stuck as [ReasonUnlistedObject].
//
// A customer's email can change. If the operation is older than Config.KeyWindow and the list has no such customer,
// Create therefore also asks the Search API. If Stripe refuses the search, as it does in India, the operation is stuck
// until an operator has checked for the customer and retries with consent. Set the operation's RunAt, so that a restore
// does not erase its age.
//
// If Stripe refuses the request, the operation is stuck as [ReasonRequestRejected], and an operator's retry sends a new
// request. To decide for yourself, find the [*Error] in the chain. If its Executed field is set, as for the Code
// "balance_insufficient", no request has created the object or still can. The handler may then return once.Snooze or
// once.Decline instead.
//
// PaymentIntents, charges and refunds are refused: use [Client.Charge] and [Client.Refund]. An abandoned operation
// ends as it does with a once.Step that has a Lookup.
//
// The guide lists the limits.
func (c *Client) Create(ctx context.Context, op *once.Op, p CreateParams) (Object, error) {
	var object Object
	err := op.Adapter().WrapCall(ctx, p.Name, func(call func(once.Step[string]) (string, error)) (err error) {
		object, err = c.createObject(ctx, op, p, call)
		return err
	})
	return object, err
}

func (c *Client) createObject(
	ctx context.Context, op *once.Op, p CreateParams, call func(once.Step[string]) (string, error),
) (Object, error) {
	err := cmp.Or(c.requests.checkAccount(), p.check(), p.Params.check("object"), c.checkMetadata(p.Metadata, nil))
	if err != nil {
		return Object{}, err
	}
	cr := &creation{Client: c, op: op, CreateParams: p, reference: op.Key.Call(p.Name), requests: c.requests}
	cr.requests.version = p.APIVersion
	id, err := call(once.Step[string]{Lookup: cr.find, Send: cr.send})
	if err != nil {
		return Object{}, err
	}
	if op.ProviderRef == "" {
		op.SetProviderRef(id)
	}
	object := cr.object
	if object.ID != id {
		if object, err = cr.reread(ctx, id); err != nil {
			return object, err
		}
	}
	return object, cr.checkListed(object)
}

var (
	listPath   = regexp.MustCompile(`^/v1(/[\w-]+)+$`)
	createName = regexp.MustCompile(`^[!-~]{1,120}$`) // an idempotency key is a header of up to 255 characters

	// broadFilters are refused as ListBy. They match too many of an account's objects, or stop matching when the object
	// changes.
	broadFilters = []string{
		"active", "allow_redisplay", "amount", "attach_to_self", "automatic_tax[enabled]", "collection_method",
		"currency", "due_date", "exp_month", "exp_year", "inclusive", "recurring[interval]", "recurring[usage_type]",
		"shippable", "status", "type",
	}
)

func (p CreateParams) check() error {
	segments := strings.Split(p.Path, "/")[1:]
	isNested := len(segments) > 3
	switch {
	case !listPath.MatchString(p.Path):
		return invalidParams(fmt.Sprintf("%q is not the path of a list, such as /v1/transfers", p.Path))
	case slices.Contains([]string{"payment_intents", "charges", "refunds"}, strings.ToLower(segments[1])):
		return invalidParams(p.Path + " needs a protocol of its own; use Charge or Refund")
	case isNested && segments[3] == "subscriptions":
		return invalidParams(p.Path + " omits canceled subscriptions; use /v1/subscriptions")
	case p.Name == "" || p.APIVersion == "":
		return invalidParams(fmt.Sprintf("CreateParams needs a Name and an APIVersion; a call that has run under "+
			"version 0.3.0 must keep the Name %q and the APIVersion %q, or it can create its object again",
			cmp.Or(p.Name, strings.TrimPrefix(p.Path, "/v1/")), "2023-10-16"))
	case !createName.MatchString(p.Name):
		return invalidParams(fmt.Sprintf("the Name %q must be at most 120 ASCII characters, without spaces", p.Name))
	case p.ListBy == "transfer_group" && p.Params["source_transaction"] != "":
		return invalidParams(`Stripe may replace the transfer_group of a transfer that has a source_transaction; ` +
			`set ListBy to "destination", which also finds earlier transfers`)
	case p.ListBy == "" && isNested:
		return nil
	case p.ListBy != "" && p.Params[p.ListBy] == "":
		return invalidParams(fmt.Sprintf("ListBy is %q, but Params has no value for it", p.ListBy))
	case p.ListBy == "", slices.Contains(broadFilters, p.ListBy):
		return invalidParams(fmt.Sprintf("ListBy is %q, but must name one of Params that narrows %s to a few objects, "+
			"such as customer", p.ListBy, p.Path))
	}
	return nil
}

// creation is one call of Create.
type creation struct {
	*Client
	CreateParams
	op        *once.Op
	requests  Requests // the client's Requests, set to use APIVersion
	reference string   // the value of MetadataReference, which is the same in every generation
	object    Object   // set if this run has seen the object's current state
}

// keyState is the checkpoint of a creation. The idempotency key is the reference plus a generation. With a single key,
// a retry after a refusal, such as for a low balance, would only replay that refusal.
//
// The generation advances only when Stripe has stored a refusal under the current key. If a restore resets the
// generation, each earlier key replays its refusal, which leads back to the generation that was in use.
type keyState struct {
	Generation int       `json:"generation"`
	SentAt     time.Time `json:"sent_at,omitzero"` // when the generation's first request was sent
}

func (cr *creation) checkpointName() string { return "create:" + cr.Name }

// find is the step's lookup. It looks for the object in the filtered list, and sets cr.object if it is there.
func (cr *creation) find(ctx context.Context, call *once.CallInfo) (id string, found bool, err error) {
	filter := Params{}
	if cr.ListBy != "" {
		filter[cr.ListBy] = cr.Params[cr.ListBy]
	}
	if cr.Path == "/v1/subscriptions" {
		filter["status"] = "all" // by default, the list omits canceled ones
	}
	found, err = cr.findIn(ctx, call, cr.Path, filter)
	if err == nil && !found && cr.Path == "/v1/customers" && cr.op.Age() > cr.config.KeyWindow {
		found, err = cr.searchCustomers(ctx, call)
	}
	if found {
		err = cr.checkAmount()
	}
	return cr.object.ID, found, Decide(cr.op, err)
}

// searchCustomers looks for the customer by its reference, with the Search API. If a restore has erased the customer's
// ID and their email has changed, the list for the old email is empty, and we would create a second customer.
//
// Search results lag by up to an hour (https://docs.stripe.com/search), so they cannot replace the list. The lag does
// no harm here: the idempotency key of such a recent customer is still alive, so the request would be replayed.
func (cr *creation) searchCustomers(ctx context.Context, call *once.CallInfo) (found bool, _ error) {
	reference := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(cr.reference)
	query := fmt.Sprintf("metadata['%s']:'%s'", MetadataReference, reference)
	found, err := cr.findIn(ctx, call, cr.Path+"/search", Params{"query": query})
	switch e, failed := errors.AsType[*Error](err); {
	case !failed || e.class() != classInvalid:
		return found, err
	case cr.hasConsent():
		return false, nil
	}
	return false, keyExpired(fmt.Errorf(
		"no customer has this email, and Stripe refused to search for one whose email has changed: %v; "+
			"check that no customer has the %s %s before retrying", err, MetadataReference, cr.reference))
}

func keyExpired(advice error) error {
	return &once.StuckError{Reason: once.ReasonKeyExpired, OutcomeUnknown: true, NeedsConsent: true, Err: advice}
}

// findIn looks through the list at path for the object with our reference. If it finds the object, it sets cr.object
// and reports true.
func (cr *creation) findIn(ctx context.Context, call *once.CallInfo, path string, filter Params) (bool, error) {
	for cursor := ""; ; {
		page, info, err := cr.requests.rawPage(ctx, path, filter, cursor)
		if *call = info; err != nil {
			return false, err
		}
		for _, item := range page.Items {
			o := decodeObject(item)
			isOurs := o.metadata[MetadataInstallation] == cr.Installation()
			if isOurs && o.metadata[MetadataReference] == cr.reference {
				cr.object = o.Object
				return true, nil
			}
		}
		if cursor = page.Next; cursor == "" {
			return false, nil
		}
	}
}

// send sends the current generation's request. A crash after the request leaves an object that the next run finds.
func (cr *creation) send(ctx context.Context, call *once.CallInfo) (id string, _ error) {
	*call = once.CallInfo{} // nothing has been sent yet
	state := keyState{Generation: 1}
	if err := cr.op.Adapter().Load(cr.checkpointName(), &state); err != nil {
		return "", err
	}
	isFirst := state.SentAt.IsZero()
	if err := cr.prepare(ctx, state); err != nil {
		return "", err
	}

	params := Params{}
	maps.Copy(params, cr.Params)
	for name, value := range cr.requests.metadata(cr.Metadata, map[string]string{MetadataReference: cr.reference}) {
		params["metadata["+name+"]"] = value
	}
	object, info, err := cr.requests.rawObject(ctx, rawRequest{
		name: cr.Name, path: cr.Path, params: params, key: cr.reference + "-" + strconv.Itoa(state.Generation),
	})
	*call = info
	e, failed := errors.AsType[*Error](err)
	switch {
	case !failed:
		if !info.Replayed {
			cr.object = object
		}
		return object.ID, err
	case e.isStoredRefusal():
		cr.op.Adapter().Store(cr.checkpointName(), keyState{Generation: state.Generation + 1})
		// A replayed refusal is old, and its cause may be gone. Instead of reporting it, let the next run list again
		// and send the next generation.
		if e.replayed {
			return "", &once.SnoozeError{Reason: ReasonProviderBusy, Err: errors.New("replayed: " + e.Error())}
		}
	case isFirst && !e.lost && e.Type != "idempotency_error" && e.Status != http.StatusConflict:
		// This was the first request under the key, and it has definitely had no effect, as after a 429. Put back the
		// state from before prepare stored SentAt. Otherwise a retry after the key window would need an operator's
		// consent, although there is no effect that it could repeat.
		cr.op.Adapter().Store(cr.checkpointName(), state)
	}
	return "", Decide(cr.op, e)
}

// prepare records when the generation is first sent, and returns an error if that was over a key window ago, unless an
// operator has consented. An earlier request may still create the object, and a request under an expired key would
// create a second object.
func (cr *creation) prepare(ctx context.Context, state keyState) error {
	op := cr.op
	if state.SentAt.IsZero() {
		state.SentAt = op.UpdatedAt
		op.Adapter().Store(cr.checkpointName(), state)
		if err := op.Save(ctx); err != nil {
			return err
		}
		if op.CancelRequested {
			return once.Snooze(0) // Save has revealed an Abandon; send nothing, and let the next run handle it
		}
	}
	if op.UpdatedAt.Sub(state.SentAt) <= cr.config.KeyWindow || cr.hasConsent() {
		return nil
	}
	return keyExpired(fmt.Errorf(
		"%s has no object with the %s %s, but the request of %s may still create it, and its key may have expired; "+
			"check that request in Stripe's logs before retrying",
		cr.Path, MetadataReference, cr.reference, state.SentAt.UTC().Format(time.RFC3339)))
}

func (cr *creation) hasConsent() bool {
	return cr.op.ConsentedAt != nil && cr.op.UpdatedAt.Sub(*cr.op.ConsentedAt) <= cr.config.KeyWindow
}

// isStoredRefusal reports whether Stripe has stored a refusal under the request's idempotency key. No request under
// that key can then create anything, until the key expires.
func (e *Error) isStoredRefusal() bool {
	refused := slices.Contains([]int{http.StatusBadRequest, http.StatusPaymentRequired, http.StatusNotFound}, e.Status)
	return e.Executed || e.replayed && refused && e.Type != "idempotency_error"
}

// reread retrieves an object that an earlier run has created. The checkpoint has only its ID, because the rest can
// include secrets. If the object has been deleted since, the result has only the ID too.
func (cr *creation) reread(ctx context.Context, id string) (Object, error) {
	onlyID := Object{ID: id, JSON: fmt.Appendf(nil, `{"id":%q}`, id)}
	if cr.op.CancelRequested {
		// The step has already finished, and an abandoned operation may send requests only within a step.
		return onlyID, nil
	}
	object, err := track(ctx, cr.op, func(ctx context.Context) (Object, once.CallInfo, error) {
		return cr.requests.rawObject(ctx, rawRequest{name: "retrieve", path: cr.Path + "/" + id})
	})
	if IsNotFound(err) {
		return onlyID, nil
	}
	return object, Decide(cr.op, err)
}
