package oncestripe

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// Params are further parameters of a request, in Stripe's form notation for its API version (see [New]):
//
//	Params{"statement_descriptor_suffix": "ROOM 7", "transfer_data[destination]": "acct_1"}
//
// A parameter that has a field of its own, or that would bypass the protocol, is refused: the operation is stuck as
// once.ReasonInvalidParams, and nothing is sent. The parameter "expand" is refused too, because the result may come
// from a later request that reads the object without it.
type Params map[string]string

// ownedParams lists, for each type of request, the top-level parameters that Params must not contain. The library sets
// them itself, or they would bypass its protocol. "object" stands for the request of Client.Create.
var ownedParams = map[string][]string{
	"create": {
		"amount", "currency", "customer", "description", "metadata", "payment_method_types", "capture_method",
		"automatic_payment_methods", "payment_method_configuration", "confirm", "confirmation_method",
		"payment_method", "payment_method_data", "confirmation_token", "source", "off_session", "return_url",
	},
	"confirm": {
		"amount", "currency", "customer", "metadata", "payment_method_types", "capture_method",
		"payment_method", "payment_method_data", "confirmation_token", "source", "off_session", "return_url",
	},
	"capture": {"amount_to_capture", "final_capture", "metadata"},
	"object":  {"metadata"},
	"refund":  {"amount", "currency", "charge", "payment_intent", "customer", "origin", "metadata"},
}

var paramName = regexp.MustCompile(`^([a-z0-9_]+)(\[[^\[\]]+\])*$`)

// check returns the error of the first parameter that cannot be added to a request.
func (p Params) check(request string) error {
	for _, name := range slices.Sorted(maps.Keys(p)) {
		parts := paramName.FindStringSubmatch(name)
		if parts == nil {
			return invalidParams(fmt.Sprintf(
				"the %s parameter %q is not in Stripe's form notation, such as a[b] or a[0]", request, name))
		}
		// payment_method_options can set the capture method too.
		owned := slices.Contains(ownedParams[request], parts[1]) || strings.Contains(name, "[capture_method]")
		if owned || parts[1] == "expand" {
			return invalidParams(fmt.Sprintf("the %s parameter %q belongs to the protocol; "+
				"use its field if it has one, and then retry the operation, or else resolve it", request, name))
		}
	}
	return nil
}

// checkMetadata returns an error if a caller's metadata could overwrite a key that the protocol reads. The map ours
// holds the entries that the request sets itself. The caller may repeat those entries with the same values.
//
// Apply the check just before the first write to Stripe, not at the start of every run. An earlier version may have
// sent metadata that is now refused, and its operation must still be able to finish.
func (c *Client) checkMetadata(callers, ours map[string]string) error {
	ours = c.requests.metadata(nil, ours)
	reserved := []string{
		MetadataInstallation, MetadataPayment, MetadataGeneration, MetadataOperation, MetadataReference,
		metadataCapture,
	}
	for _, name := range slices.Sorted(maps.Keys(callers)) {
		switch value, set := ours[name]; {
		case set && value == callers[name]:
		case name == "", strings.ContainsAny(name, "[]"):
			return invalidParams(fmt.Sprintf("the metadata key %q is empty or has a square bracket", name))
		case slices.Contains(reserved, name), strings.HasPrefix(name, metadataRefundSent):
			return invalidParams(fmt.Sprintf("the metadata key %q belongs to the protocol; "+
				"use another name, and then retry the operation, or else resolve it", name))
		}
	}
	return nil
}

// has reports whether p sets param, which one of Stripe's errors has named. It compares only top-level names, so
// "shipping[name]" matches "shipping[address][city]".
func (p Params) has(param string) bool {
	top, _, _ := strings.Cut(param, "[")
	for name := range p {
		if name == top || strings.HasPrefix(name, top+"[") {
			return true
		}
	}
	return false
}

func (p Params) addTo(params *stripe.Params) {
	for name, value := range p {
		params.AddExtra(name, value)
	}
}

// settled is a checkpoint value which says that a method, such as Refund, has had its final result. It lets
// checkFirstCall refuse a second call, which would move no money but return the first call's result as if it had.
//
// A later run of the handler must still be able to repeat the first call. Such a repeat is recognized by having another
// fencing token and the same amount.
type settled struct {
	Fence  int64 `json:"fence"`
	Amount int64 `json:"amount"`
}

// checkFirstCall returns an error if the method has already had its result in this run. It also returns an error if an
// earlier run has had a result for another amount.
func checkFirstCall(op *once.Op, method, object string, amount int64) error {
	var earlier *settled
	if err := op.Adapter().Load("settled:"+method+object, &earlier); err != nil || earlier == nil {
		return err
	}
	if earlier.Fence == op.Fence || earlier.Amount != amount {
		return invalidParams(fmt.Sprintf("the operation has already made its %s; use one operation for each", method))
	}
	return nil
}

// markSettled checkpoints that the method has had its final result, for checkFirstCall.
func markSettled(ctx context.Context, op *once.Op, method, object string, amount int64) error {
	op.Adapter().Store("settled:"+method+object, settled{op.Fence, amount})
	return op.Save(ctx)
}
