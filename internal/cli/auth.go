package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"
	"time"

	"shop/internal/app"
	"shop/internal/backoffice/auth"
)

func (e *Env) withAuth(ctx context.Context, c app.DatabaseConfig, fn func(*auth.Store) error) error {
	return e.WithDB(ctx, c, func(db *app.DB) error { return fn(auth.NewStore(db.Pool)) })
}

type userCmd struct {
	Add           userAddCmd     `cmd:"" help:"Create a user."`
	List          userListCmd    `cmd:"" help:"List users."`
	Role          userRoleCmd    `cmd:"" help:"Change a user's role and revoke their sessions."`
	Disable       userDisableCmd `cmd:"" help:"Disable a user and revoke their sessions."`
	Enable        userEnableCmd  `cmd:"" help:"Enable a disabled user."`
	ResetPassword userResetCmd   `cmd:"" help:"Reset a user's password and revoke their sessions."`
}

type passwordFlag struct {
	PasswordFile string `placeholder:"PATH" help:"File with the password (- for stdin). By default, one is generated."`
}

// withPassword calls save with the first line of the file, or with a generated password, which it then prints.
func (f passwordFlag) withPassword(e *Env, save func(password string) error) (err error) {
	var raw []byte
	switch f.PasswordFile {
	case "":
		raw = []byte(auth.NewPassword())
	case "-":
		raw, err = io.ReadAll(io.LimitReader(os.Stdin, 4096))
	default:
		raw, err = os.ReadFile(f.PasswordFile)
	}
	if err != nil {
		return fmt.Errorf("reading the password: %w", err)
	}

	password, _, _ := strings.Cut(string(raw), "\n")
	if err := save(strings.TrimSuffix(password, "\r")); err != nil {
		return err
	}
	if f.PasswordFile == "" {
		fmt.Fprintf(e.Stdout, "Password (shown only once): %s\n", password)
	}
	return nil
}

type userAddCmd struct {
	Email  string    `arg:"" help:"Email address."`
	Name   string    `required:"" help:"Display name."`
	Role   auth.Role `enum:"viewer,operator,admin" default:"viewer" help:"viewer, operator or admin."`
	Reason string    `default:"created on the command line" help:"Reason for the audit log."`
	passwordFlag
	app.DatabaseConfig
}

func (c *userAddCmd) Run(ctx context.Context, e *Env) error {
	return e.withAuth(ctx, c.DatabaseConfig, func(store *auth.Store) error {
		return c.withPassword(e, func(password string) error {
			params := auth.NewUser{Email: c.Email, Name: c.Name, Role: c.Role, Password: password}
			u, err := store.AddUser(ctx, app.Operator(), c.Reason, params)
			if err == nil {
				fmt.Fprintf(e.Stdout, "Created %s %s. Sign in at /admin/sign-in.\n", u.Role, u.Email)
			}
			return err
		})
	})
}

type userListCmd struct {
	FormatFlag
	app.DatabaseConfig
}

func (c *userListCmd) Run(ctx context.Context, e *Env) error {
	return e.withAuth(ctx, c.DatabaseConfig, func(store *auth.Store) error {
		users, err := store.Users(ctx)
		if err != nil {
			return err
		}
		return c.Print(e, userList(users))
	})
}

type userList []auth.User

func (users userList) Print(w io.Writer) error {
	if len(users) == 0 {
		_, err := fmt.Fprintln(w, "No users. Create one with shop user add.")
		return err
	}

	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "EMAIL\tNAME\tROLE\tTOTP\tLAST SIGN-IN\tACTIVE")
	for _, u := range users {
		fmt.Fprintf(table, "%s\t%s\t%s\t%t\t%s\t%t\n",
			u.Email, u.Name, u.Role, u.HasTOTP, formatTime(u.LastSignInAt), u.Active())
	}
	return table.Flush()
}

// userArgs are shared by the commands that change a user.
type userArgs struct {
	Email  string `arg:"" help:"The user's email address."`
	Reason string `required:"" help:"Reason for the audit log."`
	app.DatabaseConfig
}

// update calls change with the user's ID, and prints confirmation if it succeeds.
func (a userArgs) update(
	ctx context.Context, e *Env, confirmation string, change func(store *auth.Store, id string) error,
) error {
	return e.withAuth(ctx, a.DatabaseConfig, func(store *auth.Store) error {
		u, err := store.UserByEmail(ctx, a.Email)
		if errors.Is(err, auth.ErrUserNotFound) {
			return fmt.Errorf("user %s not found; see shop user list", a.Email)
		}
		if err != nil {
			return err
		}

		if err := change(store, u.ID); err != nil {
			return err
		}
		fmt.Fprintf(e.Stdout, "%s: %s.\n", u.Email, confirmation)
		return nil
	})
}

