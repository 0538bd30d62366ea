package main

import (
	"context"
	"encoding/base64"
	"fmt"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/secrets"
	"shop/internal/webhooks"
)

// secretsConfig says how secrets are kept that have to be read again.
type secretsConfig struct {
	SecretsKey []string `name:"secrets-key" env:"SHOP_SECRETS_KEY" placeholder:"KEY" help:"32 random bytes in base64, by which the secrets of webhook endpoints and authenticator apps are sealed in the database. With several, the first encrypts and any of them decrypts. Without one the secrets are stored in plain text."`
}

// Validate is called by the parser. What is wrong is told without the key.
func (c secretsConfig) Validate() error {
	for i, text := range c.SecretsKey {
		key, err := base64.StdEncoding.DecodeString(text)
		problem := fmt.Sprintf("key %d holds %d bytes, not %d", i+1, len(key), secrets.KeySize)
		if err != nil {
			problem = fmt.Sprintf("key %d is not base64", i+1)
		}
		if err != nil || len(key) != secrets.KeySize {
			return &configError{"SHOP_SECRETS_KEY", mask(text), problem, "what openssl rand -base64 32 prints, such as YQ8k…Jw0="}
		}
	}
	return nil
}

// box returns the box of the keys; nil without any.
func (c secretsConfig) box() (*secrets.Box, error) {
	keys := make([][]byte, len(c.SecretsKey))
	for i, text := range c.SecretsKey {
		keys[i], _ = base64.StdEncoding.DecodeString(text) // Validate has read it
	}
	return secrets.NewBox(keys...)
}

// reseal seals what lies in the database plain or under an older key, and fails
// when something there cannot be opened.
func (c *core) reseal(ctx context.Context, people *auth.Store, box *secrets.Box) error {
	apps, err := people.Reseal(ctx)
	if err != nil {
		return err
	}
	endpoints, err := webhooks.Reseal(ctx, c.pool, box)
	if err != nil {
		return err
	}
	if apps+endpoints > 0 {
		c.log.InfoContext(ctx, "secrets were sealed with the first key", "authenticator_apps", apps, "webhook_endpoints", endpoints)
	}
	if box == nil {
		c.log.WarnContext(ctx, "SHOP_SECRETS_KEY is not set: whoever reads the database reads the secrets of webhook endpoints and authenticator apps")
	}
	return nil
}
