package auth

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/postgres"
	"shop/internal/platform/ratelimit"
)

// Client is the origin of a sign-in attempt.
type Client struct {
	Address string // IP address
	Browser string // token from RememberBrowser, if any
}

// ThrottledError means that the client or account has made too many attempts.
type ThrottledError struct{ RetryAfter time.Duration }

func (e *ThrottledError) Error() string {
	return fmt.Sprintf("too many attempts; retry in %s", e.RetryAfter.Round(time.Second))
}

// A bucket allows a burst of attempts, and then one per interval. Buckets are stored in PostgreSQL, because
// a limit on guessing must hold across processes and restarts.
type bucket struct {
	name     string
	burst    int
	interval time.Duration
}

// storedBucket is the stored form of the bucket name in $1: its first word and a keyed hash. Anyone, such as a
// customer, may type their email into the sign-in form, and an unkeyed hash would confirm a guess of it.
const storedBucket = `(
	SELECT split_part($1, ' ', 1) || ' ' || encode(sha256(id_secret || sha256(convert_to($1, 'UTF8'))), 'hex')
	FROM installation
)`

func userBucket(name string) bucket { return bucket{name, 5, time.Minute} }

func reauthBucket(userID string) bucket { return userBucket("reauth " + userID) }

func knownCodeBucket(email string) bucket { return userBucket("known-code " + hashToken(email)) }

// codeBucket is shared by all unknown browsers. It gives a month of guessing a 1% chance of success.
func codeBucket(email string) bucket { return bucket{"code " + hashToken(email), 5, 15 * time.Minute} }

// clientBucket hashes the email address because it may be a password typed into the wrong field.
func clientBucket(from Client, email string) bucket {
	network, _ := ratelimit.Networks(from.Address)
	return userBucket("client " + hashToken(email) + " " + network)
}

// addressBuckets are generous, because a whole office may share one address.
func addressBuckets(from Client) []bucket {
	network, site := ratelimit.Networks(from.Address)
	buckets := []bucket{{"address " + network, 30, 5 * time.Second}}
	if site != network {
		buckets = append(buckets, bucket{"site " + site, 120, time.Second})
	}
	return buckets
}

func (s *Store) throttlePassword(ctx context.Context, from Client, email string) error {
	browserID, err := s.knownBrowser(ctx, from, email)
	if err != nil {
		return err
	}
	if browserID != "" {
		return s.throttle(ctx, userBucket("browser "+browserID))
	}
	account := bucket{"account " + hashToken(email), 50, 10 * time.Second}
	return s.throttle(ctx, append(addressBuckets(from), clientBucket(from, email), account)...)
}

// throttleCode makes an account's known browsers share one bucket, because codes are short.
func (s *Store) throttleCode(ctx context.Context, from Client, email string) error {
	browserID, err := s.knownBrowser(ctx, from, email)
	if err != nil {
		return err
	}
	if browserID != "" {
		return s.throttle(ctx, knownCodeBucket(email))
	}
	return s.throttle(ctx, append(addressBuckets(from), codeBucket(email))...)
}

// CountCodeAttempt rate limits a signed-in user's codes. Call it before [Store.ConfirmTOTP] or [Store.RemoveTOTP],
// whose transaction a wrong code rolls back. It returns a *ThrottledError if no attempts are left.
func (s *Store) CountCodeAttempt(ctx context.Context, userID string) error {
	return s.throttle(ctx, userBucket("reauth-code "+userID))
}

// throttle takes one attempt from each bucket, stopping at the first that is empty. It runs before the credential
// is checked, so that concurrent guesses count too.
func (s *Store) throttle(ctx context.Context, buckets ...bucket) error {
	for _, b := range buckets {
		// This is the generic cell rate algorithm, as one atomic statement.
		var allowed bool
		var wait time.Duration
		err := s.pool.QueryRow(ctx, `
			WITH taken AS (
				INSERT INTO sign_in_throttle AS t (bucket, next_at)
				VALUES (`+storedBucket+`, clock_timestamp() + $2::interval)
				ON CONFLICT (bucket) DO UPDATE
				SET next_at = greatest(t.next_at, clock_timestamp()) + $2
				WHERE t.next_at <= clock_timestamp() + $3::interval
				RETURNING bucket
			)
			SELECT EXISTS (SELECT FROM taken),
				greatest('1s',
					(SELECT next_at - clock_timestamp() - $3 FROM sign_in_throttle WHERE bucket = `+storedBucket+`))`,
			b.name, b.interval, time.Duration(b.burst-1)*b.interval).Scan(&allowed, &wait)
		if err != nil {
			return fmt.Errorf("counting a sign-in attempt: %w", err)
		}
		if !allowed {
			return &ThrottledError{RetryAfter: wait}
		}
	}
	return nil
}

func resetBuckets(ctx context.Context, db postgres.DB, buckets ...bucket) error {
	for _, b := range buckets {
		if _, err := db.Exec(ctx, `DELETE FROM sign_in_throttle WHERE bucket = `+storedBucket, b.name); err != nil {
			return fmt.Errorf("resetting sign-in attempts: %w", err)
		}
	}
	return nil
}

// KnownBrowserTTL is how long a browser is remembered after a sign-in.
const KnownBrowserTTL = 90 * 24 * time.Hour

const maxKnownBrowsers = 10

// RememberBrowser returns a token for Client.Browser. The token grants no access. It gives the browser a rate limit
// of its own, so that an attacker cannot lock u out. Each call rotates the token, in case the old one was planted.
//
// RememberBrowser returns ErrSessionRevoked if the account has changed since u was read.
func (s *Store) RememberBrowser(ctx context.Context, u User, from Client) (string, error) {
	token := randomText()
	err := s.inTx(ctx, func(tx pgx.Tx) error {
		current, err := findUser(ctx, tx, `id = $1 FOR NO KEY UPDATE`, u.ID)
		if err != nil {
			return err
		}
		if current.Epoch != u.Epoch {
			return ErrSessionRevoked
		}

		args := pgx.NamedArgs{
			"user": u.ID, "old": hashToken(from.Browser), "new": hashToken(token),
			"ttl": KnownBrowserTTL, "max": maxKnownBrowsers,
		}
		var batch pgx.Batch
		batch.Queue(`DELETE FROM known_browsers WHERE token_hash = @old AND user_id = @user`, args)
		batch.Queue(`UPDATE known_browsers SET token_hash = @new WHERE token_hash = @old`, args) // its other users
		batch.Queue(`
			INSERT INTO known_browsers (token_hash, user_id, expires_at)
			VALUES (@new, @user, clock_timestamp() + @ttl::interval)`, args)
		batch.Queue(`
			DELETE FROM known_browsers
			WHERE id IN (SELECT id FROM known_browsers WHERE user_id = @user ORDER BY id DESC OFFSET @max)`, args)
		return tx.SendBatch(ctx, &batch).Close()
	})
	if err != nil {
		return "", fmt.Errorf("remembering a browser of %s: %w", u.ID, err)
	}
	return token, nil
}

// knownBrowser returns the browser's ID, or "" if the user has not signed in with it.
func (s *Store) knownBrowser(ctx context.Context, from Client, email string) (id string, err error) {
	err = s.db.QueryRow(ctx, `
		SELECT b.id::text
		FROM known_browsers b
		JOIN users u ON u.id = b.user_id
		WHERE b.token_hash = $1 AND b.expires_at > clock_timestamp() AND u.email = $2`,
		hashToken(from.Browser), email).Scan(&id)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return "", fmt.Errorf("looking up a browser: %w", err)
	}
	return id, nil
}
