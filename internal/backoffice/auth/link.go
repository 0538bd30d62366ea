package auth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Errors of a sign-in link.
var (
	ErrLinkUsed    = errors.New("the sign-in link has been used")
	ErrLinkExpired = errors.New("the sign-in link has expired or never existed")
)

// AddDemoUser makes an account that has no password and comes in by links
// alone, and returns its id. An account that is there already stays as it is.
func (s *Store) AddDemoUser(ctx context.Context, email, name string, role Role) (id string, err error) {
	if err := (NewUser{Email: email, Name: name, Role: role}).check(); err != nil {
		return "", err
	}
	// The update changes nothing; it makes the row that is there come back.
	err = s.pool.QueryRow(ctx, `INSERT INTO users (id, email, name, role) VALUES ($1, $2, $3, $4)
		ON CONFLICT (email) DO UPDATE SET email = excluded.email RETURNING id`, newUserID(), email, name, role).Scan(&id)
	if err != nil {
		return "", fmt.Errorf("adding the user %s: %w", email, err)
	}
	return id, nil
}

// AddLink makes a one-time sign-in link for a user. Adding the same token again
// changes nothing: a link that was used stays used.
func (s *Store) AddLink(ctx context.Context, token, userID string, life time.Duration) error {
	if _, err := s.pool.Exec(ctx, `INSERT INTO sign_in_links (token_hash, user_id, expires_at)
		VALUES ($1, $2, clock_timestamp() + make_interval(secs => $3)) ON CONFLICT (token_hash) DO NOTHING`,
		hash(token), userID, life.Seconds()); err != nil {
		return fmt.Errorf("adding a sign-in link: %w", err)
	}
	return nil
}

// UseLink spends a link and returns whose it is. Of two who use it at once,
// one gets in; the link of a user who is kept out has expired.
func (s *Store) UseLink(ctx context.Context, token string) (User, error) {
	var id string
	err := s.pool.QueryRow(ctx, `UPDATE sign_in_links l SET used_at = clock_timestamp() FROM users u
		WHERE token_hash = $1 AND used_at IS NULL AND expires_at > clock_timestamp() AND u.id = l.user_id AND u.disabled_at IS NULL
		RETURNING u.id`, hash(token)).Scan(&id)
	if err == nil {
		u, err := s.User(ctx, id)
		if err != nil {
			return User{}, err
		}
		return u, s.arrived(ctx, u, "one-time link", Client{})
	}
	if !errors.Is(err, pgx.ErrNoRows) {
		return User{}, fmt.Errorf("using a sign-in link: %w", err)
	}
	var used bool
	if err := s.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM sign_in_links WHERE token_hash = $1 AND used_at IS NOT NULL)`,
		hash(token)).Scan(&used); err != nil {
		return User{}, fmt.Errorf("looking up a sign-in link: %w", err)
	}
	if used {
		return User{}, ErrLinkUsed
	}
	return User{}, ErrLinkExpired
}
