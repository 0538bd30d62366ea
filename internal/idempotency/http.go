package idempotency

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/apperr"
	"shop/internal/platform/jsonbody"
)

const maxBodyBytes = 1 << 20

// Write sends the response. A replay has the headers Idempotent-Replayed and Original-Request, as at Stripe.
func (r Result) Write(w http.ResponseWriter) {
	set := func(name, value string) {
		if value != "" {
			w.Header().Set(name, value)
		}
	}
	if r.Replayed {
		set("Idempotent-Replayed", "true")
		set("Original-Request", r.RequestID)
	}
	if r.ExpiresAt != nil {
		set("Idempotency-Key-Expires", r.ExpiresAt.UTC().Format(http.TimeFormat))
	}
	set("Cache-Control", "no-store")
	set("Content-Type", r.ContentType)
	set("Location", r.Location)
	w.WriteHeader(r.Status)
	_, _ = io.WriteString(w, r.Body) // a client that has disconnected will retry
}

// A TxHandler is an HTTP handler that makes its changes in tx. It should derive the IDs of new objects from key.
type TxHandler func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key)

// A KeyStore runs a new request and replays its response to retries. Do returns the errors of [Store.Do].
type KeyStore interface {
	Do(ctx context.Context, r Request, handler Handler) (Result, error)
}

// Middleware returns a handler that calls next once per Idempotency-Key. The request body must be JSON or empty,
// and at most 1 MiB. scope returns the authenticated account that owns the request's key.
//
// The response is sent after the commit; only its status, body, Content-Type and Location are kept. A 4xx response
// rolls tx back and is replayed. A 5xx response rolls tx back and is not stored, so a retry runs again.
//
// The middleware itself responds with 400 to an invalid key or body, 409 while the original request is still
// running, 422 if the key was used with a different body, and 503 if the store returns an apperr.Unavailable error.
// With Options.BindKeys, an expired key that created an object gets 409 with the object's Location.
func Middleware(s KeyStore, scope func(*http.Request) string, next TxHandler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Body = http.MaxBytesReader(w, r.Body, maxBodyBytes)
		result, err := serve(s, r, scope(r), next)
		if err != nil {
			writeError(w, r, err)
			return
		}
		result.Write(w)
	})
}

var errServerError = errors.New("the handler responded with a server error")

func serve(s KeyStore, r *http.Request, scope string, next TxHandler) (Result, error) {
	key, err := ParseKey(r.Header.Values(Header))
	if err != nil {
		return Result{}, err
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return Result{}, apperr.New(apperr.Malformed, "The request body is incomplete or larger than 1 MiB.")
	}
	if body, err = jsonbody.Normalize(r.Header, body); err != nil {
		return Result{}, err
	}
	request := Request{Identity: Identity{Scope: scope, Endpoint: r.Method + " " + r.URL.RequestURI(), Key: key}}
	if len(body) > 0 {
		if request.Body, err = CanonicalBody(body); err != nil {
			return Result{}, err
		}
	}

	var response Response
	handle := func(ctx context.Context, tx pgx.Tx, key once.Key) (Response, error) {
		inner := r.Clone(ctx)
		inner.Body = io.NopCloser(bytes.NewReader(body))
		rec := &recorder{header: http.Header{}}
		next(rec, inner, tx, key)
		if response = rec.response(); response.Status >= http.StatusInternalServerError {
			return response, errServerError
		}
		return response, nil
	}
	result, err := s.Do(r.Context(), request, handle)
	if errors.Is(err, errServerError) {
		return Result{Response: response}, nil
	}
	return result, err
}

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	appErr, ok := errors.AsType[*apperr.Error](err)
	switch {
	case !ok:
		slog.ErrorContext(r.Context(), "idempotent request failed", "error", err)
		http.Error(w, "The request failed. Retry it with the same idempotency key.", http.StatusInternalServerError)
	case appErr.Type == TypeKeyInUse:
		w.Header().Set("Retry-After", "1")
		http.Error(w, appErr.Message, http.StatusConflict)
	case appErr.Type == TypeKeyExpired:
		w.Header().Set("Location", BoundLocation(err))
		http.Error(w, appErr.Message, http.StatusConflict)
	case appErr.Kind == apperr.Unavailable:
		slog.ErrorContext(r.Context(), "key store unavailable", "error", err)
		w.Header().Set("Retry-After", "1")
		http.Error(w, appErr.Message, http.StatusServiceUnavailable)
	case appErr.Type == TypeKeyReused:
		http.Error(w, appErr.Message, http.StatusUnprocessableEntity)
	default:
		http.Error(w, appErr.Message, http.StatusBadRequest)
	}
}

// recorder is an http.ResponseWriter that buffers the response.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *recorder) Header() http.Header    { return r.header }
func (r *recorder) WriteHeader(status int) { r.status = cmp.Or(r.status, status) }

func (r *recorder) response() Response {
	return Response{
		Status:      cmp.Or(r.status, http.StatusOK),
		ContentType: r.header.Get("Content-Type"),
		Location:    r.header.Get("Location"),
		Body:        r.String(),
	}
}
