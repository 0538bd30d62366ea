package torture

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"shop/internal/dev/testenv"
	"shop/internal/platform/fault"
)

// struck counts what befell the shop, by kind. What was only armed, and what
// nobody came by, is not in it.
func (r *run) struck(ctx context.Context) (map[string]int, error) {
	if err := r.storm.calmMail(ctx); err != nil { // it counts as well
		return nil, err
	}
	counts := r.storm.tally()
	points, err := r.w.Faults.All()
	if err != nil {
		return nil, err
	}
	for _, hit := range points {
		if hit.Mode != fault.Exit {
			counts[string(hit.Mode)+atPoint]++
		}
	}
	for _, died := range r.deaths() {
		counts[r.cause(died, points)]++
	}
	var twins int
	if err := r.pool.QueryRow(ctx, `SELECT count(*) FROM river_job WHERE metadata ? 'twin'`).Scan(&twins); err != nil {
		return nil, fmt.Errorf("counting the jobs that were delivered twice: %w", err)
	}
	if twins > 0 {
		counts[jobsTwice] = twins
	}
	return counts, r.countStripeFaults(ctx, counts)
}

// deaths are the lives of web servers and workers that ended by kill -9.
func (r *run) deaths() (killed []testenv.Run) {
	for _, p := range r.w.Shop() {
		for _, life := range p.Runs() {
			if life.Killed {
				killed = append(killed, life)
			}
		}
	}
	return killed
}

// cause says how a process came to be killed. Whoever runs into a named point
// writes that down first.
func (r *run) cause(died testenv.Run, points []fault.Struck) string {
	for _, hit := range points {
		if hit.Mode == fault.Exit && hit.PID == died.PID && hit.At.After(died.Start) && hit.At.Before(died.End) {
			return killAtPoint
		}
	}
	if r.storm.diedAlone(died.End) {
		return killAlone
	}
	return killAtRandom
}

// countStripeFaults reads from the simulator which requests met which fault.
func (r *run) countStripeFaults(ctx context.Context, counts map[string]int) error {
	return r.requests(ctx, func(q simRequest) {
		if q.Fault != "" {
			counts["stripe: "+q.Fault]++
		}
	})
}

// simRequest is a request as the simulator of Stripe remembers it.
type simRequest struct {
	N     uint64 `json:"n"`
	Key   string `json:"idempotency_key"`
	Fault string `json:"fault"` // that it met
}

// requests gives each every request that Stripe got.
func (r *run) requests(ctx context.Context, each func(simRequest)) error {
	const page = 1000
	for since, more := uint64(0), true; more; {
		var list struct {
			Requests []simRequest `json:"requests"`
		}
		q := url.Values{"since": {strconv.FormatUint(since, 10)}, "limit": {strconv.Itoa(page)}}
		if err := call(ctx, http.MethodGet, r.w.StripeSim.URL()+"/_sim/requests?"+q.Encode(), nil, &list); err != nil {
			return fmt.Errorf("reading what Stripe was asked: %w", err)
		}
		for _, one := range list.Requests {
			since = max(since, one.N)
			each(one)
		}
		more = len(list.Requests) == page
	}
	return nil
}

// calmMail takes the faults of the inbox away and counts those that were used up.
// Who is gone stays gone.
func (s *storm) calmMail(ctx context.Context) error {
	s.mailMu.Lock()
	defer s.mailMu.Unlock()
	inbox := s.run.w.MailSim.URL() + "/api/faults"
	var left struct {
		Faults []struct {
			Kind  string `json:"kind"`
			Count int    `json:"count"`
		} `json:"faults"`
	}
	if err := call(ctx, http.MethodGet, inbox, nil, &left); err != nil {
		return err
	}
	if err := call(ctx, http.MethodDelete, inbox, nil, nil); err != nil {
		return err
	}
	for _, f := range left.Faults {
		s.mail[f.Kind] -= f.Count
		if f.Kind == refusal {
			s.mail[f.Kind] += refusals
		}
	}
	for kind, n := range s.mail {
		s.add("mail: "+kind, n)
	}
	clear(s.mail)
	return s.refuseGone(ctx)
}

// One buyer of fifty has an address that begins like this, which the mail server
// refuses for good.
const (
	gone     = "gone."
	refusal  = "reject_rcpt"
	refusals = 1_000_000 // more than there are letters
)

// refuseGone lets the mail server refuse them. It forgets that when it is killed.
func (s *storm) refuseGone(ctx context.Context) error {
	return post(ctx, s.run.w.MailSim.URL()+"/api/faults", map[string]any{"kind": refusal, "count": refusals, "match": gone})
}

// armMail lets the inbox misbehave so many times.
func (s *storm) armMail(ctx context.Context, kind string, times int) error {
	s.mailMu.Lock()
	defer s.mailMu.Unlock()
	if err := post(ctx, s.run.w.MailSim.URL()+"/api/faults", map[string]any{"kind": kind, "count": times}); err != nil {
		return err
	}
	s.mail[kind] += times
	return nil
}
