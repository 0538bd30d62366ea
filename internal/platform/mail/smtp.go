package mail

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"time"

	gomail "github.com/wneessen/go-mail"
)

// SMTP is a Transport that opens one SMTP connection per message.
type SMTP struct {
	host, from  string
	options     []gomail.Option
	implicitTLS bool
}

// NewSMTP returns a transport for a URL such as smtp://localhost:1025 or smtps://user:password@example.com:465.
// The smtp scheme uses STARTTLS if the server offers it, and requires it if the URL has credentials.
func NewSMTP(serverURL, from string) (*SMTP, error) {
	u, err := url.Parse(serverURL)
	if err != nil || u.Hostname() == "" || (u.Scheme != "smtp" && u.Scheme != "smtps") {
		// Do not quote the URL: it may contain a password.
		return nil, errors.New("invalid SMTP URL; use the form smtp://localhost:1025")
	}
	if err := validateSender(from); err != nil {
		return nil, err
	}

	s := &SMTP{host: u.Hostname(), from: from, implicitTLS: u.Scheme == "smtps"}
	policy, port := gomail.TLSOpportunistic, 25
	if s.implicitTLS {
		s.options, port = append(s.options, gomail.WithSSL()), 465
	}
	if u.Port() != "" {
		if port, err = strconv.Atoi(u.Port()); err != nil {
			return nil, fmt.Errorf("invalid SMTP port: %w", err)
		}
	}
	if u.User != nil {
		policy = gomail.TLSMandatory
		password, _ := u.User.Password()
		s.options = append(s.options, gomail.WithSMTPAuth(gomail.SMTPAuthAutoDiscover),
			gomail.WithUsername(u.User.Username()), gomail.WithPassword(password))
	}
	s.options = append(s.options, gomail.WithTLSPortPolicy(policy), gomail.WithPort(port), gomail.WithTimeout(timeout))
	return s, nil
}

// Name implements [Transport].
func (s *SMTP) Name() string { return "smtp" }

// KeyTTL returns 0: SMTP cannot deduplicate, so a retry after a lost response delivers a second copy (RFC 1047).
func (s *SMTP) KeyTTL() time.Duration { return 0 }

// Send implements [Transport].
func (s *SMTP) Send(ctx context.Context, m Message) (string, error) {
	msg, err := s.encode(m)
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrRejected, err)
	}

	// go-mail ignores ctx after connecting and leaks the connection if QUIT fails, so close it when ctx ends.
	// With implicit TLS, go-mail must do the dialing, or it treats the connection as unsafe for a password.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	dial := func(dialCtx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(dialCtx, network, address)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = conn.Close() })
		}
		return conn, err
	}
	options := slices.Clone(s.options)
	if !s.implicitTLS {
		options = append(options, gomail.WithDialContextFunc(dial))
	}
	client, err := gomail.NewClient(s.host, options...)
	if err != nil {
		return "", fmt.Errorf("configuring the SMTP client: %w", err)
	}

	err = client.DialAndSendWithContext(ctx, msg)
	if msg.IsDelivered() {
		return msg.ServerResponse(), nil // errors after the 250 reply do not affect delivery
	}
	return "", classifySMTP(err)
}

func (s *SMTP) encode(m Message) (*gomail.Msg, error) {
	msg := gomail.NewMsg()
	if err := msg.From(s.from); err != nil {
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

// classifySMTP marks unknown outcomes and permanent rejections. A refused sender or login stays retryable,
// because fixing the configuration resolves it.
func classifySMTP(err error) error {
	e, ok := errors.AsType[*gomail.SendError](err)
	switch {
	case !ok:
		return err
	case e.Reason == gomail.ErrSMTPDataClose && e.ErrorCode() < 400: // no reply to the end of the data
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, err)
	case (e.Reason == gomail.ErrSMTPRcptTo || e.Reason == gomail.ErrSMTPDataClose) && e.ErrorCode()/100 == 5:
		return fmt.Errorf("%w: %w", ErrRejected, err)
	}
	return err
}
