package oncestripe

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"regexp"
	"strings"
	"time"
)

// Error is a failed request. Unlike stripe-go's errors, which include the client secret, it is safe to log and store.
type Error struct {
	Message string

	// Status (the HTTP status code) and the exported fields below it are set only if Stripe has responded with an error
	// object (https://docs.stripe.com/api/errors). After a timeout, for example, they are empty.
	Status      int
	Type        string
	Code        string
	DeclineCode string
	Param       string
	// Executed means that Stripe has processed the request and definitely refused it. The request has had no effect,
	// and a retry under the same idempotency key gets the same refusal.
	//
	// It is set for a 400 or 402 with the header "Stripe-Should-Retry: false", unless Type is "idempotency_error".
	Executed  bool
	RequestID string

	responded  bool          // Stripe returned an error object
	replayed   bool          // this is the stored response to an earlier request with the same key
	lost       bool          // the request was a write that may have taken effect
	throttled  bool          // it was not sent, because of Stripe's rate limit or by Config.Around
	retryAfter time.Duration // if throttled, the minimum delay before a retry
}

// AsError returns the *Error in err's chain. It converts any other error, including an error from any version of
// stripe-go, and returns nil for nil.
func AsError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok || err == nil {
		return e
	}
	if sdk := findSDKError(err); sdk.IsValid() {
		return fromSDKError(sdk)
	}
	text := htmlResponse.ReplaceAllString(Redact(err.Error()), "HTTP $1 with an HTML body")
	return &Error{Message: "no valid response from Stripe: " + text}
}

// findSDKError returns the stripe.Error in err's tree, if any. Each major version of stripe-go has a type of its own.
func findSDKError(err error) reflect.Value {
	if v := reflect.Indirect(reflect.ValueOf(err)); v.Kind() == reflect.Struct && v.Type().Name() == "Error" &&
		strings.HasPrefix(v.Type().PkgPath(), "github.com/stripe/stripe-go") {
		return v
	}
	switch wrapper := err.(type) {
	case interface{ Unwrap() error }:
		return findSDKError(wrapper.Unwrap())
	case interface{ Unwrap() []error }:
		for _, wrapped := range wrapper.Unwrap() {
			if v := findSDKError(wrapped); v.IsValid() {
				return v
			}
		}
	}
	return reflect.Value{}
}

func fromSDKError(sdk reflect.Value) *Error {
	text := func(field string) string { return sdk.FieldByName(field).String() }
	e := &Error{
		Message: Redact(text("Msg")), responded: true, Status: int(sdk.FieldByName("HTTPStatusCode").Int()),
		Type: text("Type"), Code: text("Code"), DeclineCode: text("DeclineCode"), Param: text("Param"),
		RequestID: text("RequestID"),
	}
	if response := reflect.Indirect(sdk.FieldByName("LastResponse")); response.IsValid() {
		header, _ := reflect.TypeAssert[http.Header](response.FieldByName("Header"))
		refused := e.Status == http.StatusBadRequest || e.Status == http.StatusPaymentRequired
		e.replayed = header.Get("Idempotent-Replayed") == "true"
		e.Executed = refused && e.Type != "idempotency_error" && header.Get("Stripe-Should-Retry") == "false"
	}
	return e
}

// htmlResponse matches stripe-go's untyped error for a proxy's error page, which quotes the markup.
var htmlResponse = regexp.MustCompile(`(?s)Couldn't deserialize JSON \(response status: (\d+), body sample: '<.*`)

func (e *Error) Error() string {
	if !e.responded {
		return e.Message
	}
	codes := strings.Fields(fmt.Sprintln(e.Status, e.Type, e.Code, e.DeclineCode, e.Param))
	text := strings.Join(codes, " ") + ": " + e.Message
	if e.Unauthorized() || e.RateLimited() || e.Status >= http.StatusInternalServerError {
		return e.Cause() + ": " + text
	}
	return text
}

// Cause names a failure in plain words, without details of the request.
func (e *Error) Cause() string {
	switch {
	case e.Status == http.StatusForbidden:
		return "the API key lacks a permission"
	case e.Unauthorized():
		return "Stripe rejected the API key"
	case e.RateLimited():
		return "Stripe's rate limit was exceeded"
	case e.responded:
		return "Stripe could not process the request"
	}
	return "Stripe is unreachable or sent an invalid response"
}

