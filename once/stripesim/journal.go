package stripesim

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
)

// journal is an append-only log of state changes. A response is sent only after the records it depends on have
// been written.
//
// Writes use group commit: callers append to a shared buffer, and the first to call wait writes the whole batch.
type journal struct {
	file *os.File // nil if state is in memory only
	sync bool     // fsync after each batch

	mu      sync.Mutex
	buf     []byte
	spare   []byte
	next    uint64 // number of records appended
	failure error

	writing sync.Mutex
	written atomic.Uint64
}

// openJournal opens or creates the file and calls replay for each complete record. It truncates a partial last
// line, which no client can have seen acknowledged.
func openJournal(path string, fsync bool, replay func(line []byte) error) (*journal, error) {
	if path == "" {
		return &journal{}, nil
	}

	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("opening journal %s: %w", path, err)
	}
	if err := lockFile(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("journal %s is in use by another process; stop it or choose another file: %w", path, err)
	}
	if !isCurrentFile(f, path) {
		f.Close()
		return nil, fmt.Errorf("journal %s was replaced while being opened; try again", path)
	}

	size, err := replayLines(f, replay)
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("reading journal %s: %w", path, err)
	}
	if err = f.Truncate(size); err == nil {
		_, err = f.Seek(size, io.SeekStart)
	}
	if err != nil {
		f.Close()
		return nil, fmt.Errorf("truncating partial record in journal %s: %w", path, err)
	}
	return &journal{file: f, sync: fsync}, nil
}

// isCurrentFile reports whether path still refers to f. Another process may have compacted the journal after f was
// opened and before it was locked.
func isCurrentFile(f *os.File, path string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	named, err := os.Stat(path)
	return err == nil && os.SameFile(opened, named)
}

// replayLines calls replay for each newline-terminated line and returns their total size in bytes.
func replayLines(f io.Reader, replay func([]byte) error) (size int64, err error) {
	r := bufio.NewReaderSize(f, 1<<20)
	for n := 1; ; n++ {
		line, err := r.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return size, nil
		}
		if err == nil {
			err = replay(line)
		}
		if err != nil {
			return size, fmt.Errorf("line %d is damaged; restore the file or start with an empty one: %w", n, err)
		}
		size += int64(len(line))
	}
}

