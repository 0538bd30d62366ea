package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"once"
	"once/oncehttp"
	"shop/internal/platform/postgres"
)

// Backend is an oncehttp.Backend on Redis 7 or later. All fields are required.
//
// Unlike in PostgreSQL, the key does not commit with the effect. If the response is not stored, or Redis
// loses it, a retry repeats the effect.
type Backend struct {
	Redis    *redis.Client
	Pool     *pgxpool.Pool
	ClaimTTL time.Duration // bounds a request, and how long a crashed one blocks its retries
	TTL      time.Duration // how long a response is replayed
}

// record is the value in Redis.
type record struct {
	Owner       string             `json:"owner"`
	Fingerprint string             `json:"fingerprint"`
	Response    *oncehttp.Response `json:"response,omitempty"` // nil while in flight
}

// MarshalBinary encodes a record for go-redis.
func (r record) MarshalBinary() ([]byte, error) { return json.Marshal(r) }

// Both scripts change the key only if it still holds the caller's claim, ARGV[1].
var (
	complete = redis.NewScript(`
		return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3])`)
	release = redis.NewScript(`return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])`)
)

var errRollback = errors.New("the handler rejected the request")

// Run implements oncehttp.Backend, but does not wait for a request in flight or set ExpiresAt.
// If Redis is down, it returns an error without calling handler.
func (s *Backend) Run(
	ctx context.Context, e oncehttp.Entry, handler oncehttp.Handler,
) (result oncehttp.Result, err error) {
	if result.Operation, err = e.Identity.ID().Key(oncehttp.RequestKind); err != nil {
		return result, err
	}
	key := "idempotency:" + string(result.Operation)
	claim := record{Owner: rand.Text(), Fingerprint: e.Fingerprint}

	// A client that disconnects must not interrupt the request between its two commits.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.ClaimTTL)
	defer cancel()

	// One atomic command either claims the key or returns its current value.
	var original record
	stored, err := s.Redis.SetArgs(ctx, key, claim, redis.SetArgs{Mode: "NX", Get: true, TTL: s.ClaimTTL}).Bytes()
	if err == nil {
		err = json.Unmarshal(stored, &original)
	}
	switch {
	case errors.Is(err, redis.Nil):
	case err != nil:
		return result, &oncehttp.Error{
			Code: oncehttp.CodeUnavailable, Message: "Retry shortly with the same idempotency key.", Err: err,
		}
	case original.Owner != claim.Owner: // they are equal if go-redis resent the command after a lost reply
		return original.replay(result.Operation, claim.Fingerprint)
	}

	handled := false
	err = postgres.InTx(ctx, s.Pool, func(tx pgx.Tx) (err error) {
		result.Response, err = handler(ctx, tx, result.Operation)
		if handled = err == nil; handled && result.Status >= http.StatusBadRequest {
			return errRollback
		}
		return err
	})
	if !handled { // nothing committed; after a failed commit the outcome is unknown, so the claim stays
		release.Run(ctx, s.Redis, []string{key}, claim)
	}
	if err != nil && !errors.Is(err, errRollback) {
		return result, err
	}

	// A crash here leaves the effect committed and the claim to expire. A retry then repeats the effect.
	done := record{Fingerprint: claim.Fingerprint, Response: &result.Response}
	if err := complete.Run(ctx, s.Redis, []string{key}, claim, done, s.TTL.Milliseconds()).Err(); err != nil {
		// Respond anyway: an error would cause that retry.
		slog.ErrorContext(ctx, "response not stored: the claim was lost or Redis is down", "key", key, "error", err)
	}
	return result, nil
}

func (r record) replay(key once.Key, fingerprint string) (none oncehttp.Result, err error) {
	switch {
	case r.Response == nil:
		return none, &oncehttp.Error{Code: oncehttp.CodeKeyInUse, Message: "Still in progress. Retry shortly."}
	case r.Fingerprint != fingerprint:
		return none, &oncehttp.Error{Code: oncehttp.CodeKeyReused, Message: "This key was used for another request."}
	}
	return oncehttp.Result{Response: *r.Response, Operation: key, Replayed: true}, nil
}
