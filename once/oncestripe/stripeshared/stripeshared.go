// Package stripeshared has the parts of package oncestripe that only the shop uses. It is not for services, and any
// release may change it.
package stripeshared

import (
	"context"
	"net/http"
	"time"

	"once"
	"once/internal/store"
	"once/oncestripe"
	"once/oncestripe/internal/shared"
)

var hooks = shared.Hooks.(interface {
	Requests(*oncestripe.Client) any
	Decide(*once.Op, error) error
	VerifySignature([]byte, string, ...string) error
	WithAround(oncestripe.Config, Around) *oncestripe.Config
	Charge(context.Context, *oncestripe.Client, *once.Op, oncestripe.Payment, History) (
		oncestripe.Object, shared.Details, error)
	Throttled(time.Duration, string) *oncestripe.Error
	Diagnose(*oncestripe.Error) Diagnosis
})

// Metadata keys that package oncestripe sets, besides those that it exports.
const (
	MetadataGeneration = shared.MetadataGeneration
	MetadataOperation  = shared.MetadataOperation
)

// History is what a caller knows of a payment's other attempts.
type History = shared.History

// Charged is the result of [Charge]. Its Object is the PaymentIntent.
type Charged struct {
	oncestripe.Object
	shared.Details
}

// Charge is c.Charge for a caller that records a payment's attempts itself.
func Charge(
	ctx context.Context, c *oncestripe.Client, op *once.Op, p oncestripe.Payment, history History,
) (Charged, error) {
	intent, details, err := hooks.Charge(ctx, c, op, p, history)
	return Charged{intent, details}, err
}

// Around wraps every request, for a circuit breaker or metrics. It returns the result of send, or that of [Throttled]
// if it does not call send. A wait after a 429 comes before it.
type Around = func(ctx context.Context, send func() (once.CallInfo, *oncestripe.Error)) *oncestripe.Error

// WithAround returns a copy of config whose client sends its requests through around.
func WithAround(config oncestripe.Config, around Around) *oncestripe.Config {
	return hooks.WithAround(config, around)
}

// Throttled returns the error for a request that was not sent, and should not be retried before retryAfter.
func Throttled(retryAfter time.Duration, message string) *oncestripe.Error {
	return hooks.Throttled(retryAfter, message)
}

// Diagnosis describes a failed request.
type Diagnosis = shared.Diagnosis

// Diagnose describes err, which must not be nil.
func Diagnose(err error) Diagnosis { return hooks.Diagnose(oncestripe.AsError(err)) }

// IsNotFound reports whether the object does not exist, for example because test data was deleted.
func IsNotFound(err error) bool {
	return err != nil && oncestripe.AsError(err).Status == http.StatusNotFound
}

// Decide converts an [*oncestripe.Error] or an [*oncestripe.Failure] into the error that a handler should return, and
// returns any other error unchanged. It is for a handler's own requests to Stripe.
func Decide(op *once.Op, err error) error { return hooks.Decide(op, err) }

// VerifySignature returns [oncestripe.ErrSignature] unless a Stripe-Signature header matches the unmodified body and
// one of the secrets, and is within five minutes of the present.
func VerifySignature(body []byte, header string, secrets ...string) error {
	return hooks.VerifySignature(body, header, secrets...)
}

// Route returns a route that passes each event's JSON to handle, at least once and whatever its mode, account or
// installation. handle stores the work itself, in the client's database, and the library records only its failures:
// once.MarkStuck makes the event need attention, and any other error is retried.
//
// The transaction that advances the cursors stays open meanwhile, so that a restore ends it. handle therefore needs a
// second connection.
func Route(
	name string, since time.Time, handle func(ctx context.Context, event []byte) error, types ...string,
) oncestripe.Route {
	return store.CustomRoute(name, since, handle, types).(oncestripe.Route)
}
