package mail

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/mail"
	"net/textproto"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	gomail "github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"
)

// Servers delay replies on purpose to deter spammers, and scan a message before they accept it. Giving up during the
// scan causes a duplicate. The step and message timeouts follow RFC 5321, section 4.5.3.2.
const (
	dialTimeout    = time.Minute
	stepTimeout    = 5 * time.Minute
	messageTimeout = 10 * time.Minute
	quitTimeout    = time.Second     // the outcome is known, but the caller has not stored it yet
	reuseTimeout   = 5 * time.Second // for the first reply on a reused connection
)

// SMTPConfig configures an SMTP transport.
type SMTPConfig struct {
	// URL has the form smtp://localhost:1025 or smtps://user:password@example.com:465. The smtp scheme uses STARTTLS
	// if the server offers it, and requires it if there are credentials or RootCAs.
	URL      string
	From     string
	EHLOName string         // default: the host name
	RootCAs  *x509.CertPool // default: the system's
}

// SMTP is a Transport that submits messages to an SMTP server. It reuses connections and closes idle ones.
type SMTP struct {
	config SMTPConfig
	url    *url.URL
	tls    *tls.Config
	dial   func(ctx context.Context, network, address string) (net.Conn, error)
	pool   *sessionPool
}

// NewSMTP validates c and returns a transport. It does not connect.
func NewSMTP(c SMTPConfig) (*SMTP, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Hostname() == "" || (u.Scheme != "smtp" && u.Scheme != "smtps") {
		// Do not quote the URL: it may contain a password.
		return nil, errors.New("invalid SMTP URL; use the form smtp://localhost:1025")
	}
	if err := validateSender(c.From); err != nil {
		return nil, err
	}

	hostname, _ := os.Hostname()
	c.EHLOName = cmp.Or(c.EHLOName, hostname, "localhost")
	return &SMTP{
		config: c, url: u, tls: &tls.Config{ServerName: u.Hostname(), RootCAs: c.RootCAs},
		dial: (&net.Dialer{Timeout: dialTimeout}).DialContext,
		pool: &sessionPool{maxAge: maxSessionAge},
	}, nil
}

// Name implements [Transport].
func (s *SMTP) Name() string { return "smtp" }

// KeyTTL returns 0: SMTP cannot deduplicate, so a retry after a lost response delivers a second copy (RFC 1047).
func (s *SMTP) KeyTTL() time.Duration { return 0 }

// Send implements [Transport].
func (s *SMTP) Send(ctx context.Context, m Message) (string, error) {
	msg, err := s.encode(m)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrBadRecipient, err)
	}

	session, err := s.begin(ctx, msg)
	if err != nil {
		return "", err
	}
	err = session.run(ctx,
		step{"RCPT TO", stepTimeout, session.rcptTo, classifyRcptTo},
		step{"DATA", stepTimeout, session.writeData, classifyRecipient},
		step{"before the end of data", stepTimeout, m.beforeCommit, func(err error) error { return err }},
		step{"end of data", messageTimeout, session.endData, classifyEndOfData},
	)
	if err != nil {
		return "", err
	}

	defer s.pool.put(session) // after reading the response, which the next sender overwrites
	return session.response, nil
}

// begin returns a session in which the server has accepted MAIL FROM. That command also detects a stale connection,
// before any of the message is sent, so falling back to a new connection cannot cause a duplicate.
func (s *SMTP) begin(ctx context.Context, msg *gomail.Msg) (*session, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if session := s.pool.get(); session != nil {
		session.msg = msg
		if session.run(ctx, step{"MAIL FROM", reuseTimeout, session.mailFrom, classifySetup}) == nil {
			return session, nil
		}
	}
	return s.connect(ctx, msg)
}

// Check implements [Transport]. It quits after MAIL FROM, so it misses a rejection that the server delays to RCPT TO.
func (s *SMTP) Check(ctx context.Context) error {
	msg := gomail.NewMsg()
	if err := msg.From(s.config.From); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	session, err := s.connect(ctx, msg)
	if err != nil {
		return fmt.Errorf("checking the mail server: %w", cmp.Or(ctx.Err(), err))
	}
	session.close()
	return nil
}

// connect opens a session and runs the steps that do not depend on the recipient.
func (s *SMTP) connect(ctx context.Context, msg *gomail.Msg) (*session, error) {
	port := "25"
	if s.url.Scheme == "smtps" {
		port = "465"
	}
	conn, err := s.dial(ctx, "tcp", net.JoinHostPort(s.url.Hostname(), cmp.Or(s.url.Port(), port)))
	if err != nil {
		return nil, fmt.Errorf("connecting to the mail server: %w", err)
	}

	session := &session{SMTP: s, conn: conn, opened: time.Now(), msg: msg}
	return session, session.run(ctx,
		step{"greeting", stepTimeout, session.readGreeting, classifySetup},
		step{"EHLO", stepTimeout, session.hello, classifySetup},
		step{"STARTTLS", stepTimeout, session.startTLS, classifySetup},
		step{"AUTH", stepTimeout, session.authenticate, classifySetup},
		step{"MAIL FROM", stepTimeout, session.mailFrom, classifySetup},
	)
}

