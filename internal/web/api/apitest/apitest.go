// Package apitest validates API responses against openapi.json in tests.
package apitest

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/gorillamux"

	"shop/internal/web/api"
)

var loadSpec = sync.OnceValues(func() (routers.Router, error) {
	doc, err := openapi3.NewLoader().LoadFromData(api.OpenAPI)
	if err != nil {
		return nil, err
	}
	if err := doc.Validate(context.Background()); err != nil {
		return nil, err
	}
	return gorillamux.NewRouter(doc)
})

// ValidateResponses is middleware that fails the test if an API response does not match openapi.json. It is disabled
// in benchmarks.
func ValidateResponses(t testing.TB, next http.Handler) http.Handler {
	t.Helper()
	if _, ok := t.(*testing.B); ok {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, api.Base+"/") {
			next.ServeHTTP(w, r)
			return
		}
		original := r.Clone(r.Context())
		rec := &recorder{ResponseWriter: w, status: http.StatusOK}
		next.ServeHTTP(rec, r)
		if r.Context().Err() != nil {
			return // the client disconnected
		}
		if err := Check(original, rec.status, rec.Header(), rec.body.Bytes()); err != nil {
			t.Errorf("%v\n%d %s", err, rec.status, &rec.body)
		}
	})
}

// Check validates one response against openapi.json.
func Check(req *http.Request, status int, header http.Header, body []byte) error {
	spec, err := loadSpec()
	if err != nil {
		return fmt.Errorf("reading openapi.json: %w", err)
	}
	req = req.Clone(context.WithoutCancel(req.Context()))
	req.URL.Scheme, req.URL.Host = "", "" // the document's server URL is relative
	if req.Method == http.MethodHead {
		req.Method = http.MethodGet
	}

	route, params, err := spec.FindRoute(req)
	if err != nil && status >= 400 {
		return nil // unknown routes are expected to fail
	}
	if err == nil {
		input := &openapi3filter.RequestValidationInput{Request: req, PathParams: params, Route: route}
		err = openapi3filter.ValidateResponse(req.Context(), &openapi3filter.ResponseValidationInput{
			RequestValidationInput: input, Status: status, Header: header, Body: io.NopCloser(bytes.NewReader(body)),
			Options: &openapi3filter.Options{IncludeResponseStatus: true},
		})
	}
	if err != nil {
		return fmt.Errorf("response to %s %s does not match openapi.json: %w", req.Method, req.URL, err)
	}
	return nil
}

// recorder copies the response as it is written.
type recorder struct {
	http.ResponseWriter
	status int
	body   bytes.Buffer
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(b []byte) (int, error) {
	r.body.Write(b)
	return r.ResponseWriter.Write(b)
}

// Unwrap supports http.ResponseController.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }
