package payments

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
	"shop/internal/outbox"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// Topics that request a sync with Stripe's current state. Their payload is a SyncRequest.
const (
	TopicSyncIntent        outbox.Topic = "refund.sync_requested"        // for Service.SyncIntent
	TopicSyncAuthorization outbox.Topic = "authorization.sync_requested" // for Service.SyncAuthorization
	TopicSyncDispute       outbox.Topic = "dispute.sync_requested"       // for Service.SyncDispute
)

const authorizationSyncInterval = 6 * time.Hour

// ErrNotRecorded means that a sync depends on a charge or capture that is not recorded yet. Retry it later.
var ErrNotRecorded = errors.New("payment is not recorded yet")

// SyncRequest identifies the Stripe objects to sync.
type SyncRequest struct {
	PaymentIntent string `json:"payment_intent"`
	Dispute       string `json:"dispute,omitempty"` // only for TopicSyncDispute; empty means all
}

// RequestSync appends a message with one of the sync topics.
func RequestSync(ctx context.Context, tx pgx.Tx, topic outbox.Topic, r SyncRequest) error {
	return outbox.Append(ctx, tx, topic, SubjectPaymentIntent, r.PaymentIntent, r)
}

// requestRefundSync picks up refunds that were made before the capture was recorded, and so could not be imported.
func requestRefundSync(ctx context.Context, tx pgx.Tx, orderID int64, pi *sdk.PaymentIntent) error {
	if stripe.LatestCharge(pi).AmountRefunded == 0 {
		return nil
	}
	return publish(ctx, tx, TopicSyncIntent, orderID, SyncRequest{PaymentIntent: pi.ID})
}

func requestAuthorizationSync(ctx context.Context, tx pgx.Tx, orderID int64, intent string) error {
	return publish(ctx, tx, TopicSyncAuthorization, orderID, SyncRequest{PaymentIntent: intent})
}

// SyncIntent brings our records of a PaymentIntent up to date. If it has a payment, SyncIntent advances our unfinished
// refunds, imports unknown ones, and reverses those that failed after succeeding. Otherwise it has the PaymentIntent
// adopted or recorded as an orphan.
//
// Retry after ErrNotRecorded or once.ErrLeaseHeld.
func (s *Service) SyncIntent(ctx context.Context, intent string) error {
	payment, found, err := s.paymentToSync(ctx, intent)
	if err != nil || !found {
		return err
	}

	listed, _, err := s.gateway.RefundsOf(ctx, intent)
	if err != nil {
		return err
	}
	if len(listed) > 0 && payment.State == PaymentAuthorized {
		return fmt.Errorf("syncing the refunds of %s: %w", intent, ErrNotRecorded)
	}
	for _, refund := range slices.Backward(listed) {
		if err := s.syncRefund(ctx, payment, refund); err != nil {
			return err
		}
	}
	return s.recordRefundTimes(ctx, payment, listed)
}

func (s *Service) syncRefund(ctx context.Context, payment Payment, remote *sdk.Refund) error {
	local, found, err := matchRefund(ctx, s.pool, payment, remote)
	switch {
	case err != nil:
		return err
	case !found, local.pendingInStripe():
		err = postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error { return s.importRefund(ctx, tx, payment, remote) })
	case local.State == StateRequested:
		run := s.ops.Run
		if local.Amount == amountOf(remote) || stripe.Unsuccessful(remote) { // either lets a stuck refund end
			run = s.ops.Driver().ForceRun
		}
		err = checkNow(ctx, local.OpKey, run)
	}
	switch {
	case err != nil:
		return err
	case stripe.Unsuccessful(remote):
		return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
			if err := s.reverseRefund(ctx, tx, payment, remote); err != nil {
				return err
			}
			return resolveReview(ctx, tx, remote.ID) // it no longer matters if the refund was wrong
		})
	case local.OpKey == "":
		return s.comparer.reviewDuplicate(ctx, payment, remote)
	}
	return nil
}

// matchRefund returns our record of a Stripe refund. Metadata can be copied, so the operation key matches only an
// unfinished refund of the same payment.
func matchRefund(ctx context.Context, db postgres.DB, payment Payment, remote *sdk.Refund) (Refund, bool, error) {
	// Look up the key first. If the refund finishes between the two statements, the second finds it.
	local, found, err := queryRefund(ctx, db, `r.op_key = $1 AND r.state = 'requested'`, stripe.OperationOf(remote))
	if err != nil || found && local.PaymentID == payment.ID {
		return local, found, err
	}
	return queryRefund(ctx, db, `r.provider_ref = $1`, remote.ID)
}

func amountOf(r *sdk.Refund) money.Money {
	return money.Money{Amount: r.Amount, Currency: string(r.Currency)}
}

// runFunc is once.Client.Run or, to include a stuck operation, once.Driver.ForceRun.
type runFunc func(context.Context, once.Key, *once.RunOptions) (once.Operation, error)

