package mailsim

import (
	"encoding/json"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const resendBody = `{
	"from": "Once <orders@once.example>", "to": ["Ada <ada@example.com>"],
	"subject": "Größe 10", "html": "<p>¥500</p>", "text": "¥500",
	"headers": {"X-Entity-Ref-ID": "<ref@once.example>", "Message-ID": "<mine@once.example>"}
}`

type resendResponse struct {
	Status int
	ID     string `json:"id"`
	Name   string `json:"name"`
	Header http.Header
}

// resend calls POST /emails.
func (i *inbox) resend(key, body string) resendResponse {
	i.t.Helper()
	got, err := i.tryResend(key, body)
	require.NoError(i.t, err)
	return got
}

func (i *inbox) tryResend(key, body string) (resendResponse, error) {
	req, err := http.NewRequest(http.MethodPost, i.web+"/emails", strings.NewReader(body))
	if err != nil {
		return resendResponse{}, err
	}
	req.Header.Set("Authorization", "Bearer re_test")
	req.Header.Set("Content-Type", "application/json")
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
		req.GetBody = nil // Disable net/http's automatic retry.
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return resendResponse{}, err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return resendResponse{}, err
	}
	got := resendResponse{Status: resp.StatusCode, Header: resp.Header}
	return got, json.Unmarshal(raw, &got)
}

func (i *inbox) total() int { i.t.Helper(); return get[listResponse](i, "/api/messages").Total }

func TestResend_ReplaysRetries(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	first := i.resend("k1", resendBody)
	require.Equal(t, 200, first.Status)
	require.Len(t, first.ID, 36)
	for range 3 {
		require.Equal(t, first.ID, i.resend("k1", resendBody).ID)
	}
	require.Equal(t, 1, i.total())

	other := i.resend("k1", strings.Replace(resendBody, "500", "501", 1))
	require.Equal(t, 409, other.Status)
	require.Equal(t, "invalid_idempotent_request", other.Name)
	require.Equal(t, 1, i.total())

	require.NotEqual(t, first.ID, i.resend("k2", resendBody).ID)
	require.NotEqual(t, i.resend("", resendBody).ID, i.resend("", resendBody).ID)
	require.Equal(t, 4, i.total())
}

func TestResend_KeysExpireAfter24Hours(t *testing.T) {
	t.Parallel()
	var ahead atomic.Int64
	i := startInbox(t, Config{Now: func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }})
	first := i.resend("k1", resendBody)
	ahead.Store(int64(23*time.Hour + 59*time.Minute))
	require.Equal(t, first.ID, i.resend("k1", resendBody).ID)
	ahead.Store(int64(24*time.Hour + time.Minute))
	require.NotEqual(t, first.ID, i.resend("k1", resendBody).ID)
	require.Equal(t, 2, i.total())
}

func TestResend_KeysSurviveRestartAndClear(t *testing.T) {
	t.Parallel()
	c := Config{Journal: filepath.Join(t.TempDir(), "mail.journal")}
	i := startInbox(t, c)
	first := i.resend("k1", resendBody)
	require.NoError(t, i.Close())
	restarted := startInbox(t, c)
	require.Equal(t, first.ID, restarted.resend("k1", resendBody).ID)
	require.Equal(t, 1, restarted.total())
	require.Equal(t, http.StatusOK, restarted.request("DELETE", "/api/messages", "").StatusCode)
	require.Equal(t, first.ID, restarted.resend("k1", resendBody).ID, "clearing must preserve keys")
	require.Zero(t, restarted.total())
}

func TestResend_DeliversToInbox(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	sent := i.resend("k1", resendBody)
	list := get[listResponse](i, "/api/messages?message_id=ref@once.example").Messages
	require.Len(t, list, 1)
	require.Equal(t, "ref@once.example", list[0].EntityRef)
	require.Contains(t, list[0].MessageID, sent.ID, "the Message-ID must be replaced")
	require.Equal(t, []string{"ada@example.com"}, list[0].To)
	full := get[apiMessageDetail](i, "/api/messages/1")
	require.Equal(t, "Größe 10", full.Subject)
	require.Equal(t, "¥500", full.Text)
	require.Equal(t, "<p>¥500</p>", full.HTML)
	page := visibleText(i.page("/messages/1").Find("main"))
	require.Contains(t, page, sent.ID)
	require.Contains(t, page, "k1")
}

