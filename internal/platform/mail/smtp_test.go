package mail_test

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http/httptest"
	"net/textproto"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/mail"
)

// smtpServer is a scripted server. A step is a command's verb, "greeting", or "." for the end of the data.
type smtpServer struct {
	replies map[string]string        // by step; the default is success
	delays  map[string]time.Duration // by step; for use with synctest's clock
	tls     *tls.Config

	conn     net.Conn
	commands []string
}

var defaultReplies = map[string]string{
	"greeting": "220 ready", "STARTTLS": "220 ready", "AUTH": "235 ok", "DATA": "354 continue", "QUIT": "221 bye",
}

func (s *smtpServer) serve(conn net.Conn) {
	s.conn = conn
	defer conn.Close()
	text := textproto.NewConn(conn)
	for step := "greeting"; ; {
		<-time.After(s.delays[step])
		reply := cmp.Or(s.replies[step], defaultReplies[step], "250 ok")
		_ = text.PrintfLine("%s", reply)

		if reply == defaultReplies["DATA"] {
			_, _ = text.ReadDotBytes()
			step = "."
			continue
		}
		if step == "STARTTLS" {
			text = textproto.NewConn(tls.Server(conn, s.tls))
		}
		line, err := text.ReadLine()
		if err != nil {
			return
		}
		s.commands = append(s.commands, line)
		step, _, _ = strings.Cut(line, " ")
	}
}

// send sends a message over TCP and waits for the session to end. The server's address is appended to c.URL.
func (s *smtpServer) send(t *testing.T, c mail.SMTPConfig) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	if strings.HasPrefix(c.URL, "smtps:") {
		listener = tls.NewListener(listener, s.tls)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if conn, err := listener.Accept(); err == nil {
			s.serve(conn)
		}
	}()

	c.URL, c.From = c.URL+listener.Addr().String(), from
	transport, err := mail.NewSMTP(c)
	require.NoError(t, err)
	transport.DisableReuse()
	_, err = transport.Send(t.Context(), message)
	<-done
	return err
}

func TestSMTP_MarksRefusalsThatACustomerCanCause(t *testing.T) {
	t.Parallel()
	for c, want := range map[string]bool{
		"RCPT 550 Unrouteable address":         true,
		"RCPT 501 Syntax error":                true,
		"RCPT 451 4.4.3 Lookup failure":        true,
		". 554 5.7.1 Rejected as spam":         true,
		". 451 Try again":                      false,
		". 550 5.7.26 DMARC check failed":      false,
		"RCPT 421 Shutting down":               false,
		"RCPT 530 5.7.0 Issue STARTTLS first":  false,
		"RCPT 504 5.5.2 Helo command rejected": false,
		"RCPT 550 5.1.1 User unknown":          false,
		"RCPT 550 Unable to relay":             false,
		"RCPT 554 Client host [::1] blocked":   false,
		". 554 Email address is not verified":  false,
		"RCPT 550 No route to sender.example":  true,
		"MAIL 550 Rejected":                    false,
	} {
		step, reply, _ := strings.Cut(c, " ")
		server := smtpServer{replies: map[string]string{step: reply}}
		require.Equal(t, want, errors.Is(server.send(t, mail.SMTPConfig{URL: "smtp://"}), mail.ErrRefused), c)
	}
}

