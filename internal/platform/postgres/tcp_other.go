//go:build !linux

package postgres

import (
	"net"
	"time"
)

// setTCPTimeout does nothing: TCP_USER_TIMEOUT is specific to Linux.
func setTCPTimeout(net.Conn, time.Duration) {}
