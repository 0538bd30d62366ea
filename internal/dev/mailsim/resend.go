package mailsim

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"
)

// resendProblem is an error as Resend writes it (resend.com/docs/api-reference/errors).
type resendProblem struct {
	Status  int    `json:"statusCode"`
	Name    string `json:"name"`
	Message string `json:"message"`
}

func (p resendProblem) write(w http.ResponseWriter) {
	if p.Status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	writeJSON(w, p.Status, p)
}

// keepKeys is how long a key is known (resend.com/docs/dashboard/emails/idempotency-keys).
const keepKeys = 24 * time.Hour

// sentNote is what is kept with a mail that came by POST /emails, so that a
// repeat of the request is known for one, after a restart too.
type sentNote struct {
	ID   string `json:"id"`
	Key  string `json:"key,omitempty"`
	Hash string `json:"hash,omitempty"` // of the request's body
}

// inFlight are the keys whose requests are under way.
type inFlight struct {
	mu   sync.Mutex
	keys map[string]bool
}

func (f *inFlight) enter(key string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.keys[key] {
		return false
	}
	f.keys[key] = true
	return true
}

func (f *inFlight) leave(key string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.keys, key)
}

// resendSend answers POST /emails as Resend does, and keeps the mail with those
// that came by SMTP.
func (s *Server) resendSend(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Ratelimit-Limit", "5")
	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok || token == "" {
		resendProblem{401, "missing_api_key", "Missing API Key"}.write(w)
		return
	}
	if !strings.HasPrefix(token, "re_") {
		resendProblem{403, "invalid_api_key", "API key is invalid"}.write(w)
		return
	}
	m, hash, problem := readResend(r)
	key := r.Header.Get("Idempotency-Key")
	if _, given := r.Header["Idempotency-Key"]; given && (key == "" || len(key) > 256) {
		problem = &resendProblem{400, "invalid_idempotency_key", "Idempotency keys, if present, must have between 1 and 256 characters."}
	}
	addresses := append([]string{m.From}, m.To...)
	if problem == nil && s.faults.strike(faultRateLimit, addresses...) {
		problem = &resendProblem{429, "rate_limit_exceeded", "Too many requests. (asked for by a fault)"}
	}
	if problem == nil && s.faults.strike(faultRejectRcpt, m.To...) {
		problem = &resendProblem{422, "validation_error", "Invalid `to` field. (asked for by a fault)"}
	}
	if problem != nil {
		problem.write(w)
		return
	}
	if key == "" {
		s.resendDo(w, r, m, sentNote{})
		return
	}
	if !s.inFlight.enter(key) {
		resendProblem{409, "concurrent_idempotent_requests", "Same idempotency key used while original request is still in progress."}.write(w)
		return
	}
	defer s.inFlight.leave(key)
	if before, ok := s.box.sentWith(key, s.now().Add(-keepKeys)); ok {
		if before.Hash != hash {
			resendProblem{409, "invalid_idempotent_request", "Same idempotency key used with a different request payload."}.write(w)
			return
		}
		writeJSON(w, http.StatusOK, map[string]string{"id": before.ID})
		return
	}
	s.resendDo(w, r, m, sentNote{Key: key, Hash: hash})
}

// resendDo keeps the mail and answers. A crash before the journal has it leaves
// the sender without an answer and the key unused; one after it, a key that
// answers the repeat.
func (s *Server) resendDo(w http.ResponseWriter, r *http.Request, m resendMail, note sentNote) {
	addresses := append([]string{m.From}, m.To...)
	if released := s.faults.strikeHang(addresses...); released != nil {
		gone := false
		select {
		case <-released:
		case <-r.Context().Done():
			gone = true
		}
		s.faults.unhang()
		if gone {
			return // the sender has gone before the request was worked off
		}
	}
	if s.faults.strike(faultTempfail, addresses...) {
		resendProblem{500, "application_error", "An unexpected error occurred. (asked for by a fault)"}.write(w)
		return
	}
	note.ID = newEmailID()
	raw, err := m.compose(note.ID, s.now())
	if err != nil {
		resendProblem{422, "validation_error", err.Error()}.write(w)
		return
	}
	kept, err := s.box.addSent(s.now(), bare(m.From), bareAll(m.To), raw, &note)
	if err != nil {
		s.log.Error("keeping message", "error", err)
		resendProblem{500, "internal_server_error", "An unexpected error occurred."}.write(w)
		return
	}
	s.log.Info("kept message", "id", kept.ID, "to", m.To, "email", note.ID, "size", kept.Size)
	switch {
	case s.faults.strike(faultAcceptThenDrop, addresses...):
		panic(http.ErrAbortHandler) // ends the connection without an answer
	case s.faults.strike(faultErrorWithEffect, addresses...):
		resendProblem{500, "internal_server_error", "An unexpected error occurred. (asked for by a fault)"}.write(w)
	default:
		writeJSON(w, http.StatusOK, map[string]string{"id": note.ID})
	}
}

// newEmailID is a random UUID (RFC 9562 section 5.4), as Resend names mails.
func newEmailID() string {
	var b [16]byte
	_, _ = rand.Read(b[:]) // never fails
	b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
