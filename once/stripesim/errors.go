package stripesim

import (
	"strings"
)

// The error types that the API returns. Client libraries derive any others from the HTTP status.
const (
	typeAPI         = "api_error"
	typeCard        = "card_error"
	typeIdempotency = "idempotency_error"
	typeInvalid     = "invalid_request_error"
)

// apiError is a Stripe error response. Fields that do not apply are omitted, not null.
type apiError struct {
	status   int
	executed bool // execution had started, so the error is stored under the idempotency key

	AdviceCode    string            `json:"advice_code,omitempty"`
	Charge        string            `json:"charge,omitempty"`
	Code          string            `json:"code,omitempty"`
	DeclineCode   string            `json:"decline_code,omitempty"`
	DocURL        string            `json:"doc_url,omitempty"`
	Message       string            `json:"message"`
	Param         string            `json:"param,omitempty"`
	PaymentIntent any               `json:"payment_intent,omitempty"` // *publicIntent for a publishable key
	PaymentMethod *apiPaymentMethod `json:"payment_method,omitempty"`
	RequestLogURL string            `json:"request_log_url,omitempty"`
	SetupIntent   *apiSetupIntent   `json:"setup_intent,omitempty"`
	Type          string            `json:"type"`
}

// invalid returns a 400 validation error, which is not stored under the idempotency key.
func invalid(param, message string) *apiError {
	return &apiError{status: 400, Type: typeInvalid, Param: param, Message: message}
}

// executionError returns a 400 raised during execution, which is stored under the idempotency key and replayed.
func executionError(code, param, message string) *apiError {
	e := invalid(param, message).withCode(code)
	e.executed = true
	return e
}

func (e *apiError) withCode(code string) *apiError {
	e.Code, e.DocURL = code, docURL(code)
	return e
}

func (e *apiError) withIntent(pi *intent) *apiError {
	e.PaymentIntent = &pi.apiPaymentIntent
	return e
}

func docURL(code string) string {
	if code == "" {
		return ""
	}
	return "https://stripe.com/docs/error-codes/" + strings.ReplaceAll(code, "_", "-")
}

func missingParam(name string) *apiError {
	return invalid(name, "Missing required param: "+name+".").withCode("parameter_missing")
}

func unknownParam(name string) *apiError {
	return invalid(name, "Received unknown parameter: "+name).withCode("parameter_unknown")
}

func badInteger(name, message string) *apiError {
	return invalid(name, message).withCode("parameter_invalid_integer")
}

// noSuch returns the 404 for an unknown ID in the path.
func noSuch(noun, id string) *apiError {
	e := noSuchParam(noun, id, "id")
	e.status = 404
	return e
}

// noSuchParam returns the 400 for an unknown ID in a parameter.
func noSuchParam(noun, id, param string) *apiError {
	return invalid(param, "No such "+noun+": '"+id+"'").withCode("resource_missing")
}

func internalError() *apiError {
	return &apiError{
		status:   500,
		Type:     typeAPI,
		executed: true,
		Message: "An unknown error occurred while processing your request. If you continue to see this error, " +
			"please contact support at https://support.stripe.com/contact.",
	}
}
