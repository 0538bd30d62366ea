package stripesim

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// configEndpoint is the ID of the endpoint given in Config.
const configEndpoint = "config"

// webhookFaults configures webhook delivery faults. Probabilities range from 0 to 1.
type webhookFaults struct {
	Duplicate      float64 `json:"duplicate"`       // deliver the same event twice
	DuplicateEvent float64 `json:"duplicate_event"` // emit two events with different IDs for one change
	Drop           float64 `json:"drop"`            // skip delivery; GET /v1/events still lists the event
	DelayMS        int64   `json:"delay_ms"`        // fixed delay
	ShuffleMS      int64   `json:"shuffle_ms"`      // maximum random delay, which reorders deliveries
	BeforeResponse bool    `json:"before_response"` // deliver before sending the API response
}

// deliveryResult records that a delivery succeeded or was abandoned.
type deliveryResult struct {
	Event    string `json:"event"`
	Endpoint string `json:"endpoint"`
	OK       bool   `json:"ok"`
}

// delivery is an event queued for one endpoint.
type delivery struct {
	acct     *account
	event    *event
	endpoint string
	attempt  int
	last     bool          // do not retry or journal the result
	done     chan struct{} // closed after the first attempt
}

// dispatcher delivers webhooks from a worker pool and retries failures with backoff.
type dispatcher struct {
	srv *Server

	mu      sync.Mutex
	ready   *sync.Cond
	queue   []*delivery
	closed  bool
	faults  webhookFaults
	pending map[[2]string]*delivery // unfinished deliveries by event and endpoint ID; used only at startup
	recent  []deliveryAttempt
	workers sync.WaitGroup
}

func newDispatcher(s *Server) *dispatcher {
	d := &dispatcher{srv: s, pending: map[[2]string]*delivery{}}
	d.ready = sync.NewCond(&d.mu)
	return d
}

// endpointsFor returns the IDs of the endpoints subscribed to an event type. The caller holds a.mu.
func (d *dispatcher) endpointsFor(a *account, kind string) []string {
	var to []string
	if d.srv.cfg.WebhookURL != "" {
		to = append(to, configEndpoint)
	}
	for _, h := range a.endpoints.rows {
		if h.subscribesTo(kind) {
			to = append(to, h.ID)
		}
	}
	return to
}

// expect marks an event's deliveries as pending during journal replay.
func (d *dispatcher) expect(a *account, e *event) {
	for _, id := range e.To {
		e.pending.Add(1)
		d.pending[[2]string{e.ID, id}] = &delivery{acct: a, event: e, endpoint: id}
	}
}

// restore marks a delivery as finished during journal replay.
func (d *dispatcher) restore(m deliveryResult) {
	if waiting := d.pending[[2]string{m.Event, m.Endpoint}]; waiting != nil && m.OK {
		waiting.event.pending.Add(-1)
	}
	delete(d.pending, [2]string{m.Event, m.Endpoint})
}

// start queues the deliveries left pending in the journal and starts the workers.
func (d *dispatcher) start() {
	for _, p := range d.pending {
		d.queue = append(d.queue, p)
	}
	d.pending = nil
	for range d.srv.cfg.limits.WebhookWorkers {
		d.workers.Go(d.work)
	}
}

// enqueue schedules deliveries for new events and applies delivery faults. If webhookFaults.BeforeResponse is set, it
// waits for each delivery's first attempt, so that the webhooks arrive before the API's response.
func (d *dispatcher) enqueue(a *account, events []*event) {
	if len(events) == 0 {
		return
	}

	faults := d.currentFaults()
	var first []chan struct{}
	for _, e := range events {
		for _, id := range e.To {
			job := &delivery{acct: a, event: e, endpoint: id, done: make(chan struct{})}
			if chance(faults.Drop) {
				d.end(job, deliveryAbandoned)
				continue
			}
			first = append(first, job.done)
			delay := time.Duration(faults.DelayMS) * time.Millisecond
			if faults.ShuffleMS > 0 {
				delay += time.Duration(rand.Int64N(faults.ShuffleMS * int64(time.Millisecond)))
			}
			d.pushLater(job, delay)
			if chance(faults.Duplicate) {
				d.pushLater(&delivery{acct: a, event: e, endpoint: id, last: true}, delay)
			}
		}
	}

	if !faults.BeforeResponse {
		return
	}
	for _, done := range first {
		select {
		case <-done:
		case <-d.srv.running.Done():
		case <-time.After(d.srv.cfg.limits.WebhookTimeout):
		}
	}
}

