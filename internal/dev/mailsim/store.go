package mailsim

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

// envelope is a message's delivery metadata. Its addresses can differ from those in the headers.
type envelope struct {
	ID   int64         `json:"id"` // increasing, never reused
	Time time.Time     `json:"time"`
	From string        `json:"from"`
	To   []string      `json:"to"`
	Size int64         `json:"size"`           // in bytes
	Sent *resendRecord `json:"sent,omitempty"` // nil for SMTP
}

// summary is an envelope with the headers shown in lists.
type summary struct {
	envelope
	Subject    string // decoded
	MessageID  string // without angle brackets
	EntityRef  string // X-Entity-Ref-ID, without angle brackets
	HeaderFrom string // decoded
	HeaderTo   string // decoded
	Date       string // unparsed
}

func (m *summary) matchesAddress(text string) bool {
	return anyContainsFold([]string{m.From, m.HeaderFrom, m.HeaderTo}, text) || anyContainsFold(m.To, text)
}

// dedupKey is equal for duplicate deliveries. It prefers X-Entity-Ref-ID because Resend replaces the Message-ID.
func (m *summary) dedupKey() string { return cmp.Or(m.EntityRef, m.MessageID) }

func (m *summary) hasRecipient(address string) bool {
	return slices.ContainsFunc(m.To, func(to string) bool { return strings.EqualFold(to, address) })
}

func anyContainsFold(values []string, part string) bool {
	return slices.ContainsFunc(values, func(s string) bool { return containsFold(s, part) })
}

func containsFold(s, part string) bool {
	return strings.Contains(strings.ToLower(s), strings.ToLower(part))
}

// bareID strips angle brackets and spaces from a Message-ID.
func bareID(id string) string {
	id = strings.TrimSpace(id)
	return strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(id, "<"), ">"))
}

var (
	errClosed   = errors.New("inbox is closed")
	errNotFound = errors.New("message not found")
)

// store holds message summaries in memory, and their contents in the journal if there is one.
type store struct {
	mu         sync.RWMutex
	journal    *journal         // nil keeps contents in memory
	entries    []entry          // sorted by ID
	deliveries map[string]int   // by dedupKey
	sent       map[string]entry // by idempotency key; not affected by clear
	nextID     int64
	closed     bool
}

type entry struct {
	summary
	offset int64  // of the content in the journal
	raw    []byte // the content, if there is no journal
}

func openStore(path string, log *slog.Logger) (*store, error) {
	s := &store{deliveries: map[string]int{}, sent: map[string]entry{}, nextID: 1}
	var err error
	if path != "" {
		s.journal, err = openJournal(path, log, s)
	}
	return s, err
}

// restore adds a message read from the journal.
func (s *store) restore(env envelope, offset int64, raw []byte) {
	s.insert(entry{summary: summarize(env, raw), offset: offset})
	s.nextID = max(s.nextID, env.ID+1)
}

// reset drops all messages from memory.
func (s *store) reset(nextID int64) {
	s.entries, s.deliveries = nil, map[string]int{}
	s.nextID = max(s.nextID, nextID)
}

func (s *store) insert(e entry) {
	s.entries = append(s.entries, e)
	if e.dedupKey() != "" {
		s.deliveries[e.dedupKey()]++
	}
	if e.Sent != nil && e.Sent.Key != "" {
		s.sent[e.Sent.Key] = entry{summary: e.summary}
	}
}

// add stores a message and assigns its ID and size.
func (s *store) add(env envelope, raw []byte) (summary, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return summary{}, errClosed
	}
	env.ID, env.Time, env.Size = s.nextID, env.Time.UTC(), int64(len(raw))
	e := entry{summary: summarize(env, raw)}
	if s.journal == nil {
		e.raw = raw
	} else {
		offset, err := s.journal.append(env, raw)
		if err != nil {
			return summary{}, fmt.Errorf("storing message: %w", err)
		}
		e.offset = offset
	}
	s.nextID++
	s.insert(e)
	return e.summary, nil
}

// clear deletes all messages. Their IDs are not reused.
func (s *store) clear() (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return 0, errClosed
	}
	if s.journal != nil {
		if err := s.journal.clear(s.nextID); err != nil {
			return 0, fmt.Errorf("deleting messages: %w", err)
		}
	}
	n := len(s.entries)
	s.reset(s.nextID)
	return n, nil
}

// item is a message summary with its delivery count.
type item struct {
	summary
	Deliveries int
}

// query filters messages. Zero fields match everything.
type query struct {
	to        string // exact recipient, case-insensitive
	messageID string // without angle brackets
	text      string // substring of any address
	before    int64  // exclusive upper bound on the ID
	limit     int
}

func (q query) matches(m *summary) bool {
	return (q.to == "" || m.hasRecipient(q.to)) &&
		(q.messageID == "" || m.MessageID == q.messageID || m.EntityRef == q.messageID) &&
		m.matchesAddress(q.text)
}

// list returns one page of messages, newest first, and the total number of matches.
func (s *store) list(q query) (items []item, total int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for i := len(s.entries) - 1; i >= 0; i-- {
		e := &s.entries[i]
		if !q.matches(&e.summary) {
			continue
		}
		total++
		if (q.before == 0 || e.ID < q.before) && (q.limit == 0 || len(items) < q.limit) {
			items = append(items, item{summary: e.summary, Deliveries: max(1, s.deliveries[e.dedupKey()])})
		}
	}
	return items, total
}

// findByKey returns the request that used an idempotency key, unless it is older than since.
func (s *store) findByKey(key string, since time.Time) (resendRecord, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	e, ok := s.sent[key]
	if !ok || e.Time.Before(since) {
		return resendRecord{}, false
	}
	return *e.Sent, true
}

func (s *store) size() int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return len(s.entries)
}

// get returns a message and its raw content, or errNotFound.
func (s *store) get(id int64) (item, []byte, error) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	i, found := slices.BinarySearchFunc(s.entries, id, func(e entry, id int64) int { return cmp.Compare(e.ID, id) })
	if !found {
		return item{}, nil, errNotFound
	}

	e := &s.entries[i]
	m := item{summary: e.summary, Deliveries: max(1, s.deliveries[e.dedupKey()])}
	if s.journal == nil {
		return m, e.raw, nil
	}
	raw, err := s.journal.read(e.offset, e.Size)
	return m, raw, err
}

func (s *store) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	if s.journal == nil {
		return nil
	}
	return s.journal.close()
}
