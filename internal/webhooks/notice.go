package webhooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"html"
	"net/url"
	"time"

	"once"
	"shop/internal/outbox"
	"shop/internal/platform/mail"
	"shop/internal/platform/opstore"
	"shop/internal/receipts"
)

// TopicDisabled is the topic of the message that an endpoint was disabled.
const TopicDisabled outbox.Topic = "webhook_endpoint.disabled"

// NoticeKind is the kind of operation that emails a merchant about a disabled endpoint.
const NoticeKind = "webhook-notice"

// maxDailyNotices limits abuse, because the merchant chooses the recipient.
const maxDailyNotices = 5

// Notice is the payload of TopicDisabled, and both the identity and the parameters of a notice.
type Notice struct {
	Endpoint string `json:"endpoint"`
	Times    int    `json:"times"` // Endpoint.DisabledTimes
}

var noticeKind = once.NewKind[Notice, *receipts.Result](NoticeKind, func(n Notice) once.ID {
	return once.ID{"endpoint": n.Endpoint, "times": n.Times}
}).WithSubject(func(n Notice) (string, string) { return EndpointSubject, n.Endpoint }).
	WithTimeout(mail.MaxSendDuration)

// NoticeRequestFor returns the notice for a TopicDisabled message.
func NoticeRequestFor(payload []byte) (once.Request, error) {
	var n Notice
	if err := json.Unmarshal(payload, &n); err != nil {
		return once.Request{}, fmt.Errorf("decoding %s: %w", TopicDisabled, err)
	}
	return noticeKind.Request(n, nil), nil
}

func (s *Service) sendNotice(ctx context.Context, op *once.Op, n Notice) (*receipts.Result, error) {
	return s.config.Sender.Send(ctx, op, func() (receipts.Email, error) {
		endpoint, err := FindEndpoint(ctx, s.pool, n.Endpoint)
		switch {
		case errors.Is(err, ErrEndpointNotFound):
			return receipts.Email{CancelReason: "the endpoint was deleted"}, nil
		case err != nil:
			return receipts.Email{}, err
		case endpoint.Contact == "":
			return receipts.Email{CancelReason: "the endpoint has no contact address"}, nil
		case endpoint.State == Enabled || endpoint.DisabledTimes != n.Times:
			return receipts.Email{CancelReason: "the endpoint was enabled again"}, nil
		}
		limited, err := s.noticeLimitReached(ctx, endpoint.Merchant, op.UpdatedAt)
		if limited {
			return receipts.Email{CancelReason: "the merchant has reached the daily notice limit"}, nil
		}
		return receipts.Email{Message: noticeMessage(endpoint)}, err
	})
}

func (s *Service) noticeLimitReached(ctx context.Context, merchant string, now time.Time) (bool, error) {
	endpoints, err := listEndpoints(ctx, s.pool, `WHERE merchant = $1`, merchant) // including deleted ones
	if err != nil {
		return false, err
	}
	filter := opstore.Filter{
		Kind: NoticeKind, Outcome: once.Succeeded, SubjectType: EndpointSubject, Limit: maxDailyNotices,
	}
	for _, e := range endpoints {
		filter.SubjectIDs = append(filter.SubjectIDs, e.ID)
	}
	latest, err := opstore.NewQueries(s.pool).List(ctx, filter)
	return len(latest) == maxDailyNotices && now.Sub(*latest[maxDailyNotices-1].FinishedAt) < 24*time.Hour, err
}

func noticeMessage(e Endpoint) mail.Message {
	host := "unknown host"
	if u, err := url.Parse(e.URL); err == nil {
		host = u.Hostname() // the rest of the URL may contain a token
	}
	text := fmt.Sprintf(`Your webhook endpoint %s (%s) was disabled: %s.

When it works again, enable it with POST /api/v1/webhook_endpoints/%[1]s/enable.
To retrieve the events that it missed, use GET /api/v1/events.
`, e.ID, host, e.DisabledReason)
	return mail.Message{
		To: e.Contact, Subject: "A webhook endpoint was disabled",
		Text: text, HTML: "<pre>" + html.EscapeString(text) + "</pre>",
	}
}
