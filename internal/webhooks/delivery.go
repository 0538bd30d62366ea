package webhooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"shop/internal/operations"
	"shop/internal/platform/apperr"
	"shop/internal/platform/secrets"
)

// DeliveryKind is the kind of the operation that tells one endpoint one event.
const DeliveryKind = "webhook-delivery"

// deliveryIdentity is what a delivery is: once for each event and endpoint, and
// once more for each time that somebody asks for it.
type deliveryIdentity struct {
	Endpoint   string `json:"endpoint"`
	Event      string `json:"event"`
	Redelivery string `json:"redelivery,omitempty"`
}

func deliveryIntent(id deliveryIdentity) (operations.Intent, error) {
	return operations.NewIntent(operations.Spec{Kind: DeliveryKind, Identity: id, SubjectType: EndpointSubject, SubjectID: id.Endpoint, Params: id})
}

// giveUpAfter is how long a delivery is tried.
const giveUpAfter = 72 * time.Hour

// disableAfter is how long all deliveries to an endpoint may fail before it is
// disabled. It counts from the first failure, which comes a little after the
// delivery was made.
const disableAfter = giveUpAfter - time.Hour

// backoff is how long to wait after each try, about as Standard Webhooks
// recommends; the last one repeats until the delivery is given up.
var backoff = []time.Duration{5 * time.Second, time.Minute, 5 * time.Minute, 30 * time.Minute, 2 * time.Hour, 5 * time.Hour, 10 * time.Hour}

// Service delivers events.
type Service struct {
	pool     *pgxpool.Pool
	ops      *operations.Store
	client   *http.Client
	box      *secrets.Box // of the secrets; may be nil
	log      *slog.Logger
	onAnswer func(endpoint string, took time.Duration) // may be nil
}

// NewService returns a service that reaches what g lets through.
func NewService(pool *pgxpool.Pool, ops *operations.Store, g Guard, log *slog.Logger) *Service {
	return &Service{pool: pool, ops: ops, client: g.client(), log: log}
}

// OnAnswer has f told how long each endpoint took to answer, or to fail. Set it
// before the first delivery.
func (s *Service) OnAnswer(f func(endpoint string, took time.Duration)) { s.onAnswer = f }

// Deliver tries the delivery with this key once, through the one door of
// operations.Do. A crash between the receiver's answer and our record sends it
// again under the same webhook-id, by which the receiver knows it.
func (s *Service) Deliver(ctx context.Context, key operations.Key, o operations.ClaimOptions) error {
	o.Outside = true
	return s.ops.Do(ctx, DeliveryKind, key, o, s.deliver)
}

func (s *Service) deliver(ctx context.Context, lease *operations.Lease) error {
	var p deliveryIdentity
	if err := json.Unmarshal(lease.Params, &p); err != nil {
		return s.ops.StickUnreadable(ctx, lease, err)
	}
	endpoint, err := findEndpoint(ctx, s.pool, p.Endpoint)
	if apperr.KindOf(err) == apperr.NotFound {
		return s.cancel(ctx, lease, "the endpoint was deleted")
	}
	if err != nil {
		return err
	}
	if endpoint.State != Enabled {
		return s.cancel(ctx, lease, "the endpoint is disabled: "+endpoint.DisabledReason)
	}
	event, err := findEvent(ctx, s.pool, p.Event)
	if apperr.KindOf(err) == apperr.NotFound {
		return s.cancel(ctx, lease, "the event is too old to be kept")
	}
	if err != nil {
		return err
	}
	if mine, err := s.ask(ctx, lease, endpoint); err != nil {
		return err
	} else if !mine {
		return s.standBy(ctx, lease, endpoint)
	}
	call, err := s.post(ctx, lease, endpoint, event)
	if err != nil {
		return err // a fault of ours; the sweeper sends the delivery round again
	}
	if err := s.ops.Progress(ctx, lease, call, event.PublicID); err != nil {
		return err
	}
	if call.Problem == "" {
		if err := s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Succeeded, Result: map[string]int{"status": call.Status}},
			func(ctx context.Context, tx pgx.Tx) error { return noteSuccess(ctx, tx, endpoint.ID) }); err != nil {
			return err
		}
		return s.callBack(ctx, lease, endpoint)
	}
	return s.failed(ctx, lease, endpoint, call)
}

