// Package simtest runs the Stripe and mail simulators inside a test process.
package simtest

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once/stripesim"
	"shop/internal/dev/mailsim"
)

// Stripe runs the Stripe simulator until the test ends and returns its URL. Each secret key is a separate account.
func Stripe(t testing.TB) string {
	t.Helper()
	return stripesim.Start(t).URL
}

// Inbox runs the mail simulator until the test ends.
func Inbox(t testing.TB) (inboxURL, smtpAddr string) {
	t.Helper()
	sim, err := mailsim.New(mailsim.Config{})
	require.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = sim.ServeSMTP(listener) }()
	server := httptest.NewServer(sim.Handler())
	t.Cleanup(func() { server.Close(); require.NoError(t, sim.Close()) })
	return server.URL, listener.Addr().String()
}

// Email is a message that the mail simulator received.
type Email struct {
	ID                       int64
	MessageID                string `json:"message_id"`
	Subject, Text, HTML, Raw string
}

// Emails returns the messages sent to an address, oldest first.
func Emails(t testing.TB, inboxURL, to string) []Email {
	t.Helper()
	get := func(path string, into any) {
		resp, err := http.Get(inboxURL + "/api/messages" + path)
		require.NoError(t, err)
		defer resp.Body.Close()
		require.NoError(t, json.NewDecoder(resp.Body).Decode(into))
	}
	var list struct{ Messages []Email }
	get("?to="+url.QueryEscape(to), &list)
	for i, m := range list.Messages {
		get(fmt.Sprintf("/%d", m.ID), &list.Messages[i])
	}
	slices.Reverse(list.Messages)
	return list.Messages
}

// MailFault applies a fault, such as "tempfail", to the next count messages.
func MailFault(t testing.TB, inboxURL, kind string, count int) {
	t.Helper()
	body := fmt.Sprintf(`{"kind":%q,"count":%d}`, kind, count)
	resp, err := http.Post(inboxURL+"/api/faults", "application/json", strings.NewReader(body))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusCreated, resp.StatusCode)
}
