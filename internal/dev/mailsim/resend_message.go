package mailsim

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	gomail "github.com/emersion/go-message/mail"
)

// compose writes the mail that Resend would deliver. Its Message-ID is the
// deliverer's own, whatever the sender asks for: Amazon SES, through which
// Resend delivers, overrides it.
func (m resendMail) compose(id string, now time.Time) ([]byte, error) {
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
		return nil, fmt.Errorf("writing the mail: %w", err)
	}
	for _, part := range []struct{ kind, text string }{{"text/plain", m.Text}, {"text/html", m.HTML}} {
		if part.text == "" {
			continue
		}
		var ph gomail.InlineHeader
		ph.SetContentType(part.kind, map[string]string{"charset": "utf-8"})
		body, err := w.CreatePart(ph)
		if err != nil {
			return nil, fmt.Errorf("writing the mail: %w", err)
		}
		if _, err := io.WriteString(body, part.text); err != nil {
			return nil, fmt.Errorf("writing the mail: %w", err)
		}
		if err := body.Close(); err != nil {
			return nil, fmt.Errorf("writing the mail: %w", err)
		}
	}
	if err := w.Close(); err != nil {
		return nil, fmt.Errorf("writing the mail: %w", err)
	}
	return raw.Bytes(), nil
}

// resendGet answers GET /emails/{id}.
func (s *Server) resendGet(w http.ResponseWriter, r *http.Request) {
	m, raw, ok := s.findSent(r.PathValue("id"))
	if !ok {
		resendProblem{404, "not_found", "Email not found"}.write(w)
		return
	}
	c := parse(raw)
	writeJSON(w, http.StatusOK, map[string]any{"object": "email", "id": m.Sent.ID, "from": m.HeaderFrom, "to": m.To,
		"created_at": m.Time, "subject": m.Subject, "html": c.HTML, "text": c.Text, "bcc": []string{}, "cc": []string{},
		"reply_to": []string{}, "last_event": "delivered"})
}

func (s *Server) findSent(id string) (item, []byte, bool) {
	n, ok := s.box.sentAs(id)
	if !ok {
		return item{}, nil, false
	}
	m, raw, ok, err := s.box.get(n)
	if err != nil {
		s.log.Error("reading message", "id", n, "error", err)
		return item{}, nil, false
	}
	return m, raw, ok
}
