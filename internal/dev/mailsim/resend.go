package mailsim

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	netmail "net/mail"
	"slices"
	"strings"
	"time"

	gomail "github.com/emersion/go-message/mail"
)

// resendError is an error response. See https://resend.com/docs/api-reference/errors.
type resendError struct {
	Status  int    `json:"statusCode"`
	Name    string `json:"name"`
	Message string `json:"message"`
}

func (p resendError) write(w http.ResponseWriter) {
	if p.Status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	writeJSON(w, p.Status, p)
}

// See https://resend.com/docs/dashboard/emails/idempotency-keys.
const idempotencyKeyTTL = 24 * time.Hour

// resendRecord is stored with each message from POST /emails, so retries are replayed even after a restart.
type resendRecord struct {
	ID   string `json:"id"`
	Key  string `json:"key,omitempty"`
	Hash string `json:"hash,omitempty"` // of the request's body
}

// resendSend handles POST /emails.
func (s *Server) resendSend(w http.ResponseWriter, r *http.Request) {
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok || token == "" {
		resendError{401, "missing_api_key", "Missing API Key"}.write(w)
		return
	}
	if !strings.HasPrefix(token, "re_") {
		resendError{403, "invalid_api_key", "API key is invalid"}.write(w)
		return
	}

	m, hash, apiErr := parseResendRequest(r)
	key := r.Header.Get("Idempotency-Key")
	if _, given := r.Header["Idempotency-Key"]; given && (key == "" || len(key) > 256) {
		apiErr = &resendError{400, "invalid_idempotency_key",
			"Idempotency keys, if present, must have between 1 and 256 characters."}
	}
	addresses := append([]string{m.From}, m.To...)
	if apiErr == nil && s.faults.trigger(faultRateLimit, addresses...) {
		apiErr = &resendError{429, "rate_limit_exceeded", "Too many requests. (injected fault)"}
	}
	if apiErr == nil && s.faults.trigger(faultRejectSender, addresses...) {
		apiErr = &resendError{403, "validation_error", "The domain is not verified. (injected fault)"}
	}
	if apiErr == nil && s.faults.trigger(faultRejectRcpt, m.To...) {
		apiErr = &resendError{422, "validation_error", "Invalid `to` field. (injected fault)"}
	}
	if apiErr != nil {
		apiErr.write(w)
		return
	}
	if key == "" {
		s.resendDeliver(w, r, m, resendRecord{})
		return
	}

	if _, busy := s.inFlight.LoadOrStore(key, true); busy {
		resendError{409, "concurrent_idempotent_requests",
			"Same idempotency key used while original request is still in progress."}.write(w)
		return
	}
	defer s.inFlight.Delete(key)

	if original, ok := s.store.findByKey(key, s.now().Add(-idempotencyKeyTTL)); ok {
		if original.Hash != hash {
			resendError{409, "invalid_idempotent_request",
				"Same idempotency key used with a different request payload."}.write(w)
			return
		}
		writeJSON(w, http.StatusOK, map[string]string{"id": original.ID})
		return
	}
	s.resendDeliver(w, r, m, resendRecord{Key: key, Hash: hash})
}

// resendDeliver stores the message and its idempotency key in one journal record, then responds.
// After a crash, a retry is therefore either delivered for the first time or replayed.
func (s *Server) resendDeliver(w http.ResponseWriter, r *http.Request, m resendRequest, record resendRecord) {
	addresses := append([]string{m.From}, m.To...)
	if released := s.faults.startHang(addresses...); released != nil {
		disconnected := false
		select {
		case <-released:
		case <-r.Context().Done():
			disconnected = true
		}
		s.faults.endHang()
		if disconnected {
			return
		}
	}
	if s.faults.trigger(faultTempfail, addresses...) {
		resendError{500, "application_error", "An unexpected error occurred. (injected fault)"}.write(w)
		return
	}

	record.ID = newEmailID()
	raw, err := m.compose(record.ID, s.now())
	if err != nil {
		resendError{422, "validation_error", err.Error()}.write(w)
		return
	}
	env := envelope{Time: s.now(), From: bareAddress(m.From), To: bareAddresses(m.To), Sent: &record}
	stored, err := s.store.add(env, raw)
	if err != nil {
		s.log.Error("storing message", "error", err)
		resendError{500, "internal_server_error", "An unexpected error occurred."}.write(w)
		return
	}
	s.log.Info("stored message", "id", stored.ID, "to", m.To, "email", record.ID, "size", stored.Size)

	switch {
	case s.faults.trigger(faultAcceptThenDrop, addresses...):
		panic(http.ErrAbortHandler) // Disconnect without responding.
	case s.faults.trigger(faultErrorWithEffect, addresses...):
		resendError{500, "internal_server_error", "An unexpected error occurred. (injected fault)"}.write(w)
	default:
		writeJSON(w, http.StatusOK, map[string]string{"id": record.ID})
	}
}

