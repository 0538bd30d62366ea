package app

import (
	"bytes"
	"context"
	"io"
	"net"
	"net/http"
	"sync"
	"time"
)

// Estimates of the memory that a client makes the process hold, in bytes.
const (
	connectionBudget = 96 << 20 // for all connections of a server; the garbage collector can double it
	connectionCost   = 32 << 10 // buffers and goroutines
	byteCost         = 2        // per byte of the current request, which is copied as it is parsed
	fieldCost        = 128      // per header or form field, which takes a map entry however short it is
	stalledCost      = 1 << 20  // a response that the client does not read, with its compressor
)

// stalledAfter is how long a write may block before it counts as stalled.
const stalledAfter = 250 * time.Millisecond

// budgetListener bounds the memory that its connections hold. Over budget, it closes the connection that has held the
// most for the longest. Refusing new connections instead would let slow clients lock everyone else out, and limits per
// address do not work behind a proxy.
type budgetListener struct {
	net.Listener
	budget int

	mu    sync.Mutex
	used  int
	conns map[*budgetConn]usage
}

// usage is what a connection holds for its current request.
type usage struct {
	cost    int
	since   time.Time
	serving bool // the request has arrived in full, and the server is not waiting for the client
	cancel  context.CancelFunc
}

type connKey struct{}

// limitMemory returns the listener that server must serve. It wraps the server's handler and sets its connection hooks.
func limitMemory(server *http.Server, listener net.Listener, budget int) net.Listener {
	l := &budgetListener{Listener: listener, budget: budget, conns: map[*budgetConn]usage{}}
	server.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		ctx, cancel := context.WithCancel(context.WithValue(ctx, connKey{}, conn))
		conn.(*budgetConn).update(func(u *usage) { u.cost, u.cancel = connectionCost, cancel })
		return ctx
	}
	server.ConnState = func(conn net.Conn, state http.ConnState) {
		if state == http.StateIdle {
			conn.(*budgetConn).update(func(u *usage) { u.cost, u.since, u.serving = connectionCost, time.Now(), false })
		}
	}

	next := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := r.Context().Value(connKey{}).(*budgetConn)
		if r.Body == http.NoBody {
			conn.startServing()
		} else {
			r = r.WithContext(r.Context()) // a copy, because net/http inspects the original's body
			r.Body = watchedBody{r.Body, conn}
		}
		next.ServeHTTP(w, r)
	})
	return l
}

func (l *budgetListener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := &budgetConn{Conn: accepted, listener: l}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.conns[conn] = usage{since: time.Now(), cancel: func() {}}
	return conn, nil
}

// victim returns the connection to close. Requests that are being served are spared, unless they leave less than a
// quarter of the budget for new ones to arrive. The caller holds l.mu.
func (l *budgetListener) victim() (victim *budgetConn) {
	waiting := 0
	for _, u := range l.conns {
		if !u.serving {
			waiting += u.cost
		}
	}
	now, worst := time.Now(), int64(-1)
	for conn, u := range l.conns {
		held := int64(u.cost) * now.Sub(u.since).Microseconds()
		if u.serving == (waiting < l.budget/4) && held > worst {
			victim, worst = conn, held
		}
	}
	return victim
}

// release cancels a connection's request and returns its share of the budget. The caller holds l.mu.
func (l *budgetListener) release(conn *budgetConn) {
	if u, ok := l.conns[conn]; ok {
		u.cancel()
		l.used -= u.cost
		delete(l.conns, conn)
	}
}

type budgetConn struct {
	net.Conn
	listener *budgetListener
}

// update changes the connection's usage, and closes connections until the budget is met. c may be one of them.
func (c *budgetConn) update(change func(*usage)) {
	l := c.listener
	var victims []*budgetConn
	l.mu.Lock()
	if u, ok := l.conns[c]; ok {
		l.used -= u.cost
		change(&u)
		l.used += u.cost
		l.conns[c] = u
	}
	for l.used > l.budget {
		victim := l.victim()
		l.release(victim)
		victims = append(victims, victim)
	}
	l.mu.Unlock()

	for _, victim := range victims {
		_ = victim.Conn.Close()
	}
}

func (c *budgetConn) startServing() {
	c.update(func(u *usage) { u.since, u.serving = time.Now(), true })
}

func (c *budgetConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		fields := bytes.Count(p[:n], []byte("\n")) + bytes.Count(p[:n], []byte("&"))
		c.update(func(u *usage) {
			if u.cost == connectionCost && !u.serving {
				u.since = time.Now() // a request begins, and the idle time before it does not count
			}
			u.cost += n*byteCost + fields*fieldCost
		})
	}
	return n, err
}

func (c *budgetConn) Write(p []byte) (int, error) {
	charged := make(chan struct{})
	timer := time.AfterFunc(stalledAfter, func() {
		defer close(charged)
		c.update(func(u *usage) { u.cost, u.serving = max(u.cost, stalledCost), false })
	})
	n, err := c.Conn.Write(p)
	if !timer.Stop() {
		<-charged // or the charge could fall on the next request
	}
	return n, err
}

// CloseWrite lets net/http deliver an error response to a client that is still sending.
func (c *budgetConn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}

func (c *budgetConn) Close() error {
	c.listener.mu.Lock()
	c.listener.release(c)
	c.listener.mu.Unlock()
	return c.Conn.Close()
}

// watchedBody tells its connection when the request has arrived in full.
type watchedBody struct {
	io.ReadCloser
	conn *budgetConn
}

func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		b.conn.startServing()
	}
	return n, err
}
