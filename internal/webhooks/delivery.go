package webhooks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"once"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/platform/secrets"
	"shop/internal/receipts"
)

// DeliveryKind is the kind of operation that sends one event to one endpoint.
const DeliveryKind = "webhook-delivery"

var deliveryKind = once.NewKind[delivery, *response](DeliveryKind, delivery.identity).
	WithSubject(func(d delivery) (string, string) { return EndpointSubject, d.Endpoint })

// delivery is both the identity and the parameters of a delivery.
type delivery struct {
	ID       string `json:"redelivery,omitempty"` // empty for an event's first delivery
	Endpoint string `json:"endpoint"`
	Event    string `json:"event"`
}

func (d delivery) identity() once.ID {
	id := once.ID{"endpoint": d.Endpoint, "event": d.Event}
	if d.ID != "" {
		id["redelivery"] = d.ID
	}
	return id
}

// response is the result of a delivery.
type response struct {
	Status int `json:"status"` // 0 if the endpoint did not respond
}

// Config configures a Service.
type Config struct {
	Guard  Guard
	Box    *secrets.Box     // decrypts signing secrets; may be nil
	Sender *receipts.Sender // sends notices
	Log    *slog.Logger     // default slog.Default()
}

// Service runs deliveries and notices.
type Service struct {
	pool     *pgxpool.Pool
	config   Config
	client   *http.Client
	fairness fairness
}

// NewService returns a Service.
func NewService(pool *pgxpool.Pool, c Config) *Service {
	c.Log = cmp.Or(c.Log, slog.Default())
	return &Service{pool: pool, config: c, client: c.Guard.client()}
}

// Register makes client run deliveries and notices.
func (s *Service) Register(client *once.Client) {
	deliveryKind.Handle(client, s.deliver)
	noticeKind.Handle(client, s.sendNotice)
}

// deliver makes one attempt. After a crash between the response and the commit, the event is sent again with the
// same webhook-id.
func (s *Service) deliver(ctx context.Context, op *once.Op, d delivery) (*response, error) {
	endpoint, event, err := d.load(ctx, s.pool)
	if obsolete, ok := errors.AsType[*apperr.Error](err); ok {
		return nil, once.Cancel(errors.New(obsolete.Message))
	}
	if err != nil {
		return nil, err
	}

	release, err := s.fairness.admit(op, endpoint)
	if err != nil {
		return nil, err
	}
	defer release()
	if endpoint.FailingSince != nil {
		if err := acquireProbe(ctx, s.pool, op, endpoint.ID); err != nil {
			return nil, err
		}
	}

	req, err := s.signedRequest(ctx, endpoint, event)
	if err != nil {
		return nil, err
	}
	var call once.CallInfo
	err = op.Adapter().Track(ctx, func(ctx context.Context) (once.CallInfo, error) {
		call = s.post(ctx, endpoint.ID, req)
		return call, nil
	})
	if err != nil {
		return nil, err
	}
	s.fairness.observe(endpoint, time.Duration(call.DurationMS)*time.Millisecond)
	op.SetProviderRef(event.PublicID)
	if call.Error != "" {
		return &response{call.Status}, s.handleFailure(ctx, op, call)
	}

	op.OnCommit(func(ctx context.Context, tx pgx.Tx) error {
		if err := recordSuccess(ctx, tx, endpoint.ID); err != nil {
			return err
		}
		return rescheduleBacklog(ctx, tx, endpoint, op.UpdatedAt)
	})
	return &response{call.Status}, nil
}

// load returns the delivery's endpoint and event, or an *apperr.Error if it cannot be delivered.
func (d delivery) load(ctx context.Context, db postgres.DB) (Endpoint, Event, error) {
	endpoint, err := FindEndpoint(ctx, db, d.Endpoint)
	if err != nil {
		return endpoint, Event{}, err
	}
	if endpoint.State != Enabled {
		return endpoint, Event{}, apperr.New(apperr.Conflict, "The endpoint is disabled: %s.", endpoint.DisabledReason)
	}
	event, err := findEvent(ctx, db, endpoint.Merchant, d.Event)
	return endpoint, event, err
}

