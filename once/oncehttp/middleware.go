package oncehttp

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"

	"github.com/jackc/pgx/v5"

	"once"
)

const maxBodyBytes = 1 << 20

// A TxHandler is an HTTP handler that makes its changes in tx. Like a [Handler], it cannot commit tx.
//
// It should derive the IDs of new objects from key, so that a retry after a database restore gets the same IDs. A retry
// after the stored response has expired would also run again, and derive the ID of an object that already exists. To
// prevent that, set Options.BindKeys, or set Options.TTL to [Forever].
type TxHandler func(w http.ResponseWriter, r *http.Request, tx pgx.Tx, key once.Key)

// Middleware returns a handler that calls next once per Idempotency-Key, scope, method and path. scope returns the
// authenticated account that owns the request's key. If it returns "", the request fails with 500 and an error is
// logged, because one caller could otherwise be sent another's response.
//
// The request body can be of any type, up to 1 MiB; see [Request] for how duplicates are compared. The response is
// buffered and sent after the commit; see [Store.Do] for which responses are stored. The middleware's own errors are
// plain text, with the statuses listed at [CodeKeyMissing].
func Middleware(s *Store, scope func(*http.Request) string, next TxHandler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, err := readRequest(w, r, scope(r))
		if err != nil {
			writeError(w, r, err)
			return
		}
		result, err := s.Do(r.Context(), request, func(ctx context.Context, tx pgx.Tx, key once.Key) (Response, error) {
			inner, rec := r.Clone(ctx), &recorder{header: http.Header{}}
			inner.Body = io.NopCloser(bytes.NewReader(request.Body))
			next(rec, inner, tx, key)
			return rec.response(), nil
		})
		if err != nil {
			writeError(w, r, err)
			return
		}
		result.Write(w)
	})
}

func readRequest(w http.ResponseWriter, r *http.Request, scope string) (Request, error) {
	key, err := ParseKey(r.Header.Values(Header))
	if err != nil {
		return Request{}, err
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBodyBytes))
	if errors.As(err, new(*http.MaxBytesError)) {
		return Request{}, &Error{Code: CodeBodyTooLarge, Message: "The request body is larger than 1 MiB.", Err: err}
	}
	if err != nil {
		return Request{}, malformedBody(err, "The request body is incomplete.")
	}
	return NewRequest(r, scope, key, body), nil
}

func writeError(w http.ResponseWriter, r *http.Request, err error) {
	e, ok := errors.AsType[*Error](err)
	if !ok {
		slog.ErrorContext(r.Context(), "idempotent request failed", "error", err)
		http.Error(w, "The request failed. Retry it with the same idempotency key.", http.StatusInternalServerError)
		return
	}
	status := http.StatusBadRequest
	switch e.Code {
	case CodeKeyInUse:
		status = http.StatusConflict
		w.Header().Set("Retry-After", "1")
	case CodeKeyExpired:
		status = http.StatusConflict
		w.Header().Set("Location", e.Location)
	case CodeKeyReused:
		status = http.StatusUnprocessableEntity
	case CodeBodyTooLarge:
		status = http.StatusRequestEntityTooLarge
	case CodeUnavailable:
		slog.ErrorContext(r.Context(), "key store unavailable", "error", err)
		status = http.StatusServiceUnavailable
		w.Header().Set("Retry-After", "1")
	}
	http.Error(w, e.Message, status)
}

// recorder is an http.ResponseWriter that buffers the response.
type recorder struct {
	bytes.Buffer
	header http.Header
	status int
}

func (r *recorder) Header() http.Header { return r.header }

func (r *recorder) WriteHeader(status int) {
	if r.status < http.StatusOK { // an informational status, such as 103, is not the response
		r.status = status
	}
}

func (r *recorder) response() Response {
	response := Response{
		Status:      max(r.status, http.StatusOK),
		ContentType: r.header.Get("Content-Type"),
		Location:    r.header.Get("Location"),
		Header:      r.header,
		Body:        r.String(),
	}
	r.header.Del("Content-Type")
	r.header.Del("Location")
	return response
}
