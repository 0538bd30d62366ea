package receipts_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
	"shop/internal/receipts"
)

// resendInbox is the local stand-in for Resend and a mailer that sends to it.
func resendInbox(t *testing.T) (*receipts.ResendAPI, string) {
	t.Helper()
	page, _ := simtest.Inbox(t)
	api, err := receipts.NewResendAPI("re_test", page, "Once <orders@once.example>")
	require.NoError(t, err)
	return api, page
}

func arm(t *testing.T, page, fault string) {
	t.Helper()
	resp, err := http.Post(page+"/api/faults", "application/json", bytes.NewBufferString(fault))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusCreated, resp.StatusCode)
}

func delivered(t *testing.T, page string) (n int) {
	t.Helper()
	var list struct{ Total int }
	get(t, page+"/api/messages", &list)
	return list.Total
}

var aLetter = receipts.Mail{Key: "k:email", MessageID: "k@once.example", To: "ada@example.com", ToName: "李 \"小\" 龍, Pat", Subject: "Größe 10", Text: "¥500\n", HTML: "<p>¥500</p>"}

func TestResendDeliversWhatWasWritten(t *testing.T) {
	t.Parallel()
	api, page := resendInbox(t)
	response, err := api.Send(context.Background(), aLetter)
	require.NoError(t, err)
	require.Regexp(t, `^resend [0-9a-f-]{36}$`, response)
	m := fetch(t, page, "ada@example.com")
	require.Equal(t, "Größe 10", m.Subject)
	require.Contains(t, m.Text, "¥500")
	require.Contains(t, m.HTML, "<p>¥500</p>")
	require.Contains(t, m.Raw, "X-Entity-Ref-Id: <k@once.example>")
}

// What each answer means, and that a repeat after it is one mail: failed, and
// failed but applied.
func TestResendAnswersAreJudged(t *testing.T) {
	t.Parallel()
	for fault, want := range map[string]receipts.SendError{
		"rate_limit":        {After: 1e9},
		"reject_rcpt":       {Permanent: true},
		"tempfail":          {Unknown: true},
		"error_with_effect": {Unknown: true},
	} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			api, page := resendInbox(t)
			arm(t, page, `{"kind":"`+fault+`","count":1}`)
			_, err := api.Send(context.Background(), aLetter)
			got, ok := errors.AsType[*receipts.SendError](err)
			require.True(t, ok, "%v", err)
			require.Equal(t, [4]any{want.Unknown, want.Permanent, want.Stop, want.After}, [4]any{got.Unknown, got.Permanent, got.Stop, got.After}, "%v", err)
			_, err = api.Send(context.Background(), aLetter)
			require.NoError(t, err)
			require.Equal(t, 1, delivered(t, page))
		})
	}
}

// A connection that ends after the mail was taken: net/http repeats a request
// that carries a key by itself, and the key makes it one mail.
func TestResendWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	api, page := resendInbox(t)
	arm(t, page, `{"kind":"accept_then_drop","count":1}`)
	_, err := api.Send(context.Background(), aLetter)
	if err != nil {
		got, ok := errors.AsType[*receipts.SendError](err)
		require.True(t, ok)
		require.True(t, got.Unknown, "%v", err)
		_, err = api.Send(context.Background(), aLetter)
	}
	require.NoError(t, err)
	require.Equal(t, 1, delivered(t, page))
}

func TestResendRefusesAnotherLetterUnderOneKey(t *testing.T) {
	t.Parallel()
	api, page := resendInbox(t)
	_, err := api.Send(context.Background(), aLetter)
	require.NoError(t, err)
	other := aLetter
	other.Text = "another wording"
	_, err = api.Send(context.Background(), other)
	got, ok := errors.AsType[*receipts.SendError](err)
	require.True(t, ok)
	require.True(t, got.Stop && got.Unknown && !got.Permanent, "%v", err)
	require.Equal(t, 1, delivered(t, page))
}

func TestResendJudgesWhatItDoesNotKnow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		status         int
		body           string
		unknown, final bool
	}{
		"no JSON":                  {502, "<html>bad gateway</html>", true, false},
		"a 200 without an id":      {200, "{}", true, false},
		"a 200 cut short":          {200, `{"id":`, true, false},
		"a conflict of any kind":   {409, `{}`, true, false},
		"a key that was revoked":   {401, `{"name":"validation_error","message":"API key is invalid"}`, false, false},
		"the daily quota":          {429, `{"name":"daily_quota_exceeded","message":"quota"}`, false, false},
		"an unverified domain":     {403, `{"name":"validation_error","message":"The once.example domain is not verified."}`, false, false},
		"a sender that is wrong":   {422, `{"name":"validation_error","message":"Invalid ` + "`from`" + ` field."}`, false, false},
		"a recipient that is none": {422, `{"name":"validation_error","message":"Invalid ` + "`to`" + ` field."}`, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				w.WriteHeader(c.status)
				_, _ = io.WriteString(w, c.body)
			}))
			t.Cleanup(server.Close)
			api, err := receipts.NewResendAPI("re_test", server.URL, "Once <orders@once.example>")
			require.NoError(t, err)
			_, err = api.Send(context.Background(), aLetter)
			got, ok := errors.AsType[*receipts.SendError](err)
			require.True(t, ok, "%v", err)
			require.Equal(t, c.unknown, got.Unknown, "%v", err)
			require.Equal(t, c.final, got.Permanent, "%v", err)
		})
	}
	// Nothing has left where nobody listens.
	api, err := receipts.NewResendAPI("re_test", "http://127.0.0.1:1", "Once <orders@once.example>")
	require.NoError(t, err)
	_, err = api.Send(context.Background(), aLetter)
	got, ok := errors.AsType[*receipts.SendError](err)
	require.True(t, ok)
	require.False(t, got.Unknown || got.Permanent, "%v", err)
}