func (s *Service) cancel(ctx context.Context, lease *operations.Lease, why string) error {
	return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Canceled, Problem: why}, nil)
}

// restTime is how long the body of an answer may take whose status is known.
const restTime = 250 * time.Millisecond

// post sends the event. What goes wrong on the way or at the receiver is a
// problem of the call; an error is a fault of ours.
func (s *Service) post(ctx context.Context, lease *operations.Lease, to Endpoint, e Event) (operations.Call, error) {
	call := operations.Call{Name: "deliver", Key: e.PublicID}
	secret, err := signingKey(ctx, s.pool, s.box, to.ID)
	if err != nil {
		return call, err
	}
	signer, err := standardwebhooks.NewWebhookRaw(secret)
	if err != nil {
		return call, fmt.Errorf("reading the secret of %s: %w", to.ID, err)
	}
	now := time.Now()
	signature, err := signer.Sign(e.PublicID, now, []byte(e.Body))
	if err != nil {
		return call, fmt.Errorf("signing event %s: %w", e.PublicID, err)
	}
	ctx, cancel := context.WithDeadline(ctx, lease.Deadline.Add(-time.Second))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.URL, strings.NewReader(e.Body))
	if err != nil {
		return call, fmt.Errorf("preparing a delivery to %s: %w", to.ID, err)
	}
	req.Header = http.Header{"Content-Type": {"application/json"}, "User-Agent": {"shop-webhooks/1"},
		standardwebhooks.HeaderWebhookID:        {e.PublicID},
		standardwebhooks.HeaderWebhookTimestamp: {strconv.FormatInt(now.Unix(), 10)},
		standardwebhooks.HeaderWebhookSignature: {signature}}
	resp, err := s.client.Do(req)
	took := time.Since(now)
	call.DurationMS = took.Milliseconds()
	if s.onAnswer != nil {
		s.onAnswer(to.ID, took)
	}
	if err != nil {
		call.Problem = problemOf(err)
		if wrapped, ok := errors.AsType[*url.Error](err); ok {
			err = wrapped.Err // without the address, which may hold a token of the merchant's
		}
		s.log.WarnContext(ctx, "a delivery did not arrive", "endpoint", to.ID, "op_key", lease.Key, "error", err)
		return call, nil
	}
	defer resp.Body.Close()
	// The status is the answer. A short rest is read, so that the connection can be
	// used again; a receiver that lets us wait for more loses the connection.
	hangUp := time.AfterFunc(restTime, cancel)
	_, _ = io.CopyN(io.Discard, resp.Body, 64<<10)
	hangUp.Stop()
	call.Status = resp.StatusCode
	if resp.StatusCode < 200 || resp.StatusCode > 299 {
		call.Problem = operations.CleanText("the endpoint answered " + resp.Status) // the words are theirs
	}
	return call, nil
}

// failed parks the delivery for another try, or gives it up when it has been
// tried for three days. An endpoint that is gone, or that has failed for as
// long, is disabled in the same transaction, with the message about it.
func (s *Service) failed(ctx context.Context, lease *operations.Lease, to Endpoint, call operations.Call) error {
	gone := call.Status == http.StatusGone
	old := lease.UpdatedAt.Sub(lease.CreatedAt) >= giveUpAfter
	if gone || old {
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Failed, Problem: call.Problem,
			Result: map[string]int{"status": call.Status}}, func(ctx context.Context, tx pgx.Tx) error {
			if err := noteFailure(ctx, tx, to.ID, lease.Key, call.Problem); err != nil {
				return err
			}
			return s.disable(ctx, tx, to, call, gone)
		})
	}
	if err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error { return noteFailure(ctx, tx, to.ID, lease.Key, call.Problem) }); err != nil {
		return err
	}
	wait := backoff[min(int(lease.Claims-lease.IdleClaims), len(backoff))-1]
	wait = wait/2 + rand.N(wait/2)
	// The last try comes when the time is over, not hours after it.
	wait = min(wait, max(giveUpAfter-lease.UpdatedAt.Sub(lease.CreatedAt), time.Second))
	return s.ops.Wait(ctx, lease, operations.Wait{After: wait, Reason: waitFailing, Problem: call.Problem})
}
