package mailsim

import (
	"bytes"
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

const resendBody = `{"from":"Once <orders@once.example>","to":["Ada <ada@example.com>"],"subject":"Größe 10","html":"<p>¥500</p>","text":"¥500","headers":{"X-Entity-Ref-ID":"<ref@once.example>","Message-ID":"<mine@once.example>"}}`

// answered is an answer of POST /emails.
type answered struct {
	Status int
	ID     string `json:"id"`
	Name   string `json:"name"`
	Header http.Header
}

// resend posts a mail as Resend's clients do.
func (i *inbox) resend(key, body string) answered {
	i.t.Helper()
	got, err := i.tryResend(key, body)
	require.NoError(i.t, err)
	return got
}

func (i *inbox) tryResend(key, body string) (answered, error) {
	req, err := http.NewRequest(http.MethodPost, i.web+"/emails", strings.NewReader(body))
	if err != nil {
		return answered{}, err
	}
	req.Header.Set("Authorization", "Bearer re_test")
	req.Header.Set("Content-Type", "application/json")
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
		req.GetBody = nil // or net/http repeats it by itself when the connection breaks
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return answered{}, err
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(resp.Body)
	if err != nil {
		return answered{}, err
	}
	got := answered{Status: resp.StatusCode, Header: resp.Header}
	return got, json.Unmarshal(raw, &got)
}

func (i *inbox) total() int { i.t.Helper(); return get[listAnswer](i, "/api/messages").Total }

func TestResend_ARepeatIsAnsweredAndNotDelivered(t *testing.T) {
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

	require.NotEqual(t, first.ID, i.resend("k2", resendBody).ID, "another key is another mail")
	require.NotEqual(t, i.resend("", resendBody).ID, i.resend("", resendBody).ID, "and so is every request without one")
	require.Equal(t, 4, i.total())
}

func TestResend_AKeyIsKnownForADay(t *testing.T) {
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

func TestResend_KeysOutliveARestartAndAnEmptiedInbox(t *testing.T) {
	t.Parallel()
	c := Config{Journal: filepath.Join(t.TempDir(), "mail.journal")}
	i := startInbox(t, c)
	first := i.resend("k1", resendBody)
	require.NoError(t, i.Close())
	again := startInbox(t, c)
	require.Equal(t, first.ID, again.resend("k1", resendBody).ID)
	require.Equal(t, 1, again.total())
	require.Equal(t, http.StatusOK, again.request("DELETE", "/api/messages", "").StatusCode)
	require.Equal(t, first.ID, again.resend("k1", resendBody).ID, "an emptied inbox unsends nothing")
	require.Zero(t, again.total())
}

func TestResend_TheMailIsShownWithTheOthers(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	sent := i.resend("k1", resendBody)
	list := get[listAnswer](i, "/api/messages?message_id=ref@once.example").Messages
	require.Len(t, list, 1)
	require.Equal(t, "ref@once.example", list[0].EntityRef)
	require.Contains(t, list[0].MessageID, sent.ID, "the Message-ID is the deliverer's own, whatever the sender asks for")
	require.Equal(t, []string{"ada@example.com"}, list[0].To)
	full := get[apiFull](i, "/api/messages/1")
	require.Equal(t, "Größe 10", full.Subject)
	require.Equal(t, "¥500", full.Text)
	require.Equal(t, "<p>¥500</p>", full.HTML)
	page := visible(i.page("/messages/1").Find("main"))
	require.Contains(t, page, sent.ID)
	require.Contains(t, page, "k1")

	stored := get[map[string]any](i, "/emails/"+sent.ID)
	require.Equal(t, "Größe 10", stored["subject"])
	require.Equal(t, http.StatusNotFound, i.request("GET", "/emails/none", "").StatusCode)
}

func TestResend_Faults(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		fault        string
		status, kept int
		name         string
	}{
		{"rate_limit", 429, 0, "rate_limit_exceeded"},
		{"tempfail", 500, 0, "application_error"},
		{"error_with_effect", 500, 1, "internal_server_error"},
		{"reject_rcpt", 422, 0, "validation_error"},
	} {
		t.Run(c.fault, func(t *testing.T) {
			t.Parallel()
			i := startInbox(t, Config{})
			i.arm(`{"kind":"` + c.fault + `","count":1}`)
			got := i.resend("k1", resendBody)
			require.Equal(t, c.status, got.Status)
			require.Equal(t, c.name, got.Name)
			require.Equal(t, c.kept, i.total())
			if c.status == 429 {
				require.Equal(t, "1", got.Header.Get("Retry-After"))
			}
			require.Equal(t, 200, i.resend("k1", resendBody).Status, "the repeat goes through")
			require.Equal(t, 1, i.total(), "and there is one mail")
		})
	}
}

func TestResend_AnAnswerThatIsLost(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.arm(`{"kind":"accept_then_drop","count":1}`)
	_, err := i.tryResend("", resendBody) // without a key, so that net/http does not repeat it by itself
	require.Error(t, err)
	require.Equal(t, 1, i.total())
}

func TestResend_TwoAtOnceWithOneKey(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.arm(`{"kind":"hang","count":1}`)
	first := make(chan answered, 1)
	go func() {
		got, _ := i.tryResend("k1", resendBody)
		first <- got
	}()
	require.Eventually(t, func() bool { _, hanging := i.faults.state(); return hanging == 1 }, 20*time.Second, 5*time.Millisecond)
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

func TestResend_WhatIsWrongIsNamed(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	for name, c := range map[string]struct {
		body   string
		status int
		says   string
	}{
		"no JSON":      {`{`, 400, "validation_error"},
		"no recipient": {`{"from":"a@b.example","subject":"s","text":"t"}`, 422, "missing_required_field"},
		"no content":   {`{"from":"a@b.example","to":"c@d.example","subject":"s"}`, 422, "validation_error"},
		"bad sender":   {`{"from":"a","to":"c@d.example","subject":"s","text":"t"}`, 422, "validation_error"},
		"bad address":  {`{"from":"a@b.example","to":["c"],"subject":"s","text":"t"}`, 422, "validation_error"},
		"a bad header": {`{"from":"a@b.example","to":"c@d.example","subject":"s","text":"t","headers":{"X-A":"b\r\nBcc: e@f.example"}}`, 422, "validation_error"},
	} {
		got := i.resend("", c.body)
		require.Equal(t, c.status, got.Status, name)
		require.Equal(t, c.says, got.Name, name)
	}
	for token, name := range map[string]string{"": "missing_api_key", "Bearer pk_x": "invalid_api_key"} {
		answer := i.request("POST", "/emails", resendBody, "Authorization", token)
		require.Contains(t, body(t, answer), name)
	}
	require.Equal(t, "invalid_idempotency_key", i.resend(strings.Repeat("k", 257), resendBody).Name)
	large := i.resend("", `{"from":"a@b.example","to":"c@d.example","subject":"s","text":"`+string(bytes.Repeat([]byte("x"), MaxMessageBytes))+`"}`)
	require.Equal(t, 413, large.Status)
	require.Zero(t, i.total())
}
