// Package payments charges, captures, voids and refunds through Stripe, and records each result exactly once.
//
// Each of these is an operation. A Request function, such as [RequestRefund], reserves the amount and plans the
// operation in the caller's transaction. A [Service] handler, such as [Service.Refund], later calls Stripe under a
// lease and commits the result together with the payment records and an outbox message. Start with charge.go.
// Shipping an order is here too, because it depends on a capture and must exclude voids and refunds.
//
// Four rules keep money from moving twice:
//
//   - Idempotency keys and request parameters are built from public IDs only, so a retry sends the same request,
//     even after a database restore.
//   - An unknown outcome is never a failure. The operation waits, and its amount stays reserved.
//   - Only Stripe can say that money did not move, because a restore may have erased our own record of a request.
//     Abandoning an operation is therefore a request that its handler carries out.
//   - Webhooks and replayed responses describe the past. They only prompt a read of the current state.
package payments

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/backoff"
)

// Operation kinds.
const (
	ChargeKind  = "charge"
	CaptureKind = "capture"
	VoidKind    = "void"
	RefundKind  = "refund"
)

// Reasons for which an operation waits.
const (
	ReasonRequiresAction      once.Reason = "requires_action"      // the customer must complete 3D Secure
	ReasonProcessing          once.Reason = "processing"           // Stripe has no result yet
	ReasonProviderBusy        once.Reason = "provider_busy"        // Stripe did not execute the request
	ReasonOutcomeUnknown      once.Reason = "outcome_unknown"      // Stripe may have executed the request
	ReasonProviderUnavailable once.Reason = "provider_unavailable" // the gateway did not send the request
)

// Reasons for which an operation is stuck.
const (
	ReasonRequestRejected  once.Reason = "request_rejected"  // Stripe considers the request invalid
	ReasonKeyExpired       once.Reason = "key_expired"       // no result within Policy.KeyWindow
	ReasonPossiblyReplaced once.Reason = "possibly_replaced" // a restore has erased a later refund
	ReasonAmountMismatch   once.Reason = "amount_mismatch"   // Stripe reports another amount or currency
	ReasonUnexpectedStatus once.Reason = "unexpected_status" // the PaymentIntent's status has no handler
)

// Policy holds the time limits of payment operations.
type Policy struct {
	// KeyWindow is how long an idempotency key is relied on. The default is 20 hours; Stripe keeps keys for at
	// least 24 (https://docs.stripe.com/api/idempotent_requests).
	KeyWindow time.Duration
	// AuthenticationTimeout is how long a customer has to complete 3D Secure. The default is 15 minutes.
	AuthenticationTimeout time.Duration
}

// Config holds the dependencies of a Service. Policy and Log are optional.
type Config struct {
	Pool    *pgxpool.Pool
	Ops     *once.Client
	Orders  *orders.Store
	Gateway *stripe.Gateway
	Policy  Policy
	Log     *slog.Logger
}

// Service runs payment operations and syncs changes from Stripe. It is safe for concurrent use.
type Service struct {
	pool    *pgxpool.Pool
	ops     *once.Client
	orders  *orders.Store
	gateway *stripe.Gateway
	policy  Policy
	log     *slog.Logger
}

// NewService returns a Service.
func NewService(c Config) *Service {
	c.Policy.KeyWindow = cmp.Or(c.Policy.KeyWindow, 20*time.Hour)
	c.Policy.AuthenticationTimeout = cmp.Or(c.Policy.AuthenticationTimeout, 15*time.Minute)
	return &Service{
		pool: c.Pool, ops: c.Ops, orders: c.Orders, gateway: c.Gateway, policy: c.Policy,
		log: cmp.Or(c.Log, slog.Default()),
	}
}

