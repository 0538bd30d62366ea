package lab

import (
	"context"
	"sync"
	"time"

	"shop/internal/verify"
	views "shop/templates/lab"
)

// score is the scoreboard as it was a moment ago: however many look, the
// provider's lists are read once in a while.
type score struct {
	mu   sync.Mutex
	at   time.Time
	rows []views.CrashScore
	note string
}

const (
	scoreEvery    = 4 * time.Second
	scorePatience = 5 * time.Second
)

func (s *score) look(ctx context.Context, sources verify.Sources) ([]views.CrashScore, string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.at) < scoreEvery {
		return s.rows, s.note
	}
	ctx, cancel := context.WithTimeout(ctx, scorePatience)
	defer cancel()
	report, err := verify.Run(ctx, sources)
	s.at, s.note = time.Now(), ""
	if err != nil {
		s.note = "It could not be worked out just now; this is how it was before."
		return s.rows, s.note
	}
	s.rows = nil
	for _, r := range report.Results {
		s.rows = append(s.rows, views.CrashScore{ID: r.ID, Title: r.Title, OK: r.OK, Checked: r.Checked,
			Broken: r.Failed, Pending: r.Pending})
	}
	return s.rows, s.note
}