func (s *SMTP) encode(m Message) (*gomail.Msg, error) {
	msg := gomail.NewMsg()
	if err := msg.From(s.config.From); err != nil {
		return nil, err
	}
	if msg.AddTo(m.recipient()) != nil { // omit a name that cannot be encoded
		if err := msg.AddTo(m.To); err != nil {
			return nil, err
		}
	}
	msg.Subject(m.Subject)
	msg.SetMessageIDWithValue(m.MessageID)
	msg.SetDate()
	msg.SetBodyString(gomail.TypeTextPlain, m.Text)
	msg.AddAlternativeString(gomail.TypeTextHTML, m.HTML)
	return msg, nil
}

// session is the state of one connection. It uses go-mail's low-level client, because the high-level one shares a
// deadline between steps and does not expose the server's reply as a typed error.
type session struct {
	*SMTP
	conn     net.Conn // beneath any TLS, so that closing it never blocks
	opened   time.Time
	msg      *gomail.Msg
	client   *smtp.Client
	data     io.WriteCloser // not nil while the message is being written
	response string
}

// step is one exchange with the server.
type step struct {
	name     string
	timeout  time.Duration
	run      func() error
	classify func(error) error
}

// run performs steps in order. It closes the session if one fails or ctx is done.
func (s *session) run(ctx context.Context, steps ...step) error {
	stop := context.AfterFunc(ctx, func() { _ = s.conn.Close() })
	defer func() {
		if !stop() {
			_ = s.conn.Close() // now, because the callback could run late and interrupt the next message
		}
	}()

	for _, step := range steps {
		_ = s.conn.SetDeadline(time.Now().Add(step.timeout)) // if conn is closed, the step fails
		if err := step.run(); err != nil {
			s.close()
			return step.classify(fmt.Errorf("SMTP %s: %w", step.name, err))
		}
	}
	return nil
}

func (s *session) readGreeting() (err error) {
	conn := s.conn
	if s.url.Scheme == "smtps" {
		conn = tls.Client(conn, s.tls)
	}
	s.client, err = smtp.NewClient(conn, s.url.Hostname())
	if _, replied := errors.AsType[*textproto.Error](err); err != nil && !replied && s.url.Scheme == "smtp" {
		// A server with implicit TLS waits for a handshake, and never sends a greeting in plain text.
		return fmt.Errorf("%w; if the server expects TLS from the start, as on port 465, use smtps://", err)
	}
	return err
}

func (s *session) hello() error { return s.client.Hello(s.config.EHLOName) }

func (s *session) startTLS() error {
	switch offered, _ := s.client.Extension("STARTTLS"); {
	case s.url.Scheme == "smtps":
		return nil
	case offered:
		return s.client.StartTLS(s.tls)
	case s.url.User != nil || s.config.RootCAs != nil:
		return errors.New("TLS is required, but the server does not offer it")
	}
	return nil
}

// authenticate prefers the simplest mechanism, because startTLS has ensured that the connection is encrypted.
func (s *session) authenticate() error {
	if s.url.User == nil {
		return nil
	}
	const allowUnencrypted = false
	user, host := s.url.User.Username(), s.url.Hostname()
	password, _ := s.url.User.Password()

	_, offered := s.client.Extension("AUTH")
	for _, mechanism := range []struct {
		name string
		auth smtp.Auth
	}{
		{"PLAIN", smtp.PlainAuth("", user, password, host, allowUnencrypted)},
		{"LOGIN", smtp.LoginAuth(user, password, host, allowUnencrypted)},
		{"SCRAM-SHA-256", smtp.ScramSHA256Auth(user, password)},
		{"SCRAM-SHA-1", smtp.ScramSHA1Auth(user, password)},
		{"CRAM-MD5", smtp.CRAMMD5Auth(user, password)},
		{"NTLM", smtp.NTLMAuth(user, password, "")},
	} {
		if slices.Contains(strings.Fields(offered), mechanism.name) {
			return s.client.Auth(mechanism.auth)
		}
	}
	return fmt.Errorf("no supported mechanism among %q", offered)
}

func (s *session) mailFrom() error { return s.client.Mail(envelopeAddress(s.msg.GetFrom()[0])) }

func (s *session) rcptTo() error { return s.client.Rcpt(envelopeAddress(s.msg.GetTo()[0])) }

// envelopeAddress returns the address in angle brackets, without its display name.
func envelopeAddress(a *mail.Address) string { return (&mail.Address{Address: a.Address}).String() }

func (s *session) writeData() (err error) {
	if s.data, err = s.client.Data(); err == nil {
		_, err = s.msg.WriteTo(s.data)
	}
	return err
}

func (s *session) endData() error {
	err := s.data.Close()
	if data, ok := s.data.(*smtp.DataCloser); ok {
		s.response = data.ServerResponse()
	}
	s.data = nil
	return err
}

// close cannot change the outcome. It skips QUIT after an incomplete message, which any command would submit.
func (s *session) close() {
	if s.client != nil && s.data == nil {
		_ = s.conn.SetDeadline(time.Now().Add(quitTimeout))
		_ = s.client.Quit()
	}
	_ = s.conn.Close()
}
