package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"shop/internal/payments/stripe"
	"shop/internal/platform/installation"
	"shop/internal/platform/postgres"
)

// ErrWrongAccount means that an API key must not be used with this database. Retrying does not help.
var ErrWrongAccount = errors.New("STRIPE_SECRET_KEY does not match this database")

func wrongAccount(format string, args ...any) error {
	return fmt.Errorf("%w: %s; use a key of the original account and mode, or a new database "+
		"(see docs/runbook/stripe.md)", ErrWrongAccount, fmt.Sprintf(format, args...))
}

// AccountKey is an API key, to be compared with the Stripe account and mode that the database first used.
// In any other account, our payments would seem not to exist, and new ones would pay someone else.
type AccountKey struct {
	Gateway     *stripe.Gateway // uses the key
	Fingerprint string          // identifies the key without revealing it
	Live        bool
}

// Bind unlocks the gateway if the key belongs to the database's account, which the first key determines.
// It remembers the key, so Stripe is asked once per key. Retry after any error but ErrWrongAccount.
func (k AccountKey) Bind(ctx context.Context, db postgres.DB) error {
	for k.Gateway.Locked() {
		bound, err := installation.LoadStripeBinding(ctx, db)
		if err != nil {
			return err
		}
		if slices.Contains(bound.Keys, k.Fingerprint) {
			k.Gateway.Unlock()
			break
		}

		account, err := k.compare(ctx, db, bound)
		if err != nil {
			return err
		}
		// If another process got there first, this changes nothing, and the next pass compares with its account.
		next := installation.StripeBinding{Account: account, Live: k.Live, Keys: append(bound.Keys, k.Fingerprint)}
		if err := installation.SwapStripeBinding(ctx, db, bound, next); err != nil {
			return err
		}
	}
	return nil
}

// Check returns the error that Bind would, but changes nothing.
func (k AccountKey) Check(ctx context.Context, db postgres.DB) error {
	bound, err := installation.LoadStripeBinding(ctx, db)
	if err != nil || slices.Contains(bound.Keys, k.Fingerprint) {
		return err
	}
	_, err = k.compare(ctx, db, bound)
	return err
}

// compare returns the account to record if the key fits the binding.
func (k AccountKey) compare(ctx context.Context, db postgres.DB, bound installation.StripeBinding) (string, error) {
	used := len(bound.Keys) > 0
	if used && bound.Live != k.Live {
		modes := map[bool]string{false: "test", true: "live"}
		return "", wrongAccount("it is a %s key, but the database is in %s mode", modes[k.Live], modes[bound.Live])
	}

	account, err := k.Gateway.Account(ctx)
	switch {
	case err != nil:
		return "", fmt.Errorf("identifying the Stripe account: %w", err)
	case !used:
		return account, nil
	case account == "" || bound.Account == "":
		return cmp.Or(bound.Account, account), k.findPayment(ctx, db)
	case account != bound.Account:
		return "", wrongAccount("it belongs to %s, but the database belongs to %s", account, bound.Account)
	}
	return account, nil
}

// findPayment recognizes an account without its ID: no other account has our latest payment.
func (k AccountKey) findPayment(ctx context.Context, db postgres.DB) error {
	var intent string
	err := db.QueryRow(ctx, `SELECT provider_ref FROM payments ORDER BY id DESC LIMIT 1`).Scan(&intent)
	if errors.Is(err, pgx.ErrNoRows) {
		return wrongAccount("Stripe does not name the account of this key or of the previous one, " +
			"and there is no payment to recognize it by")
	}
	if err != nil {
		return fmt.Errorf("reading the latest payment: %w", err)
	}

	found, err := k.Gateway.HasIntent(ctx, intent)
	if err != nil {
		return fmt.Errorf("identifying the Stripe account: %w", err)
	}
	if !found {
		return wrongAccount("its account does not have the payment %s", intent)
	}
	return nil
}
