// Package payments charges, captures, voids and refunds through Stripe, and records each result exactly once.
//
// Each of these is an operation. A Request function, such as [RequestRefund], reserves the amount and enqueues the
// operation in the caller's transaction. A [Service] handler later calls Stripe through package oncestripe, and commits
// the result together with the payment records and an outbox message. Start with charge.go.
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
	"log/slog"

	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"once/oncestripe"
	"shop/internal/orders"
	"shop/internal/payments/stripe"
)

// Names of operation kinds.
const (
	ChargeKind  = "charge"
	CaptureKind = "capture"
	VoidKind    = "void"
	RefundKind  = "refund"
)

// Reasons for which an operation waits or is stuck. See package oncestripe.
const (
	ReasonRequiresAction      = oncestripe.ReasonRequiresAction
	ReasonProcessing          = oncestripe.ReasonProcessing
	ReasonProviderBusy        = oncestripe.ReasonProviderBusy
	ReasonProviderUnavailable = oncestripe.ReasonProviderUnavailable
	ReasonOutcomeUnknown      = once.ReasonOutcomeUnknown
	ReasonRequestRejected     = oncestripe.ReasonRequestRejected
	ReasonPermissionDenied    = oncestripe.ReasonPermissionDenied
	ReasonAmountMismatch      = oncestripe.ReasonAmountMismatch
	ReasonUnexpectedStatus    = oncestripe.ReasonUnexpectedStatus
	ReasonSearching           = oncestripe.ReasonSearching
	ReasonServerError         = oncestripe.ReasonServerError
	ReasonRefundUnconfirmed   = oncestripe.ReasonRefundUnconfirmed
)

// Config holds the dependencies of a Service. Log is optional.
type Config struct {
	Pool    *pgxpool.Pool
	Ops     *once.Client
	Orders  *orders.Store
	Gateway *stripe.Gateway
	Log     *slog.Logger
}

// Service runs payment operations and syncs changes from Stripe. It is safe for concurrent use.
type Service struct {
	pool     *pgxpool.Pool
	ops      *once.Client
	orders   *orders.Store
	gateway  *stripe.Gateway
	stripe   *oncestripe.Client
	comparer *Comparer
	log      *slog.Logger
}

// NewService returns a Service.
func NewService(c Config) *Service {
	log := cmp.Or(c.Log, slog.Default())
	return &Service{
		pool: c.Pool, ops: c.Ops, orders: c.Orders, gateway: c.Gateway, stripe: c.Gateway.Client(),
		comparer: NewComparer(c.Pool, c.Ops, c.Gateway, log), log: log,
	}
}

// Register adds the service's handlers to client, which must be its Config.Ops.
func (s *Service) Register(client *once.Client) {
	charges.Handle(client, endingIfDeleted(withRetryBudget(s, s.charge)))
	refunds.Handle(client, endingIfDeleted(withRetryBudget(s, s.refund)))
	returns.Handle(client, endingIfDeleted(withRetryBudget(s, s.returnOrphan)))
	captureAction.kind.Handle(client, endingIfDeleted(s.capture))
	voidAction.kind.Handle(client, endingIfDeleted(s.void))
	shipments.Handle(client, s.ship)
}

type handler[P, R any] = func(context.Context, *once.Op, P) (R, error)

// endingIfDeleted lets an operator abandon, with consent, an operation whose payment Stripe cannot find. The gateway
// has confirmed the API key's account and mode, so the payment was deleted with the test data and cannot move money.
func endingIfDeleted[P, R any](run handler[P, R]) handler[P, R] {
	return func(ctx context.Context, op *once.Op, params P) (R, error) {
		result, err := run(ctx, op, params)
		if op.CancelRequested && op.ConsentedAt != nil && oncestripe.IsNotFound(err) {
			err = once.Cancel(&oncestripe.Failure{Outcome: once.Canceled, Code: "abandoned", Detail: AbandonedMessage})
		}
		return result, err
	}
}

// withRetryBudget delays the retry of a failed call while too many retries are failing. A request to abandon waits for
// the budget like any other retry, so all of run must carry it out, including its waits after Stripe's part.
func withRetryBudget[P, R any](s *Service, run handler[P, R]) handler[P, R] {
	return func(ctx context.Context, op *once.Op, params P) (none R, _ error) {
		op.Adapter().AcceptAbandon()
		failed := op.Reason == ReasonProviderBusy || op.Reason == ReasonOutcomeUnknown ||
			op.Reason == ReasonProviderUnavailable
		if failed && !op.IsStatusCheck() && op.Attempts > 0 {
			if err := s.gateway.AllowRetry(); err != nil {
				return none, oncestripe.Decide(op, err)
			}
		}
		return run(ctx, op, params)
	}
}

// track sends one read to Stripe under the lease.
func track[T any](
	ctx context.Context, op *once.Op, fn func(context.Context) (T, once.CallInfo, error),
) (result T, err error) {
	err = op.Adapter().Track(ctx, func(ctx context.Context) (sent once.CallInfo, err error) {
		result, sent, err = fn(ctx)
		return sent, err
	})
	return result, oncestripe.Decide(op, err)
}
