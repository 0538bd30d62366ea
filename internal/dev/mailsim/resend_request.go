package mailsim

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	netmail "net/mail"
	"slices"
)

// resendMail is the body of POST /emails, as far as a shop needs it
// (resend.com/docs/api-reference/emails/send-email).
type resendMail struct {
	From    string            `json:"from"`
	To      oneOrMany         `json:"to"`
	Subject string            `json:"subject"`
	HTML    string            `json:"html"`
	Text    string            `json:"text"`
	ReplyTo oneOrMany         `json:"reply_to"`
	Headers map[string]string `json:"headers"`
}

// oneOrMany reads a string or a list of strings.
type oneOrMany []string

// UnmarshalJSON reads either.
func (o *oneOrMany) UnmarshalJSON(raw []byte) error {
	var one string
	if json.Unmarshal(raw, &one) == nil {
		*o = oneOrMany{one}
		return nil
	}
	return json.Unmarshal(raw, (*[]string)(o))
}

// readResend reads and checks a request.
func readResend(r *http.Request) (m resendMail, hash string, problem *resendProblem) {
	body, problem := readBody(r)
	if problem != nil {
		return m, "", problem
	}
	if err := json.Unmarshal(body, &m); err != nil {
		return m, "", &resendProblem{400, "validation_error", "The body is not JSON: " + err.Error()}
	}
	sum := sha256.Sum256(body)
	hash = hex.EncodeToString(sum[:])
	switch {
	case m.From == "" || len(m.To) == 0 || m.Subject == "":
		return m, hash, &resendProblem{422, "missing_required_field", "The request body is missing one or more of the fields `from`, `to` and `subject`."}
	case m.HTML == "" && m.Text == "":
		return m, hash, &resendProblem{422, "validation_error", "Missing `html` or `text` field."}
	case bare(m.From) == "":
		return m, hash, &resendProblem{422, "validation_error", "Invalid `from` field. The email address needs to follow the `email@example.com` or `Name <email@example.com>` format."}
	case len(m.To) > 50 || slices.Contains(bareAll(m.To), ""):
		return m, hash, &resendProblem{422, "validation_error", "Invalid `to` field. The email address needs to follow the `email@example.com` or `Name <email@example.com>` format."}
	}
	return m, hash, nil
}

func readBody(r *http.Request) ([]byte, *resendProblem) {
	body, err := io.ReadAll(r.Body)
	if tooLarge, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return nil, &resendProblem{413, "validation_error", fmt.Sprintf("The body is over %d bytes.", tooLarge.Limit)}
	}
	if err != nil {
		return nil, &resendProblem{400, "validation_error", "The body could not be read."}
	}
	return body, nil
}

// bare is the address alone, "" when there is none.
func bare(text string) string {
	a, err := netmail.ParseAddress(text)
	if err != nil {
		return ""
	}
	return a.Address
}

func bareAll(texts []string) []string {
	out := make([]string, len(texts))
	for i, t := range texts {
		out[i] = bare(t)
	}
	return out
}