// append buffers a record and returns the sequence number to pass to wait.
func (j *journal) append(line []byte) uint64 {
	if j.file == nil {
		return 0
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.buf = append(append(j.buf, line...), '\n')
	j.next++
	return j.next
}

// wait blocks until record n is written. After a write error, all later writes fail.
func (j *journal) wait(n uint64) error {
	if j.written.Load() >= n {
		return nil
	}

	j.writing.Lock()
	defer j.writing.Unlock()
	if j.written.Load() >= n {
		return nil
	}

	j.mu.Lock()
	batch, upTo := j.buf, j.next
	j.buf = j.spare[:0]
	failed := j.failure
	j.mu.Unlock()
	if failed != nil {
		return failed
	}

	_, err := j.file.Write(batch)
	if err == nil && j.sync {
		err = j.file.Sync()
	}

	j.mu.Lock()
	j.spare = batch[:0]
	if err != nil {
		j.failure = fmt.Errorf("writing journal: %w", err)
	}

	err = j.failure
	j.mu.Unlock()
	if err != nil {
		return err
	}

	j.written.Store(upTo)
	return nil
}

// flush writes everything appended so far.
func (j *journal) flush() error {
	j.mu.Lock()
	n := j.next
	j.mu.Unlock()
	return j.wait(n)
}

func (j *journal) close() error {
	if j.file == nil {
		return nil
	}
	err := j.flush()
	unlockFile(j.file)
	if cerr := j.file.Close(); err == nil {
		err = cerr
	}
	return err
}

// record is one line of the journal. A request's objects, events and stored response share a record, so a crash
// keeps all of them or none.
type record struct {
	Account   string             `json:"a,omitempty"` // account name
	Objects   []savedObject      `json:"o,omitempty"`
	Events    []*event           `json:"e,omitempty"`
	Key       *idempotencyRecord `json:"k,omitempty"`
	Body      json.RawMessage    `json:"b,omitempty"`
	Request   *requestEntry      `json:"r,omitempty"`
	Delivery  *deliveryResult    `json:"d,omitempty"`
	Clock     *int64             `json:"c,omitempty"` // clock offset in nanoseconds
	Past      bool               `json:"p,omitempty"` // Objects are old versions referenced by Events
	Compacted bool               `json:"s,omitempty"` // marks the end of the snapshot that Server.compact wrote
}

type savedObject struct {
	Kind string          `json:"k"`
	Data json.RawMessage `json:"v"`
}

type outObject struct {
	Kind string `json:"k"`
	Data object `json:"v"`
}

// outRecord is the encoding counterpart of record.
type outRecord struct {
	Account   string             `json:"a,omitempty"`
	Objects   []outObject        `json:"o,omitempty"`
	Events    []*event           `json:"e,omitempty"`
	Key       *idempotencyRecord `json:"k,omitempty"`
	Request   *requestEntry      `json:"r,omitempty"`
	Delivery  *deliveryResult    `json:"d,omitempty"`
	Clock     *int64             `json:"c,omitempty"`
	Past      bool               `json:"p,omitempty"`
	Compacted bool               `json:"s,omitempty"`

	body []byte // encoded JSON, written verbatim as "b"
}

// save appends a record and returns its number.
func (s *Server) save(r outRecord) uint64 {
	if s.journal.file == nil {
		return 0
	}
	return s.journal.append(r.line())
}

// line encodes the record. It panics on failure, which indicates a bug in this package.
func (r *outRecord) line() []byte {
	line, err := json.Marshal(r)
	if err != nil {
		panic(fmt.Sprintf("stripesim: encoding a journal record: %v", err))
	}
	if r.body != nil {
		line = append(append(append(line[:len(line)-1], `,"b":`...), r.body...), '}')
	}
	return line
}

// replay applies one journal line while the server starts.
func (s *Server) replay(line []byte) error {
	var r record
	if err := json.Unmarshal(line, &r); err != nil {
		return err
	}

	s.replayed += int64(len(line))
	if r.Compacted {
		s.compacted = s.replayed
	}
	if r.Clock != nil {
		s.clock.offset.Store(*r.Clock)
	}
	if r.Request != nil {
		s.log.add(*r.Request)
	}
	if r.Account == "" {
		return nil
	}
	return r.apply(s, s.account(r.Account))
}

// apply restores the record's contents into a.
func (r *record) apply(s *Server, a *account) error {
	versions := make([]object, len(r.Objects))
	for i, o := range r.Objects {
		anyTable := a.tables[o.Kind]
		if anyTable == nil {
			return fmt.Errorf("unknown kind of object %q", o.Kind)
		}
		v, err := anyTable.decode(o.Data)
		if err != nil {
			return err
		}
		versions[i] = v
		if !r.Past {
			a.store(v)
		}
	}

	for _, e := range r.Events {
		if e.Of != "" {
			e.subject = a.lookup(e.Of)
		} else if e.Version >= 0 && e.Version < len(versions) {
			e.subject = versions[e.Version]
		}
		if e.subject == nil {
			return fmt.Errorf("event %s references missing object %d of %d %s", e.ID, e.Version, len(versions), e.Of)
		}
		e.Of, e.account = "", a.connected
		a.events.put(e)
		s.hooks.expect(a, e)
	}

	if r.Key != nil {
		r.Key.Body = string(r.Body)
		a.idem[r.Key.Key] = r.Key
	}
	if r.Delivery != nil {
		s.hooks.restore(*r.Delivery)
	}
	return nil
}

// compact rewrites a large journal at startup. It keeps current objects, unexpired events and idempotency keys,
// recent requests and pending deliveries.
//
// The new file is synced before it is renamed over the old one, so a crash at any point leaves one complete
// journal.
func (s *Server) compact() error {
	j := s.journal
	if j.file == nil || s.replayed < s.cfg.limits.CompactAt || s.replayed < 2*s.compacted {
		return nil
	}

	path := s.cfg.Journal + ".compact"
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return fmt.Errorf("opening %s: %w", path, err)
	}
	if err := s.writeCompact(f, path); err != nil {
		f.Close()
		return fmt.Errorf("writing %s: %w", path, err)
	}

	old := j.file
	j.file = f
	_ = old.Close() // already unlinked
	s.logger.Info("journal compacted", "journal", s.cfg.Journal, "from_bytes", s.replayed, "to_bytes", s.compacted)
	return nil
}

