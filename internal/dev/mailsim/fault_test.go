package mailsim

import (
	"bufio"
	"errors"
	"io"
	"net"
	"net/http"
	"net/smtp"
	"net/textproto"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func smtpCode(t *testing.T, err error) int {
	t.Helper()
	var resp *textproto.Error
	require.ErrorAs(t, err, &resp)
	return resp.Code
}

func TestFault_AcceptThenDrop(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"accept_then_drop","count":1,"match":"ADA@"}`)
	i.mustSend(rawMessage("to grace", "g@x"), "grace@example.com")
	err := i.send(rawMessage("to ada", "a@x"))
	require.True(t, errors.Is(err, io.EOF) || isReset(err), "%v", err)
	i.mustSend(rawMessage("to ada", "a@x")) // The outcome is unknown, so the client retries.
	list := get[listResponse](i, "/api/messages?message_id=%3Ca@x%3E")
	require.Equal(t, 2, list.Total)
	require.Equal(t, 2, list.Messages[0].Deliveries)
	require.Empty(t, get[struct{ Faults []Fault }](i, "/api/faults").Faults)
}

func isReset(err error) bool {
	var op *net.OpError
	return errors.As(err, &op)
}

func TestFault_RejectRcpt(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"reject_rcpt","count":2,"match":"ada@"}`)
	require.Equal(t, 550, smtpCode(t, i.send(rawMessage("x", "x@x"), "ada@example.com")))

	// Rejecting one recipient does not affect the other.
	c, err := smtp.Dial(i.smtp)
	require.NoError(t, err)
	defer c.Close()
	require.NoError(t, c.Mail("shop@example.com"))
	require.Equal(t, 550, smtpCode(t, c.Rcpt("ada@example.com")))
	require.NoError(t, c.Rcpt("grace@example.com"))
	w, err := c.Data()
	require.NoError(t, err)
	_, err = io.WriteString(w, rawMessage("x", "x@x"))
	require.NoError(t, err)
	require.NoError(t, w.Close())

	i.mustSend(rawMessage("x", "y@x"), "ada@example.com")
	list := get[listResponse](i, "/api/messages")
	require.Equal(t, 2, list.Total)
	require.Equal(t, []string{"grace@example.com"}, list.Messages[1].To)
}

func TestFault_Tempfail(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"tempfail","count":2}`)
	for range 2 {
		require.Equal(t, 451, smtpCode(t, i.send(rawMessage("x", "x@x"))))
	}
	require.Zero(t, get[listResponse](i, "/api/messages").Total)
	i.mustSend(rawMessage("x", "x@x"))
}

func TestFault_RefuseConnection(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"refuse_connection","count":2}`)
	for range 2 {
		require.Error(t, i.send(rawMessage("x", "x@x")))
	}
	i.mustSend(rawMessage("x", "x@x"))
}

type faultState struct {
	Faults  []Fault `json:"faults"`
	Hanging int     `json:"hanging"`
}

func (i *inbox) waitHanging(n int) {
	i.t.Helper()
	require.Eventually(i.t, func() bool { return get[faultState](i, "/api/faults").Hanging == n }, time.Minute,
		5*time.Millisecond)
}

func TestHang_ResumesWhenCleared(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"hang"}`)
	sent := make(chan error, 1)
	go func() { sent <- i.send(rawMessage("late", "l@x")) }()
	i.waitHanging(1)
	require.Zero(t, get[listResponse](i, "/api/messages").Total)
	i.mustSend(rawMessage("unaffected", "o@x"))
	require.Equal(t, http.StatusOK, i.request("DELETE", "/api/faults", "").StatusCode)
	require.NoError(t, <-sent)
	require.Equal(t, []string{"late", "unaffected"}, i.subjects("/api/messages"))
	i.waitHanging(0)
}

func TestHang_DiscardsMessageOnDisconnect(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"hang"}`)
	c := sendWithoutReply(t, i.smtp)
	i.waitHanging(1)
	require.NoError(t, c.Close())
	i.waitHanging(0)
	require.Zero(t, get[listResponse](i, "/api/messages").Total)
}

func TestHang_LeavesConnectionUsable(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"hang"}`)
	c := sendWithoutReply(t, i.smtp)
	i.waitHanging(1)
	i.request("DELETE", "/api/faults", "")
	r := textproto.NewReader(bufio.NewReader(c))
	_, _, err := r.ReadResponse(250)
	require.NoError(t, err)
	_, err = io.WriteString(c, "NOOP\r\n")
	require.NoError(t, err)
	_, _, err = r.ReadResponse(250)
	require.NoError(t, err)
	require.Equal(t, 1, get[listResponse](i, "/api/messages").Total)
	require.NoError(t, c.Close())
}

func TestHang_DoesNotBlockClose(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"hang"}`)
	sendWithoutReply(t, i.smtp)
	i.waitHanging(1)
	require.NoError(t, i.Close())
}

// sendWithoutReply sends a message and leaves the server's final reply unread.
func sendWithoutReply(t *testing.T, address string) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(20*time.Second)))
	r := textproto.NewReader(bufio.NewReader(c))
	for _, step := range []struct {
		command string
		want    int
	}{
		{"", 220}, {"EHLO x\r\n", 250}, {"MAIL FROM:<a@b.c>\r\n", 250}, {"RCPT TO:<d@e.f>\r\n", 250}, {"DATA\r\n", 354},
	} {
		_, err := io.WriteString(c, step.command)
		require.NoError(t, err)
		_, _, err = r.ReadResponse(step.want)
		require.NoError(t, err)
	}
	_, err = io.WriteString(c, rawMessage("late", "l@x")+".\r\n")
	require.NoError(t, err)
	return c
}

func TestFault_RejectsInvalidRequests(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	for fault, want := range map[string]struct {
		status int
		detail string
	}{
		``:                                    {400, "expected e.g."},
		`[]`:                                  {400, "expected e.g."},
		`{"kind":"tempfail"} {}`:              {400, "unexpected data"},
		`{"kind":"tempfail","probably":1}`:    {400, "probably"},
		`{"kind":"explode"}`:                  {422, "accept_then_drop"},
		`{}`:                                  {422, "kind is"},
		`{"kind":"tempfail","count":0}`:       {422, "count is 0"},
		`{"kind":"tempfail","count":-1}`:      {422, "count is -1"},
		`{"kind":"tempfail","count":1000001}`: {422, "1 to 1000000"},
		`{"kind":"tempfail","count":1.5}`:     {400, "expected e.g."},
		`{"kind":"refuse_connection","match":"a"}`: {422, "does not support match"},
	} {
		resp := i.request("POST", "/api/faults", fault)
		require.Equal(t, want.status, resp.StatusCode, fault)
		require.Equal(t, "application/problem+json", resp.Header.Get("Content-Type"))
		require.Contains(t, body(t, resp), want.detail, fault)
	}
	big := i.request("POST", "/api/faults", `{"kind":"`+string(make([]byte, 1<<20))+`"}`)
	require.Contains(t, []int{400, 413}, big.StatusCode)
	require.Empty(t, get[faultState](i, "/api/faults").Faults)
}
