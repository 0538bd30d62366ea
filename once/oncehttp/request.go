package oncehttp

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"once"
)

// Identity is what makes a request a duplicate of another. It is stored as the operation's identity.
type Identity struct {
	// Scope is the account that owns the key, and is required. Do not use a credential: a retry must still be
	// recognized after credentials are rotated.
	Scope    string `json:"scope"`
	Endpoint string `json:"endpoint"` // such as "POST /orders", without a query
	Key      string `json:"key"`
}

// ID returns the identity from which the operation's key is derived.
func (id Identity) ID() once.ID {
	return once.ID{"scope": id.Scope, "endpoint": id.Endpoint, "key": id.Key}
}

// Request is a request to run once. A duplicate must have the same Query and Body.
type Request struct {
	Identity
	// Query is the URL's raw query. Its encoding and the order of different parameters do not matter.
	Query string
	// Body is compared in canonical form if [CanonicalBody] accepts it, and otherwise byte for byte.
	// Only a fingerprint is stored, unless Options.StoreBody is set.
	Body []byte
	// ID is the server's request ID, if any.
	ID string
}

// NewRequest describes r, whose key and body the caller has read.
func NewRequest(r *http.Request, scope, key string, body []byte) Request {
	// Encode each segment in one way, so that /a%2Db is the same as /a-b, but /a%2Fb is not /a/b.
	segments := strings.Split(r.URL.EscapedPath(), "/")
	for i, segment := range segments {
		if decoded, err := url.PathUnescape(segment); err == nil {
			segments[i] = url.PathEscape(decoded)
		}
	}
	endpoint := r.Method + " " + strings.Join(segments, "/")
	return Request{Identity: Identity{Scope: scope, Endpoint: endpoint, Key: key}, Query: r.URL.RawQuery, Body: body}
}

// canonical returns the same bytes for equivalent requests. If the body is a JSON object and there is no query, it
// returns the body in canonical form. Otherwise it returns a JSON string with a hash of the query and the body.
//
// Stored fingerprints are hashes of these bytes. If the format changed, a retry would no longer match its original.
func (r Request) canonical() json.RawMessage {
	query, body := r.Query, r.Body
	if values, err := url.ParseQuery(query); err == nil { // after an error, values lacks some parameters
		query = values.Encode()
	}
	if canonical, err := CanonicalBody(body); err == nil {
		if query == "" && canonical[0] == '{' {
			return canonical
		}
		body = canonical
	}
	return fmt.Appendf(nil, `"sha256:%x"`, sha256.Sum256(fmt.Appendf(nil, "%q%s", query, body)))
}
