package oncestripe

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/stripe/stripe-go/v76"
)

// Params are further parameters of a request, in Stripe's form notation for API version 2023-10-16:
//
//	Params{"statement_descriptor_suffix": "ROOM 7", "transfer_data[destination]": "acct_1", "expand[0]": "customer"}
//
// A parameter that has a field of its own, or that would bypass the protocol, is refused: the operation is stuck as
// once.ReasonInvalidParams, and nothing is sent.
type Params map[string]string

// ownedParams are the top-level parameters that a caller may not add to each request.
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
		if slices.Contains(ownedParams[request], parts[1]) || strings.Contains(name, "[capture_method]") {
			return invalidParams(fmt.Sprintf("the %s parameter %q belongs to the protocol; "+
				"remove it, and use its field if it has one", request, name))
		}
	}
	return nil
}

func (p Params) addTo(params *stripe.Params) {
	for name, value := range p {
		params.AddExtra(name, value)
	}
}