func (s *Service) signedRequest(ctx context.Context, endpoint Endpoint, event Event) (*http.Request, error) {
	secret, err := Secret(ctx, s.pool, s.config.Box, endpoint.ID)
	if err != nil {
		return nil, err
	}
	signer, err := standardwebhooks.NewWebhook(secret)
	if err != nil {
		return nil, fmt.Errorf("decoding the secret of %s: %w", endpoint.ID, err)
	}
	now := time.Now()
	signature, err := signer.Sign(event.PublicID, now, []byte(event.Body))
	if err != nil {
		return nil, fmt.Errorf("signing event %s: %w", event.PublicID, err)
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint.URL, strings.NewReader(event.Body))
	if err != nil {
		return nil, fmt.Errorf("building a request to %s: %w", endpoint.ID, err)
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "shop-webhooks/1")
	req.Header.Set(standardwebhooks.HeaderWebhookID, event.PublicID)
	req.Header.Set(standardwebhooks.HeaderWebhookTimestamp, strconv.FormatInt(now.Unix(), 10))
	req.Header.Set(standardwebhooks.HeaderWebhookSignature, signature)
	return req, nil
}

// post sends req. It reports anything but a 2xx response in CallInfo.Error.
func (s *Service) post(ctx context.Context, endpointID string, req *http.Request) once.CallInfo {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	start := time.Now()
	resp, err := s.client.Do(req.WithContext(ctx))
	elapsed := time.Since(start)
	call := once.CallInfo{
		Name: "deliver", Key: req.Header.Get(standardwebhooks.HeaderWebhookID), DurationMS: elapsed.Milliseconds(),
	}
	if err != nil {
		// Unwrap the *url.Error, because the URL may contain a token.
		s.config.Log.WarnContext(ctx, "webhook delivery failed", "endpoint", endpointID, "error", errors.Unwrap(err))
		call.Error = publicError(err)
		return call
	}
	defer resp.Body.Close()

	// Only the status matters. Drain the body briefly so that the connection can be reused.
	defer time.AfterFunc(250*time.Millisecond, cancel).Stop()
	_, _ = io.CopyN(io.Discard, resp.Body, 64<<10)

	if call.Status = resp.StatusCode; call.Status/100 != 2 {
		call.Error = postgres.CleanText("the endpoint returned " + resp.Status)
	}
	return call
}

// Redelivery is a request to send an event to an endpoint again, with the same webhook-id.
type Redelivery struct {
	ID       string // derived from the request, so that a duplicate has the same ID
	Endpoint string
	Event    string
}

// RedeliveryOf returns a request with the given ID to redeliver op's event.
func RedeliveryOf(op once.Operation, id string) (Redelivery, error) {
	d, err := deliveryKind.Params(op)
	if op.Kind != DeliveryKind || err != nil {
		return Redelivery{}, apperr.New(apperr.Conflict, "The operation is not a webhook delivery.")
	}
	return Redelivery{ID: id, Endpoint: d.Endpoint, Event: d.Event}, nil
}

// RequestRedelivery enqueues a new delivery in tx and returns its key. It returns apperr.NotFound for an unknown
// endpoint or event, and apperr.Conflict if the endpoint is disabled.
func RequestRedelivery(
	ctx context.Context, tx pgx.Tx, ops *once.Client, source string, r Redelivery,
) (once.Key, error) {
	if r.ID == "" {
		return "", apperr.New(apperr.Invalid, "A redelivery requires an ID.")
	}
	d := delivery(r)
	if _, _, err := d.load(ctx, tx); err != nil {
		return "", err
	}
	return deliveryKind.EnqueueTx(ctx, ops, tx, d, &once.Options{Source: source})
}
