package stripesim

import "sync"

// Routes returns the method and path of every API endpoint.
func Routes() []string {
	var routes []string
	for _, ep := range endpoints {
		routes = append(routes, ep.method+" "+ep.path)
	}
	return routes
}

// BreakJournal makes all further journal writes fail.
func (s *Server) BreakJournal() error { return s.journal.file.Close() }

// PauseJournal blocks journal writes until resume is called.
func (s *Server) PauseJournal() (resume func()) {
	s.journal.writing.Lock()
	return sync.OnceFunc(s.journal.writing.Unlock)
}

// LoggedRequests counts up to 100 logged requests without waiting for the journal.
func (s *Server) LoggedRequests() int {
	return len(s.log.newest(100, func(*requestEntry) bool { return true }))
}

// Limits are the unexported settings of a Config.
type Limits = limits

// With returns c with other limits.
func (c Config) With(l Limits) Config {
	c.limits = l
	return c
}

// Limits returns the limits of c.
func (c Config) Limits() Limits { return c.limits }