type userRoleCmd struct {
	userArgs
	Role auth.Role `arg:"" enum:"viewer,operator,admin" help:"viewer, operator or admin."`
}

func (c *userRoleCmd) Run(ctx context.Context, e *Env) error {
	return c.update(ctx, e, "role changed, sessions revoked", func(store *auth.Store, id string) error {
		return store.SetRole(ctx, app.Operator(), c.Reason, id, c.Role)
	})
}

type userDisableCmd struct{ userArgs }

func (c *userDisableCmd) Run(ctx context.Context, e *Env) error {
	return c.update(ctx, e, "disabled, sessions revoked", func(store *auth.Store, id string) error {
		return store.Disable(ctx, app.Operator(), c.Reason, id)
	})
}

type userEnableCmd struct{ userArgs }

func (c *userEnableCmd) Run(ctx context.Context, e *Env) error {
	return c.update(ctx, e, "enabled", func(store *auth.Store, id string) error {
		return store.Enable(ctx, app.Operator(), c.Reason, id)
	})
}

type userResetCmd struct {
	userArgs
	passwordFlag
	ResetTOTP bool `help:"Also remove the user's authenticator app."`
}

func (c *userResetCmd) Run(ctx context.Context, e *Env) error {
	return c.update(ctx, e, "password reset, sessions revoked", func(store *auth.Store, id string) error {
		return c.withPassword(e, func(password string) error {
			params := auth.PasswordParams{Password: password, ResetTOTP: c.ResetTOTP}
			return store.SetPassword(ctx, app.Operator(), c.Reason, id, params)
		})
	})
}

type apiKeyCmd struct {
	Add    apiKeyAddCmd    `cmd:"" help:"Create an API key and print it once."`
	List   apiKeyListCmd   `cmd:"" help:"List API keys."`
	Revoke apiKeyRevokeCmd `cmd:"" help:"Revoke an API key."`
}

type apiKeyAddCmd struct {
	Merchant string `required:"" placeholder:"NAME" help:"Merchant, such as acme-prints. The storefront's is 'store'."`
	ReadOnly bool   `help:"Allow only reads."`
	Reason   string `default:"created on the command line" help:"Reason for the audit log."`
	app.DatabaseConfig
}

// Run prints only the secret to stdout, so that a script can capture it.
func (c *apiKeyAddCmd) Run(ctx context.Context, e *Env) error {
	return e.withAuth(ctx, c.DatabaseConfig, func(store *auth.Store) error {
		params := auth.KeyParams{Merchant: c.Merchant, ReadOnly: c.ReadOnly}
		secret, key, err := store.CreateKey(ctx, app.Operator(), c.Reason, params)
		if err != nil {
			return err
		}
		fmt.Fprintln(e.Stdout, secret)
		fmt.Fprintf(e.Stderr, "Created %s for %s. Save the key now; it cannot be shown again.\n", key.ID, key.Merchant)
		return nil
	})
}

type apiKeyListCmd struct {
	Merchant string `placeholder:"NAME" help:"List only this merchant's keys."`
	app.DatabaseConfig
}

func (c *apiKeyListCmd) Run(ctx context.Context, e *Env) error {
	return e.withAuth(ctx, c.DatabaseConfig, func(store *auth.Store) error {
		keys, err := store.Keys(ctx, c.Merchant)
		if err != nil {
			return err
		}

		table := tabwriter.NewWriter(e.Stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "ID\tMERCHANT\tLAST 4\tREAD-ONLY\tCREATED\tLAST USED\tREVOKED")
		for _, k := range keys {
			fmt.Fprintf(table, "%s\t%s\t%s\t%t\t%s\t%s\t%s\n", k.ID, k.Merchant, k.Hint, k.ReadOnly,
				formatTime(&k.CreatedAt), formatTime(k.LastUsedAt), formatTime(k.RevokedAt))
		}
		return table.Flush()
	})
}

type apiKeyRevokeCmd struct {
	ID     string `arg:"" help:"Key ID (key_…), as shown by shop apikey list."`
	Reason string `default:"revoked on the command line" help:"Reason for the audit log."`
	app.DatabaseConfig
}

func (c *apiKeyRevokeCmd) Run(ctx context.Context, e *Env) error {
	return e.withAuth(ctx, c.DatabaseConfig, func(store *auth.Store) error {
		key, err := store.RevokeKey(ctx, app.Operator(), c.Reason, c.ID)
		if err == nil {
			fmt.Fprintf(e.Stdout, "Revoked %s for %s at %s.\n", key.ID, key.Merchant, formatTime(key.RevokedAt))
		}
		return err
	})
}

func formatTime(t *time.Time) string {
	if t == nil {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}
