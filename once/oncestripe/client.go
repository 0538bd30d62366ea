// Package oncestripe makes effects that involve Stripe happen once, despite crashes, lost responses, stored errors,
// expired idempotency keys and database restores.
//
// [Client.ReceiveEvents] takes Stripe's events. [RouteTo] turns them into operations, and [Sync] keeps a copy of state
// that changes.
//
// In a handler, [Client.Create] makes an object such as a transfer. [Client.Charge], [Client.Capture], [Client.Void]
// and [Client.Refund] move a payment, each at most once per operation. Return their errors from the handler: these
// already say whether to retry, wait, decline or ask for an operator, and contain no secrets.
//
// Each of these methods is a step, as described for [once.Call]. Once a method may have sent its request, every later
// run of the handler must call it again. Void and Refund of one PaymentIntent count as the same step, so a handler may
// call Void in one run and, if the payment has been captured since, Refund in the next.
//
// If an operator abandons the operation, the method asks Stripe what has happened and ends the operation accordingly.
//
// Amounts are in the currency's minor unit. The package has been tested only against package stripesim.
package oncestripe

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
	"once/internal/store"
)

// Reasons for which an operation waits, besides once.ReasonOutcomeUnknown.
const (
	ReasonRequiresAction      once.Reason = "requires_action"      // the customer must complete 3D Secure
	ReasonProcessing          once.Reason = "processing"           // Stripe has no result yet
	ReasonSearching           once.Reason = "searching"            // the account's list is still being read
	ReasonProviderBusy        once.Reason = "provider_busy"        // Stripe did not execute the request
	ReasonProviderUnavailable once.Reason = "provider_unavailable" // the request was not sent, as after a 429
)

// Reasons for which an operation is stuck.
const (
	ReasonRequestRejected  once.Reason = "request_rejected"  // the request is invalid
	ReasonPermissionDenied once.Reason = "permission_denied" // the API key is restricted
	ReasonAmountMismatch   once.Reason = "amount_mismatch"   // see ErrAmountMismatch
	ReasonCustomerMismatch once.Reason = "customer_mismatch" // another customer's payment has the same Payment.ID
	ReasonUnexpectedStatus once.Reason = "unexpected_status" // we cannot act on the PaymentIntent's status
	ReasonServerError      once.Reason = "server_error"      // an abandoned refund got a 500, so Stripe may create it

	ReasonRefundUnconfirmed once.Reason = "refund_unconfirmed" // a refund was sent, and its key may have expired
	ReasonMetadataFull      once.Reason = "metadata_full"      // the PaymentIntent has no room for a refund's marker

	ReasonUnlistedObject once.Reason = "unlisted_object" // Client.Create could not find its new object again

	ReasonUnroutedEvent    once.Reason = "unrouted_event"    // a route cannot decode or take an event
	ReasonConflictingEvent once.Reason = "conflicting_event" // an event may contradict or repeat earlier work
	ReasonEventsExpired    once.Reason = "events_expired"    // Stripe has dropped events before they were fetched
	ReasonSinceTooLate     once.Reason = "since_too_late"    // a route's start time is later than its cursor
)

// ErrAmountMismatch means that Stripe has charged, authorized, refunded or created something with another amount or
// currency than was requested. It marks the operation stuck. The error's text has the ID of Stripe's object.
var ErrAmountMismatch = errors.New("amount mismatch")

