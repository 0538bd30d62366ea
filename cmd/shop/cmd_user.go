package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"text/tabwriter"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/postgres"
)

// userCmd lets people into the dashboard and keeps them out. Each change is
// written to the audit log.
type userCmd struct {
	Add           userAddCmd     `cmd:"" help:"Let somebody into the dashboard."`
	List          userListCmd    `cmd:"" help:"List everybody who has an account."`
	Role          userRoleCmd    `cmd:"" help:"Give somebody another role."`
	Disable       userDisableCmd `cmd:"" help:"Keep somebody out from now on, whose sessions end at once."`
	Enable        userEnableCmd  `cmd:"" help:"Let somebody in again."`
	ResetPassword userResetCmd   `cmd:"" name:"reset-password" help:"Give somebody a new password and end their sessions."`
}

// newPassword says where a password comes from.
type newPassword struct {
	PasswordFile string `name:"password-file" placeholder:"PATH" help:"File whose first line is the password, - for standard input; one is made up and printed when absent."`
}

// read returns the password, and whether it was made up and has to be told.
func (p newPassword) read() (password string, madeUp bool, err error) {
	var raw []byte
	switch p.PasswordFile {
	case "":
		return auth.NewPassword(), true, nil
	case "-":
		raw, err = io.ReadAll(io.LimitReader(os.Stdin, 4096))
	default:
		raw, err = os.ReadFile(p.PasswordFile)
	}
	if err != nil {
		return "", false, fmt.Errorf("reading the password: %w", err)
	}
	password, _, _ = strings.Cut(string(raw), "\n")
	return strings.TrimSuffix(password, "\r"), false, nil
}

func (p newPassword) tell(w io.Writer, u auth.User, password string, madeUp bool) {
	if madeUp {
		fmt.Fprintf(w, "Password, shown this once: %s\n", password)
	}
	fmt.Fprintf(w, "%s signs in at /admin/sign-in.\n", u.Email)
}

type userAddCmd struct {
	Email  string `arg:"" help:"E-mail address to sign in with."`
	Name   string `name:"name" required:"" help:"Name under which actions are written down."`
	Role   string `name:"role" enum:"viewer,operator,admin" default:"viewer" help:"viewer sees, operator puts operations right, admin lets others in."`
	Reason string `name:"reason" default:"added on the command line" help:"Why; it is kept in the audit log."`

	newPassword
	databaseConfig
}

// Run adds an account.
func (c *userAddCmd) Run(ctx context.Context, e *env) error {
	password, madeUp, err := c.read()
	if err != nil {
		return err
	}
	return withPeople(ctx, c.databaseConfig, func(people *auth.Store) error {
		u, err := people.AddUser(ctx, commandLine(), c.Reason, auth.NewUser{Email: c.Email, Name: c.Name, Role: auth.Role(c.Role), Password: password})
		if err != nil {
			return err
		}
		fmt.Fprintf(e.stdout, "%s may come in as %s.\n", u.Email, u.Role)
		c.tell(e.stdout, u, password, madeUp)
		return nil
	})
}

type userListCmd struct {
	JSON bool `name:"json" help:"Print JSON."`

	databaseConfig
}

// Run lists the accounts.
func (c *userListCmd) Run(ctx context.Context, e *env) error {
	return withPeople(ctx, c.databaseConfig, func(people *auth.Store) error {
		all, err := people.Users(ctx)
		if err != nil {
			return err
		}
		if c.JSON {
			return json.NewEncoder(e.stdout).Encode(all)
		}
		if len(all) == 0 {
			fmt.Fprintln(e.stdout, "Nobody has an account, so the dashboard is closed. Let somebody in with shop user add.")
			return nil
		}
		w := tabwriter.NewWriter(e.stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(w, "E-MAIL\tNAME\tROLE\tSECOND FACTOR\tLAST SIGN-IN\tSTATE")
		for _, u := range all {
			factor, last, state := "no", "never", "active"
			if u.HasTOTP {
				factor = "yes"
			}
			if u.LastSignInAt != nil {
				last = u.LastSignInAt.UTC().Format("2006-01-02 15:04")
			}
			if !u.Active() {
				state = "disabled"
			}
			fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\n", u.Email, u.Name, u.Role, factor, last, state)
		}
		return w.Flush()
	})
}

// oneUser names an account and why it is changed.
type oneUser struct {
	Email  string `arg:"" help:"E-mail address of the account."`
	Reason string `name:"reason" required:"" help:"Why; it is kept in the audit log."`

	databaseConfig
}

// change runs one change of the account.
func (c oneUser) change(ctx context.Context, e *env, said string, do func(people *auth.Store, u auth.User) error) error {
	return withPeople(ctx, c.databaseConfig, func(people *auth.Store) error {
		u, err := people.UserByEmail(ctx, c.Email)
		if errors.Is(err, auth.ErrNoUser) {
			return fmt.Errorf("%s has no account; shop user list shows who has one", c.Email)
		}
		if err != nil {
			return err
		}
		if err := do(people, u); err != nil {
			return err
		}
		fmt.Fprintf(e.stdout, said+"\n", u.Email)
		return nil
	})
}

type userRoleCmd struct {
	oneUser
	Role string `arg:"" enum:"viewer,operator,admin" help:"viewer, operator or admin."`
}

// Run changes a role.
func (c *userRoleCmd) Run(ctx context.Context, e *env) error {
	return c.change(ctx, e, "%s is "+c.Role+" now; open sessions have ended.", func(people *auth.Store, u auth.User) error {
		return people.SetRole(ctx, commandLine(), c.Reason, u.ID, auth.Role(c.Role))
	})
}

type userDisableCmd struct{ oneUser }

// Run keeps somebody out.
func (c *userDisableCmd) Run(ctx context.Context, e *env) error {
	return c.change(ctx, e, "%s is kept out; open sessions have ended.", func(people *auth.Store, u auth.User) error {
		return people.Disable(ctx, commandLine(), c.Reason, u.ID)
	})
}

type userEnableCmd struct{ oneUser }

// Run lets somebody in again.
func (c *userEnableCmd) Run(ctx context.Context, e *env) error {
	return c.change(ctx, e, "%s may come in again.", func(people *auth.Store, u auth.User) error {
		return people.Enable(ctx, commandLine(), c.Reason, u.ID)
	})
}

type userResetCmd struct {
	oneUser
	ForgetSecondFactor bool `name:"forget-second-factor" help:"Forget the authenticator app too, for somebody who lost it."`

	newPassword
}

// Run gives a new password.
func (c *userResetCmd) Run(ctx context.Context, e *env) error {
	password, madeUp, err := c.read()
	if err != nil {
		return err
	}
	return c.change(ctx, e, "%s has a new password; open sessions have ended.", func(people *auth.Store, u auth.User) error {
		if err := people.SetPassword(ctx, commandLine(), c.Reason, u.ID, password, c.ForgetSecondFactor); err != nil {
			return err
		}
		c.tell(e.stdout, u, password, madeUp)
		return nil
	})
}

// commandLine is whoever has the database's password: nobody asks for more.
func commandLine() auth.Actor {
	return auth.Actor{ID: auth.CommandLine, Name: actorOnCommandLine(), Role: auth.Admin}
}

func withPeople(ctx context.Context, db databaseConfig, do func(people *auth.Store) error) error {
	pool, err := postgres.Open(ctx, db.DatabaseURL, postgres.Options{Name: "shop user"})
	if err != nil {
		return err
	}
	defer pool.Close()
	return do(auth.NewStore(pool))
}