// newEmailID returns a version 4 UUID, the format of Resend's IDs.
func newEmailID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// resendRequest is the supported subset of https://resend.com/docs/api-reference/emails/send-email.
type resendRequest struct {
	From    string            `json:"from"`
	To      oneOrMany         `json:"to"`
	Subject string            `json:"subject"`
	HTML    string            `json:"html"`
	Text    string            `json:"text"`
	ReplyTo oneOrMany         `json:"reply_to"`
	Headers map[string]string `json:"headers"`
}

// oneOrMany decodes from a JSON string or array of strings.
type oneOrMany []string

// UnmarshalJSON implements json.Unmarshaler.
func (o *oneOrMany) UnmarshalJSON(raw []byte) error {
	var one string
	if json.Unmarshal(raw, &one) == nil {
		*o = oneOrMany{one}
		return nil
	}
	return json.Unmarshal(raw, (*[]string)(o))
}

// parseResendRequest returns the validated request and the SHA-256 of its body.
func parseResendRequest(r *http.Request) (m resendRequest, hash string, apiErr *resendError) {
	body, apiErr := readBody(r)
	if apiErr != nil {
		return m, "", apiErr
	}
	if err := json.Unmarshal(body, &m); err != nil {
		return m, "", &resendError{400, "validation_error", "The body is not JSON: " + err.Error()}
	}
	sum := sha256.Sum256(body)
	hash = hex.EncodeToString(sum[:])

	const formatHint = "The email address needs to follow the `email@example.com` or `Name <email@example.com>` format."
	switch {
	case m.From == "" || len(m.To) == 0 || m.Subject == "":
		return m, hash, &resendError{422, "missing_required_field",
			"The request body is missing one or more of the fields `from`, `to` and `subject`."}
	case m.HTML == "" && m.Text == "":
		return m, hash, &resendError{422, "validation_error", "Missing `html` or `text` field."}
	case bareAddress(m.From) == "":
		return m, hash, &resendError{422, "validation_error", "Invalid `from` field. " + formatHint}
	case len(m.To) > 50 || slices.Contains(bareAddresses(m.To), ""):
		return m, hash, &resendError{422, "validation_error", "Invalid `to` field. " + formatHint}
	}
	return m, hash, nil
}

func readBody(r *http.Request) ([]byte, *resendError) {
	body, err := io.ReadAll(r.Body)
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, &resendError{413, "validation_error", fmt.Sprintf("The body is over %d bytes.", tooLarge.Limit)}
	}
	if err != nil {
		return nil, &resendError{400, "validation_error", "The body could not be read."}
	}
	return body, nil
}

// bareAddress strips the display name. It returns "" for an invalid address.
func bareAddress(text string) string {
	a, err := netmail.ParseAddress(text)
	if err != nil {
		return ""
	}
	return a.Address
}

func bareAddresses(texts []string) []string {
	out := make([]string, len(texts))
	for i, t := range texts {
		out[i] = bareAddress(t)
	}
	return out
}

// compose builds the MIME message. Like Amazon SES, which Resend uses, it replaces the sender's Message-ID.
func (m resendRequest) compose(id string, now time.Time) ([]byte, error) {
	var h gomail.Header
	h.SetDate(now)
	h.SetMessageID(id + "@eu-west-1.amazonses.localhost")
	h.SetText("From", m.From)
	h.SetText("To", strings.Join(m.To, ", "))
	for field, list := range map[string][]string{"From": {m.From}, "To": m.To, "Reply-To": m.ReplyTo} {
		if addresses, err := gomail.ParseAddressList(strings.Join(list, ", ")); err == nil && len(list) > 0 {
			h.SetAddressList(field, addresses)
		}
	}
	h.SetSubject(m.Subject)
	for name, value := range m.Headers {
		if strings.ContainsAny(name, "\r\n: ") || strings.ContainsAny(value, "\r\n") {
			return nil, fmt.Errorf("invalid `headers` field: %q", name)
		}
		if !strings.EqualFold(name, "Message-ID") {
			h.SetText(name, value)
		}
	}

	var raw bytes.Buffer
	w, err := gomail.CreateInlineWriter(&raw, h)
	if err != nil {
		return nil, fmt.Errorf("composing email: %w", err)
	}
	for _, part := range []struct{ kind, text string }{{"text/plain", m.Text}, {"text/html", m.HTML}} {
		if part.text == "" {
			continue
		}
		var ph gomail.InlineHeader
		ph.SetContentType(part.kind, map[string]string{"charset": "utf-8"})
		body, err := w.CreatePart(ph)
		if err != nil {
			return nil, fmt.Errorf("composing email: %w", err)
		}
		_, err = io.WriteString(body, part.text)
		if err := errors.Join(err, body.Close()); err != nil {
			return nil, fmt.Errorf("composing email: %w", err)
		}
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("composing email: %w", err)
	}
	return raw.Bytes(), nil
}
