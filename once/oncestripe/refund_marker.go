package oncestripe

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stripe/stripe-go/v76"

	"once"
)

// After a 500, Stripe may create a refund at any later time (https://docs.stripe.com/error-low-level#server-errors).
// Until then the refund is in no list, and a crash, a timeout or a restore can erase our knowledge of the response.
// So the record that a refund was sent is kept at Stripe: a marker in the PaymentIntent's metadata, written before the
// request, whose value is the Unix time on Stripe's clock and the operation's key.

// markerName returns the metadata key of an operation's marker. Stripe allows 40 characters.
func markerName(operation string) string {
	return fmt.Sprintf("%s%.24s", metadataRefundSent, operation)
}

// marker is what Stripe knows about a refund that it does not list.
type marker struct {
	sentAt time.Time        // zero if the refund was never sent, or was refused
	now    time.Time        // Stripe's clock, or the database's if a proxy has dropped the Date header
	stale  []string         // names of the markers of other refunds that Stripe now lists
	others []*stripe.Refund // other refunds that are marked but not listed
}

func (r *refundRun) parseMarker(intent *stripe.PaymentIntent, listed []*stripe.Refund) (m marker) {
	var err error
	if m.now, err = http.ParseTime(intent.LastResponse.Header.Get("Date")); err != nil {
		m.now = r.op.UpdatedAt
	}
	for name, value := range intent.Metadata {
		if !strings.HasPrefix(name, metadataRefundSent) {
			continue
		}
		sentAt, operation, _ := strings.Cut(value, " ")
		seconds, _ := strconv.ParseInt(sentAt, 10, 64) // an invalid value counts as old
		isListed := func(refund *stripe.Refund) bool { return markerName(refund.Metadata[MetadataOperation]) == name }
		switch {
		case name == markerName(string(r.op.Key)):
			m.sentAt = time.Unix(seconds, 0)
		case slices.ContainsFunc(listed, isListed):
			m.stale = append(m.stale, name)
		default:
			m.others = append(m.others, &stripe.Refund{
				Status: stripe.RefundStatusPending, Created: seconds,
				Metadata: map[string]string{MetadataOperation: operation},
			})
		}
	}
	return m
}

// writeMarker sets the marker, or removes it if value is empty. It also removes the stale ones, because Stripe allows
// 50 metadata keys. The request is safe to repeat and must never be replayed, so its key has a random part.
func (r *refundRun) writeMarker(ctx context.Context, value string) (once.CallInfo, error) {
	params := &stripe.PaymentIntentParams{
		Params:   r.requests.keyed(r.op.Key.Call("mark-" + rand.Text())),
		Metadata: map[string]string{markerName(string(r.op.Key)): value},
	}
	for _, name := range r.marker.stale {
		params.Metadata[name] = ""
	}
	_, call, err := r.requests.sendIntent(ctx, "mark", &params.Params, func() (*stripe.PaymentIntent, error) {
		return r.requests.api.PaymentIntents.Update(r.params.PaymentIntent, params)
	})
	return call, err
}

// provesNoEffect reports whether e shows that no request with the refund's key can take effect. Stripe rejects some
// requests before it looks up their key, which says nothing about an earlier request. A 403 proves nothing either:
// the permission may have been granted since, and a worker that took over may have sent the refund again.
func (r *refundRun) provesNoEffect(e *Error) bool {
	if e.Class() != ClassInvalid || e.Type == "idempotency_error" {
		return false
	}
	return r.marker.sentAt.IsZero() || e.Replayed || refusal(e) != nil
}

// requireUnusedKey returns an error unless Stripe has no response stored under the refund's key. It asks by refunding
// a PaymentIntent that does not exist: Stripe reports that, or else that the key was used with other parameters.
func (r *refundRun) requireUnusedKey(ctx context.Context, key string) error {
	_, _, err := r.requests.CreateRefund(ctx, key, r.op.Key, RefundParams{PaymentIntent: "pi_probe", Remainder: true})
	switch e := AsError(err); {
	case e == nil, e.keyConflict():
		return r.mayStillBeCreated()
	case e.Code == "resource_missing":
		return nil
	default:
		return Decide(r.op, e)
	}
}

func (r *refundRun) mayStillBeCreated() error {
	return &once.StuckError{Reason: ReasonServerError, OutcomeUnknown: true, Err: fmt.Errorf(
		"this refund was sent without a final response, so Stripe may still create it; if Stripe support confirms "+
			"that it will not, delete the metadata %s from %s, and then retry or abandon this operation",
		markerName(string(r.op.Key)), r.params.PaymentIntent)}
}