// resend delivers an event to its endpoints once more, without retries.
func (d *dispatcher) resend(a *account, e *event) {
	for _, id := range e.To {
		d.push(&delivery{acct: a, event: e, endpoint: id, last: true})
	}
}

func chance(probability float64) bool { return probability > 0 && rand.Float64() < probability }

func (d *dispatcher) currentFaults() webhookFaults {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.faults
}

func (d *dispatcher) setFaults(t webhookFaults) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = t
}

func (d *dispatcher) push(job *delivery) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.closed {
		d.queue = append(d.queue, job)
		d.ready.Signal()
	}
}

func (d *dispatcher) pushLater(job *delivery, after time.Duration) {
	if after <= 0 {
		d.push(job)
		return
	}
	time.AfterFunc(after, func() { d.push(job) })
}

// work delivers events until the dispatcher closes. The next startup recovers queued deliveries from the journal.
func (d *dispatcher) work() {
	for {
		d.mu.Lock()
		for len(d.queue) == 0 && !d.closed {
			d.ready.Wait()
		}
		if d.closed {
			d.mu.Unlock()
			return
		}
		job := d.queue[0]
		d.queue = d.queue[1:]
		d.mu.Unlock()
		d.try(job)
	}
}

func (d *dispatcher) close() {
	d.mu.Lock()
	d.closed = true
	d.ready.Broadcast()
	d.mu.Unlock()
	d.workers.Wait()
}

// keepAttempts is the number of recent delivery attempts to retain.
const keepAttempts = 200

// deliveryAttempt is a webhook delivery attempt, as listed by /_sim/deliveries.
type deliveryAttempt struct {
	Time     time.Time `json:"time"`
	Event    string    `json:"event"`
	Type     string    `json:"type"`
	Object   string    `json:"object"`
	Endpoint string    `json:"endpoint"`
	URL      string    `json:"url"`
	Number   int       `json:"attempt"`
	Status   int       `json:"status"` // 0 if there was no response
	Error    string    `json:"error,omitempty"`
}

// target returns a delivery's URL and signing secrets. The URL is empty if the endpoint is deleted or disabled.
func (d *dispatcher) target(job *delivery) (url string, secrets []string) {
	if job.endpoint == configEndpoint {
		return d.srv.cfg.WebhookURL, []string{d.srv.cfg.WebhookSecret}
	}
	job.acct.mu.Lock()
	defer job.acct.mu.Unlock()
	h := job.acct.endpoints.get(job.endpoint)
	if h == nil || h.Sim.Deleted || h.Status != "enabled" {
		return "", nil
	}
	return h.URL, h.secrets(d.srv.clock.unix())
}

// try makes one delivery attempt and schedules a retry unless the response is a 2xx.
func (d *dispatcher) try(job *delivery) {
	url, secrets := d.target(job)
	if url == "" {
		d.end(job, deliveryAbandoned)
		return
	}

	job.attempt++
	status, err := d.post(job, url, secrets)
	ok := err == nil && status >= 200 && status < 300
	d.recordAttempt(job, url, status, err)
	if job.done != nil {
		close(job.done)
		job.done = nil
	}

	switch {
	case job.last:
	case ok:
		job.event.pending.Add(-1)
		d.end(job, deliverySucceeded)
	case job.attempt >= d.srv.cfg.limits.WebhookAttempts:
		d.srv.logger.Warn("webhook delivery abandoned", "event", job.event.ID, "type", job.event.Type, "attempts",
			job.attempt)
		d.end(job, deliveryAbandoned)
	default:
		d.pushLater(job, d.backoff(job.attempt))
	}
}

