package webhooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"log/slog"
	"net/http"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/operations"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/receipts"
)

// TopicDisabled says that an endpoint was disabled, and leads to the notice.
const TopicDisabled outbox.Topic = "webhook_endpoint.disabled"

// NoticeKind is the kind of the operation that writes to a merchant whose
// endpoint was disabled.
const NoticeKind = "webhook-notice"

// notice is what a notice is, and all that it says.
type notice struct {
	Endpoint string `json:"endpoint"`
	Times    int    `json:"times"` // how often the endpoint has been disabled; each time is a notice of its own
}

// NoticeIntent turns the payload of webhook_endpoint.disabled into the notice.
func NoticeIntent(payload []byte) (operations.Intent, error) {
	var n notice
	if err := json.Unmarshal(payload, &n); err != nil {
		return operations.Intent{}, fmt.Errorf("reading a %s message: %w", TopicDisabled, err)
	}
	return operations.NewIntent(operations.Spec{Kind: NoticeKind, Identity: n, SubjectType: EndpointSubject, SubjectID: n.Endpoint, Params: n})
}

// disable stops an endpoint and asks for the notice, inside the transaction that
// gives a delivery up.
func (s *Service) disable(ctx context.Context, tx pgx.Tx, to Endpoint, call operations.Call, gone bool) error {
	reason, failing := fmt.Sprintf("every delivery has failed for three days; at last %s", call.Problem), disableAfter.Seconds()
	if gone {
		reason, failing = fmt.Sprintf("it answered %d %s", call.Status, http.StatusText(call.Status)), 0
	}
	e, done, err := disable(ctx, tx, to.ID, reason, failing)
	if err != nil || !done {
		return err
	}
	s.log.WarnContext(ctx, "webhook endpoint disabled", "endpoint", e.ID, "merchant", e.Merchant, "reason", reason)
	return outbox.Append(ctx, tx, TopicDisabled, EndpointSubject, e.ID, notice{Endpoint: e.ID, Times: e.DisabledTimes})
}

// Notices writes to merchants.
type Notices struct {
	pool   *pgxpool.Pool
	ops    *operations.Store
	mailer receipts.Mailer
	log    *slog.Logger
}

// NewNotices returns a service that sends through m.
func NewNotices(pool *pgxpool.Pool, ops *operations.Store, m receipts.Mailer, log *slog.Logger) *Notices {
	return &Notices{pool: pool, ops: ops, mailer: m, log: log}
}

// noticeTries bounds how often a notice is tried: for about a day.
const noticeTries = 50

// lostTwice is what a person reads about a notice that is not sent any more.
const lostTwice = "the mail server may have taken the notice twice without an answer; it may have arrived twice or not at all"

// Send sends the notice with this key once, with a Message-ID that a repeat after
// a crash has too.
func (s *Notices) Send(ctx context.Context, key operations.Key, o operations.ClaimOptions) error {
	o.Outside = true
	return s.ops.Do(ctx, NoticeKind, key, o, s.send)
}

func (s *Notices) send(ctx context.Context, lease *operations.Lease) error {
	var n notice
	if err := json.Unmarshal(lease.Params, &n); err != nil {
		return s.ops.StickUnreadable(ctx, lease, err)
	}
	e, err := findEndpoint(ctx, s.pool, n.Endpoint)
	if err != nil && apperr.KindOf(err) != apperr.NotFound {
		// Nobody knows yet whom to write to, and nothing has left.
		return errors.Join(err, s.ops.Wait(ctx, lease, operations.Wait{After: 30 * time.Second, Reason: "notice not written",
			Unknown: lease.Unsure(), Problem: err.Error(), Idle: true}))
	}
	if err != nil || e.Contact == "" {
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Canceled, Problem: "there is nobody to write to"}, nil)
	}
	if lease.ProviderRef != nil {
		// The server took it, and whoever sent it could not enter it.
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Succeeded}, nil)
	}
	if e.State == Enabled || e.DisabledTimes != n.Times {
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Canceled, Problem: "the endpoint was enabled again meanwhile"}, nil)
	}
	if told, err := s.toldToday(ctx, e.Merchant); err != nil {
		return err
	} else if told >= noticesADay {
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Canceled, Problem: "the merchant got enough of these letters today"}, nil)
	}
	before, err := receipts.Lost(ctx, s.ops, lease)
	if err != nil {
		return err
	}
	keyless := s.mailer.Memory() == 0
	if keyless && before >= receipts.MaxLost {
		return s.ops.Stick(ctx, lease, lostTwice, true)
	}
	m := letter(e, lease.Key)
	call := operations.Call{Name: s.mailer.Via(), Key: m.MessageID}
	sendCtx, cancel := context.WithDeadline(ctx, lease.Deadline.Add(-time.Second))
	defer cancel()
	start := time.Now()
	call.Result, err = s.mailer.Send(sendCtx, m)
	call.DurationMS = time.Since(start).Milliseconds()
	taken := m.MessageID
	problem, ok := errors.AsType[*receipts.SendError](err)
	call.Lost = ok && problem.Unknown
	if err != nil {
		call.Problem, taken = err.Error(), ""
	}
	if err := s.ops.Progress(ctx, lease, call, taken); err != nil {
		return err
	}
	lost := call.Lost && keyless
	switch {
	case err == nil:
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Succeeded}, nil)
	case lost && before+1 >= receipts.MaxLost:
		return s.ops.Stick(ctx, lease, lostTwice, true)
	case lease.Claims >= noticeTries:
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Failed, Problem: err.Error()}, nil)
	}
	return s.ops.Wait(ctx, lease, operations.Wait{After: min(time.Minute<<min(lease.Claims-1, 5), 30*time.Minute), Reason: "mail server busy",
		Unknown: lost || before > 0, Problem: err.Error()})
}

// noticesADay bounds the letters that a merchant can have us send: the address is of
// their choice.
const noticesADay = 5

func (s *Notices) toldToday(ctx context.Context, merchant string) (n int, err error) {
	if err := s.pool.QueryRow(ctx, `SELECT count(*) FROM webhook_endpoints e JOIN operations o ON o.subject_type = $2 AND o.subject_id = e.id
		WHERE e.merchant = $1 AND o.kind = $3 AND o.outcome = 'succeeded' AND o.finished_at > clock_timestamp() - interval '1 day'`,
		merchant, EndpointSubject, NoticeKind).Scan(&n); err != nil {
		return 0, fmt.Errorf("counting the letters to %s: %w", merchant, err)
	}
	return n, nil
}

func letter(e Endpoint, key operations.Key) receipts.Mail {
	host := "unknown"
	if at, err := url.Parse(e.URL); err == nil {
		host = at.Hostname()
	}
	text := fmt.Sprintf(`Your webhook endpoint %s gets no events any more: %s.

Its host is %s.

What happened meanwhile is in GET /api/v1/events. When the endpoint works again,
enable it with POST /api/v1/webhook_endpoints/%s/enable.
`, e.ID, e.DisabledReason, host, e.ID)
	return receipts.Mail{Key: string(key), MessageID: string(key) + "@webhooks.shop", To: e.Contact, Subject: "A webhook endpoint was disabled",
		Text: text, HTML: "<pre>" + html.EscapeString(text) + "</pre>"}
}
