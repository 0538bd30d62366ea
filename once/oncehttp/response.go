package oncehttp

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"once"
)

// Response is a handler's response.
type Response struct {
	Status      int    `json:"status"`
	ContentType string `json:"content_type,omitempty"`
	Location    string `json:"location,omitempty"`
	// Header holds the other headers. Those that belong to one exchange, such as Set-Cookie, are sent but not stored.
	Header    http.Header       `json:"header,omitempty"`
	Body      string            `json:"body"`                 // text or binary
	RequestID string            `json:"request_id,omitempty"` // Request.ID of the original request; set by Do
	Metadata  map[string]string `json:"metadata,omitempty"`   // for the application: stored but never sent
}

// storedResponse is the JSON form of a Response.
type storedResponse struct {
	responseFields
	Binary []byte `json:"body_base64,omitempty"` // replaces a body that jsonb cannot hold as text
}

// responseFields is Response without its methods, so that encoding it does not call MarshalJSON recursively.
type responseFields Response

// MarshalJSON encodes a text body as a string and any other in base64.
func (r Response) MarshalJSON() ([]byte, error) {
	stored := storedResponse{responseFields: responseFields(r)}
	if !utf8.ValidString(r.Body) || strings.ContainsRune(r.Body, 0) {
		stored.Body, stored.Binary = "", []byte(r.Body)
	}
	return json.Marshal(stored)
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (r *Response) UnmarshalJSON(data []byte) error {
	var stored storedResponse
	if err := json.Unmarshal(data, &stored); err != nil {
		return err
	}
	*r = Response(stored.responseFields)
	r.Body += string(stored.Binary)
	return nil
}

// invitesRetry reports whether the response tells the client that the same request may succeed later.
func (r Response) invitesRetry() bool {
	switch r.Status {
	case http.StatusUnauthorized, http.StatusProxyAuthRequired, http.StatusRequestTimeout,
		http.StatusMisdirectedRequest, http.StatusLocked, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	}
	return r.Status >= http.StatusInternalServerError ||
		r.Status >= http.StatusBadRequest && r.Header.Get("Retry-After") != ""
}

// perExchange matches the headers that carry credentials, or that describe one caller, connection or moment.
var perExchange = regexp.MustCompile(`(?i)^(set-cookie2?|clear-site-data|(proxy-)?(authorization|authentication-info)` +
	`|access-control-.*|(x-)?rate-?limit.*|(x-)?request-id|date|server-timing` +
	`|connection|keep-alive|trailer|transfer-encoding|upgrade|content-length)$`)

// replayable returns r without the headers that a replay must not repeat.
func (r Response) replayable() Response {
	r.Header = r.Header.Clone()
	for name := range r.Header {
		if perExchange.MatchString(name) {
			delete(r.Header, name)
		}
	}
	return r
}

// Result is a response and the operation that stores it.
type Result struct {
	Response
	Operation once.Key // empty if the response was not stored
	Replayed  bool
	ExpiresAt *time.Time // when the response stops being replayed; nil if never or unknown
}

// Write sends the response. A replay has the headers Idempotent-Replayed and Original-Request, as at Stripe.
func (r Result) Write(w http.ResponseWriter) {
	set := func(name, value string) {
		if value != "" {
			w.Header().Set(name, value)
		}
	}
	set("Cache-Control", "no-store")
	for name, values := range r.Header {
		if name == "Set-Cookie" || name == "Vary" { // keep those of outer middleware
			values = slices.Concat(w.Header()[name], values)
		}
		w.Header()[name] = values
	}
	set("Content-Type", r.ContentType)
	set("Location", r.Location)
	if r.Replayed {
		set("Idempotent-Replayed", "true")
		set("Original-Request", r.RequestID)
	}
	if r.ExpiresAt != nil {
		set("Idempotency-Key-Expires", r.ExpiresAt.UTC().Format(http.TimeFormat))
	}
	w.WriteHeader(cmp.Or(r.Status, http.StatusOK))
	_, _ = io.WriteString(w, r.Body) // a client that has disconnected will retry
}
