package app

import (
	"context"
	"errors"
	"time"

	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/backoff"
	"shop/internal/platform/installation"
	"shop/internal/platform/postgres"
)

// startupBindTimeout is how long an unresponsive Stripe can delay the first start with a new key.
const startupBindTimeout = 3 * time.Second

// accountKey returns the configured key with a gateway that is locked until the key is bound.
func (c StripeConfig) accountKey(inst installation.Installation, authentication time.Duration) payments.AccountKey {
	gateway := stripe.NewGateway(stripe.Config{
		SecretKey: c.StripeSecretKey, BaseURL: c.StripeAPIBase, Timeout: c.StripeTimeout,
		Installation: inst.ID, AuthenticationTimeout: authentication, Locked: true,
	})
	return payments.AccountKey{Gateway: gateway, Fingerprint: inst.DeriveID("key", c.StripeSecretKey), Live: c.live()}
}

// newGateway returns a gateway for a one-off command. It fails unless the key belongs to the database's account.
func (db *DB) newGateway(ctx context.Context, c StripeConfig) (*stripe.Gateway, error) {
	key := c.accountKey(db.installation, 0)
	return key.Gateway, key.Bind(ctx, db.Pool)
}

// checkKeys returns an error if the configured keys do not fit the database, and records them on first use. If Stripe
// cannot be asked, the process starts with a locked gateway, and awaitAccount takes over.
func (p *process) checkKeys(ctx context.Context) error {
	movable, err := postgres.ClockIsMovable(ctx, p.Pool)
	if err != nil {
		return err
	}
	if movable && p.config.live() {
		return errors.New("this database has a movable test clock and cannot be used with a live key")
	}

	recorded, secretsErr := installation.CheckSecretsKey(ctx, p.Pool, p.box)
	bindCtx, cancel := context.WithTimeout(ctx, startupBindTimeout)
	defer cancel()
	if err := errors.Join(secretsErr, p.tryBind(bindCtx)); err != nil {
		return err
	}
	if recorded || p.box == nil {
		return nil
	}
	return installation.RecordSecretsKey(ctx, p.Pool, p.box)
}

// awaitAccount is a task that retries until the gateway is unlocked. It ends the process if the key is refused.
func (p *process) awaitAccount(ctx context.Context) error {
	policy := backoff.Policy{Base: 100 * time.Millisecond, Max: 5 * time.Second}
	for retries := 0; p.stripe.Gateway.Locked() && backoff.Sleep(ctx, policy.Delay(retries)) == nil; retries++ {
		if err := p.tryBind(ctx); err != nil {
			return err
		}
	}
	return nil
}

// tryBind returns only a permanent error, and logs any other.
func (p *process) tryBind(ctx context.Context) error {
	err := p.stripe.Bind(ctx, p.Pool)
	if err != nil && !errors.Is(err, payments.ErrWrongAccount) {
		p.log.WarnContext(ctx, "payments are paused until Stripe confirms the account of the API key", "error", err)
		return nil
	}
	return err
}
