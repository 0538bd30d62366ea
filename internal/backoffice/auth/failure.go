package auth

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/platform/ratelimit"
)

// Prefixes of the audit actions of failed attempts.
const (
	stepSignIn = "sign_in"
	stepReauth = "reauthentication"
)

// unknownAccount stands for every email address that has no account. What was typed is never recorded, because it
// may be a password.
var unknownAccount = User{ID: "unknown", Name: "Unknown account"}

// AuditCodeFailure audits err if it rejects a signed-in user's code, and returns it. Call it after the transaction
// of [Store.RemoveTOTP], which a wrong code rolls back.
func (s *Store) AuditCodeFailure(ctx context.Context, u User, from Client, err error) error {
	return s.auditFailure(ctx, stepReauth, u.Email, from, err)
}

// auditFailure audits cause if it is a wrong credential or a rate limit. It returns cause, unless auditing fails.
//
// Entries are permanent and anyone can cause them, so they are rate limited per account and action. One network can
// use only a part of the burst, which leaves room to record others.
func (s *Store) auditFailure(ctx context.Context, step, email string, from Client, cause error) error {
	var action, problem string
	switch {
	case errors.Is(cause, ErrWrongPassword):
		action, problem = step+".wrong_password", "incorrect password"
	case errors.Is(cause, ErrWrongCode):
		action, problem = step+".wrong_code", "correct password but incorrect code"
	case isThrottled(cause):
		action, problem = step+".throttled", "too many attempts"
	default:
		return cause
	}

	// A client must not be able to avoid the entry by disconnecting.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()

	u, err := s.UserByEmail(ctx, email)
	switch {
	case errors.Is(err, ErrUserNotFound):
		u = unknownAccount
	case err != nil:
		return err
	case !u.Active():
		problem = "disabled account"
	}

	_, site := ratelimit.Networks(from.Address)
	name := "audit " + action + " " + u.ID
	err = s.throttle(ctx, bucket{name + " " + site, 5, 4 * time.Hour}, bucket{name, 30, time.Hour})
	if isThrottled(err) {
		return cause
	}
	if err != nil {
		return err
	}

	entry := audit.Entry{
		Action: action,
		Reason: fmt.Sprintf("%s: %s, from %s", cmp.Or(u.Email, "unknown email address"), problem, from.Address),
		After:  audit.Fields{"ip_address": from.Address},
	}
	if err := s.inTx(ctx, func(tx pgx.Tx) error { return auditUser(ctx, tx, u.Actor(), u.ID, entry) }); err != nil {
		return err
	}
	return cause
}

func isThrottled(err error) bool {
	_, ok := errors.AsType[*ThrottledError](err)
	return ok
}