// backoff doubles from the configured base up to a minute.
func (d *dispatcher) backoff(attempt int) time.Duration {
	wait := d.srv.cfg.limits.WebhookBackoff << min(attempt-1, 16)
	return min(wait, time.Minute)
}

// request returns the signed request that delivers the event.
func (e *event) request(ctx context.Context, url string, secrets []string, now time.Time) (*http.Request, error) {
	body, err := json.MarshalIndent(e.wire(), "", "  ")
	if err != nil {
		return nil, fmt.Errorf("rendering event %s: %w", e.ID, err)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("building request to %s: %w", url, err)
	}

	req.Header.Set("Content-Type", "application/json; charset=utf-8")
	req.Header.Set("User-Agent", "Stripe/1.0 (+https://stripe.com/docs/webhooks)")
	req.Header.Set("Stripe-Signature", signatureHeader(body, secrets, now.Unix()))
	return req, nil
}

func (d *dispatcher) post(job *delivery, url string, secrets []string) (int, error) {
	ctx, cancel := context.WithTimeout(d.srv.running, d.srv.cfg.limits.WebhookTimeout)
	defer cancel()
	req, err := job.event.request(ctx, url, secrets, d.srv.cfg.Now())
	if err != nil {
		return 0, err
	}
	resp, err := d.srv.client.Do(req)
	if err != nil {
		return 0, err
	}

	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, io.LimitReader(resp.Body, 64<<10)) // drain so that the connection can be reused
	return resp.StatusCode, nil
}

type deliveryStatus int

const (
	deliverySucceeded deliveryStatus = iota
	deliveryAbandoned
)

// end journals a delivery's result. If a crash loses the record, the event is delivered again.
func (d *dispatcher) end(job *delivery, status deliveryStatus) {
	d.srv.save(outRecord{
		Account:  job.acct.name,
		Delivery: &deliveryResult{Event: job.event.ID, Endpoint: job.endpoint, OK: status == deliverySucceeded},
	})
}

func (d *dispatcher) recordAttempt(job *delivery, url string, status int, err error) {
	a := deliveryAttempt{
		Time:     d.srv.clock.now(),
		Event:    job.event.ID,
		Type:     job.event.Type,
		Object:   job.event.subject.id(),
		Endpoint: job.endpoint,
		URL:      url,
		Number:   job.attempt,
		Status:   status,
	}
	if err != nil {
		a.Error = err.Error()
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	d.recent = append(d.recent, a)
	if len(d.recent) >= 2*keepAttempts {
		d.recent = append([]deliveryAttempt(nil), d.recent[len(d.recent)-keepAttempts:]...)
	}
}

// attempts returns the newest attempts, newest first.
func (d *dispatcher) attempts(limit int) []deliveryAttempt {
	d.mu.Lock()
	defer d.mu.Unlock()
	out := []deliveryAttempt{}
	for i := len(d.recent) - 1; i >= 0 && len(out) < limit; i-- {
		out = append(out, d.recent[i])
	}
	return out
}

// signatureHeader returns a Stripe-Signature value: an HMAC-SHA256 of "{t}.{body}" for each secret.
func signatureHeader(body []byte, secrets []string, now int64) string {
	t := strconv.FormatInt(now, 10)
	header := "t=" + t
	for _, secret := range secrets {
		mac := hmac.New(sha256.New, []byte(secret))
		mac.Write([]byte(t + "."))
		mac.Write(body)
		header += ",v1=" + hex.EncodeToString(mac.Sum(nil))
	}
	return header
}