// Config configures a Client. Every field is optional.
type Config struct {
	// ScanName is a name of your choice for the API key's account and mode, such as "main-live". It is not sent to
	// Stripe. Clients of different accounts that share a database must have different names.
	//
	// To find payments that have no Customer, the library scans the account's list of PaymentIntents, and stores its
	// progress under this name. With a new name, the scan starts over. The default is derived from the API key, so set
	// ScanName if you rotate keys.
	ScanName string
	// URL replaces https://api.stripe.com, for example with a simulator's.
	URL string
	// HTTPClient sends the requests. It must not retry them.
	HTTPClient *http.Client
	// Timeout limits each request. The default is 10 seconds.
	Timeout time.Duration
	// KeyWindow is how long an idempotency key is relied on. The default is 20 hours; Stripe keeps keys for at
	// least 24 (https://docs.stripe.com/api/idempotent_requests).
	KeyWindow time.Duration
	// AuthenticationTimeout is how long a customer has to complete 3D Secure. The default is 15 minutes.
	AuthenticationTimeout time.Duration
	// ProcessingTime is how long a payment or refund may be pending at Stripe before it needs attention, counted from
	// the operation's RunAt. Polling continues after that time. The default is 24 hours, which suits cards; a bank
	// debit can take two weeks.
	ProcessingTime time.Duration
	// SyncRate is how many reads a process may begin per second. A read is one call of a [Sync] route's handler. The
	// default is 8. The limit applies separately to each source of reads: events, RequestSyncTx and SyncAndWait. A
	// backlog from one source therefore does not delay the other two.
	//
	// Stripe allows 25 requests per second to each endpoint (https://docs.stripe.com/rate-limits). At the default rate,
	// three processes that work through one source's backlog send 24. Lower SyncRate if you have more processes, or if
	// a read takes several requests.
	//
	// Each source is also limited in how many reads it runs at once: half of SyncRate or a quarter of
	// once.Config.Concurrency, whichever is less, but at least one. With a queue such as River, give the queue more
	// workers than these reads can occupy, so that other operations still run.
	SyncRate int

	// AllowReadBack lets [Client.ReceiveEvents] accept a new [RouteTo] route, or a new event type of such a route,
	// whose start time has passed. The route then acts on every event from that time on, up to 30 days back. Set it for
	// a new service, or after restoring a backup that is older than the route.
	//
	// Take the value from the environment, so that a restore needs no new build. Turn it off again afterward, or a
	// later release that adds a route could repeat what other code has done.
	AllowReadBack bool

	// Around wraps every request, for a circuit breaker or metrics. It must either call send once and return send's
	// error, or return the result of [Throttled] without calling send. Any wait after a 429 comes before Around.
	Around func(ctx context.Context, send func() (once.CallInfo, *Error)) *Error
}

// Client runs payment operations. It is safe for concurrent use.
//
// Share one Client per API key within a process. When concurrent requests get a 429, the Client slows all of its
// requests to the rate that Stripe accepts. That includes the requests of clients from [Client.Connected].
type Client struct {
	requests Requests
	config   Config

	scope     string        // identifies the account's scan; see scan.go
	scanning  chan struct{} // held while a pass is read
	needsScan atomic.Bool   // a charge has consulted the scan
	restUntil time.Time     // guarded by scanning; see restPerPage

	platformScope string    // the scope of the client that New returned
	connected     *sync.Map // the results of Connected, by account ID; shared by all of those clients
}

// NoInstallation is the installation to pass to [New] if your service used version 0.3.0 without setting one. Any other
// value would hide the Stripe objects that the service has already created.
//
// It does not separate the service from other programs on the same Stripe account. A charge takes any PaymentIntent for
// its own if the metadata has the same payment_id and no installation. Routes get the events of every installation's
// Checkout Sessions and invoices.
const NoInstallation = "(none)"

// New returns a Client for a secret or restricted API key. config may be nil.
//
// installation, such as "billing-prod", distinguishes the services and databases that share a Stripe account. It
// prefixes every idempotency key and is sent as metadata. Changing it hides all earlier objects.
//
// Except in [Client.Create], the Client's requests use API version 2023-10-16, whatever version of stripe-go your
// service has. A request therefore stays the same under its idempotency key when you upgrade.
func New(secretKey, installation string, config *Config) (*Client, error) {
	switch {
	case installation == "":
		return nil, errors.New(`oncestripe: the installation is empty; name this service and its database, such as ` +
			`"billing-prod"`)
	case Redact(installation) != installation:
		return nil, errors.New("oncestripe: the installation is a secret; pass the API key first")
	case installation == NoInstallation:
		installation = ""
	}
	var c Config
	if config != nil {
		c = *config
	}
	c.Timeout = cmp.Or(c.Timeout, 10*time.Second)
	c.KeyWindow = cmp.Or(c.KeyWindow, 20*time.Hour)
	c.AuthenticationTimeout = cmp.Or(c.AuthenticationTimeout, 15*time.Minute)
	c.ProcessingTime = cmp.Or(c.ProcessingTime, 24*time.Hour)
	if c.SyncRate = cmp.Or(c.SyncRate, 8); c.SyncRate < 0 {
		return nil, errors.New("oncestripe: SyncRate is negative; pass reads per second, or 0 for the default")
	}
	account := cmp.Or(c.ScanName, secretKey)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q%q", installation, account))
	scope := hex.EncodeToString(sum[:8])
	return &Client{
		requests: Requests{
			api: newAPI(secretKey, c), config: c, installation: installation, reads: newPacer(), writes: newPacer(),
		},
		config: c, scope: scope, platformScope: scope, connected: &sync.Map{},
		scanning: make(chan struct{}, 1),
	}, nil
}

