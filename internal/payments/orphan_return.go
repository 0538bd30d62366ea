package payments

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
)

// ReturnKind is the kind of the operation that gives money back, or lets go of a
// hold, that no order here asked for.
const ReturnKind = "orphan-return"

// returnIdentity is what the return of an orphan is. Each time somebody asks is a
// return of its own, since a refund can come back and be wanted again.
type returnIdentity struct {
	PaymentIntent string `json:"paymentIntent"`
	ReturnID      string `json:"returnId"`
}

// returnParams are the frozen parameters of a return. They name no amount: all
// goes back that the provider still has, and it never gives back more than came in.
type returnParams struct {
	PaymentIntent string `json:"payment_intent"`
}

func returnIntent(intent, id string) (operations.Intent, error) {
	return operations.NewIntent(operations.Spec{Kind: ReturnKind, Identity: returnIdentity{PaymentIntent: intent, ReturnID: id},
		SubjectType: "payment_intent", SubjectID: intent, Params: returnParams{PaymentIntent: intent}})
}

// ReturnKey is the key that the return with this id has, or will have.
func ReturnKey(intent, id string) (operations.Key, error) {
	in, err := returnIntent(intent, id)
	return in.Key, err
}

// EnterReturn plans, inside the caller's transaction, that the money of an open
// orphan goes back. The id names the request: the same one is the same return. A
// Conflict when the orphan is settled, or somebody is giving it back already.
func EnterReturn(ctx context.Context, tx pgx.Tx, ops *operations.Store, intent, id string) (operations.Key, error) {
	in, err := returnIntent(intent, id)
	if err != nil {
		return "", err
	}
	var open, returning bool
	err = tx.QueryRow(ctx, `SELECT finalized_at IS NULL FROM orphan_payments WHERE provider_ref = $1 FOR UPDATE`, intent).Scan(&open)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return "", fmt.Errorf("locking the orphan %s: %w", intent, err)
	}
	if !open {
		return "", apperr.New(apperr.Conflict, "The money of %s is not on the list any more: it has gone back, or an order here has it.", intent)
	}
	// A statement of its own, so that it sees what the holder of the lock before has committed.
	if err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM operations WHERE subject_type = 'payment_intent' AND subject_id = $1 AND kind = $2
		AND state <> 'done' AND op_key <> $3)`, intent, ReturnKind, in.Key).Scan(&returning); err != nil {
		return "", fmt.Errorf("looking for a return of %s: %w", intent, err)
	}
	if returning {
		return "", apperr.New(apperr.Conflict, "Somebody is giving the money of %s back already.", intent)
	}
	if err := ops.Plan(ctx, tx, operations.SourceOperator, in); err != nil {
		return "", err
	}
	op, err := ops.Lock(ctx, tx, in.Key)
	if err != nil || op.State != operations.Pending {
		return in.Key, err // the same return, asked for before
	}
	return in.Key, ops.SendRound(ctx, tx, op) // no message leads to it, so the sweeper takes it at once
}

// giveBack is one claimed return on its way.
type giveBack struct {
	claimed
	intent string
}

// Return moves the return with this key as far as it can go now, through the one
// door of operations.Do.
func (s *Refunds) Return(ctx context.Context, key operations.Key, o operations.ClaimOptions) error {
	o.Outside = true
	return s.ops.Do(ctx, ReturnKind, key, o, func(ctx context.Context, lease *operations.Lease) error {
		var p returnParams
		if err := json.Unmarshal(lease.Params, &p); err != nil {
			return s.ops.StickUnreadable(ctx, lease, err)
		}
		r := giveBack{claimed: claimed{s.ops, s.gateway, lease}, intent: p.PaymentIntent}
		if wait := r.mayRepeat(o); wait != nil {
			return r.park(ctx, VerdictPaused, wait)
		}
		return r.drive(ctx)
	})
}

// drive looks at the money first, however often it comes here: what has gone back
// or is held no more needs nothing. A crash after a call finds what it did.
func (r giveBack) drive(ctx context.Context) error {
	var pi PaymentIntent
	err := r.send(ctx, func(ctx context.Context) (_ string, call operations.Call, err error) {
		pi, call, err = r.gateway.RetrieveIntent(ctx, r.intent)
		return "", call, err
	})
	if err != nil {
		return r.refused(ctx, err)
	}
	switch pi.Status {
	case "requires_capture":
		err = r.send(ctx, func(ctx context.Context) (string, operations.Call, error) {
			_, call, err := r.gateway.CancelIntent(ctx, r.lease.Key, r.lease.Fence, r.intent)
			return "", call, err
		})
	case "succeeded":
		err = r.refundRest(ctx, pi)
	}
	if err != nil {
		return r.refused(ctx, err)
	}
	return r.ops.Complete(ctx, r.lease, operations.Completion{Outcome: operations.Succeeded, Result: returnParams{PaymentIntent: r.intent}},
		func(ctx context.Context, tx pgx.Tx) error { return settleOrphan(ctx, tx, r.intent) })
}

// refundRest asks for all of a PaymentIntent that has not gone back.
func (r giveBack) refundRest(ctx context.Context, pi PaymentIntent) error {
	left := pi.Received
	err := r.send(ctx, func(ctx context.Context) (string, operations.Call, error) {
		refunds, call, err := r.gateway.RefundsOf(ctx, r.intent)
		for _, one := range refunds {
			if one.Status != "failed" && one.Status != "canceled" {
				left -= one.Amount
			}
		}
		return "", call, err
	})
	if err != nil || left <= 0 {
		return err
	}
	return r.send(ctx, func(ctx context.Context) (string, operations.Call, error) {
		refund, call, err := r.gateway.RefundRest(ctx, r.lease.Key, r.lease.Fence, r.intent)
		if problem, ok := errors.AsType[*ProviderError](err); ok && problem.Code == "charge_already_refunded" {
			err = nil // by the request of an earlier holder, which took its time
		}
		if err == nil && refund.Status == "failed" {
			err = &ProviderError{Answered: true, Status: call.Status, Type: "refund_failed", Message: "the bank of the card did not take the money"}
		}
		return "", call, err
	})
}

// refused acts on an error of a call. After a definite no the orphan stays on the
// list, and somebody may ask again.
func (r giveBack) refused(ctx context.Context, err error) error {
	if errors.Is(err, operations.ErrLeaseLost) {
		return err
	}
	verdict, problem := judge(err, r.lease.SentBefore)
	switch verdict {
	case VerdictLookUp: // it has moved between the look and the call
		return r.park(ctx, VerdictRetry, problem)
	case VerdictBug, VerdictDeclined:
		return r.ops.Complete(ctx, r.lease, operations.Completion{Outcome: operations.Failed, Result: returnParams{PaymentIntent: r.intent}, Problem: problem.Error()}, nil)
	}
	return r.park(ctx, verdict, problem)
}
