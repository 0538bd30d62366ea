package app

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLimitMemory_ClosesHoardersAndServesOthers(t *testing.T) {
	t.Parallel()
	const post = "POST / HTTP/1.1\r\nHost: shop\r\n"
	for name, attack := range map[string]struct {
		conns   int
		request string
	}{
		"silent":           {80, ""},
		"unfinished body":  {8, post + "Content-Length: 524288\r\n\r\n" + strings.Repeat("x", 200<<10)},
		"many headers":     {8, post + strings.Repeat("A:\r\n", 4000)},
		"unread response":  {3, "GET /endless HTTP/1.1\r\nHost: shop\r\n\r\n"},
		"blocked handlers": {80, "GET /blocked HTTP/1.1\r\nHost: shop\r\n\r\nGET"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ended, entered, proceed := make(chan bool, 200), make(chan bool, 200), make(chan bool)
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_, err := io.ReadAll(r.Body)
				switch r.URL.Path {
				case "/endless":
					for chunk := make([]byte, 64<<10); err == nil; {
						_, err = w.Write(chunk)
					}
					ended <- true
				case "/blocked", "/checkout":
					entered <- true
					select {
					case <-proceed:
					case <-r.Context().Done():
					}
				}
			}))
			server.Listener = limitMemory(server.Config, server.Listener, 2<<20)
			server.Start()
			t.Cleanup(server.Close)
			send := func(request string) net.Conn {
				conn, err := net.Dial("tcp", server.Listener.Addr().String())
				require.NoError(t, err)
				t.Cleanup(func() { _ = conn.Close() })
				_, _ = io.WriteString(conn, request) // the server may close it first
				return conn
			}
			requireOK := func(conn net.Conn) {
				resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
				require.NoError(t, err)
				require.NoError(t, resp.Body.Close())
				require.Equal(t, http.StatusOK, resp.StatusCode)
			}

			checkout := send("POST /checkout HTTP/1.1\r\nHost: shop\r\nContent-Length: 2\r\n\r\n{}")
			<-entered
			for range attack.conns {
				conn := send(attack.request)
				if name == "blocked handlers" {
					<-entered
				}
				if name != "unread response" {
					go func() { _, _ = io.Copy(io.Discard, conn); ended <- true }()
				}
			}
			select {
			case <-ended:
			case <-time.After(time.Minute):
				t.Fatal("no connection was closed")
			}

			requireOK(send(post + "Content-Length: 2\r\n\r\n{}"))
			close(proceed)
			if name != "blocked handlers" { // where it is the oldest of them
				requireOK(checkout)
			}
		})
	}
}
