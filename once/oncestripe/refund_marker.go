package oncestripe

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// After a 500, Stripe may create a refund at any later time (https://docs.stripe.com/error-low-level#server-errors).
// Until then the refund is in no list, and a crash, a timeout or a restore can erase our knowledge of the response.
// So a refund's state is kept at Stripe, in a marker in the PaymentIntent's metadata. Its value is one of:
//
//	<Unix time on Stripe's clock> <operation key>   sent; written before the request, and removable once it is listed
//	ended                                           abandoned; never removed
//	ended <code>                                    refused; never removed

// markerName returns the metadata key of an operation's marker. Stripe allows 40 characters.
func markerName(operation string) string {
	return fmt.Sprintf("%s%.24s", metadataRefundSent, operation)
}

type markerState int

const (
	markerAbsent markerState = iota
	markerSent
	markerEnded
)

const endedValue = "ended"

// maxMetadataKeys is Stripe's limit: https://docs.stripe.com/metadata
const maxMetadataKeys = 50

// marker is what Stripe knows about a refund that it does not list.
type marker struct {
	state   markerState
	sentAt  time.Time // if sent
	refusal string    // if ended: the refusal's code, or empty if it was abandoned
}

func parseMarker(value string) marker {
	first, rest, _ := strings.Cut(value, " ")
	if first == endedValue {
		return marker{state: markerEnded, refusal: rest}
	}
	seconds, _ := strconv.ParseInt(first, 10, 64) // an invalid value counts as old
	return marker{state: markerSent, sentAt: time.Unix(seconds, 0)}
}

// markers describes a PaymentIntent's metadata to one of its refunds.
type markers struct {
	own   marker
	now   time.Time // Stripe's clock, or the database's if a proxy has dropped the Date header
	stale []string  // names of the sent markers of other refunds that Stripe now lists
	full  bool      // the metadata has no room for another key
	busy  bool      // another refund is being sent, so its marker should become stale
}

func (r refundRun) readMarkers(intent *stripe.PaymentIntent, listed []*stripe.Refund) markers {
	now, err := http.ParseTime(intent.LastResponse.Header.Get("Date"))
	if err != nil {
		now = r.op.UpdatedAt
	}
	isListed := map[string]bool{}
	for _, refund := range listed {
		isListed[markerName(refund.Metadata[MetadataOperation])] = true
	}

	m := markers{now: now, full: len(intent.Metadata) >= maxMetadataKeys}
	for name, value := range intent.Metadata {
		if !strings.HasPrefix(name, metadataRefundSent) {
			continue
		}
		switch found := parseMarker(value); {
		case name == markerName(string(r.op.Key)):
			m.own = found
		case found.state == markerSent && isListed[name]:
			m.stale = append(m.stale, name)
		case found.state == markerSent && now.Sub(found.sentAt) <= r.config.KeyWindow:
			m.busy = true
		}
	}
	return m
}

// makeRoom returns an error unless the refund has a marker, or there is room to add one.
func (r refundRun) makeRoom(ctx context.Context, m markers) error {
	switch {
	case m.own.state != markerAbsent, !m.full:
		return nil
	case len(m.stale) > 0:
		return r.updateMetadata(ctx, r.freshKey(), m.removeStale())
	case m.busy:
		return retryLater(r.op, &Error{Message: "other refunds of this payment are using all of its metadata keys"})
	}
	return &once.StuckError{Reason: ReasonMetadataFull, Err: fmt.Errorf(
		"%s has %d metadata keys, which leaves no room for this refund's marker",
		r.params.PaymentIntent, maxMetadataKeys)}
}

// markSent writes the sent marker, and removes the stale ones so that they do not accumulate.
func (r refundRun) markSent(ctx context.Context, m markers) error {
	if err := r.checkMetadata(r.params.Metadata, nil); err != nil {
		return err
	}
	metadata := m.removeStale()
	metadata[markerName(string(r.op.Key))] = fmt.Sprintf("%d %s", m.now.Unix(), r.op.Key)
	return r.updateMetadata(ctx, r.freshKey(), metadata)
}

// removeStale returns the metadata of an update that removes the stale markers.
func (m markers) removeStale() map[string]string {
	metadata := map[string]string{}
	for _, name := range m.stale {
		metadata[name] = ""
	}
	return metadata
}

// markEnded writes the ended marker of a refund that is known to have had no effect.
func (r refundRun) markEnded(ctx context.Context, refusal string) error {
	value := strings.TrimSpace(endedValue + " " + refusal)
	return r.updateMetadata(ctx, r.freshKey(), map[string]string{markerName(string(r.op.Key)): value})
}

var errKeyUsed = errors.New("the refund has used its idempotency key")

// takeKey writes the ended marker under the refund's own idempotency key. Success proves that no refund has used the
// key, and makes Stripe reject one that is still on its way. Otherwise it returns errKeyUsed, or an error to retry.
//
// The request must be the same every time, or a conflict with an earlier one would be mistaken for the refund.
func (r refundRun) takeKey(ctx context.Context) error {
	err := r.updateMetadata(ctx, r.key(), map[string]string{markerName(string(r.op.Key)): endedValue})
	if errors.Is(err, errReplayed) { // nothing was written, and a worker without a lease may have written sent since
		return r.markEnded(ctx, "")
	}
	if e, ok := errors.AsType[*Error](err); ok && e.Type == "idempotency_error" {
		if e.keyConflict() {
			return errKeyUsed
		}
		return retryLater(r.op, e)
	}
	return err
}

// freshKey returns the key of an update that is safe to repeat and must never be replayed.
func (r refundRun) freshKey() string { return r.op.Key.Call("mark-" + rand.Text()) }

func (r refundRun) updateMetadata(ctx context.Context, key string, metadata map[string]string) error {
	params := &stripe.PaymentIntentParams{Params: r.requests.keyed(key), Metadata: metadata}
	_, err := track(ctx, r.op, func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
		return r.requests.sendIntent(ctx, "mark", &params.Params, func() (*stripe.PaymentIntent, error) {
			return r.requests.api.PaymentIntents.Update(r.params.PaymentIntent, params)
		})
	})
	if e, ok := errors.AsType[*Error](err); ok && strings.HasPrefix(e.Param, "metadata") {
		return retryLater(r.op, e) // another refund has taken the last key since we read the metadata
	}
	return err
}
