package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/mail"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"shop/internal/backoffice/audit"
	"shop/internal/platform/apperr"
)

// User is somebody who may use the dashboard. It holds no secret.
type User struct {
	ID           string     `db:"id" json:"id"` // usr_…
	Email        string     `db:"email" json:"email"`
	Name         string     `db:"name" json:"name"`
	Role         Role       `db:"role" json:"role"`
	HasPassword  bool       `db:"has_password" json:"has_password"`
	HasTOTP      bool       `db:"has_totp" json:"second_factor"` // a code of an authenticator app is asked for
	Epoch        int64      `db:"epoch" json:"-"`                // sessions of earlier epochs are over
	EpochBy      string     `db:"epoch_by" json:"-"`             // Form.mark of the change that began it
	DisabledAt   *time.Time `db:"disabled_at" json:"disabled_at,omitempty"`
	LastSignInAt *time.Time `db:"last_sign_in_at" json:"last_sign_in_at,omitempty"`
	CreatedAt    time.Time  `db:"created_at" json:"created_at"`
}

// Actor is the user as somebody who does something.
func (u User) Actor() Actor { return Actor{ID: u.ID, Name: u.Name, Role: u.Role} }

// Active says whether the user may come in.
func (u User) Active() bool { return u.DisabledAt == nil }

const userColumns = `id, email, name, role, password_hash IS NOT NULL AS has_password, totp_confirmed_at IS NOT NULL AS has_totp,
	epoch, epoch_by, disabled_at, last_sign_in_at, created_at`

// ErrNoUser: there is no such user.
var ErrNoUser = errors.New("no such user")

// Querier is what a pool and a transaction have in common.
type Querier interface {
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
}

// User reads a user by id. ErrNoUser when there is none.
func (s *Store) User(ctx context.Context, id string) (User, error) {
	return findUser(ctx, s.pool, `id = $1`, id)
}

// UserByEmail reads a user by address, however it is capitalised. ErrNoUser when there is none.
func (s *Store) UserByEmail(ctx context.Context, email string) (User, error) {
	return findUser(ctx, s.pool, `email = $1`, normalEmail(email))
}

// OperatorNow reads who may act as an operator at this moment, and keeps their
// account as it is until the transaction ends. What somebody began is done later,
// in their name: it is a Forbidden error when they are disabled by then, have lost
// the role, or are unknown.
func OperatorNow(ctx context.Context, tx pgx.Tx, id string) (Actor, error) {
	u, err := findUser(ctx, tx, `id = $1 FOR SHARE`, id)
	switch {
	case errors.Is(err, ErrNoUser):
		return Actor{}, apperr.New(apperr.Forbidden, "Whoever asked for this has no account. Somebody else has to ask for it.")
	case err != nil:
		return Actor{}, err
	case !u.Active():
		return Actor{}, apperr.New(apperr.Forbidden, "The account of %s, who asked for this, is disabled. Somebody else has to ask for it.", u.Name)
	case !u.Role.Covers(Operator):
		return Actor{}, apperr.New(apperr.Forbidden, "%s, who asked for this, is no operator any more. Somebody else has to ask for it.", u.Name)
	}
	return u.Actor(), nil
}

func findUser(ctx context.Context, q Querier, where string, arg any) (User, error) {
	rows, _ := q.Query(ctx, `SELECT `+userColumns+` FROM users WHERE `+where, arg)
	u, err := pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[User])
	if errors.Is(err, pgx.ErrNoRows) {
		return u, fmt.Errorf("reading the user %v: %w", arg, ErrNoUser)
	}
	if err != nil {
		return u, fmt.Errorf("reading the user %v: %w", arg, err)
	}
	return u, nil
}

// Users lists everybody, the newest last.
func (s *Store) Users(ctx context.Context) ([]User, error) {
	rows, _ := s.pool.Query(ctx, `SELECT `+userColumns+` FROM users ORDER BY created_at, id`)
	users, err := pgx.CollectRows(rows, pgx.RowToStructByName[User])
	if err != nil {
		return nil, fmt.Errorf("listing users: %w", err)
	}
	return users, nil
}

