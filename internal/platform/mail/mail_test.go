package mail_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	netmail "net/mail"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
	"shop/internal/platform/mail"
)

const from = "Once <orders@once.example>"

var message = mail.Message{
	Key: "k:email", MessageID: "k@once.example", To: "ada@example.com", ToName: `李 "小" 龍, Pat`,
	Subject: "Größe 10 → ¥500", Text: "Übung 👩‍🚀\n.\n..dots\n", HTML: "<p>¥500</p>",
}

func newSMTP(t *testing.T) (mail.Transport, string) {
	inbox, addr := simtest.Inbox(t)
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + addr, From: from})
	require.NoError(t, err)
	return transport, inbox
}

func newResend(t *testing.T, url string) mail.Transport {
	transport, err := mail.NewResend("re_test", url, from)
	require.NoError(t, err)
	return transport
}

// requireClass checks that err has the class want and no other. A nil want means a temporary failure.
func requireClass(t *testing.T, want, err error) {
	t.Helper()
	require.Error(t, err)
	for _, class := range []error{
		mail.ErrOutcomeUnknown, mail.ErrBadRecipient, mail.ErrRecipientUnavailable, mail.ErrConfiguration,
	} {
		require.Equal(t, errors.Is(want, class), errors.Is(err, class), err)
	}
}

func TestSend_PreservesContent(t *testing.T) {
	t.Parallel()
	smtp, inbox := newSMTP(t)
	for _, transport := range []mail.Transport{smtp, newResend(t, inbox)} {
		response, err := transport.Send(t.Context(), message)
		require.NoError(t, err)
		require.NotEmpty(t, response)
	}

	emails := simtest.Emails(t, inbox, message.To)
	require.Len(t, emails, 2)
	require.Equal(t, message.MessageID, emails[0].MessageID)
	require.Contains(t, emails[1].Raw, "X-Entity-Ref-Id: <k@once.example>")
	for _, m := range emails {
		require.Equal(t, message.Subject, m.Subject)
		require.Equal(t, strings.Fields(message.Text), strings.Fields(m.Text))
		require.Contains(t, m.HTML, message.HTML)
	}
}

func TestSMTP_EncodesAnyRecipientName(t *testing.T) {
	t.Parallel()
	smtp, inbox := newSMTP(t)
	for i, name := range []string{
		`"`, `A "q" B`, `back\slash`, "=?utf-8?q?=41?=", "李小龍", "محمد", "👩‍🚀", "O'Brien, Pat <x@y.example>",
		"a@b.example", "(comment)", ",", ";:", "", "  spaces  ", `"\"`,
	} {
		m := message
		m.To, m.ToName = fmt.Sprintf("n%d@example.com", i), name
		_, err := smtp.Send(t.Context(), m)
		require.NoError(t, err, name)

		parsed, err := netmail.ReadMessage(strings.NewReader(simtest.Emails(t, inbox, m.To)[0].Raw))
		require.NoError(t, err)
		recipients, err := parsed.Header.AddressList("To")
		require.NoError(t, err, name)
		require.Equal(t, []*netmail.Address{{Name: name, Address: m.To}}, recipients)
	}
}

func TestNewSMTP_ValidatesConfiguration(t *testing.T) {
	t.Parallel()
	for _, url := range []string{"smtp://localhost:1025", "smtp://localhost", "smtps://user:pass@example.com:465"} {
		_, err := mail.NewSMTP(mail.SMTPConfig{URL: url, From: from})
		require.NoError(t, err, url)
	}
	for _, url := range []string{"", "localhost:1025", "http://user:secret@localhost", "smtp://", "smtp://host:port"} {
		_, err := mail.NewSMTP(mail.SMTPConfig{URL: url, From: from})
		require.Error(t, err, url)
		require.NotContains(t, err.Error(), "secret")
	}
	_, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://localhost", From: "orders"})
	require.ErrorContains(t, err, "invalid sender")
}

func TestResend_ClassifiesFailures(t *testing.T) {
	t.Parallel()
	send := func(url string, want error) error {
		_, err := newResend(t, url).Send(t.Context(), message)
		requireClass(t, want, err)
		return err
	}
	for _, c := range []struct {
		status int
		body   string
		want   error
	}{
		{502, "<html>bad gateway</html>", mail.ErrOutcomeUnknown},
		{200, `{}`, mail.ErrOutcomeUnknown},
		{200, `{"id":`, mail.ErrOutcomeUnknown},
		{409, `{"name":"concurrent_idempotent_requests"}`, mail.ErrOutcomeUnknown},
		{401, `{"name":"validation_error","message":"API key is invalid"}`, mail.ErrConfiguration},
		{429, `{"name":"daily_quota_exceeded"}`, mail.ErrConfiguration},
		{429, `{"name":"rate_limit_exceeded"}`, nil},
		{403, `{"name":"validation_error","message":"The domain is not verified."}`, mail.ErrConfiguration},
		{422, `{"name":"validation_error","message":"Invalid ` + "`from`" + ` field."}`, mail.ErrConfiguration},
		{422, `{"name":"validation_error","message":"Invalid ` + "`to`" + ` field."}`, mail.ErrBadRecipient},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Retry-After", "7")
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		}))
		t.Cleanup(server.Close)
		if err := send(server.URL, c.want); c.status != http.StatusOK {
			require.Equal(t, 7*time.Second, mail.RetryAfter(err))
		}
	}
	_ = send("http://127.0.0.1:1", nil) // a refused connection sent nothing

	untrusted := httptest.NewTLSServer(nil)
	defer untrusted.Close()
	_ = send(untrusted.URL, mail.ErrConfiguration)
}
