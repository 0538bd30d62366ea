// Package stripesim simulates the card payment endpoints of Stripe's API, version 2023-10-16. It is stateful,
// delivers webhooks and injects faults on demand, so payment code can be tested without a Stripe account. In a test,
// call [Start]. Elsewhere, create a [Server] with [New], and post a [FaultRule] to /_sim/faults to inject failures.
//
// An idempotency key is reserved before its request executes. The response is written in the same journal record
// as the request's effects, so a crash keeps both or neither.
//
// docs/stripe-sim.md lists each simulated behavior and whether it is observed, documented or assumed.
package stripesim

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Config configures a Server. The zero value keeps state in memory and has no webhook endpoint.
type Config struct {
	Journal       string           // path of the state file; empty keeps state in memory
	Fsync         bool             // sync each write, so that state also survives a power failure
	PublicURL     string           // origin for browser URLs; defaults to the request's Host
	WebhookURL    string           // optional endpoint that receives every account's events
	WebhookSecret string           // signing secret (whsec_…) for WebhookURL
	Now           func() time.Time // defaults to time.Now
	Logger        *slog.Logger     // defaults to slog.Default()

	LockWait   time.Duration // wait for an object lock before 429 lock_timeout; default 2s
	SearchLag  time.Duration // search indexing delay; default 20s, negative for none
	SearchFlap float64       // probability that a search omits an indexed object
	RateLimit  int           // requests per second per account, for reads and writes each; 0 is unlimited

	limits limits
}

// limits are the settings that only this package's tests change.
type limits struct {
	MaxConfirmations int           // confirmations after which a PaymentIntent is canceled; default 50
	WebhookAttempts  int           // delivery attempts before giving up; default 20
	WebhookBackoff   time.Duration // first retry delay, doubled on each attempt; default 500ms
	WebhookTimeout   time.Duration // per attempt; default 10s
	WebhookWorkers   int           // concurrent deliveries; default 4
	KeepRequests     int           // request log entries to retain; default 100,000
	CompactAt        int64         // journal size in bytes that triggers compaction at startup; default 32 MiB
}

func (c *Config) fill() {
	c.LockWait = cmp.Or(c.LockWait, 2*time.Second)
	c.limits.MaxConfirmations = cmp.Or(c.limits.MaxConfirmations, 50)
	c.SearchLag = cmp.Or(c.SearchLag, 20*time.Second)
	c.limits.WebhookAttempts = cmp.Or(c.limits.WebhookAttempts, 20)
	c.limits.WebhookBackoff = cmp.Or(c.limits.WebhookBackoff, 500*time.Millisecond)
	c.limits.WebhookTimeout = cmp.Or(c.limits.WebhookTimeout, 10*time.Second)
	c.limits.WebhookWorkers = cmp.Or(c.limits.WebhookWorkers, 4)
	c.limits.KeepRequests = cmp.Or(c.limits.KeepRequests, 100_000)
	c.limits.CompactAt = cmp.Or(c.limits.CompactAt, 32<<20)
	if c.Now == nil {
		c.Now = time.Now
	}
	c.Logger = cmp.Or(c.Logger, slog.Default())
	c.PublicURL = strings.TrimRight(c.PublicURL, "/")
}

// Server is a running simulator.
type Server struct {
	cfg     Config
	logger  *slog.Logger
	clock   clock
	journal *journal
	hooks   *dispatcher
	faults  faultSet
	log     requestLog
	client  *http.Client
	handler http.Handler

	mu       sync.RWMutex
	accounts map[string]*account

	accepted, rateLimited atomic.Int64 // see serverStats

	replayed  int64 // journal bytes read at startup
	compacted int64 // size of the journal's compacted prefix, in bytes

	running context.Context // canceled by Close
	stop    context.CancelFunc
	ticking sync.WaitGroup
	due     chan struct{} // wakes tick
	once    sync.Once
}

