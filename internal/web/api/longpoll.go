package api

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/internal/web/live"
)

const (
	maxWait  = 30 * time.Second
	maxPolls = 1000 // concurrent long polls per process
)

// A reader returns the current state of one of a merchant's objects, or apperr.NotFound.
type reader func(ctx context.Context, merchant, id string) (snapshot, error)

// snapshot is the state of an object that changes asynchronously.
type snapshot struct {
	body           any
	subject        live.Subject // notified when the object may have changed
	pending        bool         // a long poll keeps waiting
	requiresAction bool         // the customer must authenticate
}

// get returns a handler for the object named by the route's parameter. It supports long polling.
func (a *API) get(read reader) handler {
	return func(c *gin.Context, cred auth.Credential) error {
		wait, err := preferredWait(c)
		if err != nil {
			return err
		}
		body, err := a.longPoll(c, cred, wait, read, c.Params[0].Value)
		if err == nil {
			respondRaw(c, body)
		}
		return err
	}
}

// longPoll returns an object's JSON once it is no longer pending, requires customer action, or wait has elapsed.
// A client that has already seen the action sends If-None-Match to keep waiting.
func (a *API) longPoll(
	c *gin.Context, cred auth.Credential, wait time.Duration, read reader, id string,
) ([]byte, error) {
	waiting := wait > 0 && a.polls.acquire(cred.ID)
	if waiting {
		defer a.polls.release(cred.ID)
		c.Header("Preference-Applied", "wait="+strconv.Itoa(int(wait.Seconds())))
		// The wait may exceed the server's write timeout.
		_ = http.NewResponseController(c.Writer).SetWriteDeadline(time.Now().Add(wait + 15*time.Second))
	}

	ctx, timeout := c.Request.Context(), time.After(wait)
	var changed <-chan struct{}
	for {
		current, err := read(ctx, cred.Merchant, id)
		if err != nil {
			return nil, err
		}
		body, err := json.Marshal(current.body)
		if err != nil || !waiting || !current.pending || current.requiresAction && !notModified(c, body) {
			return body, err
		}

		if changed == nil {
			var stop func()
			changed, stop = a.Feed.Watch(current.subject)
			defer stop()
			continue // it may have changed before the watch began
		}
		select {
		case <-changed:
		case <-timeout:
			waiting = false
		case <-httpx.Stopping(ctx):
			waiting = false
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// preferredWait parses ?wait=5s or Prefer: wait=5 (RFC 7240, section 4.3), and caps the result at maxWait.
func preferredWait(c *gin.Context) (time.Duration, error) {
	if text, ok := c.GetQuery("wait"); ok {
		if wait, ok := parseSeconds(text); ok {
			return wait, nil
		}
		wait, err := time.ParseDuration(text)
		if err != nil || wait < 0 {
			return 0, apperr.InvalidField("wait", "Must be a duration such as 5s. The maximum is 30s.")
		}
		return min(wait, maxWait), nil
	}
	for preference := range strings.SplitSeq(strings.Join(c.Request.Header.Values("Prefer"), ","), ",") {
		name, text, _ := strings.Cut(preference, "=")
		wait, _ := parseSeconds(strings.Trim(text, "\" \t"))
		if wait > 0 && strings.EqualFold(strings.TrimSpace(name), "wait") {
			return wait, nil
		}
	}
	return 0, nil // invalid preferences are ignored
}

func parseSeconds(text string) (time.Duration, bool) {
	if text == "" || strings.Trim(text, "0123456789") != "" {
		return 0, false
	}
	seconds, _ := strconv.ParseUint(text, 10, 16) // saturates on overflow
	return min(time.Duration(seconds)*time.Second, maxWait), true
}

// pollSlots limits concurrent long polls. Once half of the slots are in use, each API key is limited to a tenth.
// A request without a slot gets an immediate response.
type pollSlots struct {
	mu    sync.Mutex
	total int
	byKey map[string]int
}

func (p *pollSlots) acquire(keyID string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.total >= maxPolls || p.total >= maxPolls/2 && p.byKey[keyID] >= maxPolls/10 {
		return false
	}
	p.total++
	p.byKey[keyID]++
	return true
}

func (p *pollSlots) release(keyID string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.total--
	p.byKey[keyID]--
}
