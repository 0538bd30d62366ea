package stripesim

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// requestEntry is one logged API request.
type requestEntry struct {
	N         uint64            `json:"n"`
	Time      time.Time         `json:"time"` // simulator clock
	Account   string            `json:"account,omitempty"`
	RequestID string            `json:"request_id"`
	Method    string            `json:"method"`
	Path      string            `json:"path"`
	Endpoint  string            `json:"endpoint"` // route, such as "GET /v1/refunds/{id}"
	Key       string            `json:"idempotency_key,omitempty"`
	Params    map[string]string `json:"params,omitempty"`
	Status    int               `json:"status"`             // 0 if the connection was dropped
	Replayed  bool              `json:"replayed,omitempty"` // served from the stored response
	Executed  bool              `json:"executed"`           // the endpoint ran
	Code      string            `json:"code,omitempty"`     // error code or type
	Fault     string            `json:"fault,omitempty"`    // fault injected
	Object    string            `json:"object,omitempty"`   // ID of the returned object
}

// Limits on logged parameters, which bound memory use.
const (
	maxLoggedValue = 1000     // bytes of one value
	maxLoggedForm  = 16 << 10 // bytes of one request's names and values
	maxLoggedBytes = 64 << 20 // bytes in the whole log
)

// requestLog keeps the newest requests.
type requestLog struct {
	mu    sync.Mutex
	keep  int // entries to retain
	limit int // maximum size
	n     uint64
	size  int // bytes of parameters kept
	ring  []requestEntry
}

// add appends an entry and returns it with its sequence number. Numbers follow insertion order, so paging by
// number skips nothing.
func (l *requestLog) add(e requestEntry) requestEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.N == 0 {
		e.N = l.n + 1
	}
	l.n = max(l.n, e.N)
	l.ring = append(l.ring, e)
	l.size += e.size()
	if len(l.ring) >= 2*l.keep {
		l.drop(len(l.ring) - l.keep)
	} else if l.size > l.limit {
		l.drop((len(l.ring) + 1) / 2)
	}
	return e
}

// drop deletes the n oldest entries.
func (l *requestLog) drop(n int) {
	for i := range n {
		l.size -= l.ring[i].size()
	}
	l.ring = append([]requestEntry(nil), l.ring[n:]...)
}

// size returns the size of the entry's parameters in bytes.
func (e *requestEntry) size() (n int) {
	for name, v := range e.Params {
		n += len(name) + len(v)
	}
	return n
}

// sort restores sequence order after journal replay.
func (l *requestLog) sort() {
	slices.SortStableFunc(l.ring, func(a, b requestEntry) int { return cmp.Compare(a.N, b.N) })
}

// after returns up to limit entries numbered above since that match, oldest first.
func (l *requestLog) after(since uint64, limit int, match func(*requestEntry) bool) []requestEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := []requestEntry{}
	for i := range l.ring {
		if l.ring[i].N > since && match(&l.ring[i]) && len(out) < limit {
			out = append(out, l.ring[i])
		}
	}
	return out
}

// newest returns up to limit entries that match, oldest first.
func (l *requestLog) newest(limit int, match func(*requestEntry) bool) []requestEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := []requestEntry{}
	for i := len(l.ring) - 1; i >= 0 && len(out) < limit; i-- {
		if match(&l.ring[i]) {
			out = append(out, l.ring[i])
		}
	}
	slices.Reverse(out)
	return out
}

// redactParams returns the parameters with card data and secrets masked and long values truncated.
func redactParams(p params) map[string]string {
	if len(p) == 0 {
		return nil
	}

	m := make(map[string]string, len(p))
	left := maxLoggedForm
	for _, f := range p {
		if len(f.val) > maxLoggedValue {
			f.val = strings.ToValidUTF8(f.val[:maxLoggedValue], "") + "…"
		}
		if left -= len(f.key) + len(f.val); left < 0 {
			m["…"] = "…"
			break
		}
		switch {
		case strings.HasSuffix(f.key, "[number]") && len(f.val) > 4:
			f.val = "…" + f.val[len(f.val)-4:]
		case strings.HasSuffix(f.key, "[cvc]"), f.key == "client_secret", f.key == "key":
			f.val = "…"
		}
		if old, repeated := m[f.key]; repeated {
			f.val = old + "," + f.val
		}
		m[f.key] = f.val
	}
	return m
}

// serveRequests handles GET /_sim/requests. It returns the last ?limit= entries (default 10,000) in chronological
// order, or the first entries after ?since=N. It filters by ?key=, ?endpoint=, ?account= and ?path=.
func (s *Server) serveRequests(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	limit, err := strconv.Atoi(q.Get("limit"))
	if err != nil || limit < 1 {
		limit = 10_000
	}

	match := func(e *requestEntry) bool {
		return matchesFilter(q.Get("key"), e.Key) && matchesFilter(q.Get("endpoint"), e.Endpoint) &&
			matchesFilter(q.Get("account"), e.Account) && matchesFilter(q.Get("path"), e.Path)
	}
	if !q.Has("since") {
		newest := s.log.newest(limit, match)
		s.respondAfterFlush(w, func() { writeJSON(w, map[string]any{"requests": newest}) })
		return
	}

	since, err := strconv.ParseUint(q.Get("since"), 10, 64)
	if err != nil {
		http.Error(w, "since must be a request number, such as since=120", http.StatusBadRequest)
		return
	}

	after := s.log.after(since, limit, match)
	s.respondAfterFlush(w, func() { writeJSON(w, map[string]any{"requests": after}) })
}