// checkNow runs an unfinished operation ahead of schedule. It returns ErrLeaseHeld so that the sync is retried:
// the lease holder may have read Stripe's state before the change.
func checkNow(ctx context.Context, key once.Key, run runFunc) error {
	_, err := run(ctx, key, &once.RunOptions{Source: opstore.SourceWebhook, Early: true})
	if once.IsSkipped(err) && !errors.Is(err, once.ErrLeaseHeld) {
		return nil
	}
	return err
}

// RefundReversed is the payload of refund.failed for a refund that had already succeeded.
type RefundReversed struct {
	RefundParams
	ReversedAt time.Time `json:"reversed_at"`
}

// reverseRefund marks a succeeded refund as failed, which makes its amount refundable again. Its operation keeps
// its outcome. See https://docs.stripe.com/refunds#failed-refunds.
func (s *Service) reverseRefund(ctx context.Context, tx pgx.Tx, payment Payment, remote *sdk.Refund) error {
	if err := lockOrderPayments(ctx, tx, payment.OrderID); err != nil {
		return err
	}
	refund, found, err := queryRefund(ctx, tx, `r.provider_ref = $1 AND r.state = 'succeeded'`, remote.ID)
	if err != nil {
		return err
	}
	if !found {
		return backfillFailure(ctx, tx, remote)
	}

	reversed, failure := RefundReversed{RefundParams: refund.params()}, failureOfRefund(remote)
	err = tx.QueryRow(ctx, `
		UPDATE refunds
		SET state = 'failed', failure_code = $2, failure_message = $3, reversed_at = clock_timestamp()
		WHERE id = $1
		RETURNING reversed_at`, refund.ID, failure.code, failure.message).Scan(&reversed.ReversedAt)
	if err != nil {
		return fmt.Errorf("reversing refund %s: %w", refund.PublicID, err)
	}

	if err := syncStock(ctx, tx, refund.OrderID); err != nil {
		return err
	}

	s.log.ErrorContext(ctx, "refund reversed", "order", refund.OrderID, "refund", refund.PublicID)
	if refund.OpKey != "" {
		check := once.CallInfo{Name: "retrieve", Result: string(remote.Status), Error: *failure.message}
		err := onceadmin.NewCommands(tx).RecordCall(ctx, refund.OpKey, opstore.SourceWebhook, check)
		if err != nil {
			return err
		}
	}
	return publish(ctx, tx, TopicRefundFailed, refund.OrderID, reversed)
}

// SyncAuthorization records an authorization that Stripe shows as captured, voided or expired. If we have requested
// a capture or void, that operation records it. Retry after ErrNotRecorded or once.ErrLeaseHeld.
func (s *Service) SyncAuthorization(ctx context.Context, intent string) error {
	payment, _, err := s.paymentToSync(ctx, intent)
	if err != nil || payment.State != PaymentAuthorized {
		return err
	}
	pi, _, err := s.gateway.RetrieveIntent(ctx, intent)
	if err != nil || !isFinal(pi) {
		return err
	}

	var request Capture
	err = postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		payment, err := lockPaymentByIntent(ctx, tx, intent)
		if err != nil || payment.State != PaymentAuthorized {
			return err
		}
		var requested bool
		if request, requested, err = liveCapture(ctx, tx, payment.ID); err != nil || requested {
			return err
		}
		return s.importCapture(ctx, tx, payment, pi)
	})
	if err != nil || request.OpKey == "" {
		return err
	}
	return checkNow(ctx, request.OpKey, s.ops.Driver().ForceRun)
}

// isFinal reports whether a PaymentIntent's status can no longer change.
func isFinal(pi *sdk.PaymentIntent) bool {
	return pi.Status == sdk.PaymentIntentStatusSucceeded || pi.Status == sdk.PaymentIntentStatusCanceled
}

// ScheduleAuthorizationSyncs requests a sync for up to limit authorizations last synced over six hours ago, and
// returns the count. This detects an expiry whose event was never received.
func (s *Service) ScheduleAuthorizationSyncs(ctx context.Context, limit int) (int, error) {
	var intents []string
	err := postgres.InTx(ctx, s.pool, func(tx pgx.Tx) (err error) {
		intents, err = collectRows(ctx, tx, "selecting authorizations to sync", pgx.RowTo[string], `
			UPDATE payments
			SET last_synced_at = clock_timestamp()
			WHERE id IN (
				SELECT id
				FROM payments
				WHERE state = 'authorized' AND last_synced_at < (SELECT clock_timestamp() - $1::interval)
				ORDER BY last_synced_at
				LIMIT $2
				FOR UPDATE SKIP LOCKED
			)
			RETURNING provider_ref`, authorizationSyncInterval, limit)
		if err != nil {
			return err
		}
		for _, intent := range intents {
			if err := RequestSync(ctx, tx, TopicSyncAuthorization, SyncRequest{PaymentIntent: intent}); err != nil {
				return err
			}
		}
		return nil
	})
	return len(intents), err
}
