package main

import (
	"context"
	"fmt"
	"text/tabwriter"
	"time"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/postgres"
)

// apikeyCmd manages the keys of programs that use the API.
type apikeyCmd struct {
	Add    apikeyAddCmd    `cmd:"" help:"Make a key for a merchant's program; it is printed once."`
	List   apikeyListCmd   `cmd:"" help:"List keys, whose they are and when they were last used."`
	Revoke apikeyRevokeCmd `cmd:"" help:"End a key at once."`
}

type apikeyAddCmd struct {
	Merchant string `name:"merchant" required:"" placeholder:"NAME" help:"Whose orders the key opens, in lower-case letters, digits and hyphens; store is the storefront's own."`
	ReadOnly bool   `name:"read-only" help:"Let the key read and change nothing."`
	Reason   string `name:"reason" default:"made on the command line" help:"Why; it is kept in the audit log."`

	databaseConfig
}

// withKeys runs what with the store of keys.
func (c databaseConfig) withKeys(ctx context.Context, what func(*auth.Store) error) error {
	pool, err := postgres.Open(ctx, c.DatabaseURL, postgres.Options{Name: "shop apikey"})
	if err != nil {
		return err
	}
	defer pool.Close()
	return what(auth.NewStore(pool))
}

// Run prints the key on a line of its own, so that a script can take it; what
// is for people goes to standard error.
func (c *apikeyAddCmd) Run(ctx context.Context, e *env) error {
	return c.withKeys(ctx, func(keys *auth.Store) error {
		secret, key, err := keys.GrantKey(ctx, commandLine(), c.Reason, c.Merchant, c.ReadOnly)
		if err != nil {
			return err
		}
		fmt.Fprintln(e.stdout, secret)
		fmt.Fprintf(e.stderr, "This is the key %s of %s. Keep it now: only its hash is stored, and it is not shown again.\n", key.ID, key.Merchant)
		return nil
	})
}

type apikeyListCmd struct {
	Merchant string `name:"merchant" placeholder:"NAME" help:"Only the keys of this merchant."`

	databaseConfig
}

// Run prints a table.
func (c *apikeyListCmd) Run(ctx context.Context, e *env) error {
	return c.withKeys(ctx, func(store *auth.Store) error {
		keys, err := store.Keys(ctx, c.Merchant)
		if err != nil {
			return err
		}
		table := tabwriter.NewWriter(e.stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "ID\tMERCHANT\tENDS IN\tMAY\tMADE\tLAST USED\tREVOKED")
		for _, k := range keys {
			may := "read and write"
			if k.ReadOnly {
				may = "read"
			}
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", k.ID, k.Merchant, k.Hint, may, k.CreatedAt.UTC().Format(time.RFC3339), when(k.LastUsedAt, "never"), when(k.RevokedAt, "no"))
		}
		return table.Flush()
	})
}

func when(t *time.Time, never string) string {
	if t == nil {
		return never
	}
	return t.UTC().Format(time.RFC3339)
}

type apikeyRevokeCmd struct {
	ID     string `arg:"" help:"Id of the key, key_…, as shop apikey list shows it."`
	Reason string `name:"reason" default:"revoked on the command line" help:"Why; it is kept in the audit log."`

	databaseConfig
}

// Run revokes the key; doing it again changes nothing.
func (c *apikeyRevokeCmd) Run(ctx context.Context, e *env) error {
	return c.withKeys(ctx, func(store *auth.Store) error {
		key, err := store.EndKey(ctx, commandLine(), c.Reason, c.ID)
		if err != nil {
			return err
		}
		fmt.Fprintf(e.stdout, "The key %s of %s was revoked at %s.\n", key.ID, key.Merchant, when(key.RevokedAt, ""))
		return nil
	})
}
