package api

import (
	"context"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/idempotency"
	"shop/internal/web/httpx"
)

const contentType = "application/json; charset=utf-8"

// change is a request that changes something, once its body has been read.
type change struct {
	// find looks for what the address names; may be nil. As with the body, it only
	// matters to a request that has not been answered: a repeat gets its answer
	// even when the thing is gone.
	find     func(ctx context.Context) error
	into     any                // what the body is decoded into
	optional bool               // the body may be left out
	shown    []string           // members whose values a conflict may repeat
	check    func() error       // what is wrong with the body by itself; may be nil
	do       idempotency.Effect // what it does, in a transaction
	// watch says what a wait waits for, given the body that was stored; nil when
	// nothing comes later.
	watch func(ctx context.Context, body string) (held, error)
}

// once does a change under its Idempotency-Key and sends the answer, or sends
// the stored one.
func (a *API) once(c *gin.Context, who auth.Credential, ch change) error {
	key, err := idempotency.ParseKey(c.Request.Header.Values(idempotency.Header))
	if err != nil {
		return err
	}
	wait, err := preferredWait(c)
	if err != nil {
		return err
	}
	raw, err := httpx.Body(c)
	if err != nil {
		return err
	}
	if len(raw) == 0 && ch.optional {
		raw = []byte("{}")
	}
	body, err := idempotency.CanonicalBody(raw)
	if err != nil {
		return err
	}
	check := func(ctx context.Context) error {
		if ch.find != nil {
			if err := ch.find(ctx); err != nil {
				return err
			}
		}
		// Read from the canonical form, so that two bodies that are the same request are read alike.
		if err := decode(body, ch.into); err != nil || ch.check == nil {
			return err
		}
		return ch.check()
	}
	request := idempotency.Request{ID: httpx.RequestID(c), Credential: who.ID, Merchant: who.Merchant, Shown: ch.shown,
		Endpoint: c.Request.Method + " " + c.Request.URL.Path, Key: key, Body: body, Check: check, Open: wait > 0 && ch.watch != nil}
	outcome, err := a.Requests.Once(c.Request.Context(), request, ch.do, func(refusal error) idempotency.Answer {
		status, body := httpx.Problem(refusal, httpx.RequestID(c))
		return idempotency.Answer{Status: status, ContentType: httpx.ProblemType, Body: string(body)}
	})
	if err != nil {
		return err
	}
	if !outcome.Replayed {
		a.Wake()
	}
	if outcome.Open {
		if outcome, err = a.settle(c, outcome, wait, ch); err != nil {
			return err
		}
	}
	return send(c, outcome)
}

// settle completes an answer that was left open: after the wait when this
// request waits too, as it is otherwise. A crash in between leaves it open for
// the next request with the key.
func (a *API) settle(c *gin.Context, o idempotency.Outcome, wait time.Duration, ch change) (idempotency.Outcome, error) {
	fresh := ""
	if wait > 0 && ch.watch != nil {
		held, err := ch.watch(c.Request.Context(), o.Body)
		if err != nil {
			return o, err
		}
		if fresh, err = a.hold(c, wait, held); err != nil {
			return o, err
		}
	}
	return a.Requests.Finish(c.Request.Context(), o, fresh)
}

// send writes a stored answer, byte for byte.
func send(c *gin.Context, o idempotency.Outcome) error {
	if o.Replayed {
		c.Header("Idempotent-Replayed", "true")
		c.Header("Original-Request", o.RequestID)
	}
	if !o.ExpiresAt.IsZero() {
		c.Header("Idempotency-Key-Expires", o.ExpiresAt.UTC().Format(http.TimeFormat))
	}
	if o.Location != "" {
		c.Header("Location", o.Location)
	}
	c.Header("Operation", operationPath(o.Operation))
	c.Header("Cache-Control", "no-store")
	c.Data(o.Status, o.ContentType, []byte(o.Body))
	return nil
}
