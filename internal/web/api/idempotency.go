package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/onceadmin"
	"once/oncehttp"
	"shop/internal/backoffice/auth"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/jsonbody"
	"shop/internal/requests"
	"shop/internal/web/httpx"
)

// provisional marks, in its metadata, a stored response that finalize will replace before it is sent.
const provisional = "provisional"

// mutation describes a POST endpoint.
type mutation struct {
	input        any      // receives the decoded body
	optionalBody bool     // an empty body means {}
	publicFields []string // see requests.Request.PublicFields
	// lookupErr is the result of loading the object in the path. Like a validation error, it applies only to a new
	// request: a retry is replayed even if the object has since been deleted.
	lookupErr error
	apply     oncehttp.Handler
	poll      reader // reads the object at the response's Location; nil if the endpoint is synchronous
}

// mutate applies m once per Idempotency-Key and sends the stored response.
func (a *API) mutate(c *gin.Context, cred auth.Credential, m mutation) error {
	key, err := oncehttp.ParseKey(c.Request.Header.Values(oncehttp.Header))
	if invalid, ok := errors.AsType[*oncehttp.Error](err); ok {
		invalid.Message += " See /api#idempotency."
	}
	if err != nil {
		return requests.AppError(err)
	}
	wait, err := preferredWait(c)
	if err != nil {
		return err
	}
	body, err := m.readBody(c)
	if err != nil {
		return err
	}
	request := requests.Request{
		HTTP: c.Request, Scope: cred.Merchant, Key: key,
		Body: json.RawMessage(body), ID: httpx.RequestID(c), PublicFields: m.publicFields,
	}

	result, err := a.requests.Do(c.Request.Context(), request,
		func(ctx context.Context, tx pgx.Tx, key once.Key) (oncehttp.Response, error) {
			if m.lookupErr != nil {
				return oncehttp.Response{}, m.lookupErr
			}
			if err := decode(body, m.input); err != nil {
				return oncehttp.Response{}, err
			}
			response, err := m.apply(ctx, tx, key)
			if isRefusal(err) {
				status, problem := httpx.Problem(err, request.ID)
				return oncehttp.Response{Status: status, ContentType: httpx.ProblemType, Body: string(problem)}, nil
			}
			if wait > 0 && m.poll != nil {
				response.Metadata = map[string]string{provisional: "true"}
			}
			return response, err
		})
	if e, ok := errors.AsType[*oncehttp.Error](err); ok && e.Location != "" {
		c.Header("Location", e.Location)
	}
	if err != nil {
		return err
	}
	if !result.Replayed {
		a.Wake()
	}

	if result.Metadata[provisional] != "" {
		if result.Response, err = a.finalize(c, cred, result, wait, m.poll); err != nil {
			return err
		}
	}
	c.Header("Operation", operationPath(result.Operation))
	result.Write(c.Writer)
	return nil
}

// readBody returns the body in canonical form, so that bodies that count as the same request also decode the same.
func (m mutation) readBody(c *gin.Context) ([]byte, error) {
	raw, err := httpx.Body(c)
	if err != nil {
		return nil, err
	}
	if raw, err = jsonbody.Normalize(c.Request.Header, raw); err != nil {
		return nil, err
	}
	if len(raw) == 0 && m.optionalBody {
		raw = []byte("{}")
	}
	body, err := oncehttp.CanonicalBody(raw)
	return body, requests.AppError(err)
}

// isRefusal reports whether a valid request was refused because of the current state. Refusals are stored and
// replayed. Validation errors are not, so the client can correct the request and keep its key. Neither is
// payments.TypePending.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*apperr.Error](err)
	return ok && e.Type != payments.TypePending &&
		(e.Kind == apperr.Conflict || e.Kind == apperr.Invalid && len(e.Fields) == 0)
}

// finalize replaces a provisional response with the result of a long poll. The first replacement wins, so all
// clients see the same response. A crash before that leaves it provisional, and the next retry finalizes it.
func (a *API) finalize(
	c *gin.Context, cred auth.Credential, result oncehttp.Result, wait time.Duration, read reader,
) (stored oncehttp.Response, err error) {
	final := result.Response
	final.Metadata = nil
	if wait > 0 {
		body, err := a.longPoll(c, cred, wait, read, path.Base(final.Location))
		if err != nil {
			return stored, err
		}
		final.Body = string(body)
	}

	ctx, replacement := c.Request.Context(), onceadmin.RewriteParams{OldResult: result.Response, Result: final}
	err = onceadmin.NewCommands(a.Pool).Rewrite(ctx, result.Operation, replacement)
	if err == nil {
		return final, nil
	}
	if !errors.Is(err, onceadmin.ErrStateChanged) {
		return stored, err
	}

	op, err := a.Ops.Get(ctx, result.Operation) // another request has replaced it
	if err != nil {
		return stored, err
	}
	if err := json.Unmarshal(op.Result, &stored); err != nil {
		return stored, fmt.Errorf("decoding the stored response of %s: %w", op.Key, err)
	}
	return stored, nil
}

// deriveID returns the ID of the object that a request creates. A retry after a database restore gets the same ID,
// and therefore the same Stripe idempotency key.
func (a *API) deriveID(prefix string, key once.Key) string {
	return a.Installation.DeriveID(prefix, string(key))
}

func jsonResponse(status int, location string, value any) (oncehttp.Response, error) {
	body, err := json.Marshal(value)
	return oncehttp.Response{Status: status, ContentType: contentType, Location: location, Body: string(body)}, err
}
