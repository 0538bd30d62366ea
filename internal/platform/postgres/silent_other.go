//go:build !linux

package postgres

import (
	"net"
	"time"
)

// breakWhenSilent does nothing here: the setting is Linux's own.
func breakWhenSilent(net.Conn, time.Duration) {}