// Report: https://github.com/deltachat/deltachat-core/issues/223
func TestSMTP_ClassifiesReplies(t *testing.T) {
	t.Parallel()
	for want, cases := range map[error][]string{
		mail.ErrBadRecipient: {
			"RCPT 550 5.1.1 <sender@example.com>: Recipient address rejected: User unknown in relay recipient table",
			"RCPT 501 5.1.3 Bad address syntax",
			"RCPT 556 5.1.10 Null MX",
			"RCPT 550 No such user here",
			". 550 5.2.1 Mailbox disabled",
			"RCPT 552 5.2.2 Over quota",
			". 552 5.2.2 Over quota",
			"RCPT 553 5.1.4 Ambiguous address",
			"RCPT 552 Requested mail action aborted: exceeded storage allocation",
			". 550 Mailbox is full",
		},
		mail.ErrRecipientUnavailable: {
			"RCPT 452 4.2.2 Over quota",
			". 452 4.2.2 Over quota",
			"RCPT 450 4.2.1 Receiving mail too quickly",
			"RCPT 450 4.1.1 User unknown",
		},
		mail.ErrConfiguration: {
			"greeting 554 No service",
			"MAIL 550 5.1.1 User unknown",
			"RCPT 504 5.5.2 <web1>: Helo command rejected: need fully-qualified hostname",
			"RCPT 550 5.1.0 <orders@once.example>: Sender address rejected: User unknown",
			"RCPT 550 5.1.1 Sender rejected",
			"RCPT 554 5.7.1 <ada@example.com>: Recipient address rejected: Access denied",
			"RCPT 530 5.7.0 Must issue a STARTTLS command first",
			"RCPT 550 relay not permitted",
			"RCPT 550-Unknown user\r\n550 Sender verify failed",
			"RCPT 550 Rejected",
			"DATA 554 Transaction failed",
			". 550 5.7.26 DMARC check failed",
			"MAIL 552 5.2.2 Mailbox full",
			". 554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException",
			"RCPT 552 5.3.4 Too big",
			"RCPT 552 Message size exceeds the limit",
			". 552 5.2.3 Message too large",
			". 552 Requested mail action aborted: exceeded storage allocation",
			"RCPT 550 5.4.5 Daily sending quota exceeded",
		},
		mail.ErrOutcomeUnknown: {". garbage"},
		nil: {
			"greeting 421 Busy", "RCPT 452 4.3.1 Insufficient system storage", "RCPT 450 4.1.8 Domain not found",
			". 451 Try again",
		},
	} {
		for _, c := range cases {
			step, reply, _ := strings.Cut(c, " ")
			server := smtpServer{replies: map[string]string{step: reply}}
			requireClass(t, want, server.send(t, mail.SMTPConfig{URL: "smtp://"}))
		}
	}

	server := smtpServer{replies: map[string]string{"QUIT": "554 Error"}}
	require.NoError(t, server.send(t, mail.SMTPConfig{URL: "smtp://"}))
}

func TestSMTP_AuthenticatesOnlyOverTrustedTLS(t *testing.T) {
	t.Parallel()
	https := httptest.NewTLSServer(nil) // for its certificate
	https.Close()
	roots := x509.NewCertPool()
	roots.AddCert(https.Certificate())

	for _, url := range []string{"smtp://user:secret@", "smtps://user:secret@"} {
		server := smtpServer{
			tls: https.TLS, replies: map[string]string{"EHLO": "250-hello\r\n250-STARTTLS\r\n250 AUTH LOGIN PLAIN"},
		}
		config := mail.SMTPConfig{URL: url, EHLOName: "shop.once.example"}
		requireClass(t, mail.ErrConfiguration, server.send(t, config))
		require.NotContains(t, strings.Join(server.commands, " "), "AUTH")

		config.RootCAs = roots
		require.NoError(t, server.send(t, config))
		require.Subset(t, server.commands, []string{"EHLO shop.once.example", "AUTH PLAIN AHVzZXIAc2VjcmV0"})

		server.replies["AUTH"] = "535 5.7.8 Invalid credentials"
		requireClass(t, mail.ErrConfiguration, server.send(t, config))
	}

	plaintext := smtpServer{replies: map[string]string{"EHLO": "250-hello\r\n250 AUTH PLAIN"}}
	requireClass(t, mail.ErrConfiguration, plaintext.send(t, mail.SMTPConfig{URL: "smtp://user:secret@"}))
	require.NotContains(t, strings.Join(plaintext.commands, " "), "AUTH")
}