func TestResend_Faults(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault          string
		status, stored int
		name           string
	}{
		{"rate_limit", 429, 0, "rate_limit_exceeded"},
		{"tempfail", 500, 0, "application_error"},
		{"error_with_effect", 500, 1, "internal_server_error"},
		{"reject_rcpt", 422, 0, "validation_error"},
	} {
		t.Run(c.fault, func(t *testing.T) {
			t.Parallel()
			i := startInbox(t, Config{})
			i.addFault(`{"kind":"` + c.fault + `","count":1}`)
			got := i.resend("k1", resendBody)
			require.Equal(t, c.status, got.Status)
			require.Equal(t, c.name, got.Name)
			require.Equal(t, c.stored, i.total())
			if c.status == 429 {
				require.Equal(t, "1", got.Header.Get("Retry-After"))
			}
			require.Equal(t, 200, i.resend("k1", resendBody).Status, "retry")
			require.Equal(t, 1, i.total())
		})
	}
}

func TestResend_AcceptThenDrop(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"accept_then_drop","count":1}`)
	_, err := i.tryResend("k1", resendBody)
	require.Error(t, err)
	require.Equal(t, 1, i.total())
}

func TestResend_RejectsConcurrentKeyUse(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"hang","count":1}`)
	first := make(chan resendResponse, 1)
	go func() {
		got, _ := i.tryResend("k1", resendBody)
		first <- got
	}()
	i.waitHanging(1)
	second := i.resend("k1", resendBody)
	require.Equal(t, 409, second.Status)
	require.Equal(t, "concurrent_idempotent_requests", second.Name)
	require.Equal(t, 200, i.resend("k2", resendBody).Status, "another key does not wait")
	i.faults.clear()
	got := <-first
	require.Equal(t, 200, got.Status)
	require.Equal(t, got.ID, i.resend("k1", resendBody).ID)
	require.Equal(t, 2, i.total())
}

func TestResend_ValidatesRequests(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	for name, c := range map[string]struct {
		body      string
		status    int
		errorName string
	}{
		"invalid JSON": {`{`, 400, "validation_error"},
		"no recipient": {`{"from":"a@b.example","subject":"s","text":"t"}`, 422, "missing_required_field"},
		"no content":   {`{"from":"a@b.example","to":"c@d.example","subject":"s"}`, 422, "validation_error"},
		"bad sender":   {`{"from":"a","to":"c@d.example","subject":"s","text":"t"}`, 422, "validation_error"},
		"bad address":  {`{"from":"a@b.example","to":["c"],"subject":"s","text":"t"}`, 422, "validation_error"},
		"header injection": {
			`{"from":"a@b.example","to":"c@d.example","subject":"s","text":"t","headers":{"X-A":"b\r\nBcc: e@f.g"}}`,
			422, "validation_error",
		},
	} {
		got := i.resend("", c.body)
		require.Equal(t, c.status, got.Status, name)
		require.Equal(t, c.errorName, got.Name, name)
	}
	for token, name := range map[string]string{"": "missing_api_key", "Bearer pk_x": "invalid_api_key"} {
		resp := i.request("POST", "/emails", resendBody, "Authorization", token)
		require.Contains(t, body(t, resp), name)
	}
	require.Equal(t, "invalid_idempotency_key", i.resend(strings.Repeat("k", 257), resendBody).Name)
	large := i.resend("", `{"text":"`+strings.Repeat("x", MaxMessageBytes)+`"}`)
	require.Equal(t, 413, large.Status)
	require.Zero(t, i.total())
}
