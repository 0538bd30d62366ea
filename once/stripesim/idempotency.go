package stripesim

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"sort"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// execute is the idempotency layer: it runs the endpoint, unless the request's idempotency key has been used before.
//
// It holds the account's mutex from reserving the key until the response is appended to the journal, so two requests
// with one key cannot both execute. It releases the mutex only to wait, for a slow_inside fault or for an object's
// lock. The key stays reserved during that wait.
func (x *exchange) execute() response {
	a := x.acct
	a.mu.Lock()
	if err := x.checkReferences(); err != nil {
		return x.replayResponse(nil, err)
	}
	if x.key != "" {
		digest := fingerprint(x.ep.method, x.r.URL.Path, x.reader.p)
		stored, err := a.reserve(x.key, digest, x.ep.method+" "+x.r.URL.Path, x.requestID, x.now)
		if stored != nil || err != nil {
			return x.replayResponse(stored, err)
		}
	}
	if err := x.awaitObjectLock(); err != nil {
		a.release(x.key)
		a.mu.Unlock()
		resp := x.errorResponse(err)
		x.logRequest(resp)
		return resp
	}

	v, err := x.fault.inside(x)
	resp, number := x.commit(v, err)
	events := x.events
	a.mu.Unlock()
	if jerr := x.srv.journal.wait(number); jerr != nil {
		x.srv.logger.Error("journal failed", "error", jerr)
		return x.errorResponse(internalError())
	}

	x.srv.hooks.enqueue(a, events)
	return resp
}

// replayResponse returns the stored response for a known key, or err if it is set. It unlocks the account.
func (x *exchange) replayResponse(stored *idempotencyRecord, err *apiError) response {
	var resp response
	if err != nil {
		resp = x.errorResponse(err)
	} else {
		resp = response{status: stored.Status, body: []byte(stored.Body), original: stored.RequestID, replayed: true}
		resp.object = idOf(nil, resp.body)
	}
	last := x.acct.last
	x.acct.mu.Unlock()
	if err := x.srv.journal.wait(last); err != nil {
		return x.errorResponse(internalError())
	}
	x.logRequest(resp)
	return resp
}

// commit renders the response and appends it, with the request's effects, as one journal record. The caller holds
// the account's mutex and must wait for the returned sequence number before responding.
func (x *exchange) commit(v any, err *apiError) (response, uint64) {
	var resp response
	if err != nil {
		resp = x.errorResponse(err)
	} else {
		resp = response{status: 200, executed: true, body: x.render(v)}
		resp.object = idOf(v, resp.body)
	}

	rec := outRecord{Account: x.acct.name, Events: x.events}
	if x.key != "" {
		resp.original = x.requestID
		if resp.executed {
			r := x.acct.idem[x.key]
			r.Status, r.Body = resp.status, string(resp.body)
			rec.Key, rec.body = r, resp.body
		} else {
			x.acct.release(x.key)
		}
	}

	entry := x.srv.log.add(x.entry(resp))
	if x.ep.method == "GET" {
		return resp, x.acct.last
	}

	rec.Request = &entry
	for _, o := range x.versions {
		rec.Objects = append(rec.Objects, outObject{o.kind(), o})
	}

	x.acct.last = x.srv.save(rec)
	return resp, x.acct.last
}

// logRequest logs a request that did not execute. No state depends on the record, so a journal error does not fail
// the request.
func (x *exchange) logRequest(resp response) {
	e := x.srv.log.add(x.entry(resp))
	if x.ep.method == "GET" {
		return
	}
	if err := x.srv.journal.wait(x.srv.save(outRecord{Request: &e})); err != nil {
		x.srv.logger.Error("journal failed", "error", err)
	}
}

// idOf returns the ID of the object in a response, or "" for a list. v is the response, and body is its JSON. An
// object's JSON normally begins with its ID. But expand[] turns v into a map, whose keys are encoded in sorted order,
// so the ID is then read from v.
func idOf(v any, body []byte) string {
	if tree, expanded := v.(map[string]any); expanded {
		id, _ := tree["id"].(string)
		return id
	}
	rest, ok := bytes.CutPrefix(body, []byte(`{"id":"`))
	id, _, closed := bytes.Cut(rest, []byte(`"`))
	if !ok || !closed {
		return ""
	}
	return string(id)
}

func (x *exchange) render(v any) []byte {
	body, err := json.Marshal(v)
	if err != nil {
		x.srv.logger.Error("rendering a response failed", "error", err)
		return x.errorResponse(internalError()).body
	}
	return body
}

// awaitObjectLock waits until the call's object is unlocked. It returns 429 lock_timeout after Config.LockWait.
func (x *exchange) awaitObjectLock() *apiError {
	if x.ep.method == "GET" {
		return nil
	}

	id := x.lockID()
	var deadline <-chan time.Time
	for {
		locked := x.acct.locked[id]
		if locked == nil || id == "" {
			return nil
		}
		if deadline == nil {
			timer := time.NewTimer(x.srv.cfg.LockWait)
			defer timer.Stop()
			deadline = timer.C
		}
		x.acct.mu.Unlock()
		select {
		case <-locked:
			x.acct.mu.Lock()
		case <-deadline:
			x.acct.mu.Lock()
			return lockTimeout()
		}
	}
}

