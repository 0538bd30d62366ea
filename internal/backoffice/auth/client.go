package auth

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Client is where an attempt to sign in comes from.
type Client struct {
	Address string // of the network
	Browser string // what Know gave to this browser; empty when it has nothing
}

// KnownFor is how long a browser is known after somebody signed in with it.
const KnownFor = 90 * 24 * time.Hour

// mostKnown is how many browsers of one user are known, the latest ones: each has
// attempts of its own at the password.
const mostKnown = 10

// Know remembers that a user came in with this browser, and returns what it shows
// next time. That lets nobody in; it only keeps strangers who guess at the account
// from using up the attempts of its owner. It is new each time: one that somebody
// planted would be shared with them. Others who use the browser stay known by it. A
// change of the account forgets its browsers, so after one that u does not know of yet
// it is ErrStartAgain.
func (s *Store) Know(ctx context.Context, u User, from Client) (browser string, err error) {
	browser = rand.Text()
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		now, err := findUser(ctx, tx, `id = $1 FOR NO KEY UPDATE`, u.ID)
		if err != nil {
			return err
		}
		if now.Epoch != u.Epoch {
			return ErrStartAgain
		}
		if _, err := tx.Exec(ctx, `UPDATE known_browsers SET token_hash = $2 WHERE token_hash = $1`, hash(from.Browser), hash(browser)); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `DELETE FROM known_browsers WHERE user_id = $1 AND (token_hash = $2 OR id IN
			(SELECT id FROM known_browsers WHERE user_id = $1 AND token_hash <> $2 ORDER BY expires_at DESC OFFSET $3))`, u.ID, hash(browser), mostKnown-1); err != nil {
			return err
		}
		_, err = tx.Exec(ctx, `INSERT INTO known_browsers (token_hash, user_id, expires_at)
			VALUES ($1, $2, clock_timestamp() + make_interval(secs => $3))`, hash(browser), u.ID, KnownFor.Seconds())
		return err
	})
	if err != nil {
		return "", fmt.Errorf("remembering a browser of %s: %w", u.ID, err)
	}
	return browser, nil
}

// knownBucket is where attempts at the password are counted when the owner of an
// account came in with this browser before; empty when they did not.
func (s *Store) knownBucket(ctx context.Context, from Client, account string) (bucket string, err error) {
	if from.Browser == "" {
		return "", nil
	}
	err = s.pool.QueryRow(ctx, `SELECT 'browser ' || b.id FROM known_browsers b JOIN users u ON u.id = b.user_id
		WHERE b.token_hash = $1 AND b.expires_at > clock_timestamp() AND u.email = $2`, hash(from.Browser), account).Scan(&bucket)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return "", fmt.Errorf("looking up a browser: %w", err)
	}
	return bucket, nil
}
