package installation

import (
	"context"
	"errors"
	"fmt"

	"shop/internal/platform/postgres"
	"shop/internal/platform/secrets"
)

// StripeBinding is the Stripe account and mode that a database first used.
type StripeBinding struct {
	Account string   // acct_…; empty if Stripe did not name it
	Live    bool     // live mode, as opposed to test mode
	Keys    []string // fingerprints of the API keys known to belong to the account; empty until the first use
}

// LoadStripeBinding reads the current binding.
func LoadStripeBinding(ctx context.Context, db postgres.DB) (b StripeBinding, err error) {
	err = db.QueryRow(ctx, `SELECT stripe_account, stripe_live, stripe_keys FROM installation`).
		Scan(&b.Account, &b.Live, &b.Keys)
	if err != nil {
		return b, fmt.Errorf("reading the database's Stripe account: %w", err)
	}
	return b, nil
}

// SwapStripeBinding replaces old with next, unless another process has changed the binding.
func SwapStripeBinding(ctx context.Context, db postgres.DB, old, next StripeBinding) error {
	_, err := db.Exec(ctx, `
		UPDATE installation
		SET stripe_account = $2, stripe_live = $3, stripe_keys = $4
		WHERE stripe_keys = $1`, old.Keys, next.Account, next.Live, next.Keys)
	if err != nil {
		return fmt.Errorf("recording the database's Stripe account: %w", err)
	}
	return nil
}

const secretsCheckLocation = "installation.secrets_check"

// ErrWrongSecretsKey means that the database's secrets cannot be decrypted.
var ErrWrongSecretsKey = errors.New("SHOP_SECRETS_KEY does not include the key that encrypts this database's " +
	"secrets; add that key to the list, or see docs/runbook/access.md if it is lost")

// CheckSecretsKey returns ErrWrongSecretsKey if a key is recorded and box does not have it.
func CheckSecretsKey(ctx context.Context, db postgres.DB, box *secrets.Box) (recorded bool, err error) {
	var sealed []byte
	if err := db.QueryRow(ctx, `SELECT secrets_check FROM installation`).Scan(&sealed); err != nil {
		return false, fmt.Errorf("checking SHOP_SECRETS_KEY: %w", err)
	}
	if _, err := box.Open(sealed, secretsCheckLocation); err != nil {
		return true, ErrWrongSecretsKey
	}
	return len(sealed) > 0, nil
}

// RecordSecretsKey records that the stored secrets are encrypted with box's current key, if it has one.
func RecordSecretsKey(ctx context.Context, db postgres.DB, box *secrets.Box) error {
	_, err := db.Exec(ctx, `UPDATE installation SET secrets_check = $1`, box.Seal(nil, secretsCheckLocation))
	if err != nil {
		return fmt.Errorf("recording SHOP_SECRETS_KEY: %w", err)
	}
	return nil
}
