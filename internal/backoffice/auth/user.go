package auth

import (
	"context"
	"errors"
	"fmt"
	"net/mail"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"
	"golang.org/x/net/idna"
	"golang.org/x/text/width"

	"shop/internal/backoffice/audit"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
)

var (
	// ErrUserNotFound means that no user has the ID or email address.
	ErrUserNotFound = apperr.New(apperr.NotFound, "User not found.")
	// ErrSessionRevoked means that the account has changed since the session or sign-in began.
	ErrSessionRevoked = apperr.New(apperr.Unauthorized, "Your account has changed. Sign in again.")
)

// User is a dashboard account, without its secrets.
type User struct {
	ID           string     `json:"id"` // usr_…
	Email        string     `json:"email"`
	Name         string     `json:"name"`
	Role         Role       `json:"role"`
	HasPassword  bool       `json:"has_password"`
	HasTOTP      bool       `json:"second_factor"`
	Epoch        int64      `json:"-"` // sessions from an earlier epoch are revoked
	DisabledAt   *time.Time `json:"disabled_at,omitempty"`
	LastSignInAt *time.Time `json:"last_sign_in_at,omitempty"`
	CreatedAt    time.Time  `json:"created_at"`
}

const userColumns = `id, email, name, role, password_hash IS NOT NULL AS has_password,
	totp_confirmed_at IS NOT NULL AS has_totp, epoch, disabled_at, last_sign_in_at, created_at`

// Actor returns the user as an Actor.
func (u User) Actor() Actor { return Actor{ID: u.ID, Name: u.Name, Role: u.Role} }

// Active reports whether the user may sign in.
func (u User) Active() bool { return u.DisabledAt == nil }

func (u User) snapshot() audit.Fields {
	return audit.Fields{
		"email": u.Email, "name": u.Name, "role": u.Role, "active": u.Active(), "second_factor": u.HasTOTP,
	}
}

// User returns the user with the given ID, or ErrUserNotFound.
func (s *Store) User(ctx context.Context, id string) (User, error) {
	return findUser(ctx, s.db, `id = $1`, id)
}

// UserByEmail returns the user with the given address, ignoring case, or ErrUserNotFound.
func (s *Store) UserByEmail(ctx context.Context, email string) (User, error) {
	email, err := s.storedEmail(ctx, email)
	if err != nil {
		return User{}, err
	}
	return findUser(ctx, s.db, `email = $1`, email)
}

// Users returns all users, oldest first.
func (s *Store) Users(ctx context.Context) ([]User, error) {
	return queryUsers(ctx, s.db, `true ORDER BY created_at, id`)
}

// LockOperator returns the user who requested a deferred action, and blocks changes to that user until tx ends.
// It returns a Forbidden error if they have since been disabled or lost the operator role.
func LockOperator(ctx context.Context, tx pgx.Tx, id string) (Actor, error) {
	u, err := findUser(ctx, tx, `id = $1 FOR SHARE`, id)
	if err != nil && !errors.Is(err, ErrUserNotFound) {
		return Actor{}, err
	}
	if !u.Active() || !u.Role.Covers(Operator) {
		return Actor{}, apperr.New(apperr.Forbidden,
			"The requester is no longer an active operator. Another operator must request this action.")
	}
	return u.Actor(), nil
}

// NewUser holds the parameters of [Store.AddUser].
type NewUser struct {
	Email, Name string
	Role        Role
	Password    string
}

func (n NewUser) validate() error {
	if a, err := mail.ParseAddress(n.Email); err != nil || a.Address != n.Email || len(n.Email) > 254 {
		return apperr.New(apperr.Invalid, "%q is not a valid email address.", n.Email)
	}
	if n.Name == "" || utf8.RuneCountInString(n.Name) > 100 || strings.ContainsFunc(n.Name, unicode.IsControl) {
		return apperr.New(apperr.Invalid, "The name must have 1 to 100 printable characters.")
	}
	if err := validateRole(n.Role); err != nil {
		return err
	}
	return validatePassword(n.Password, n.Email, n.Name)
}

func validateRole(role Role) error {
	if !slices.Contains(Roles, role) {
		return apperr.New(apperr.Invalid, "%q is not a role. Use viewer, operator or admin.", role)
	}
	return nil
}

// AddUser creates a user. It returns a Conflict error if the email address is taken.
func (s *Store) AddUser(ctx context.Context, by Actor, reason string, n NewUser) (u User, err error) {
	if n.Email, err = s.storedEmail(ctx, n.Email); err != nil {
		return User{}, err
	}
	n.Name = strings.TrimSpace(n.Name)
	if err := n.validate(); err != nil {
		return User{}, err
	}
	hash, err := hashPassword(ctx, n.Password)
	if err != nil {
		return User{}, err
	}

	err = s.inTx(ctx, func(tx pgx.Tx) error {
		rows, _ := tx.Query(ctx, `
			INSERT INTO users (id, email, name, role, password_hash)
			VALUES ($1, $2, $3, $4, $5)
			RETURNING `+userColumns, "usr_"+randomText(), n.Email, n.Name, n.Role, hash)
		u, err = pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[User])
		if postgres.Code(err) == pgerrcode.UniqueViolation {
			return apperr.New(apperr.Conflict, "A user with the email address %s already exists.", n.Email)
		}
		if err != nil {
			return fmt.Errorf("adding user %s: %w", n.Email, err)
		}
		return auditUser(ctx, tx, by, u.ID, audit.Entry{Action: "user.add", Reason: reason, After: u.snapshot()})
	})
	return u, err
}