// RateLimited reports whether the account exceeded its rate limit. A lock_timeout is also a 429, but concerns
// only one object.
func (e *Error) RateLimited() bool {
	return e.Status == http.StatusTooManyRequests && e.Code != "lock_timeout"
}

// Unauthorized reports whether Stripe rejected the API key.
func (e *Error) Unauthorized() bool {
	return e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden
}

// Unavailable reports whether there was no valid response, or a conflict or a server error. A write that fails in this
// way may still have taken effect.
func (e *Error) Unavailable() bool { return e.class() == classUnknown }

// Replayed reports whether e is Stripe's stored response to an earlier request with the same idempotency key.
func (e *Error) Replayed() bool { return e.replayed }

// Throttled reports whether the request was not sent, because of Stripe's rate limit or by Config.Around.
func (e *Error) Throttled() bool { return e.throttled }

// Throttled returns the error for a request that Config.Around has not sent. The operation waits for at least
// retryAfter, and shows message as its error.
func Throttled(retryAfter time.Duration, message string) *Error {
	return &Error{Message: message, throttled: true, retryAfter: retryAfter}
}

// invalidPaymentMethod reports whether the customer's payment method or token has expired or is already used.
func (e *Error) invalidPaymentMethod() bool {
	if e.Code == "resource_missing" {
		// An unknown ID can be the service's mistake, such as an API key of the wrong account.
		// Payment.enteredCardCaused decides whether it counts as a decline.
		return false
	}
	if e.Code == "" && e.Param == "" {
		// Stripe sends no code with "The provided PaymentMethod was previously used …".
		return strings.Contains(e.Message, "PaymentMethod")
	}
	return e.Code == "payment_intent_confirmation_token_invalid" ||
		e.Param == "confirmation_token" || e.Param == "payment_method"
}

// errorClass says what a failed request means for its operation.
type errorClass string

const (
	classDeclined        errorClass = "declined"         // definitely refused; a new attempt may use another card
	classRetryable       errorClass = "retryable"        // had no effect; retry with the same key
	classUnknown         errorClass = "unknown"          // may have taken effect; retry with the same key
	classUnexpectedState errorClass = "unexpected_state" // the object's status forbids it; retrieve the object
	classThrottled       errorClass = "throttled"        // not sent; says nothing about earlier attempts
	classInvalid         errorClass = "invalid"          // our request is wrong; needs an operator
)

// class returns the error's class. The class describes this request only: after a 401 or a 429, an earlier request with
// the same key may still have taken effect. See https://docs.stripe.com/error-low-level.
func (e *Error) class() errorClass {
	switch {
	case e.throttled:
		return classThrottled
	case !e.responded:
		return classUnknown
	case e.Code == "payment_intent_unexpected_state":
		return classUnexpectedState
	case e.Type == "card_error":
		return classDeclined
	case e.Type == "idempotency_error":
		return classInvalid
	case e.Status == http.StatusTooManyRequests, e.Unauthorized():
		return classRetryable
	case e.Status == http.StatusConflict, e.Status == http.StatusFailedDependency, e.Status >= 500:
		return classUnknown
	case e.invalidPaymentMethod():
		return classDeclined
	}
	return classInvalid
}

// keyConflict reports whether the idempotency key was first used with other parameters.
func (e *Error) keyConflict() bool {
	return e.Type == "idempotency_error" && e.Code != "idempotency_key_in_use"
}

// IsRetryable reports whether a failed request may succeed later, once Stripe recovers or the API key is fixed.
func IsRetryable(err error) bool {
	if err == nil {
		return false
	}
	class := AsError(err).class()
	return class == classRetryable || class == classUnknown || class == classThrottled
}

// IsNotFound reports whether the object does not exist, for example because test data was deleted.
func IsNotFound(err error) bool { return err != nil && AsError(err).Status == http.StatusNotFound }

var secretPattern = regexp.MustCompile(`(_secret_|\b(?:sk|rk)_(?:live|test)_|\bwhsec_)[A-Za-z0-9_+/=]+`)

// Redact removes client secrets, API keys and webhook secrets from text.
func Redact(text string) string { return secretPattern.ReplaceAllString(text, "[redacted]") }
