//go:build slow

package cli

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A bare proxy_pass replaces the Host header with the upstream's address.
const nginxConfig = `
daemon off; master_process off; pid nginx.pid;
events {}
http {
	access_log off;
	client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
	server { listen unix:%s; location / { proxy_pass http://%s; } }
}`

// reserveSocket returns a listening socket for a server to inherit.
func reserveSocket(t *testing.T) (addr string, socket *os.File) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer listener.Close()
	socket, err = listener.File()
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	return listener.Addr().String(), socket
}

// Browsers omit Sec-Fetch-Site over plain HTTP, so only Origin identifies the form's site.
func TestNginx_AcceptsFormsOnlyFromShopURL(t *testing.T) {
	f := newFixture(t)
	webAddr, webSocket := reserveSocket(t)
	fd, err := syscall.Dup(int(webSocket.Fd())) // web closes it
	require.NoError(t, err)
	syscall.CloseOnExec(fd)
	f.start(fmt.Sprintf("web --addr=fd:%d --shop-url=http://shop.example", fd))

	dir, err := os.MkdirTemp("", "nginx") // t.TempDir can be too long for a socket's path
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	proxyAddr := filepath.Join(dir, "socket")
	config := fmt.Appendf(nil, nginxConfig, proxyAddr, webAddr)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "nginx.conf"), config, 0o600))
	t.Setenv("PATH", os.Getenv("PATH")+":/usr/sbin")
	nginx := exec.CommandContext(t.Context(), "nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	nginx.Stderr = t.Output()
	require.NoError(t, nginx.Start(), "install nginx with scripts/setup.sh test-all")
	t.Cleanup(func() { _ = nginx.Wait() })

	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", proxyAddr) }
	require.Eventually(t, func() bool {
		conn, err := net.Dial("unix", proxyAddr)
		return err == nil && conn.Close() == nil
	}, time.Minute, 20*time.Millisecond)

	transport := &http.Transport{DialContext: dial, ResponseHeaderTimeout: time.Minute, DisableKeepAlives: true}
	for origin, want := range map[string]int{
		"http://shop.example":      http.StatusSeeOther,
		"http://shop.example:8080": http.StatusForbidden,
		"http://evil.example":      http.StatusForbidden,
		"null":                     http.StatusForbidden,
	} {
		form := strings.NewReader("sku=enamel-mug&quantity=1")
		req, err := http.NewRequest(http.MethodPost, "http://shop.example/cart/items", form)
		require.NoError(t, err)
		req.Header = http.Header{"Origin": {origin}, "Content-Type": {"application/x-www-form-urlencoded"}}
		resp, err := transport.RoundTrip(req)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, want, resp.StatusCode, origin)
	}
}
