package postgres

import (
	"crypto/tls"
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// setTCPTimeout makes conn fail when sent data stays unacknowledged for limit, instead of the default 15 minutes.
// Keepalives cover the time spent waiting for a result. Errors are ignored because WSL 1 lacks these options.
func setTCPTimeout(conn net.Conn, limit time.Duration) {
	if tlsConn, ok := conn.(*tls.Conn); ok {
		conn = tlsConn.NetConn()
	}
	tcp, ok := conn.(*net.TCPConn)
	if !ok {
		return // Unix sockets report a dead peer immediately.
	}
	_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true, Idle: 2 * time.Second, Interval: 2 * time.Second})
	if raw, err := tcp.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) {
			_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(limit.Milliseconds()))
		})
	}
}
