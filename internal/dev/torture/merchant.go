package torture

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// merchant is the server of whoever sells here. It is told what happens to the
// orders, and checks each signature with the library that receivers use.
type merchant struct {
	server  *http.Server
	address string
	count   func(string) // of what it does wrong
	unwell  atomic.Bool  // it fails now and then

	mu         sync.Mutex
	rnd        *rand.Rand
	checker    *standardwebhooks.Webhook
	tried      map[string]bool
	heard      map[string]news // by webhook-id
	deliveries int
	wrong      []string
}

// news is an event as the merchant heard it.
type news struct{ about, body string }

// open starts the server and registers it, before anything is sold.
func (m *merchant) open(ctx context.Context, r *run) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("taking a port for the merchant: %w", err)
	}
	m.address = l.Addr().String()
	m.count, m.rnd, m.tried, m.heard = r.storm.count, r.draw(1<<40+12), map[string]bool{}, map[string]news{}
	m.server = &http.Server{Handler: m, ReadTimeout: 10 * time.Second}
	go func() { _ = m.server.Serve(l) }() // until close
	ask := func(method, path, body string, into any) error {
		req, err := http.NewRequestWithContext(ctx, method, r.w.Web[0].URL()+"/api/v1/webhook_endpoints"+path, strings.NewReader(body))
		if err != nil {
			return fmt.Errorf("registering the merchant: %w", err)
		}
		req.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + r.w.APIKey}, "Idempotency-Key": {"torture-merchant"}}
		return answerOf(req, into)
	}
	var endpoint struct{ ID, Secret string }
	if err := ask(http.MethodPost, "", `{"url":"http://`+m.address+`/events"}`, &endpoint); err != nil {
		return err
	}
	if err := ask(http.MethodGet, "/"+endpoint.ID+"/secret", "", &endpoint); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.checker, err = standardwebhooks.NewWebhook(endpoint.Secret); err != nil {
		return fmt.Errorf("reading the merchant's secret: %w", err)
	}
	return nil
}

func (m *merchant) close() {
	if m.server != nil {
		_ = m.server.Close() // nobody is told anything any more
	}
}

// ServeHTTP takes an event. While it is unwell it refuses one of twenty at the first
// try, and takes as many without an answer.
func (m *merchant) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	body, err := io.ReadAll(io.LimitReader(q.Body, 1<<20))
	if err != nil {
		return // whoever sent it has died in the middle
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.deliveries++
	var event struct {
		Type string
		Data struct{ Order string }
	}
	id := q.Header.Get(standardwebhooks.HeaderWebhookID)
	if err = m.checker.Verify(body, q.Header); err == nil {
		err = json.Unmarshal(body, &event)
	}
	if err != nil {
		m.wrong = append(m.wrong, fmt.Sprintf("%s: %v", id, err))
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	fails := 20
	if m.unwell.Load() && !m.tried[id] {
		fails = m.rnd.IntN(20)
	}
	m.tried[id] = true
	if fails == 0 {
		m.count(merchantRefuses)
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if known, again := m.heard[id]; again && known.body != string(body) {
		m.wrong = append(m.wrong, id+": it came with another body")
	}
	m.heard[id] = news{event.Type + " " + event.Data.Order, string(body)}
	if fails == 1 {
		m.count(merchantSilent)
		panic(http.ErrAbortHandler)
	}
	w.WriteHeader(http.StatusNoContent)
}

// judgeNews holds what the merchant was told to what happened: each event at least
// once, that an order was placed and how it stands among them, and nothing else.
func (r *run) judgeNews(ctx context.Context, rep *Report, orders map[string][]orderRow) error {
	rows, _ := r.pool.Query(ctx, `SELECT public_id FROM merchant_events`)
	events, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("reading the events of the merchant: %w", err)
	}
	m := &r.merchant
	m.mu.Lock()
	defer m.mu.Unlock()
	rep.Webhooks = Webhooks{Events: len(events), Deliveries: m.deliveries, Wrong: len(m.wrong)}
	for _, wrong := range m.wrong {
		rep.problem("the merchant got an event that is not right, %s", wrong)
	}
	missed := func(what string) {
		rep.Webhooks.Missed++
		rep.problem("the merchant was never told of %s", what)
	}
	ours, told := map[string]bool{}, map[string]bool{}
	for _, id := range events {
		ours[id] = true
		if _, heard := m.heard[id]; !heard {
			missed("event " + id)
		}
	}
	for id, one := range m.heard {
		told[one.about] = true
		if !ours[id] {
			rep.Webhooks.Wrong++
			rep.problem("the merchant was told of %s as %s, and there is no such event", one.about, id)
		}
	}
	for _, placed := range orders {
		for _, o := range placed {
			for _, state := range []string{"placed", o.State} {
				if about := "order." + state + " " + o.PublicID; !told[about] {
					missed(about)
				}
			}
		}
	}
	return nil
}
