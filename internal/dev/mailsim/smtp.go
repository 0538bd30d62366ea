package mailsim

import (
	"bufio"
	"errors"
	"io"
	"net"
	"slices"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

// session is the state of one SMTP connection.
type session struct {
	server *Server
	conn   *smtp.Conn
	from   string
	to     []string
}

var _ smtp.AuthSession = (*session)(nil)

func (s *Server) newSession(c *smtp.Conn) (smtp.Session, error) {
	return &session{server: s, conn: c}, nil
}

func (s *session) Reset()        { s.from, s.to = "", nil }
func (s *session) Logout() error { return nil }

func (s *session) AuthMechanisms() []string { return []string{sasl.Plain} }

// Auth accepts any credentials.
func (s *session) Auth(string) (sasl.Server, error) {
	return sasl.NewPlainServer(func(_, _, _ string) error { return nil }), nil
}

func (s *session) Mail(from string, _ *smtp.MailOptions) error {
	if s.server.faults.isActive(faultRefuse) {
		return s.conn.Conn().Close() // a client that reuses connections must reconnect
	}
	s.from, s.to = from, nil
	return nil
}

func (s *session) Rcpt(to string, _ *smtp.RcptOptions) error {
	if s.server.faults.trigger(faultRejectRcpt, to) {
		s.server.log.Info("injected fault", "kind", faultRejectRcpt, "to", to)
		return &smtp.SMTPError{
			Code: 550, EnhancedCode: smtp.EnhancedCode{5, 1, 1},
			Message: "<" + to + ">: No such mailbox (injected fault)",
		}
	}
	if s.server.faults.trigger(faultMailboxFull, to) {
		s.server.log.Info("injected fault", "kind", faultMailboxFull, "to", to)
		return mailboxFullError(552, to)
	}
	if s.server.faults.trigger(faultMailboxTempfail, to) {
		s.server.log.Info("injected fault", "kind", faultMailboxTempfail, "to", to)
		return mailboxFullError(452, to)
	}
	if s.server.faults.trigger(faultRejectSender, s.from, to) {
		s.server.log.Info("injected fault", "kind", faultRejectSender, "to", to)
		return &smtp.SMTPError{
			Code: 504, EnhancedCode: smtp.EnhancedCode{5, 5, 2}, Message: "Helo command rejected (injected fault)",
		}
	}
	s.to = append(s.to, to)
	return nil
}

// Data stores the message before acknowledging it. After a crash between the two steps, the client retries
// and the inbox shows a duplicate.
func (s *session) Data(r io.Reader) error {
	raw, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	from, to := s.from, slices.Clone(s.to)
	addresses := append([]string{from}, to...)
	if released := s.server.faults.startHang(addresses...); released != nil {
		s.server.log.Info("injected fault", "kind", faultHang, "to", to)
		conn, watched := s.conn.Conn().(*watchedConn)
		disconnected := !watched || conn.closedBefore(released)
		s.server.faults.endHang()
		if disconnected {
			return errors.New("client disconnected")
		}
	}
	if s.server.faults.trigger(faultTempfail, addresses...) {
		s.server.log.Info("injected fault", "kind", faultTempfail, "to", to)
		return temporaryError("Try again later (injected fault)")
	}

	stored, err := s.server.store.add(envelope{Time: s.server.now(), From: from, To: to}, raw)
	if err != nil {
		s.server.log.Error("storing message", "error", err)
		return temporaryError("Message not stored: " + err.Error())
	}
	s.server.log.Info("stored message", "id", stored.ID, "to", to, "message_id", stored.MessageID, "size", stored.Size)
	if s.server.faults.trigger(faultAcceptThenDrop, addresses...) {
		s.server.log.Info("injected fault", "kind", faultAcceptThenDrop, "to", to)
		_ = s.conn.Conn().Close()
	}
	return nil
}

func mailboxFullError(code int, to string) error {
	return &smtp.SMTPError{
		Code: code, EnhancedCode: smtp.EnhancedCode{code / 100, 2, 2},
		Message: "<" + to + ">: Mailbox full (injected fault)",
	}
}

func temporaryError(message string) error {
	return &smtp.SMTPError{Code: 451, EnhancedCode: smtp.EnhancedCode{4, 3, 0}, Message: message}
}

// listener applies faultRefuse and wraps accepted connections in watchedConn.
type listener struct {
	net.Listener
	faults *faults
}

func (l *listener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.faults.trigger(faultRefuse) {
			_ = conn.Close()
			continue
		}
		return &watchedConn{Conn: conn, r: bufio.NewReader(conn)}, nil
	}
}

// watchedConn buffers reads, so it can detect a disconnect without consuming data.
type watchedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c *watchedConn) Read(p []byte) (int, error) { return c.r.Read(p) }

// closedBefore blocks and reports whether the client disconnects before done is closed.
// It must not run concurrently with Read.
func (c *watchedConn) closedBefore(done <-chan struct{}) bool {
	_ = c.SetReadDeadline(time.Time{})
	peeked := make(chan error, 1)
	go func() {
		_, err := c.r.Peek(1)
		peeked <- err
	}()
	select {
	case err := <-peeked:
		if err != nil {
			return true
		}
		<-done // Buffered data hides a later disconnect.
		return false
	case <-done:
		_ = c.SetReadDeadline(time.Unix(1, 0)) // Interrupt Peek.
		<-peeked                               //nolint:errcheck // only waits for the goroutine
		_ = c.SetReadDeadline(time.Time{})
		return false
	}
}
