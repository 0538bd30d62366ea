package oncetest

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"time"
)

// Server is a fake HTTP provider with idempotency keys that expire. Reach it through [Env.HTTPClient].
//
// It executes every request other than a GET or HEAD. But if it has seen the request's Idempotency-Key within
// Env.KeyLifetime, it replays the first response instead. For a Lookup, a GET with the query parameter idempotency_key
// returns the response to that key's first effect, at any age, or 404.
type Server struct {
	URL string // such as "http://127.0.0.1:49152"; any path may follow

	env     *Env
	handler http.Handler

	serving sync.Mutex          // held for a whole request
	keys    map[string]exchange // the latest request that was executed with each key

	mu      sync.Mutex // guards the fields below; separate from serving, so that the handler can call Effects
	effects []exchange
	reused  string // an unexpired key that was sent again with a different request
}

// Effect is a request that a [Server] has executed with a status below 400.
type Effect struct {
	Method, Path, Body string // Path includes the query
	Key                string // the Idempotency-Key header
}

type exchange struct {
	Effect
	at       time.Time
	response *httptest.ResponseRecorder
}

// NewServer starts a Server that runs until the test ends. handler responds to the requests that it executes, and to
// other GET requests. If handler is nil, an effect gets 200 and a body such as {"id":"obj_1"}.
func (e *Env) NewServer(handler http.Handler) *Server {
	s := &Server{env: e, handler: handler, keys: map[string]exchange{}}
	if handler == nil {
		s.handler = http.HandlerFunc(s.create)
	}
	web := httptest.NewServer(http.HandlerFunc(s.serve))
	e.t.Cleanup(web.Close)
	s.URL, e.servers = web.URL, append(e.servers, s)
	return s
}

// Effects returns the effects, oldest first.
func (s *Server) Effects() (effects []Effect) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.effects {
		effects = append(effects, x.Effect)
	}
	return effects
}

func (s *Server) reusedKey() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.reused
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	s.serving.Lock()
	defer s.serving.Unlock()
	switch query := r.URL.Query(); {
	case !isRead(r):
		s.execute(w, r)
	case query.Has("idempotency_key"):
		i := slices.IndexFunc(s.effects, func(x exchange) bool { return x.Key == query.Get("idempotency_key") })
		if i < 0 {
			http.NotFound(w, r)
			return
		}
		s.effects[i].respond(w, http.StatusOK)
	default:
		s.handler.ServeHTTP(w, r)
	}
}

func (s *Server) execute(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	request := Effect{r.Method, r.URL.RequestURI(), string(body), r.Header.Get("Idempotency-Key")}

	x, seen := s.keys[request.Key]
	if !seen || request.Key == "" || s.env.Now().Sub(x.at) > s.env.KeyLifetime {
		x = exchange{Effect: request, at: s.env.Now(), response: httptest.NewRecorder()}
		r.Body = io.NopCloser(bytes.NewReader(body))
		s.handler.ServeHTTP(x.response, r)
		s.keys[request.Key] = x
		if x.response.Code < http.StatusBadRequest {
			s.mu.Lock()
			s.effects = append(s.effects, x)
			s.mu.Unlock()
		}
	}
	if x.Effect != request {
		s.mu.Lock()
		s.reused = request.Key
		s.mu.Unlock()
	}
	x.respond(w, x.response.Code)
}

func (x exchange) respond(w http.ResponseWriter, status int) {
	maps.Copy(w.Header(), x.response.Header())
	w.WriteHeader(status)
	_, _ = w.Write(x.response.Body.Bytes())
}

// create is the default handler.
func (s *Server) create(w http.ResponseWriter, r *http.Request) {
	if isRead(r) {
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"id":"obj_%d"}`, len(s.effects)+1)
}
