// Package mailsim simulates an email provider for the demo and for tests. It accepts messages over SMTP and a
// subset of Resend's HTTP API, shows them in a web inbox and never forwards them. Tests use its JSON API to count
// deliveries and inject faults.
package mailsim

import (
	"embed"
	"fmt"
	"html/template"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/emersion/go-smtp"
)

// MaxMessageBytes is the message size limit. Larger messages get SMTP 552 (RFC 1870) or HTTP 413.
const MaxMessageBytes = 10 << 20

// Config configures a Server. All fields are optional.
type Config struct {
	// Journal is the file that persists messages. The server creates and locks it. Empty means memory only.
	Journal string

	// PublicURL is the origin of links in JSON responses, such as http://127.0.0.1:8082.
	PublicURL string

	// DemoBar is optional navigation above every page.
	DemoBar template.HTML

	// Logger logs each message. Nil disables logging.
	Logger *slog.Logger

	// Now is the clock; nil means time.Now.
	Now func() time.Time
}

// Server is a mail simulator. It is safe for concurrent use.
type Server struct {
	log       *slog.Logger
	now       func() time.Time
	publicURL string
	demoBar   template.HTML
	store     *store
	faults    *faults
	smtp      *smtp.Server
	inFlight  sync.Map // idempotency keys of requests in progress

	mu        sync.Mutex
	closed    bool
	listeners []net.Listener
}

// New returns a server with the messages from the journal loaded.
func New(c Config) (*Server, error) {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	publicURL, err := origin(c.PublicURL)
	if err != nil {
		return nil, err
	}
	store, err := openStore(c.Journal, c.Logger)
	if err != nil {
		return nil, err
	}

	s := &Server{log: c.Logger, now: c.Now, demoBar: c.DemoBar,
		publicURL: publicURL, store: store, faults: newFaults()}
	s.smtp = smtp.NewServer(smtp.BackendFunc(s.newSession))
	s.smtp.Domain = "inbox.localhost"
	s.smtp.MaxMessageBytes = MaxMessageBytes
	s.smtp.MaxRecipients = 1000
	s.smtp.EnableSMTPUTF8 = true
	s.smtp.AllowInsecureAuth = true
	s.smtp.ReadTimeout = 5 * time.Minute
	s.smtp.WriteTimeout = time.Minute
	s.smtp.ErrorLog = slog.NewLogLogger(c.Logger.Handler(), slog.LevelDebug)
	return s, nil
}

func origin(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || (u.Path != "" && u.Path != "/") {
		return "", fmt.Errorf("mailsim: public URL is %q, expected an origin such as http://127.0.0.1:8082", text)
	}
	return u.Scheme + "://" + u.Host, nil
}

// ServeSMTP accepts connections on l. It returns nil after Close.
func (s *Server) ServeSMTP(l net.Listener) error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return l.Close()
	}
	s.listeners = append(s.listeners, l)
	s.mu.Unlock()
	err := s.smtp.Serve(&listener{Listener: l, faults: s.faults})
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	return fmt.Errorf("mailsim: serving SMTP on %s: %w", l.Addr(), err)
}

// Close closes all SMTP connections and the journal.
func (s *Server) Close() error {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	listeners := s.listeners
	s.mu.Unlock()
	s.faults.clear()
	for _, l := range listeners {
		_ = l.Close()
	}
	_ = s.smtp.Close()
	return s.store.close()
}

//go:embed assets
var assetFiles embed.FS

// Content security policies. Messages are untrusted: they get an opaque origin, no scripts and no remote resources.
const (
	pagePolicy = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; " +
		"frame-src 'self'; form-action 'self'; base-uri 'none'; frame-ancestors 'none'"
	messagePolicy = "sandbox allow-popups allow-popups-to-escape-sandbox; default-src 'none'; " +
		"style-src 'unsafe-inline'; img-src data:; font-src data:; form-action 'none'; base-uri 'none'; " +
		"frame-ancestors 'self'"
)

// Handler serves the inbox pages, the JSON API and the Resend API.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.showList)
	mux.HandleFunc("GET /messages/{id}", s.showMessage)
	mux.HandleFunc("GET /messages/{id}/html", s.serveHTML)
	mux.HandleFunc("GET /messages/{id}/raw", s.serveRaw)
	mux.HandleFunc("GET /messages/{id}/parts/{n}", s.servePart)
	mux.HandleFunc("POST /clear", s.postClear)
	mux.HandleFunc("POST /faults", s.postFault)
	mux.HandleFunc("POST /faults/clear", s.postClearFaults)
	mux.Handle("GET /assets/", http.FileServerFS(assetFiles))
	mux.HandleFunc("/", s.showNotFound)

	mux.HandleFunc("GET /healthz", s.apiHealth)
	mux.HandleFunc("GET /api/messages", s.apiList)
	mux.HandleFunc("GET /api/messages/{id}", s.apiGet)
	mux.HandleFunc("DELETE /api/messages", s.apiClear)
	mux.HandleFunc("GET /api/faults", s.apiFaults)
	mux.HandleFunc("POST /api/faults", s.apiAddFault)
	mux.HandleFunc("DELETE /api/faults", s.apiClearFaults)
	mux.HandleFunc("/api/", s.apiNotFound)

	mux.HandleFunc("POST /emails", s.resendSend)
	// Block CSRF from other sites open in the developer's browser.
	guard := http.NewCrossOriginProtection()
	if s.publicURL != "" {
		if err := guard.AddTrustedOrigin(s.publicURL); err != nil {
			s.log.Warn("public URL is not usable as an origin", "url", s.publicURL, "error", err)
		}
	}
	return guard.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", pagePolicy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Opener-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		limit := int64(64 << 10)
		if r.URL.Path == "/emails" {
			limit = MaxMessageBytes
		}
		r.Body = http.MaxBytesReader(w, r.Body, limit)
		mux.ServeHTTP(w, r)
	}))
}