// writeCompact writes a snapshot to f, syncs it and renames it over the journal.
func (s *Server) writeCompact(f *os.File, path string) error {
	if err := lockFile(f); err != nil {
		return err
	}

	w := bufio.NewWriterSize(f, 1<<20)
	size := int64(0)
	put := func(r outRecord) {
		n, _ := w.Write(append(r.line(), '\n')) // Flush reports write errors
		size += int64(n)
	}
	offset := s.clock.offset.Load()
	put(outRecord{Clock: &offset})
	for _, e := range s.log.newest(s.cfg.limits.KeepRequests, func(*requestEntry) bool { return true }) {
		put(outRecord{Request: &e})
	}

	for _, a := range s.allAccounts() {
		s.putAccount(a, put)
	}
	put(outRecord{Compacted: true})
	err := w.Flush()
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = os.Rename(path, s.cfg.Journal)
	}
	if err != nil {
		return err
	}

	s.compacted = size
	if dir, err := os.Open(filepath.Dir(path)); err == nil {
		_ = dir.Sync() // best effort: a power failure could restore the old journal, which is also complete
		dir.Close()
	}
	return nil
}

// putAccount calls put with the records needed to restore the account.
func (s *Server) putAccount(a *account, put func(outRecord)) {
	now := s.clock.unix()
	for _, kind := range kinds {
		for _, o := range a.tables[kind].all() {
			put(outRecord{Account: a.name, Objects: []outObject{{kind, o}}})
		}
	}

	for _, e := range a.events.rows {
		waiting := func(id string) bool { return s.hooks.pending[[2]string{e.ID, id}] != nil }
		if e.Created < now-eventTTL && !slices.ContainsFunc(e.To, waiting) {
			continue
		}
		s.putEvent(a, e, put)
		// e.pending counts unacknowledged deliveries. Subtracting those that still wait leaves the abandoned ones.
		abandoned := int(e.pending.Load())
		for _, id := range e.To {
			if waiting(id) {
				abandoned--
			}
		}
		for _, id := range e.To {
			if !waiting(id) {
				put(outRecord{
					Account:  a.name,
					Delivery: &deliveryResult{Event: e.ID, Endpoint: id, OK: abandoned <= 0},
				})
				abandoned--
			}
		}
	}

	for _, r := range a.idem {
		if now-r.At < int64(keyTTL.Seconds()) {
			put(outRecord{Account: a.name, Key: r, body: []byte(r.Body)})
		}
	}
}

// putEvent writes an event. It includes the event's object only if that version is no longer current.
func (s *Server) putEvent(a *account, e *event, put func(outRecord)) {
	kept := &event{ID: e.ID, Type: e.Type, Created: e.Created, Request: e.Request, To: e.To}
	if a.lookup(e.subject.id()) == e.subject {
		kept.Of = e.subject.id()
		put(outRecord{Account: a.name, Events: []*event{kept}})
		return
	}
	put(outRecord{
		Account: a.name, Past: true, Objects: []outObject{{e.subject.kind(), e.subject}}, Events: []*event{kept},
	})
}