// Installation returns the value of [MetadataInstallation] for the objects that you create yourself, such as Checkout
// Sessions. It is empty for [NoInstallation].
func (c *Client) Installation() string { return c.requests.installation }

// Failure is why an operation has ended without moving money. It is wrapped in a once.FinalError.
//
// A Failure from Charge means that this attempt has not paid. It does not prove that the payment is unpaid: an attempt
// with another card may have paid, and then been erased by a restore.
type Failure struct {
	Outcome once.Outcome `json:"outcome"`
	// Type is the type of the Stripe error that has ended a charge, if any. A decline is a "card_error", or an
	// "invalid_request_error" if the payment method or token cannot be used.
	Type string `json:"type,omitzero"`
	// Code is Stripe's decline or error code (https://docs.stripe.com/declines/codes), or one of ours, such as
	// "abandoned", "replaced" by a later attempt, or "authentication_abandoned" after Config.AuthenticationTimeout.
	// Do not tell a customer that a card is reported lost or stolen.
	Code   string `json:"code"`
	Detail string `json:"detail"` // for operators
}

func (f *Failure) Error() string { return f.Detail }

// Decide converts an error of a handler's own read from Stripe into the error that the handler should return. Call it
// as Decide(op, AsError(err)). The methods of [Client] already apply it.
//
// An [*Error] becomes a retry with backoff if Stripe was unavailable, limited the request or did not know the API key.
// Any other Error marks the operation stuck. A [*Failure] ends the operation. Other errors, including ones that wrap
// these types, are returned unchanged.
func Decide(op *once.Op, err error) error {
	switch e := err.(type) {
	case *Failure:
		return &once.FinalError{Outcome: e.Outcome, Err: e}
	case *Error:
		if e == nil { // from AsError(nil)
			return nil
		}
		if e.Status == http.StatusForbidden {
			err := fmt.Errorf("the API key lacks a permission. Stripe returned 403: %s", e.Message)
			return &once.StuckError{Reason: ReasonPermissionDenied, Err: err, OutcomeUnknown: e.lost}
		}
		if IsRetryable(e) {
			return retryLater(op, e)
		}
		err := fmt.Errorf("the request was rejected: %w", e)
		// If Stripe does not know an ID, suggest that the ID belongs to another account. The code "resource_missing"
		// also covers other problems, such as a customer who has no card. It is about an ID only if the error names a
		// parameter or is a 404.
		if e.Code == "resource_missing" && (e.Param != "" || e.Status == http.StatusNotFound) {
			err = fmt.Errorf("%w; check that the secret and publishable keys belong to the same account and mode, "+
				"and that any connected account is the payment's", err)
		}
		return &once.StuckError{Reason: ReasonRequestRejected, Err: err}
	}
	return err
}

// runStep is once.Adapter.RunStep for a function with a result.
func runStep[T any](ctx context.Context, op *once.Op, name string, fn func() (T, error)) (result T, err error) {
	err = op.Adapter().RunStep(ctx, name, func() (err error) {
		result, err = fn()
		return err
	})
	return result, err
}

// returnStep names the step of a refund or a void. Stripe allows only one of them for a payment, so a handler may
// choose between them by the PaymentIntent's status.
func returnStep(intent string) string { return "refund or void of " + intent }

// prepareToSend records op's current step in the checkpoint. The write fails if the lease is lost, and refreshes
// op.CancelRequested, which the caller must check before it sends.
func prepareToSend(ctx context.Context, op *once.Op) error {
	if _, err := op.Adapter().RecordStep(); err != nil {
		return err
	}
	return op.Adapter().Renew(ctx)
}

const minRetryDelay, maxRetryDelay = time.Second, time.Minute