// New restores state from the journal and starts webhook delivery. It fails if the journal is locked by another
// process or contains a corrupt record. The caller must call Close.
func New(cfg Config) (*Server, error) {
	cfg.fill()
	s := &Server{
		cfg:      cfg,
		logger:   cfg.Logger,
		accounts: map[string]*account{},
		due:      make(chan struct{}),
		client: &http.Client{
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
	}
	s.clock.base, s.log.keep, s.log.limit = cfg.Now, cfg.limits.KeepRequests, maxLoggedBytes
	s.running, s.stop = context.WithCancel(context.Background())
	s.hooks = newDispatcher(s)
	var err error
	if s.journal, err = openJournal(cfg.Journal, cfg.Fsync, s.replay); err != nil {
		return nil, err
	}

	s.log.sort()
	if err := s.compact(); err != nil {
		s.logger.Warn("journal compaction failed", "error", err)
	}

	s.handler = s.routes()
	s.hooks.start()
	s.ticking.Go(s.tick)
	return s, nil
}

// Handler serves the API, Stripe.js and the simulator's own pages.
func (s *Server) Handler() http.Handler { return s.handler }

// Close stops webhook delivery and flushes the journal. Call it after in-flight requests have finished. A second
// call returns an error.
func (s *Server) Close() error {
	err := errors.New("closing the simulator: already closed")
	s.once.Do(func() {
		s.stop()
		s.hooks.close()
		s.ticking.Wait()
		err = s.journal.close()
	})
	return err
}

// account returns the named account, creating it on first use.
func (s *Server) account(name string) *account {
	if a := s.existingAccount(name); a != nil {
		return a
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.accounts[name] == nil {
		s.accounts[name] = newAccount(name)
	}
	return s.accounts[name]
}

func (s *Server) existingAccount(name string) *account {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.accounts[name]
}

// allAccounts returns the accounts sorted by name.
func (s *Server) allAccounts() []*account {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := make([]*account, 0, len(s.accounts))
	for _, a := range s.accounts {
		out = append(out, a)
	}
	slices.SortFunc(out, func(a, b *account) int { return strings.Compare(a.name, b.name) })
	return out
}

// origin returns the simulator's public origin.
func (s *Server) origin(r *http.Request) string {
	if s.cfg.PublicURL != "" {
		return s.cfg.PublicURL
	}
	return "http://" + r.Host
}

// mutate applies and journals a change made outside the Stripe API, such as a 3D Secure result or an expiration.
func (s *Server) mutate(a *account, origin string, change func(*call)) error {
	c := &call{srv: s, acct: a, ep: &endpoint{}, now: s.clock.unix(), origin: origin}
	a.mu.Lock()
	change(c)
	rec := outRecord{Account: a.name, Events: c.events}
	for _, o := range c.versions {
		rec.Objects = append(rec.Objects, outObject{o.kind(), o})
	}
	if len(c.versions) > 0 {
		a.last = s.save(rec)
	}

	last := a.last
	a.mu.Unlock()
	if err := s.journal.wait(last); err != nil {
		return err
	}

	s.hooks.enqueue(a, c.events)
	return nil
}

// clock is simulated time: a base clock plus an offset set through POST /_sim/clock.
type clock struct {
	base   func() time.Time
	offset atomic.Int64
}

func (c *clock) now() time.Time { return c.base().Add(time.Duration(c.offset.Load())) }

func (c *clock) unix() int64 { return c.now().Unix() }

func (s *Server) serveClock(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, map[string]any{
		"now":           s.clock.now(),
		"unix":          s.clock.unix(),
		"ahead_seconds": int64(time.Duration(s.clock.offset.Load()).Seconds()),
	})
}

// moveClock takes {"advance":"25h"} or {"set":"2026-11-30T12:00:00Z"} or {"reset":true}.
func (s *Server) moveClock(w http.ResponseWriter, r *http.Request) {
	var move struct {
		Advance string    `json:"advance"`
		Set     time.Time `json:"set"`
		Reset   bool      `json:"reset"`
	}
	body := readControl(r)
	move.Advance = body.form.Get("advance")
	if body.form == nil {
		if err := body.decode(&move); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
	}

	offset := time.Duration(s.clock.offset.Load())
	switch {
	case move.Reset:
		offset = 0
	case !move.Set.IsZero():
		offset = move.Set.Sub(s.cfg.Now())
	default:
		by, err := time.ParseDuration(move.Advance)
		if err != nil {
			http.Error(w, "expected advance (a duration), set (an RFC 3339 time) or reset: "+err.Error(),
				http.StatusBadRequest)
			return
		}
		offset += by
	}

	if err := s.setClock(offset); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	body.respond(w, r, s.serveClock)
}

// setClock sets how far the simulated time is ahead, and runs the changes that are then due.
func (s *Server) setClock(offset time.Duration) error {
	n := int64(offset)
	s.clock.offset.Store(n)
	if err := s.journal.wait(s.save(outRecord{Clock: &n})); err != nil {
		return err
	}
	return s.runScheduled()
}

// tick runs scheduled changes at startup, once a minute, and when tickAfter asks for it.
func (s *Server) tick() {
	ticker := time.NewTicker(time.Minute)
	defer ticker.Stop()
	for {
		if err := s.runScheduled(); err != nil {
			s.logger.Error("running scheduled changes failed", "error", err)
		}
		select {
		case <-ticker.C:
		case <-s.due:
		case <-s.running.Done():
			return
		}
	}
}

// tickAfter runs scheduled changes after d, without waiting for the next minute.
func (s *Server) tickAfter(d time.Duration) {
	due, closed := s.due, s.running.Done()
	time.AfterFunc(d, func() {
		select {
		case due <- struct{}{}:
		case <-closed:
		}
	})
}

// runScheduled completes late requests, expires authorizations and finalizes refunds that are due.
func (s *Server) runScheduled() error {
	for _, a := range s.allAccounts() {
		err := s.mutate(a, s.cfg.PublicURL, func(c *call) {
			c.completeLateRequests()
			c.expireAuthorizations()
			c.finalizeRefunds()
		})
		if err != nil {
			return err
		}
	}
	return nil
}
