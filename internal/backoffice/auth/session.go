package auth

import (
	"context"
	"time"

	"github.com/alexedwards/scs/pgxstore"
	"github.com/jackc/pgx/v5/pgxpool"
)

// SessionStore stores dashboard sessions for the scs session manager.
//
// Unlike the standard store, it only updates existing sessions unless the context comes from [WithNewSession] or
// [WithRotatedSession]. Otherwise a request in flight during a sign-out would recreate the session.
type SessionStore struct {
	*pgxstore.PostgresStore
	pool *pgxpool.Pool
}

// NewSessionStore returns a SessionStore that uses pool. [Store.Purge] deletes expired sessions.
func NewSessionStore(pool *pgxpool.Pool) SessionStore {
	return SessionStore{pgxstore.NewWithCleanupInterval(pool, 0), pool}
}

type (
	newSessionKey struct{}
	rotationKey   struct{} // its value is a *string that receives the old token
)

// WithNewSession returns a context in which committing a session creates it.
func WithNewSession(ctx context.Context) context.Context {
	return context.WithValue(ctx, newSessionKey{}, true)
}

// WithRotatedSession returns a context in which renewing a session's token and committing it creates the new
// session only if the old one still exists. The caller must have revoked the old session by its epoch: the row
// stays for a minute, so that a duplicate request can rotate it too.
func WithRotatedSession(ctx context.Context) context.Context {
	return context.WithValue(ctx, rotationKey{}, new(string))
}

// FindCtx implements scs.CtxStore.
func (s SessionStore) FindCtx(_ context.Context, token string) ([]byte, bool, error) {
	return s.Find(token)
}

// DeleteCtx implements scs.CtxStore.
func (s SessionStore) DeleteCtx(ctx context.Context, token string) error {
	if old, ok := ctx.Value(rotationKey{}).(*string); ok {
		*old = token
		return nil
	}
	return s.Delete(token)
}

// CommitCtx implements scs.CtxStore.
func (s SessionStore) CommitCtx(ctx context.Context, token string, data []byte, expiry time.Time) error {
	if old, ok := ctx.Value(rotationKey{}).(*string); ok {
		_, err := s.pool.Exec(ctx, `
			WITH rotated AS (
				UPDATE sessions
				SET expiry = least(expiry, clock_timestamp() + interval '1 minute')
				WHERE token = $1
				RETURNING token
			)
			INSERT INTO sessions (token, data, expiry)
			SELECT $2, $3, $4 FROM rotated`, *old, token, data, expiry)
		return err
	}
	if ctx.Value(newSessionKey{}) != nil {
		return s.Commit(token, data, expiry)
	}
	_, err := s.pool.Exec(ctx, `UPDATE sessions SET data = $2, expiry = $3 WHERE token = $1`, token, data, expiry)
	return err
}
