package receipts_test

import (
	"net"
	"net/textproto"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/platform/alerts"
	"shop/internal/platform/mail"
	"shop/internal/receipts"
)

// refusingTransport returns a transport whose server gives the same reply to every recipient.
func refusingTransport(t *testing.T, reply string) mail.Transport {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for conn, err := listener.Accept(); err == nil; conn, err = listener.Accept() {
			text := textproto.NewConn(conn)
			_ = text.PrintfLine("220 Ready")
			for line, err := text.ReadLine(); err == nil; line, err = text.ReadLine() {
				if strings.HasPrefix(line, "RCPT") {
					_ = text.PrintfLine("%s", reply)
				} else {
					_ = text.PrintfLine("250 OK")
				}
			}
			_ = text.Close()
		}
	}()
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + listener.Addr().String(), From: from})
	require.NoError(t, err)
	return transport
}

func TestSender_UnexplainedRefusalOnlyWarns(t *testing.T) {
	f := newFixture(t)
	f.transport = refusingTransport(t, "554 5.7.1 <ada@example.com>: Recipient address rejected: Access denied")
	f.exec(`UPDATE operations SET deadline_at = now()`)
	op, err := f.do(ctx, f.receipt)
	require.NoError(t, err)
	require.True(t, op.DeadlineAt.After(*op.DueAt), "it needs no attention")
	require.True(t, receipts.AwaitsRecipient(op), "it blocks no erasure")
	require.NotContains(t, op.Error, f.order.Email)
	active, err := alerts.Active(ctx, f.pool)
	require.NoError(t, err)
	require.Len(t, active, 1)
	require.Equal(t, "mail_refused", active[0].Code)

	f.exec(`
		UPDATE operations
		SET checkpoint = jsonb_set(checkpoint,
			'{handler:email,first_deferred_at}', to_jsonb(now() - interval '31 days'))`)
	require.Equal(t, once.Failed, f.send(f.receipt).Outcome)
}
