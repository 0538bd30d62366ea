package auth

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
)

// limit is how often something may be tried: burst times at once and then once
// each interval.
type limit struct {
	burst    int
	interval time.Duration
}

// A person who mistypes a password five times waits a minute. Behind one address
// there may be a whole office. From all addresses together an account is guessed
// at 8,640 times a day at most.
var (
	perClient   = limit{burst: 5, interval: time.Minute}
	perAddress  = limit{burst: 30, interval: 5 * time.Second}
	perSite     = limit{burst: 120, interval: time.Second}
	perStranger = limit{burst: 50, interval: 10 * time.Second} // all of them, at one account
	// Three codes of a million are right at a time, so a guess a minute finds one within a
	// month in 12 of 100 cases. With this it is one case.
	perCode = limit{burst: 5, interval: 15 * time.Minute} // all strangers, at one account
)

// ThrottledError says that too much was tried from here, or at this account.
type ThrottledError struct{ RetryAfter time.Duration }

func (e *ThrottledError) Error() string {
	return fmt.Sprintf("too many attempts to sign in; the next one in %s", e.RetryAfter.Round(time.Second))
}

// takeSQL takes one attempt from a bucket by the generic cell rate algorithm
// (ITU-T I.371): one moment per bucket, moved on by each attempt, and no row
// when it would move too far ahead. One statement, so that any number of
// attempts in any number of processes never get more than the limit.
const takeSQL = `
INSERT INTO sign_in_throttle AS t (bucket, next_at) VALUES (@bucket, clock_timestamp() + make_interval(secs => @interval))
ON CONFLICT (bucket) DO UPDATE SET next_at = greatest(t.next_at, clock_timestamp()) + make_interval(secs => @interval)
WHERE greatest(t.next_at, clock_timestamp()) + make_interval(secs => @interval) <= clock_timestamp() + make_interval(secs => @ahead)
RETURNING bucket`

// attempt takes one attempt before anything is compared: guesses that run side
// by side count too. It is a ThrottledError when none is left.
func (s *Store) attempt(ctx context.Context, bucket string, l limit) error {
	rows, _ := s.pool.Query(ctx, takeSQL, pgx.NamedArgs{"bucket": bucket, "interval": l.interval.Seconds(),
		"ahead": (time.Duration(l.burst) * l.interval).Seconds()})
	taken, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("counting an attempt to sign in: %w", err)
	}
	if len(taken) == 1 {
		return nil
	}
	var wait float64
	if err := s.pool.QueryRow(ctx, `SELECT coalesce((SELECT extract(epoch FROM next_at - clock_timestamp())::float8 FROM sign_in_throttle
		WHERE bucket = $1), 0)`, bucket).Scan(&wait); err != nil {
		return fmt.Errorf("reading when to try again: %w", err)
	}
	after := time.Duration(wait*float64(time.Second)) - time.Duration(l.burst-1)*l.interval
	return &ThrottledError{RetryAfter: max(after, time.Second)}
}

// attemptPassword takes an attempt to sign in to an account. A browser that the
// account knows has attempts of its own, which nobody else can use up.
func (s *Store) attemptPassword(ctx context.Context, from Client, account string) error {
	known, err := s.knownBucket(ctx, from, account)
	if err != nil {
		return err
	}
	if known != "" {
		return s.attempt(ctx, known, perClient)
	}
	if err := s.attemptFrom(ctx, from); err != nil {
		return err
	}
	if err := s.attempt(ctx, strangerBucket(from, account), perClient); err != nil {
		return err
	}
	// The last one, so that what was refused above does not count here.
	return s.attempt(ctx, "strangers at "+accountBucket(account), perStranger)
}

// attemptCode takes an attempt at the second factor. A code is short, so all
// strangers together have the attempts of one, and so have all browsers that the
// account knows; only who has the password gets here.
func (s *Store) attemptCode(ctx context.Context, from Client, account string) error {
	known, err := s.knownBucket(ctx, from, account)
	if err != nil {
		return err
	}
	if known != "" {
		return s.attempt(ctx, knownCodeBucket(account), perClient)
	}
	if err := s.attemptFrom(ctx, from); err != nil {
		return err
	}
	return s.attempt(ctx, codeBucket(account), perCode)
}

// attemptFrom takes an attempt of a network, and then one of the site that it is in:
// what one network tries in vain is not counted for its neighbours.
func (s *Store) attemptFrom(ctx context.Context, from Client) error {
	network, site := Networks(from.Address)
	if err := s.attempt(ctx, "address "+network, perAddress); err != nil || site == network {
		return err
	}
	return s.attempt(ctx, "site "+site, perSite)
}

// attemptInside takes an attempt at the password, or at the first code of a new app,
// by somebody who is signed in.
func (s *Store) attemptInside(ctx context.Context, account string) error {
	return s.attempt(ctx, insideBucket(account), perClient)
}

// forgetAttempts gives back what was taken from buckets.
func forgetAttempts(ctx context.Context, q Querier, buckets ...string) error {
	if _, err := q.Exec(ctx, `DELETE FROM sign_in_throttle WHERE bucket = ANY ($1)`, buckets); err != nil {
		return fmt.Errorf("forgetting attempts to sign in: %w", err)
	}
	return nil
}

// accountBucket counts by the hash of what was typed: it may be somebody's
// address, or a password in the wrong field.
func accountBucket(account string) string { return "account " + hash(strings.ToLower(account)) }

func insideBucket(account string) string { return "inside " + accountBucket(account) }

func codeBucket(account string) string { return "code of " + accountBucket(account) }

func knownCodeBucket(account string) string { return "known " + codeBucket(account) }

func strangerBucket(from Client, account string) string {
	network, _ := Networks(from.Address)
	return accountBucket(account) + " from " + network
}

// Networks are what is counted as one address, and the site that it is in. Whoever has
// an IPv6 address has the 2^64 beside it, and may have a site of 65,536 such networks.
// An IPv4 address is both.
func Networks(address string) (network, site string) {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return address, address
	}
	if ip = ip.Unmap(); ip.Is4() {
		return ip.String(), ip.String()
	}
	return netip.PrefixFrom(ip, 64).Masked().String(), netip.PrefixFrom(ip, 48).Masked().String()
}
