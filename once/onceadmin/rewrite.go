package onceadmin

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"once"
	"once/internal/store"
)

// RewriteParams are the parameters of [Commands.Rewrite]. Zero fields change nothing.
type RewriteParams struct {
	// Pattern is a PostgreSQL regular expression. Each match is replaced with Replacement in three places:
	// Operation.Error, the error messages on the timeline, and the reasons that operators have given for their actions
	// (Action.Reason).
	Pattern, Replacement string

	// Params replaces the parameters and their fingerprint, and is stored as JSON. A duplicate with the original
	// parameters then fails with once.ErrFingerprint.
	Params any

	// Result replaces the result that duplicates receive, and is stored as JSON.
	Result any
	// OldResult, if set, guards against overwriting a concurrent change. Params and Result are then written only if the
	// stored result still equals OldResult, compared as JSON.
	OldResult any
}

// Rewrite changes what is stored about an operation, for example to redact a person's name. It cannot change the
// identity or the subject, so keep personal data out of them.
//
// Params and Result apply only to a finished operation whose result has not been purged. If OldResult is set, the
// stored result must also match it. Otherwise Rewrite returns ErrStateChanged and changes nothing.
//
// A Pattern that matches nothing is not an error. Pattern is applied by a second statement, so use a transaction if it
// must commit together with Params or Result.
func (c Commands) Rewrite(ctx context.Context, key once.Key, p RewriteParams) error {
	if p.Params != nil || p.Result != nil {
		if err := c.replaceValues(ctx, key, p); err != nil {
			return fmt.Errorf("rewriting operation %s: %w", key, err)
		}
	}
	if p.Pattern != "" {
		args := pgx.NamedArgs{"key": key, "pattern": p.Pattern, "with": p.Replacement}
		if _, err := c.db.Exec(ctx, replaceTextSQL, args); err != nil {
			return fmt.Errorf("redacting operation %s: %w", key, err)
		}
	}
	return nil
}

// replaceTextSQL redacts errors, and the reasons that operators have given for their actions. In other events, "reason"
// is a once.Reason code, which must stay as it is.
const replaceTextSQL = `
	WITH operation AS (
		UPDATE /* schema */operations
		SET error = regexp_replace(error, @pattern, @with, 'g')
		WHERE op_key = @key AND error ~ @pattern
	)
	UPDATE /* schema */operation_events
	SET detail = detail || jsonb_strip_nulls(jsonb_build_object(
		'error', regexp_replace(detail ->> 'error', @pattern, @with, 'g'),
		'reason', CASE type WHEN 'operator_action' THEN regexp_replace(detail ->> 'reason', @pattern, @with, 'g') END
	))
	WHERE op_key = @key
		AND (detail ->> 'error' ~ @pattern OR type = 'operator_action' AND detail ->> 'reason' ~ @pattern)`

func (c Commands) replaceValues(ctx context.Context, key once.Key, p RewriteParams) error {
	args := pgx.NamedArgs{"key": key} // a missing argument is NULL
	for name, value := range map[string]any{"params": p.Params, "result": p.Result, "old": p.OldResult} {
		if value == nil {
			continue
		}
		encoded, err := store.Marshal(value)
		if err != nil {
			return err
		}
		args[name] = string(encoded)
	}
	if params, ok := args["params"].(string); ok {
		fingerprint, err := store.Fingerprint([]byte(params))
		if err != nil {
			return err
		}
		args["fingerprint"] = fingerprint
	}

	tag, err := c.db.Exec(ctx, `
		UPDATE /* schema */operations
		SET params = coalesce(@params::text::jsonb, params), fingerprint = coalesce(@fingerprint, fingerprint),
			result = coalesce(@result::text::jsonb, result)
		WHERE op_key = @key AND state = 'done' AND result = coalesce(@old::text::jsonb, result)`, args)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return fmt.Errorf("%w: it is not done, has been purged or has a result other than OldResult", ErrStateChanged)
	}
	return nil
}
