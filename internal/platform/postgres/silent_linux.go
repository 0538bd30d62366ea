package postgres

import (
	"crypto/tls"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// breakWhenSilent ends a connection when what was sent on it has not been received for so
// long: the way may be cut without a word. Without it the system tries for a quarter of
// an hour, and the pool counts the connection as one that it has. Where the system does
// not know the setting, as in WSL 1, it stays as it was. Whoever waits for a long answer
// sends nothing meanwhile: then the probes tell, of which several have to be lost.
func breakWhenSilent(conn net.Conn, limit time.Duration) {
	if sealed, ok := conn.(*tls.Conn); ok {
		conn = sealed.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return // a unix socket knows when its other end is gone
	}
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: 2 * time.Second})
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}
