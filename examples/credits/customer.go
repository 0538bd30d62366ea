package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"once"
	"once/oncestripe"
)

type account struct {
	ID, Email string
	CreatedAt int64
}

// An account's customer is the result of this operation. Its identity is the account alone, also when it replaces a
// deleted customer. Every request for the account then has the same idempotency keys and the same reference, by which
// Create finds the customer after a restore. If the identity had the email or a counter, a restore could take that
// back to an earlier value, and Create would miss the customer that was made under the later one.
var customer = once.NewKind[account, string]("customer", func(a account) once.ID { return once.ID{"account": a.ID} })

func (s *service) createCustomer(ctx context.Context, op *once.Op, a account) (string, error) {
	if a.Email == "" { // Create could not look for the customer, and would be stuck
		return "", once.Decline(errEmailRefused)
	}
	created, err := s.payments.Create(ctx, op, oncestripe.CreateParams{
		Name: "customer", APIVersion: "2026-05-27.dahlia",
		Path: "/v1/customers", ListBy: "email", Params: oncestripe.Params{"email": a.Email},
	})
	// These two refusals would leave the operation stuck, but an operator cannot help: a retry sends the same email.
	// Ending the operation lets the next checkout start over. Its new operation sends under the same keys, so it also
	// finds whatever an earlier request has created.
	if refusal, ok := errors.AsType[*oncestripe.Error](err); ok {
		switch {
		case refusal.Param == "email":
			return "", once.Decline(errEmailRefused)
		case refusal.Type == "idempotency_error" && refusal.Status == http.StatusBadRequest:
			return "", once.Fail(errors.New("the idempotency key was used with another email, and has yet to expire"))
		}
	}
	return created.ID, err
}

var (
	errEmailRefused = errors.New("the account's email was refused by Stripe")
	errNoCustomer   = errors.New("the account's operation has left it without a customer")
)

// ensureCustomer returns the ID of the account's customer, and creates one if it has none that can be used.
func (s *service) ensureCustomer(ctx context.Context, a account) (string, error) {
	id, err := s.awaitCustomer(ctx, a)
	if !errors.Is(err, errNoCustomer) {
		return id, err
	}

	// A finished operation never runs again, so delete it and start over with the account's present email. To Create,
	// this is the same as a restore: it looks for the customer before it sends anything. So no second customer is made
	// even if a concurrent checkout has just started over, and this deletes its result. Delete leaves an unfinished
	// operation alone.
	key, err := customer.Key(a)
	if err != nil {
		return "", err
	}
	if err := s.admin.Delete(ctx, key); err != nil {
		return "", err
	}
	return s.awaitCustomer(ctx, a)
}

// awaitCustomer enqueues the account's operation unless it exists, and returns its customer. The error wraps
// errNoCustomer if the operation has ended without one, or the customer has been deleted since.
func (s *service) awaitCustomer(ctx context.Context, a account) (string, error) {
	// Create searches for a customer with another email only if the operation is older than Config.KeyWindow, which is
	// 20 hours here. Even a new account needs that search, because it may have been added again after a restore erased
	// it.
	runAt := time.Unix(a.CreatedAt, 0).Add(-24 * time.Hour)
	key, err := customer.Enqueue(ctx, s.ops, a, &once.Options{RunAt: runAt})
	if err != nil && !errors.Is(err, once.ErrFingerprint) { // which only means that the email has changed since
		return "", err
	}

	id, err := customer.Wait(ctx, s.ops, key)
	final, ended := errors.AsType[*once.FinalError](err)
	switch {
	case ended && final.Outcome == once.Declined:
		return "", fmt.Errorf("%w: %w", errNoCustomer, errEmailRefused)
	case ended, errors.Is(err, once.ErrNotFound): // a concurrent checkout may have deleted the operation
		return "", fmt.Errorf("%w: %w", errNoCustomer, err)
	case err != nil:
		return "", err
	}

	// Even a new operation can return a deleted customer, because Stripe replays its creation until the key expires.
	current, err := s.sdk.V1Customers.Retrieve(ctx, id, nil)
	if oncestripe.IsNotFound(err) || err == nil && current.Deleted {
		return "", fmt.Errorf("%w: %s has been deleted", errNoCustomer, id)
	}
	return id, err
}

// storedCustomer returns the ID of the account's customer without creating one, or "" if none is stored.
func (s *service) storedCustomer(ctx context.Context, a account) (string, error) {
	key, err := customer.Key(a)
	if err != nil {
		return "", err
	}
	op, err := s.ops.Get(ctx, key)
	switch {
	case errors.Is(err, once.ErrNotFound):
		return "", nil
	case err != nil:
		return "", err
	}
	return customer.Result(op)
}