func lockTimeout() *apiError {
	e := invalid("", "This object cannot be accessed right now because another API request or Stripe process is "+
		"currently accessing it. If you see this error intermittently, retry the request. If you see this error "+
		"frequently and are making multiple concurrent requests to a single object, make your requests serially or "+
		"at a lower rate.").withCode("lock_timeout")
	e.status = 429
	return e
}

// keyTTL is how long a stored response is retained. Stripe guarantees at least 24 hours, so exactly 24 hours is
// the worst case for clients.
const keyTTL = 24 * time.Hour

// maxKeyLength is the documented length limit of an idempotency key, in characters.
const maxKeyLength = 255

// idempotencyRecord is the state of one idempotency key in an account.
type idempotencyRecord struct {
	Key         string `json:"key"`
	Fingerprint string `json:"fp"`
	Endpoint    string `json:"endpoint"`
	Status      int    `json:"status,omitempty"` // 0 while the first request executes
	Body        string `json:"-"`
	RequestID   string `json:"request"`
	At          int64  `json:"at"` // Unix seconds of the first request
}

// fingerprint hashes a request's method, path and parameters. Parameter order matters only within an array.
func fingerprint(method, path string, p params) string {
	sorted := make([]pair, len(p))
	for i, f := range p {
		if root, array := strings.CutSuffix(f.norm, "[]"); array &&
			f.key == root+"["+strconv.Itoa(count(p[:i], f.norm))+"]" {
			f.key = f.norm // treat list[0], list[1] as list[], list[], but leave metadata[7] unchanged
		}
		sorted[i] = f
	}

	sort.SliceStable(sorted, func(i, j int) bool { return sorted[i].key < sorted[j].key })
	h := sha256.New()
	part := func(s string) {
		h.Write(binary.LittleEndian.AppendUint32(nil, uint32(len(s))))
		h.Write([]byte(s))
	}
	part(method)
	part(path)
	for i := range sorted {
		part(sorted[i].key)
		part(sorted[i].val)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

func count(p params, norm string) (n int) {
	for i := range p {
		if p[i].norm == norm {
			n++
		}
	}
	return n
}

// reserve claims a key and returns nil, nil if the request should execute. Otherwise it returns the stored
// response, a 409 if the first request is still executing, or a 400 if the key was used for a different request.
// The caller holds mu.
func (a *account) reserve(key, digest, endpoint, requestID string, now int64) (*idempotencyRecord, *apiError) {
	old := a.idem[key]
	if old != nil && old.Status != 0 && now-old.At >= int64(keyTTL.Seconds()) {
		old = nil // expired
	}

	switch {
	case old == nil:
		a.prune(now)
		a.idem[key] = &idempotencyRecord{
			Key:         key,
			Fingerprint: digest,
			Endpoint:    endpoint,
			RequestID:   requestID,
			At:          now,
		}
		return nil, nil
	case old.Fingerprint != digest:
		return nil, keyReused(old, endpoint)
	case old.Status == 0:
		return nil, keyInUse(key)
	}
	return old, nil
}

// pruneEvery is the number of reservations between purges of expired keys.
const pruneEvery = 4096

// prune periodically deletes expired keys to bound memory use.
func (a *account) prune(now int64) {
	if a.claims++; a.claims%pruneEvery != 0 {
		return
	}
	for key, r := range a.idem {
		if r.Status != 0 && now-r.At >= int64(keyTTL.Seconds()) {
			delete(a.idem, key)
		}
	}
}

// release frees a key whose request did not execute.
func (a *account) release(key string) {
	if r := a.idem[key]; r != nil && r.Status == 0 {
		delete(a.idem, key)
	}
}

// keyReused returns the idempotency_error for a mismatched request. Stripe sets neither code nor param.
func keyReused(old *idempotencyRecord, endpoint string) *apiError {
	message := "Keys for idempotent requests can only be used with the same parameters they were first used with. " +
		"Try using a key other than '" + old.Key + "' if you meant to execute a different request."
	if old.Endpoint != endpoint {
		message = "Keys for idempotent requests can only be used for the same endpoint they were first used for ('" +
			endpoint + "' vs '" + old.Endpoint + "'). Try using a key other than '" + old.Key +
			"' if you meant to execute a different request."
	}
	return &apiError{status: 400, Type: typeIdempotency, Message: message}
}

func keyInUse(key string) *apiError {
	e := invalid("", "There is currently another in-progress request using this Idempotent Key (that probably "+
		"means you submitted twice, and the other request is still going through): "+key+". Please try again later.").
		withCode("idempotency_key_in_use")
	e.status = 409
	return e
}

// checkKey rejects keys that are too long, and invalid UTF-8, which would not survive JSON encoding in the
// journal.
func checkKey(key string) *apiError {
	switch {
	case !utf8.ValidString(key):
		return invalid("", "Idempotency-Key must be valid UTF-8. Use letters, digits and punctuation.")
	case utf8.RuneCountInString(key) > maxKeyLength:
		return invalid("", "Idempotency-Key must be at most 255 characters; this one has more. Use a shorter key.")
	}
	return nil
}