func retryLater(op *once.Op, e *Error) error {
	snooze := &once.SnoozeError{
		After: store.Backoff(minRetryDelay, maxRetryDelay, op.Errors), Reason: ReasonProviderBusy, Err: e,
	}
	switch {
	case e == errPaced:
		// The request has already waited for its turn in the pacer. Retry soon: the pacer limits the rate, and a
		// growing backoff would leave it with nothing to send.
		snooze.After, snooze.Reason = store.Backoff(2*time.Second, 2*time.Second, 0), ReasonProviderUnavailable
	case e.throttled:
		// Config.Around has held the request back, as a circuit breaker does. op.Errors counts such runs although they
		// never reach Stripe, so it is a poor basis for a backoff. Let the delay grow with the operation's age instead.
		delay := max(e.retryAfter, min(op.Age()/8, maxRetryDelay/3))
		snooze.After, snooze.Reason = delay+rand.N(2*delay+1), ReasonProviderUnavailable
	case e.lost || op.OutcomeUnknown:
		snooze.Reason, snooze.OutcomeUnknown = once.ReasonOutcomeUnknown, e.lost
	}
	return snooze
}

// errNoProgress means that a PaymentIntent reads as unchanged after a request to change it. The read may be stale,
// so this is handled like a lost response.
var errNoProgress = &Error{Message: "the PaymentIntent's status has not changed yet", lost: true}

// pollLater waits for Stripe to finish processing, which can take weeks. The interval grows with the operation's
// age; a status check after a webhook normally ends the wait sooner.
func (c *Client) pollLater(op *once.Op) error {
	return &once.SnoozeError{
		After:  min(max(op.Age()/4, 5*time.Second), time.Hour),
		Reason: ReasonProcessing, ExpectedUntil: op.CreatedAt.Add(c.config.ProcessingTime),
	}
}

func invalidParams(message string) error {
	return &once.StuckError{Reason: once.ReasonInvalidParams, Err: errors.New(message)}
}

func unexpectedStatus(intent *stripe.PaymentIntent) error {
	return &once.StuckError{
		Reason: ReasonUnexpectedStatus, OutcomeUnknown: true,
		Err: fmt.Errorf("PaymentIntent %s has the unexpected status %s", intent.ID, intent.Status),
	}
}

func amountMismatch(id string, actual int64, currency stripe.Currency, requested int64) error {
	return &once.StuckError{Reason: ReasonAmountMismatch, Err: fmt.Errorf(
		"%w: Stripe reports %d %s for %s, but %d was requested", ErrAmountMismatch, actual, currency, id, requested)}
}

// errReplayed means that Stripe returned a stored response. The object may have changed since, so only its ID can
// be trusted.
var errReplayed = errors.New("stripe replayed an earlier response")

// track sends one request under the lease of op, if any. It returns a replayed result together with errReplayed.
func track[T any](
	ctx context.Context, op *once.Op, request func(context.Context) (T, once.CallInfo, error),
) (result T, err error) {
	if op == nil {
		result, _, err = request(ctx)
		return result, err
	}
	err = op.Adapter().Track(ctx, func(ctx context.Context) (call once.CallInfo, err error) {
		if result, call, err = request(ctx); err == nil && call.Replayed {
			err = errReplayed
		}
		return call, err
	})
	return result, err
}

// needsRetrieve reports whether a write's outcome can be learned only by retrieving the object. That is so if an
// earlier request has used the same idempotency key, or if the object's status no longer allows the write.
func needsRetrieve(err error) bool {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.replayed || e.keyConflict() || e.class() == classUnexpectedState
	}
	return errors.Is(err, errReplayed)
}

func (c *Client) retrieve(ctx context.Context, op *once.Op, id string) (*stripe.PaymentIntent, error) {
	return track(ctx, op, func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
		return c.requests.RetrieveIntent(ctx, id)
	})
}

// leaseKey returns an idempotency key that differs for each lease, so that a retry gets past a stored 500. Under a
// fixed key, Stripe would replay the 500 for a day. Use it only for requests that Stripe applies at most once whatever
// their key, such as a capture or a cancellation.
//
// A restore can reissue a fencing token and with it a key. Stripe then replays the request, which costs one retry.
func leaseKey(op *once.Op, name string) string {
	return op.Key.Call(fmt.Sprintf("%s-%d", name, op.Fence))
}

// sentBefore reports whether the operation first reached Stripe more than d ago.
func sentBefore(op *once.Op, d time.Duration) bool {
	return op.FirstSentAt != nil && op.UpdatedAt.Sub(*op.FirstSentAt) > d
}

// dbOf returns the pool of ops, with the library's tables qualified by its schema. Each statement has a time limit.
// Otherwise a connection to a primary that has hung would stall the run until its kind's timeout, even after a
// failover.
func dbOf(ops *once.Client) store.DB {
	return store.Schema(ops.Config().Schema).On(store.WithTimeout(ops.Driver().Pool(), 30*time.Second))
}
