// Package simtest starts the simulators for tests that run a part of the shop in
// their own process.
package simtest

import (
	"log/slog"
	"net"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/mailsim"
	"shop/internal/dev/stripesim"
)

// Stripe runs a local Stripe until the test ends and returns its origin. Each
// secret key is an account of its own.
func Stripe(t testing.TB) string {
	t.Helper()
	sim, err := stripesim.New(stripesim.Config{Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	server := httptest.NewServer(sim.Handler())
	t.Cleanup(func() { server.Close(); require.NoError(t, sim.Close()) })
	return server.URL
}

// Inbox runs a mail server until the test ends and returns the origin of its page
// and of its stand-in for Resend, and the address at which it speaks SMTP.
func Inbox(t testing.TB) (page, smtp string) {
	t.Helper()
	box, err := mailsim.New(mailsim.Config{Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	go func() { _ = box.ServeSMTP(listener) }()
	server := httptest.NewServer(box.Handler())
	t.Cleanup(func() { server.Close(); require.NoError(t, box.Close()) })
	return server.URL, listener.Addr().String()
}
