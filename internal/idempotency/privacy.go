package idempotency

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
)

// storedBody returns r.Body with its private fields hashed. The key is the salt, so equal values in two requests
// cannot be linked.
func (s *Store) storedBody(r Request) ([]byte, error) {
	body, err := operations.Canonical(r.Body)
	if err != nil {
		return nil, fmt.Errorf("encoding the body of %s: %w", r.Endpoint, err)
	}
	if len(s.opts.PrivateFields) == 0 || body[0] != '{' {
		return body, nil
	}

	var members map[string]json.RawMessage
	if err := json.Unmarshal(body, &members); err != nil {
		return nil, fmt.Errorf("decoding the body of %s: %w", r.Endpoint, err)
	}
	for _, name := range s.opts.PrivateFields {
		if value, ok := members[name]; ok {
			members[name] = fmt.Appendf(nil, `"sha256:%x"`, sha256.Sum256(append([]byte(r.Key), value...)))
		}
	}
	return json.Marshal(members)
}

// RewriteResponses replaces the body of each response that has a TTL and mentions one of ids, for example to remove
// personal data. A retry is still recognized, and receives the new body.
func RewriteResponses(ctx context.Context, tx pgx.Tx, ids []string, rewrite func(body string) (string, error)) error {
	commands := operations.NewCommands(tx)
	ops, err := commands.LockResults(ctx, ids)
	if err != nil {
		return err
	}
	for _, op := range ops {
		if op.Kind != RequestKind {
			continue
		}
		var response Response
		if err := json.Unmarshal(op.Result, &response); err != nil {
			return fmt.Errorf("decoding the stored response of %s: %w", op.Key, err)
		}
		if response.Body, err = rewrite(response.Body); err != nil {
			return fmt.Errorf("rewriting the stored response of %s: %w", op.Key, err)
		}
		if _, err := commands.SwapResult(ctx, op.Key, []byte(op.Result), response); err != nil {
			return err
		}
	}
	return nil
}