func TestSMTP_SuggestsImplicitTLSIfThereIsNoGreeting(t *testing.T) {
	t.Parallel()
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://localhost:465", From: from})
	require.NoError(t, err)
	transport.SetDial(func() net.Conn {
		client, server := net.Pipe()
		require.NoError(t, server.Close()) // as a server does that gets no handshake
		return client
	})
	_, err = transport.Send(t.Context(), message)
	require.ErrorContains(t, err, "smtps://")
	requireClass(t, nil, err) // an outage looks the same, so the email is retried

	busy := smtpServer{replies: map[string]string{"greeting": "421 busy"}}
	require.NotContains(t, busy.send(t, mail.SMTPConfig{URL: "smtp://"}).Error(), "smtps://")
}

// Report: https://github.com/PHPMailer/PHPMailer/issues/104
func TestSMTP_WaitsForSlowServer(t *testing.T) {
	t.Parallel()
	send := func(delays map[string]time.Duration) (err error) {
		synctest.Test(t, func(t *testing.T) {
			_, err = newPipeTransport(t, &smtpServer{delays: delays}).Send(t.Context(), message)
		})
		return err
	}

	const slow = 4 * time.Minute
	require.NoError(t, send(map[string]time.Duration{
		"greeting": slow, "EHLO": slow, "MAIL": slow, "RCPT": slow, "DATA": slow, ".": 2 * slow, "QUIT": time.Hour,
	}))
	requireClass(t, nil, send(map[string]time.Duration{"RCPT": time.Hour}))
	requireClass(t, mail.ErrOutcomeUnknown, send(map[string]time.Duration{".": time.Hour}))
}

// newPipeTransport returns a transport that connects to each server in turn, for use with synctest.
// The test deadlocks if the transport leaves a connection open.
func newPipeTransport(t *testing.T, servers ...*smtpServer) *mail.SMTP {
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://localhost", From: from})
	require.NoError(t, err)
	var sessions sync.WaitGroup
	t.Cleanup(sessions.Wait)

	transport.SetDial(func() net.Conn {
		require.NotEmpty(t, servers, "unexpected connection")
		server := servers[0]
		servers = servers[1:]
		client, conn := net.Pipe()
		sessions.Go(func() { server.serve(conn) })
		return client
	})
	return transport
}

func TestSMTP_ReusesConnectionWithoutDuplicates(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		change  func(*smtpServer) // applied after the first message
		want    [2]int            // messages on each connection
		wantErr error
	}{
		"healthy":       {func(*smtpServer) {}, [2]int{2, 0}, nil},
		"idle":          {func(*smtpServer) { <-time.After(3 * time.Second) }, [2]int{1, 1}, nil},
		"closed":        {func(s *smtpServer) { _ = s.conn.Close() }, [2]int{1, 1}, nil},
		"unresponsive":  {func(s *smtpServer) { s.delays["MAIL"] = time.Minute }, [2]int{1, 1}, nil},
		"message limit": {func(s *smtpServer) { s.replies["MAIL"] = "554 Too many messages" }, [2]int{1, 1}, nil},
		"lost response": {func(s *smtpServer) { s.delays["."] = time.Hour }, [2]int{2, 0}, mail.ErrOutcomeUnknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			servers := []*smtpServer{{replies: map[string]string{}, delays: map[string]time.Duration{}}, {}}
			transport := newPipeTransport(t, servers...)
			ctx, cancel := context.WithCancel(t.Context())
			_, err := transport.Send(ctx, message)
			cancel()
			require.NoError(t, err, name)

			synctest.Wait()
			c.change(servers[0])
			_, err = transport.Send(t.Context(), message)
			require.ErrorIs(t, err, c.wantErr, name)

			<-time.After(2 * time.Hour) // until every session has ended
			synctest.Wait()
			for i, server := range servers {
				require.Equal(t, c.want[i], strings.Count(strings.Join(server.commands, " "), " DATA"), name)
			}
		})
	}
}
