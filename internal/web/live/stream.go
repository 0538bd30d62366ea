package live

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"shop/internal/web/httpx"
)

const (
	// maxStreamAge ends a stream before a proxy does. The browser reconnects, which also rechecks its session.
	maxStreamAge      = 5 * time.Minute
	keepaliveInterval = 15 * time.Second
)

// Stream writes server-sent events (https://html.spec.whatwg.org/multipage/server-sent-events.html).
type Stream struct {
	w         http.ResponseWriter
	expired   <-chan time.Time
	keepalive <-chan time.Time
}

// NewStream starts an event stream on w, overriding the server's write timeout. It writes nothing if it fails.
func NewStream(w http.ResponseWriter) (*Stream, error) {
	deadline := time.Now().Add(maxStreamAge + keepaliveInterval)
	if err := http.NewResponseController(w).SetWriteDeadline(deadline); err != nil {
		return nil, fmt.Errorf("extending the write deadline of an event stream: %w", err)
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no")

	s := &Stream{w: w, expired: time.After(maxStreamAge), keepalive: time.Tick(keepaliveInterval)}
	s.write(": watching\n\n")
	return s, nil
}

var dataLines = strings.NewReplacer("\r\n", "\ndata: ", "\r", "\ndata: ", "\n", "\ndata: ")

// Send sends one event. The data may be empty or have several lines.
func (s *Stream) Send(event, data string) {
	s.write("event: " + event + "\ndata: " + dataLines.Replace(data) + "\n\n")
}

// SetRetry sets how long the client waits before it reconnects.
func (s *Stream) SetRetry(d time.Duration) { s.write(fmt.Sprintf("retry: %d\n", d.Milliseconds())) }

// Wait sends keepalives until changed receives a value. It returns false if the stream should end instead: the client
// has disconnected, the server is stopping, or the stream is five minutes old. ctx is the request's context.
func (s *Stream) Wait(ctx context.Context, changed <-chan struct{}) bool {
	for {
		select {
		case <-changed:
			return true
		case <-s.keepalive:
			s.write(": keepalive\n\n")
		case <-s.expired:
			return false
		case <-httpx.Stopping(ctx):
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// write ignores errors: a failed write cancels the request's context, which Wait reports.
func (s *Stream) write(text string) {
	_, _ = io.WriteString(s.w, text)
	_ = http.NewResponseController(s.w).Flush()
}
