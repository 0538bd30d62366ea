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

// See "The refund protocol" in once/DESIGN.md.
//
// After a 500, Stripe may create a refund at any later time (https://docs.stripe.com/error-low-level#server-errors).
// Until then the refund is in no list, and a crash, a timeout or a restore can erase our knowledge of the response. So
// a refund's state is kept at Stripe, in a marker in the PaymentIntent's metadata. The marker's value is one of:
//
//	<Unix time on Stripe's clock> <operation key>   sent; written before sending, removable once the refund is listed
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

// marker is the parsed value of a refund's marker.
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
	seconds, _ := strconv.ParseInt(first, 10, 64) // an invalid value counts as sent long ago, which needs an operator
	return marker{state: markerSent, sentAt: time.Unix(seconds, 0)}
}

// markers is what a refund's run needs to know about the PaymentIntent's metadata. Another refund's sent marker is
// stale once Stripe lists that refund: the list then shows that it was sent, so the marker can be removed.
type markers struct {
	own   marker
	now   time.Time // Stripe's clock, or the database's if a proxy has dropped the Date header
	stale []string  // the metadata keys of the stale markers
	full  bool      // the metadata has no room for another key
	busy  bool      // another refund was sent recently and is not listed yet, so its marker may soon be stale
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

// makeRoom makes sure that the metadata has room for this refund's marker, by removing stale markers if it is full. If
// no marker is stale, it returns an error: a retry if a marker should soon become stale, and otherwise a StuckError.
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

// takeKey writes the ended marker under the refund's own idempotency key. Stripe accepts a key for only one request.
// Success therefore proves that the refund has not used the key, and makes Stripe reject a refund request that is still
// on its way. If the refund has used the key, takeKey returns errKeyUsed. Any other error proves nothing.
//
// The update must have the same parameters every time. Otherwise it would conflict with an earlier call of takeKey, and
// we would conclude that the refund had been sent.
func (r refundRun) takeKey(ctx context.Context) error {
	err := r.updateMetadata(ctx, r.key(), map[string]string{markerName(string(r.op.Key)): endedValue})
	if errors.Is(err, errReplayed) {
		// An earlier run has taken the key, and this replay has written nothing. A worker that has lost its lease may
		// have changed the marker to sent in between, so write the ended marker again.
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

// freshKey returns a random idempotency key for a metadata update. Such an update is safe to repeat, whereas a replay
// would report success without writing anything.
func (r refundRun) freshKey() string { return r.op.Key.Call("mark-" + rand.Text()) }

func (r refundRun) updateMetadata(ctx context.Context, key string, metadata map[string]string) error {
	params := &stripe.PaymentIntentParams{Params: r.requests.keyed(key), Metadata: metadata}
	_, err := track(ctx, r.op, func(ctx context.Context) (*stripe.PaymentIntent, once.CallInfo, error) {
		return r.requests.sendIntent(ctx, "mark", &params.Params, func() (*stripe.PaymentIntent, error) {
			return r.requests.api.PaymentIntents.Update(r.params.PaymentIntent, params)
		})
	})
	if e, ok := errors.AsType[*Error](err); ok && strings.HasPrefix(e.Param, "metadata") {
		return retryLater(r.op, e) // another refund has filled the metadata since we read it
	}
	return err
}
