package requests

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"once/onceadmin"
	"once/oncehttp"
	"shop/internal/platform/opstore"
)

// erasedValue replaces the hash of a private field, against which guesses could be tested. It matches any value.
const erasedValue = `"[erased]"`

var hashedValue = regexp.MustCompile(`(":\s*)"hmac_[a-z2-7]{26}"`)

// hash returns a keyed hash, so that someone who sees it, or a fingerprint over it, cannot test guesses.
func (s *Store) hash(values ...string) string {
	return s.installation.DeriveID("hmac", fmt.Sprintf("%q", values))
}

// storedKey hashes an idempotency key that may contain an email address. A key can stay bound forever, so erasure
// cannot remove it.
func (s *Store) storedKey(key string) string {
	if strings.Contains(key, "@") || strings.Contains(key, "%40") {
		return s.hash(key)
	}
	return key
}

// storedBody returns r.Body with its private fields hashed. The request's key is the salt, so equal values in two
// requests cannot be linked.
func (s *Store) storedBody(r Request) ([]byte, error) {
	raw, err := json.Marshal(r.Body)
	if err != nil {
		return nil, fmt.Errorf("encoding the body of %s: %w", r.HTTP.URL.Path, err)
	}
	body, invalid := oncehttp.CanonicalBody(raw)
	if invalid != nil || body[0] != '{' {
		return raw, nil //nolint:nilerr // the library stores only a hash of such a body
	}

	var members map[string]json.RawMessage
	if err := json.Unmarshal(body, &members); err != nil {
		return nil, fmt.Errorf("decoding the body of %s: %w", r.HTTP.URL.Path, err)
	}
	for _, name := range s.privateFields {
		if value, ok := members[name]; ok {
			members[name] = fmt.Appendf(nil, "%q", s.hash(r.Scope, r.HTTP.URL.Path, r.Key, string(value)))
		}
	}
	return json.Marshal(members)
}

// eraseLike erases the private fields of body that are erased in original, and reports whether there were any.
func (s *Store) eraseLike(original, body []byte) (masked []byte, erased bool) {
	var stored, members map[string]json.RawMessage
	if json.Unmarshal(original, &stored) != nil || json.Unmarshal(body, &members) != nil {
		return nil, false // only objects have private fields
	}
	for _, name := range s.privateFields {
		if string(stored[name]) == erasedValue && members[name] != nil {
			members[name], erased = stored[name], true
		}
	}
	masked, err := json.Marshal(members)
	return masked, erased && err == nil
}

// Erase removes the hashes of private fields from the requests about the orders with the given public IDs, and rewrites
// their responses. A retry is still recognized, and receives the new body.
//
// It deletes form submissions, because an order's ID is derived from its checkout's key and the buyer's email.
func Erase(ctx context.Context, tx pgx.Tx, ids []string, rewrite func(id, body string) (string, error)) error {
	ops, err := opstore.LockMentions(ctx, tx, []string{RequestKind, FormKind}, ids)
	if err != nil {
		return err
	}
	commands := onceadmin.NewCommands(tx)
	for _, op := range ops {
		var response oncehttp.Response
		if err := json.Unmarshal(op.Result, &response); err != nil {
			return fmt.Errorf("decoding the stored response of %s: %w", op.Key, err)
		}
		id := subjectOf(response)
		if !slices.Contains(ids, id) && op.Succeeded() {
			continue // it only quotes an ID; a refusal has no other way to refer to an order
		}
		if op.Kind == FormKind {
			if err := commands.Delete(ctx, op.Key); err != nil {
				return err
			}
			continue
		}

		params := hashedValue.ReplaceAll(op.Params, []byte("${1}"+erasedValue))
		erased := onceadmin.RewriteParams{Params: json.RawMessage(params)}
		if op.Succeeded() {
			if response.Body, err = rewrite(id, response.Body); err != nil {
				return fmt.Errorf("rewriting the stored response of %s: %w", op.Key, err)
			}
			erased.Result = response
		}
		if err := commands.Rewrite(ctx, op.Key, erased); err != nil {
			return err
		}
	}
	return nil
}

// subjectOf returns the ID of the order that a successful response is about, or else that of its object.
func subjectOf(r oncehttp.Response) string {
	var object struct{ ID, Order string }
	_ = json.Unmarshal([]byte(r.Body), &object) // a form's response is only a redirect
	return path.Base(cmp.Or(object.Order, object.ID, r.Location))
}