// call sends one request to Stripe under the lease.
func call[T any](
	ctx context.Context, lease *once.Op, fn func(context.Context) (T, once.CallInfo, error),
) (result T, err error) {
	err = lease.Track(ctx, func(ctx context.Context) (sent once.CallInfo, err error) {
		result, sent, err = fn(ctx)
		return sent, err
	})
	return result, err
}

// errReplayed means that Stripe returned a stored response. The object may have changed since, so only its ID can
// be trusted.
var errReplayed = errors.New("stripe replayed an earlier response")

// post is call for a request with an idempotency key. It returns a replayed result together with errReplayed.
func post[T any](
	ctx context.Context, lease *once.Op, fn func(context.Context) (T, once.CallInfo, error),
) (T, error) {
	return call(ctx, lease, func(ctx context.Context) (T, once.CallInfo, error) {
		result, sent, err := fn(ctx)
		if err == nil && sent.Replayed {
			err = errReplayed
		}
		return result, sent, err
	})
}

// needsRetrieve reports whether an error from post shows that another request got there first.
func needsRetrieve(err error) bool {
	if e, ok := errors.AsType[*stripe.Error](err); ok {
		return e.Replayed || isKeyConflict(e) || stripe.Classify(e, 0) == stripe.ClassUnexpectedState
	}
	return errors.Is(err, errReplayed)
}

// isKeyConflict reports whether the idempotency key was first used with other parameters.
func isKeyConflict(e *stripe.Error) bool {
	return e.Type == "idempotency_error" && e.Code != "idempotency_key_in_use"
}

func (s *Service) retrieveIntent(
	ctx context.Context, lease *once.Op, id string,
) (stripe.PaymentIntent, error) {
	return call(ctx, lease, func(ctx context.Context) (stripe.PaymentIntent, once.CallInfo, error) {
		return s.gateway.RetrieveIntent(ctx, id)
	})
}

// cancelIntent tries to cancel a PaymentIntent and returns its current state, which may be "succeeded".
func (s *Service) cancelIntent(
	ctx context.Context, lease *once.Op, id, reason string,
) (stripe.PaymentIntent, error) {
	intent, err := post(ctx, lease, func(ctx context.Context) (stripe.PaymentIntent, once.CallInfo, error) {
		return s.gateway.CancelIntent(ctx, lease.Key, lease.Fence, id, reason)
	})
	if needsRetrieve(err) {
		return s.retrieveIntent(ctx, lease, id)
	}
	return intent, err
}

func (s *Service) listRefunds(ctx context.Context, lease *once.Op, intentID string) ([]stripe.Refund, error) {
	return call(ctx, lease, func(ctx context.Context) ([]stripe.Refund, once.CallInfo, error) {
		return s.gateway.RefundsOf(ctx, intentID)
	})
}

// complete is Lease.Complete for an effect that may have happened although an operator asked to abandon it.
func complete(ctx context.Context, lease *once.Op, c once.Completion, fn once.TxFunc) error {
	return lease.Complete(ctx, c, func(ctx context.Context, tx pgx.Tx) error {
		if err := fn(ctx, tx); err != nil || !lease.CancelRequested || c.Outcome != once.Succeeded {
			return err
		}
		return alerts.Raise(ctx, tx, alerts.Alert{
			Code: "too_late_to_abandon", TTL: 24 * time.Hour,
			Message: fmt.Sprintf("It was too late to abandon the %s for %s %s. It had already taken effect at Stripe, "+
				"and is now recorded. Do not request it again.", lease.Kind, lease.SubjectType, lease.SubjectID),
		})
	})
}

// keyExpired reports whether the first attempt was so long ago that Stripe may have dropped its idempotency key.
func (s *Service) keyExpired(lease *once.Op) bool {
	return lease.FirstSentAt != nil && lease.UpdatedAt.Sub(*lease.FirstSentAt) > s.policy.KeyWindow
}

