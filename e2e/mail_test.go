//go:build slow

package e2e

import (
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/localpg"
	"shop/internal/dev/testenv"
	"shop/internal/dev/testutil/simtest"
)

// A worker that dies before the mail server greets it has delivered nothing, so no receipt may need an operator.
func TestKill_WorkerConnectingToMailServer(t *testing.T) {
	t.Parallel()
	const orders = 10
	server := startSilentServer(t)
	env, err := testenv.Start(t.Context(), testenv.Config{
		Executable: binary, Dir: t.TempDir(), Webs: 1, Workers: 1,
		Lease: 5 * time.Second, StripeTimeout: 30 * time.Second,
		Settings: []string{"SMTP_URL=smtp://" + server.Addr().String()},
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		assert.NoError(t, env.Close())
		assert.NoError(t, localpg.Remove(env.PGData()))
	})
	db, err := pgxpool.New(t.Context(), env.Postgres.URL())
	require.NoError(t, err)
	t.Cleanup(db.Close)
	d := &demo{run: &run{db: db, ready: ready{APIURL: env.Web[0].URL() + "/api/v1", APIKey: env.APIKey}}}

	var emails []string
	for range orders {
		emails = append(emails, d.placeOrder(t, "enamel-mug", methodVisa).Email)
	}
	for round := range int64(2) {
		waitFor(t, "a connection for each receipt", func() bool { return server.accepted.Load() >= (round+1)*orders })
		require.True(t, env.Worker[0].Kill())
	}
	server.repair(env.MailSim.Addr(1))

	const receipts = `operations WHERE kind = 'receipt-email'`
	waitFor(t, "the receipts", func() bool { return d.count(t, receipts+` AND state IN ('done', 'stuck')`) == orders })
	require.Equal(t, orders, d.count(t, receipts+` AND outcome = 'succeeded' AND expirations >= 2`))
	for _, email := range emails {
		require.Len(t, simtest.Emails(t, env.MailSim.URL(), email), 1)
	}
}

// silentServer accepts connections, and sends nothing until it is repaired.
type silentServer struct {
	net.Listener
	accepted atomic.Int64
	upstream string
	repaired chan struct{}
}

func startSilentServer(t *testing.T) *silentServer {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	s := &silentServer{Listener: listener, repaired: make(chan struct{})}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			s.accepted.Add(1)
			go s.forward(client)
		}
	}()
	return s
}

// repair connects waiting and future clients to the server at upstream.
func (s *silentServer) repair(upstream string) {
	s.upstream = upstream
	close(s.repaired)
}

func (s *silentServer) forward(client net.Conn) {
	defer client.Close()
	<-s.repaired
	server, err := net.Dial("tcp", s.upstream)
	if err != nil {
		return
	}
	defer server.Close()
	go func() { _, _ = io.Copy(client, server) }()
	_, _ = io.Copy(server, client)
}
