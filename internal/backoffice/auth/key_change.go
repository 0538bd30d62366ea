package auth

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
)

// GrantKey makes a key for a merchant and returns it, and writes down who did it and
// why in the same transaction. The key is shown this once: only its hash is stored.
// The error is Invalid when the name cannot be one.
func (s *Store) GrantKey(ctx context.Context, by Actor, reason, merchant string, readOnly bool) (secret string, k Key, err error) {
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		if err := s.form.begin(ctx, tx, "key.add", ""); err != nil {
			return err
		}
		if secret, k, err = mintKey(ctx, tx, merchant, readOnly); err != nil {
			return err
		}
		return s.noteKey(ctx, tx, by, "key.add", reason, k, nil)
	})
	if err != nil {
		return "", Key{}, err
	}
	return secret, k, nil
}

// EndKey revokes a key by its id and writes down who did it and why in the same
// transaction: from then on it opens nothing. Doing it again changes and writes
// nothing. The error is NotFound when there is no such key.
func (s *Store) EndKey(ctx context.Context, by Actor, reason, id string) (k Key, err error) {
	err = pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		var before Key
		rows, _ := tx.Query(ctx, `SELECT `+keyColumns+` FROM api_keys WHERE id = $1 FOR UPDATE`, id)
		found, err := pgx.CollectRows(rows, pgx.RowToStructByName[Key])
		if err != nil {
			return fmt.Errorf("locking the API key %s: %w", id, err)
		}
		if len(found) == 1 {
			before = found[0]
		}
		if k, err = revokeKey(ctx, tx, id); err != nil || before.RevokedAt != nil {
			return err
		}
		return s.noteKey(ctx, tx, by, "key.revoke", reason, k, &before)
	})
	return k, err
}

func (s *Store) noteKey(ctx context.Context, tx pgx.Tx, by Actor, action, reason string, k Key, before *Key) error {
	reason, err := Reason(reason)
	if err != nil {
		return err
	}
	facts := func(k *Key) any {
		if k == nil {
			return nil
		}
		return map[string]any{"merchant": k.Merchant, "ends_in": k.Hint, "read_only": k.ReadOnly, "revoked": k.RevokedAt != nil}
	}
	was, err := audit.Encode(facts(before))
	if err != nil {
		return fmt.Errorf("encoding the API key %s: %w", k.ID, err)
	}
	is, err := audit.Encode(facts(&k))
	if err != nil {
		return fmt.Errorf("encoding the API key %s: %w", k.ID, err)
	}
	_, err = audit.Append(ctx, tx, s.form.sign(audit.Entry{Action: action, ActorID: by.ID, ActorName: by.Name, ActorRole: string(by.Role),
		Reason: reason, SubjectType: "key", SubjectID: k.ID, Before: was, After: is}))
	return err
}
