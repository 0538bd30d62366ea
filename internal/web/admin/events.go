package admin

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
)

const (
	// streamLife ends a stream before proxies do, and has the session looked at again.
	streamLife = 5 * time.Minute
	// streamBeat keeps the connection open through proxies.
	streamBeat = 15 * time.Second
)

// eventsOf is the stream for the page of an operation, which also shows the others
// of its order and the webhooks about its payment.
func eventsOf(op operations.Operation) string {
	about := []string{aboutOperation + " " + string(op.Key), op.SubjectType + " " + op.SubjectID}
	if intent := movementBy(op).intent; intent != "" {
		about = append(about, aboutPayment+" "+intent)
	}
	return address("/admin/events", url.Values{"about": about})
}

// events tells a page that it is no longer true (text/event-stream, HTML Living
// Standard §9.2). It does not say what has changed: the page asks for itself
// again, so that there is one way in which each page is made.
func (a *Admin) events(c *gin.Context) error {
	if a.Feed == nil {
		return apperr.New(apperr.NotFound, "This process tells no changes; reload the page to see them.")
	}
	var about []Subject
	for _, one := range c.QueryArray("about") {
		kind, id, _ := strings.Cut(one, " ")
		about = append(about, Subject{kind, id})
	}
	changed, stop := a.Feed.Watch(about...)
	defer stop()
	// An open page must not be cut off by the server's write timeout.
	if err := http.NewResponseController(c.Writer).SetWriteDeadline(time.Now().Add(streamLife + streamBeat)); err != nil {
		return fmt.Errorf("lengthening the write deadline of a stream: %w", err)
	}
	c.Header("Content-Type", "text/event-stream")
	c.Header("Cache-Control", "no-store")
	c.Header("X-Accel-Buffering", "no")
	c.Status(http.StatusOK)
	tell := func(text string) {
		fmt.Fprint(c.Writer, text)
		c.Writer.Flush()
	}
	tell(": watching\n\n")
	end, beat := time.NewTimer(streamLife), time.NewTicker(streamBeat)
	defer end.Stop()
	defer beat.Stop()
	for {
		select {
		case <-changed:
			tell("event: changed\ndata:\n\n")
		case <-beat.C:
			tell(": still here\n\n")
		case <-end.C:
			return nil
		case <-httpx.Stopping(c.Request.Context()):
			return nil
		case <-c.Request.Context().Done():
			return nil
		}
	}
}