// SetRole changes a user's role. It returns a Conflict error if that would remove the last admin.
func (s *Store) SetRole(ctx context.Context, by Actor, reason, id string, role Role) error {
	if err := validateRole(role); err != nil {
		return err
	}
	return s.changeUser(ctx, by, "user.role", reason, id, func(tx pgx.Tx) error {
		return updateUser(ctx, tx, id, `role = $2`, role)
	})
}

// Disable blocks a user from signing in. It returns a Conflict error for the last admin.
func (s *Store) Disable(ctx context.Context, by Actor, reason, id string) error {
	return s.changeUser(ctx, by, "user.disable", reason, id, func(tx pgx.Tx) error {
		return updateUser(ctx, tx, id, `disabled_at = coalesce(disabled_at, clock_timestamp())`)
	})
}

// Enable reverses Disable.
func (s *Store) Enable(ctx context.Context, by Actor, reason, id string) error {
	return s.changeUser(ctx, by, "user.enable", reason, id, func(tx pgx.Tx) error {
		return updateUser(ctx, tx, id, `disabled_at = NULL`)
	})
}

// RevokeSessions signs a user out everywhere.
func (s *Store) RevokeSessions(ctx context.Context, by Actor, reason, id string) error {
	return s.changeUser(ctx, by, "user.sign_out_everywhere", reason, id, func(pgx.Tx) error { return nil })
}

// changeUser calls change with the user locked, revokes their sessions and known browsers, and audits the change.
func (s *Store) changeUser(ctx context.Context, by Actor, action, reason, id string, change func(pgx.Tx) error) error {
	return s.inTx(ctx, func(tx pgx.Tx) error {
		// Lock all admins too, so that two of them cannot demote each other concurrently.
		locked, err := queryUsers(ctx, tx, `id = $1 OR role = 'admin' ORDER BY id FOR NO KEY UPDATE`, id)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(locked, func(u User) bool { return u.ID == id })
		if i < 0 {
			return ErrUserNotFound
		}
		before := locked[i]
		if by.ID == id && by.SessionEpoch != 0 && by.SessionEpoch != before.Epoch {
			return ErrSessionRevoked
		}

		if err := change(tx); err != nil {
			return err
		}
		if locked[i], err = findUser(ctx, tx, `id = $1`, id); err != nil {
			return err
		}
		if isActiveAdmin(before) && !slices.ContainsFunc(locked, isActiveAdmin) {
			return apperr.New(apperr.Conflict, "%s is the last admin. Add another admin first.", before.Email)
		}

		_, err = tx.Exec(ctx, `
			WITH browsers AS (DELETE FROM known_browsers WHERE user_id = $1)
			UPDATE users SET epoch = epoch + 1 WHERE id = $1`, id)
		if err != nil {
			return fmt.Errorf("revoking the sessions of %s: %w", id, err)
		}
		return auditUser(ctx, tx, by, id,
			audit.Entry{Action: action, Reason: reason, Before: before.snapshot(), After: locked[i].snapshot()})
	})
}

func isActiveAdmin(u User) bool { return u.Role == Admin && u.Active() }

// storedEmail returns the form in which an address is stored, or would be for a new user: in lowercase, with its domain
// in Punycode, as some browsers send it. A user added before 0.3.0 may have the domain in Unicode instead.
func (s *Store) storedEmail(ctx context.Context, email string) (string, error) {
	email = strings.ToLower(strings.TrimSpace(email))
	local, domain, _ := strings.Cut(width.Fold.String(email), "@")
	encoded, err := idna.Lookup.ToASCII(domain)
	decoded, _ := idna.Lookup.ToUnicode(encoded)
	if err != nil || encoded == decoded && email == local+"@"+encoded {
		return email, nil
	}
	err = s.db.QueryRow(ctx, `
		SELECT coalesce((SELECT email FROM users WHERE email IN ($1, $2, $3) ORDER BY email <> $1 LIMIT 1), $2)`,
		email, local+"@"+encoded, local+"@"+decoded).Scan(&email)
	if err != nil {
		return "", fmt.Errorf("looking up a user's email address: %w", err)
	}
	return email, nil
}

func auditUser(ctx context.Context, tx pgx.Tx, by Actor, id string, e audit.Entry) error {
	e.SubjectType, e.SubjectID = "user", id
	_, err := by.Audit(ctx, tx, e)
	return err
}

// updateUser applies a SET clause whose parameters start at $2.
func updateUser(ctx context.Context, tx pgx.Tx, id, set string, args ...any) error {
	if _, err := tx.Exec(ctx, `UPDATE users SET `+set+` WHERE id = $1`, append([]any{id}, args...)...); err != nil {
		return fmt.Errorf("updating user %s: %w", id, err)
	}
	return nil
}

func findUser(ctx context.Context, db postgres.DB, where string, arg any) (User, error) {
	users, err := queryUsers(ctx, db, where, arg)
	if err != nil {
		return User{}, err
	}
	if len(users) == 0 {
		return User{}, ErrUserNotFound
	}
	return users[0], nil
}

func queryUsers(ctx context.Context, db postgres.DB, where string, args ...any) ([]User, error) {
	rows, _ := db.Query(ctx, `SELECT `+userColumns+` FROM users WHERE `+where, args...)
	users, err := pgx.CollectRows(rows, pgx.RowToStructByName[User])
	if err != nil {
		return nil, fmt.Errorf("reading users: %w", err)
	}
	return users, nil
}
