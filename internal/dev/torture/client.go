package torture

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"
)

// draw returns the random numbers of one part of the run: the same seed draws the same.
func (r *run) draw(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(r.Seed, stream)) }

// client places orders, one after the other, until enough have begun.
func (r *run) client(ctx context.Context, n int) {
	for ctx.Err() == nil {
		i := r.book.number()
		if i > r.Orders || !r.storm.admit(ctx, i) {
			return
		}
		rnd := r.draw(uint64(i)) // by the order and not by the client, so that the mix does not depend on who is faster
		p := r.purchase(i, rnd)
		r.book.enter(p)
		// What has begun is seen through, whatever the time: a shopper does not stop clicking.
		seeing, cancel := context.WithTimeout(context.WithoutCancel(ctx), patience)
		if p.Browser {
			r.buyAsBrowser(seeing, p, rnd)
		} else {
			r.buyAsProgram(seeing, p, rnd)
		}
		cancel()
	}
}

// patience is how long one purchase is tried before it counts as not answered.
const patience = 3 * time.Minute

// Cards, and how often each of a hundred purchases uses one.
const (
	goodCard     = "pm_card_visa"
	declinedCard = "pm_card_visa_chargeDeclined"
	noMoneyCard  = "pm_card_visa_chargeDeclinedInsufficientFunds"
)

func (r *run) purchase(i int, rnd *rand.Rand) *purchase {
	p := &purchase{N: i, Browser: rnd.IntN(2) == 0, Email: fmt.Sprintf("buyer.%d@example.com", i), Name: fmt.Sprintf("Buyer %d", i),
		SKU: r.book.skus[rnd.IntN(len(r.book.skus))], Pieces: 1 + rnd.IntN(4), Card: goodCard, Paying: true}
	if i%50 == 7 {
		p.Email = fmt.Sprintf("%s%d@example.com", gone, i)
	}
	switch chance := rnd.IntN(100); {
	case chance >= 92 && !p.Browser:
		p.Held = true
	case chance < 4:
		p.Card, p.Paying = declinedCard, false
	case chance < 8:
		p.Card, p.Paying = noMoneyCard, false
	case chance < 15:
		p.Card, p.Paying, p.AtBank = bankCard, false, choose(rnd, approves, approves, approves, refuses, leaves)
	case chance < 16:
		p.Card, p.Paying, p.AtBank = bankDeclinedCard, false, approves
	}
	return p
}

// shopper has the cookies of one browser.
type shopper struct {
	http *http.Client
	webs []string
	rnd  *rand.Rand
}

var transport = &http.Transport{MaxIdleConnsPerHost: 64, IdleConnTimeout: 5 * time.Second, ResponseHeaderTimeout: 20 * time.Second}

func (r *run) newShopper(rnd *rand.Rand, jar http.CookieJar) *shopper {
	s := &shopper{rnd: rnd, http: &http.Client{Transport: transport, Timeout: 25 * time.Second, Jar: jar,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}}
	for _, web := range r.w.Web {
		s.webs = append(s.webs, web.URL())
	}
	return s
}

// reply is what came back; a status of 0 means nothing did.
type reply struct {
	status   int
	location string
	body     []byte
}

// unsettled says whether the request may have been carried out and has to be sent again.
func (a reply) unsettled() bool {
	return a.status == 0 || a.status == http.StatusConflict || a.status == http.StatusTooEarly || a.status == http.StatusTooManyRequests || a.status >= 500
}

func (s *shopper) send(ctx context.Context, web string, q request) reply {
	req, err := http.NewRequestWithContext(ctx, q.method, web+q.path, strings.NewReader(q.body))
	if err != nil {
		return reply{}
	}
	if q.header != nil {
		req.Header = q.header.Clone()
	}
	resp, err := s.http.Do(req)
	if err != nil {
		return reply{}
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return reply{}
	}
	return reply{status: resp.StatusCode, location: resp.Header.Get("Location"), body: raw}
}

// request is something to be sent until it is settled.
type request struct {
	method, path string
	header       http.Header
	body         string
	each         func(reply)   // gets every answer that settles it
	conflict     func() string // gives another body after a conflict; may be nil
}

// insist sends a request until there is an answer that settles it, to one web
// server and the other. Now and then it is impatient and sends it to both at once.
func (r *run) insist(ctx context.Context, s *shopper, q request) reply {
	web := s.rnd.IntN(len(s.webs))
	for try := 0; ctx.Err() == nil; try++ {
		if try > 0 {
			r.book.repeats.Add(1)
			pause(ctx, time.Duration(100+s.rnd.IntN(400))*time.Millisecond)
		}
		var answers []reply
		if q.method == http.MethodPost && s.rnd.IntN(8) == 0 {
			r.book.doubled.Add(1)
			answers = s.both(ctx, q)
		} else {
			answers = []reply{s.send(ctx, s.webs[(web+try)%len(s.webs)], q)}
		}
		settled := reply{}
		for _, a := range answers {
			if !a.unsettled() {
				settled = a
				if q.each != nil {
					q.each(a)
				}
			}
		}
		if settled.status != 0 {
			return settled
		}
		if q.conflict != nil && answers[0].status == http.StatusConflict {
			q.body = q.conflict()
		}
	}
	return reply{}
}

func (s *shopper) both(ctx context.Context, q request) []reply {
	answers := make([]reply, len(s.webs))
	var wg sync.WaitGroup
	for i, web := range s.webs {
		wg.Go(func() { answers[i] = s.send(ctx, web, q) })
	}
	wg.Wait()
	return answers
}

var formHeader = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}

// form is a POST of a browser.
func form(path string, fields url.Values, each func(reply)) request {
	return request{method: http.MethodPost, path: path, header: formHeader, body: fields.Encode(), each: each}
}

// page is a GET of a browser.
func page(path string) request { return request{method: http.MethodGet, path: path} }

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