// NewUser describes somebody to let in.
type NewUser struct {
	Email, Name string
	Role        Role
	Password    string
}

// AddUser lets somebody in and writes down who did it. A Conflict when the
// address has an account already.
func (s *Store) AddUser(ctx context.Context, by Actor, reason string, n NewUser) (User, error) {
	n.Email, n.Name = normalEmail(n.Email), strings.TrimSpace(n.Name)
	if err := n.check(); err != nil {
		return User{}, err
	}
	if err := checkPassword(n.Password, n.Email, n.Name); err != nil {
		return User{}, err
	}
	passwordHash, err := hashPassword(ctx, n.Password)
	if err != nil {
		return User{}, err
	}
	var u User
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		if err := s.form.begin(ctx, tx, "user.add", ""); err != nil {
			return err
		}
		rows, _ := tx.Query(ctx, `INSERT INTO users (id, email, name, role, password_hash) VALUES ($1, $2, $3, $4, $5) RETURNING `+userColumns,
			newUserID(), n.Email, n.Name, n.Role, passwordHash)
		if u, err = pgx.CollectExactlyOneRow(rows, pgx.RowToStructByName[User]); err != nil {
			if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == uniqueViolation {
				return apperr.New(apperr.Conflict, "There is an account for %s already.", n.Email)
			}
			return fmt.Errorf("adding the user %s: %w", n.Email, err)
		}
		return s.note(ctx, tx, by, "user.add", reason, u, nil, u.facts())
	})
	return u, err
}

const uniqueViolation = "23505"

func newUserID() string { return "usr_" + strings.ToLower(rand.Text()) }

func normalEmail(email string) string { return strings.ToLower(strings.TrimSpace(email)) }

func (n NewUser) check() error {
	if a, err := mail.ParseAddress(n.Email); err != nil || a.Address != n.Email || len(n.Email) > 254 {
		return apperr.New(apperr.Invalid, "%q is not an e-mail address; write it like ada@example.com.", n.Email)
	}
	if n.Name == "" || utf8.RuneCountInString(n.Name) > 100 || strings.ContainsFunc(n.Name, unicode.IsControl) {
		return apperr.New(apperr.Invalid, "A name has 1 to 100 characters that can be printed.")
	}
	return checkRole(n.Role)
}

func checkRole(r Role) error {
	if !r.Covers(Viewer) {
		return apperr.New(apperr.Invalid, "%q is not a role; it is viewer, operator or admin.", r)
	}
	return nil
}

// facts are what the audit log keeps of a user.
func (u User) facts() map[string]any {
	return map[string]any{"email": u.Email, "name": u.Name, "role": u.Role, "active": u.Active(), "second_factor": u.HasTOTP}
}

// note writes down what was done to a user, in the transaction that does it.
func (s *Store) note(ctx context.Context, tx pgx.Tx, by Actor, action, reason string, u User, before, after map[string]any) error {
	reason, err := Reason(reason)
	if err != nil {
		return err
	}
	b, err := audit.Encode(before)
	if err != nil {
		return fmt.Errorf("encoding what %s was: %w", u.ID, err)
	}
	a, err := audit.Encode(after)
	if err != nil {
		return fmt.Errorf("encoding what %s is: %w", u.ID, err)
	}
	_, err = audit.Append(ctx, tx, s.form.sign(audit.Entry{Action: action, ActorID: by.ID, ActorName: by.Name, ActorRole: string(by.Role),
		Reason: reason, SubjectType: "user", SubjectID: u.ID, Before: b, After: a}))
	return err
}

// Reason is what somebody typed as a reason, without the space around it; an
// Invalid error when it is none.
func Reason(reason string) (string, error) {
	if reason = strings.TrimSpace(reason); reason == "" || utf8.RuneCountInString(reason) > 1000 {
		const problem = "Say why, in 1,000 characters at most; the reason is kept in the audit log."
		return "", &apperr.Error{Kind: apperr.Invalid, Message: problem, Fields: []apperr.Field{{Name: "reason", Problem: problem}}}
	}
	return reason, nil
}
