package mail

import (
	"slices"
	"sync"
	"time"
)

const (
	idleTimeout = 2 * time.Second // the default of Postfix's smtp_connection_cache_time_limit
	// Some servers limit a connection's lifetime, and could end an old one before they confirm a message.
	maxSessionAge = 30 * time.Second
)

// sessionPool holds idle sessions whose last message was accepted.
type sessionPool struct {
	maxAge time.Duration

	mu   sync.Mutex
	idle []*idleSession
}

type idleSession struct {
	session *session
	expiry  *time.Timer
}

// get returns the most recently used session, so that surplus ones expire. It returns nil if there is none.
func (p *sessionPool) get() *session {
	p.mu.Lock()
	defer p.mu.Unlock()

	for len(p.idle) > 0 {
		last := p.idle[len(p.idle)-1]
		p.idle = p.idle[:len(p.idle)-1]
		if last.expiry.Stop() { // otherwise expire is closing it
			return last.session
		}
	}
	return nil
}

// put keeps s for reuse, or closes it in the background if it is too old.
func (p *sessionPool) put(s *session) {
	if time.Since(s.opened) >= p.maxAge {
		go s.close()
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	entry := &idleSession{session: s}
	entry.expiry = time.AfterFunc(idleTimeout, func() { p.expire(entry) })
	p.idle = append(p.idle, entry)
}

func (p *sessionPool) expire(entry *idleSession) {
	entry.session.close()

	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle = slices.DeleteFunc(p.idle, func(e *idleSession) bool { return e == entry })
}