// checkRetryBudget returns an error if the lease retries a failed call while too many retries are failing.
func (s *Service) checkRetryBudget(lease *once.Op) error {
	switch lease.Reason {
	case ReasonProviderBusy, ReasonOutcomeUnknown, ReasonProviderUnavailable:
		if !lease.Early && lease.Attempts > 0 {
			return s.gateway.AllowRetry()
		}
	}
	return nil
}

// errNoProgress means that a PaymentIntent reads as unchanged after a request to change it. The read may be stale,
// so this is handled like a lost response.
var errNoProgress error = &stripe.Error{Message: "the PaymentIntent's status has not changed yet"}

var retryBackoff = backoff.Policy{Base: time.Second, Max: time.Minute}

// handleError ends the lease after a failed Stripe call. It returns any other error, including nil, unchanged.
func (s *Service) handleError(ctx context.Context, lease *once.Op, err error) error {
	e, ok := errors.AsType[*stripe.Error](err)
	if !ok || stripe.IsRetryable(e) {
		return retryLater(ctx, lease, err)
	}
	s.log.ErrorContext(ctx, "Stripe rejected the request", "kind", lease.Kind, "op_key", lease.Key, "error", e)
	return lease.MarkStuck(ctx, once.StuckParams{
		Reason: ReasonRequestRejected,
		Error:  "Stripe rejected the request: " + e.Error(),
		// A rejection says nothing about earlier attempts, unless it is the stored response to the first one.
		OutcomeUnknown: lease.OutcomeUnknown && !e.Replayed,
	}, nil)
}

// retryLater schedules a retry after a failed Stripe call. It returns any other error, including nil, unchanged.
func retryLater(ctx context.Context, lease *once.Op, err error) error {
	e, ok := errors.AsType[*stripe.Error](err)
	if !ok {
		return err
	}
	wait := once.WaitParams{
		After: retryBackoff.Delay(lease.Attempts), Reason: ReasonProviderBusy, Error: e.Error(),
		OutcomeUnknown: lease.OutcomeUnknown,
	}
	switch class := stripe.Classify(e, 0); {
	case class == stripe.ClassThrottled:
		// Nothing was sent, so Attempts does not grow. Back off by age instead.
		delay := max(e.RetryAfter, min(lease.Age()/8, retryBackoff.Max/3))
		wait.After, wait.Reason = delay+rand.N(2*delay+1), ReasonProviderUnavailable
	case class == stripe.ClassUnknown || lease.OutcomeUnknown:
		wait.Reason, wait.OutcomeUnknown = ReasonOutcomeUnknown, true
	}
	return lease.Wait(ctx, wait)
}

// expectedProcessing is how long a card payment or refund may be pending at Stripe before it needs attention.
const expectedProcessing = 24 * time.Hour

// pollLater waits for Stripe to finish processing, which can take weeks. The interval grows with the operation's
// age; a webhook normally ends the wait sooner.
func pollLater(ctx context.Context, lease *once.Op) error {
	after := min(max(lease.Age()/4, 5*time.Second), time.Hour)
	return lease.Wait(ctx, once.WaitParams{
		After: after, Reason: ReasonProcessing, ExpectedUntil: lease.CreatedAt.Add(expectedProcessing),
	})
}

func markUnexpectedStatus(ctx context.Context, lease *once.Op, intent stripe.PaymentIntent) error {
	return lease.MarkStuck(ctx, once.StuckParams{
		Reason:         ReasonUnexpectedStatus,
		Error:          "PaymentIntent " + intent.ID + " has the unexpected status " + intent.Status,
		OutcomeUnknown: true,
	}, nil)
}

// decodeCheckpoint decodes the lease's checkpoint, if it has one, into v.
func decodeCheckpoint(lease *once.Op, v any) error {
	if len(lease.Checkpoint) == 0 {
		return nil
	}
	if err := json.Unmarshal(lease.Checkpoint, v); err != nil {
		return fmt.Errorf("decoding the checkpoint of %s %s: %w", lease.Kind, lease.Key, err)
	}
	return nil
}
