package mail

import (
	"context"
	"net"
)

// SetDial replaces the network.
func (s *SMTP) SetDial(dial func() net.Conn) {
	s.dial = func(context.Context, string, string) (net.Conn, error) { return dial(), nil }
}

// DisableReuse makes s close each connection after one message.
func (s *SMTP) DisableReuse() { s.pool.maxAge = 0 }
