package api

import (
	"context"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
)

// maxWait is the longest that an answer is held back.
const maxWait = 30 * time.Second

// preferredWait reads how long the caller is ready to wait: ?wait=5s in the
// address, or the header Prefer: wait=5 (RFC 7240 section 4.3). More than 30
// seconds are taken as 30.
func preferredWait(c *gin.Context) (time.Duration, error) {
	if text, ok := c.GetQuery("wait"); ok {
		d, ok := wholeSeconds(text)
		if !ok {
			var err error
			d, err = time.ParseDuration(text)
			ok = err == nil && d >= 0
		}
		if !ok {
			return 0, apperr.InvalidFields(apperr.Field{Name: "wait", Problem: "Write a length of time such as 5s; 30s is the longest."})
		}
		return min(d, maxWait), nil
	}
	for _, value := range c.Request.Header.Values("Prefer") {
		for preference := range strings.SplitSeq(value, ",") {
			name, text, _ := strings.Cut(strings.TrimSpace(preference), "=")
			wait, ok := wholeSeconds(strings.Trim(strings.TrimSpace(text), `"`))
			if strings.EqualFold(strings.TrimSpace(name), "wait") && ok && wait > 0 {
				return wait, nil
			}
		}
	}
	return 0, nil // a preference that is not understood is ignored
}

// wholeSeconds reads a number of seconds, however many digits it has: more than
// the longest wait is the longest wait.
func wholeSeconds(text string) (wait time.Duration, ok bool) {
	if text == "" || strings.Trim(text, "0123456789") != "" {
		return 0, false
	}
	seconds, err := strconv.ParseUint(text, 10, 32)
	if err != nil || seconds > uint64(maxWait/time.Second) {
		return maxWait, true
	}
	return time.Duration(seconds) * time.Second, true
}

// maxWaiting bounds how many answers one process holds back at a time; the next
// one is given at once. When half of that is taken, nobody gets more than a tenth.
const maxWaiting = 1000

// places counts the answers that are held back, by credential.
type places struct {
	mu  sync.Mutex
	all int
	of  map[string]int
}

// take takes a place for a credential, and says false when there is none. Call leave
// after the answer.
func (p *places) take(credential string) (leave func(), ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all >= maxWaiting || p.all >= maxWaiting/2 && p.of[credential] >= maxWaiting/10 {
		return nil, false
	}
	p.all++
	p.of[credential]++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.all--
		if p.of[credential]--; p.of[credential] == 0 {
			delete(p.of, credential)
		}
	}, true
}

// held is an answer that may be held back.
type held struct {
	// watch begins to watch for changes, as Deps.Watch does.
	watch func() (<-chan struct{}, func())
	// look returns the answer as it is now and how far it has come.
	look func(ctx context.Context) (body string, p progress, err error)
}

// hold looks at once and then after each change, until nothing more comes, the
// shopper has to do something or the wait is over, and returns what it saw last.
// Who has that answer already, and says so by If-None-Match, waits for the next
// one: otherwise a program that waits while the shopper is at the bank would ask
// again and again without a pause. It asks the database when the
// shared feed says that something has changed, never by the clock.
func (a *API) hold(c *gin.Context, wait time.Duration, h held) (string, error) {
	ctx := c.Request.Context()
	if wait > 0 {
		if leave, ok := a.waiting.take(c.GetString(credentialKey)); ok {
			defer leave()
		} else {
			wait = 0 // too many wait already; this one is answered at once
		}
	}
	if wait == 0 {
		body, _, err := h.look(ctx)
		return body, err
	}
	c.Header("Preference-Applied", "wait="+strconv.Itoa(int(wait.Seconds())))
	holdLonger(c, wait)
	// Watch first, look second: a change in between is not missed.
	changed, stop := h.watch()
	defer stop()
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		body, p, err := h.look(ctx)
		if err != nil || p == ended || p == needsShopper && !knows(c, entityTag(body)) {
			return body, err
		}
		select {
		case <-changed:
			continue
		case <-timer.C:
			if a.OnWaitTimeout != nil {
				a.OnWaitTimeout()
			}
		case <-httpx.Stopping(ctx):
		case <-ctx.Done():
			return "", ctx.Err()
		}
		body, _, err = h.look(ctx)
		return body, err
	}
}
