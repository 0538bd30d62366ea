package receipts

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/backoff"
	"shop/internal/platform/fault"
	"shop/internal/platform/installation"
	"shop/internal/platform/mail"
)

// Reasons for which an email waits or is stuck.
const (
	ReasonMailUnavailable      once.Reason = "mail_unavailable"       // waiting: the send failed
	ReasonMailConfiguration    once.Reason = "mail_configuration"     // waiting: see mail.ErrConfiguration
	ReasonRenderFailed         once.Reason = "render_failed"          // waiting: nothing was sent
	ReasonPossiblyDelivered    once.Reason = "possibly_delivered"     // stuck: a retry could add a copy
	ReasonMailRetriesExhausted once.Reason = "mail_retries_exhausted" // stuck
)

const (
	maxCopies    = 2                   // unconfirmed attempts allowed on a transport without idempotency keys
	retryPeriod  = 30 * 24 * time.Hour // long enough for an operator to fix the mail server
	keyTTLMargin = 4 * time.Hour       // stop relying on an idempotency key this long before it expires
	writeTimeout = 10 * time.Second    // for storing an attempt's outcome
)

var retryBackoff = backoff.Policy{Base: time.Second, Max: 30 * time.Minute}

// Sender runs email operations. Every attempt has the same Message-ID and idempotency key, both derived from the
// operation's key.
//
// An attempt is unconfirmed if its response was lost or its worker crashed. Resend deduplicates the retry. SMTP
// cannot, so after two unconfirmed attempts the operation is marked stuck, and each requeue allows one more.
//
// A database restore erases attempts. The email is then sent again with its original Message-ID and key.
type Sender struct {
	transport mail.Transport
	domain    string // right-hand side of Message-IDs
}

// NewSender returns a Sender that uses t. from is t's sender address, such as "Once <orders@once.example>".
func NewSender(t mail.Transport, from string, inst installation.Installation) *Sender {
	domain := strings.TrimRight(from[strings.LastIndex(from, "@")+1:], "> ")
	return &Sender{transport: t, domain: inst.ID + "." + domain}
}

// Email is what an operation wants to send.
type Email struct {
	mail.Message        // the Sender sets Key and MessageID
	CancelReason string // if not empty, the email is no longer wanted
	// Record, if not nil, runs in the transaction that completes a successful send.
	Record func(ctx context.Context, tx pgx.Tx, r Result) error
}

// Result is the stored result of an email operation.
type Result struct {
	MessageID         string `json:"message_id"`
	Response          string `json:"response,omitempty"`          // from the provider
	DuplicatePossible bool   `json:"duplicate_possible,omitzero"` // an earlier attempt may have been delivered
}

// checkpoint is saved only after something has gone wrong. A lost response is saved by the write that releases the
// lease, so that one attempt cannot count as both a lost response and an expiration.
type checkpoint struct {
	LostResponses int        `json:"lost_responses,omitzero"`
	FirstLostAt   *time.Time `json:"first_lost_at,omitzero"`
	StuckAfter    int        `json:"stuck_after,omitzero"` // unconfirmed attempts when it was last marked stuck
	Accepted      *Result    `json:"accepted,omitzero"`    // the email was sent, but completing the operation failed
}

// attempt is one lease on an email operation.
type attempt struct {
	checkpoint
	lease     *once.Op
	transport mail.Transport
	email     Email
}

// Send makes one attempt to send the email that render returns, and ends the lease.
func (s *Sender) Send(ctx context.Context, lease *once.Op, render func() (Email, error)) (err error) {
	a := &attempt{lease: lease, transport: s.transport}
	if lease.Checkpoint != nil {
		if err := json.Unmarshal(lease.Checkpoint, &a.checkpoint); err != nil {
			return fmt.Errorf("decoding the checkpoint of %s: %w", lease.Key, err)
		}
	}
	a.email, err = render()
	a.email.Key, a.email.MessageID = lease.Key.Call("email"), string(lease.Key)+"@"+s.domain

	switch {
	case err != nil:
		// Release the lease. If it expired, it would count as an unconfirmed attempt.
		return a.retry(ctx, ReasonRenderFailed, err)
	case a.Accepted != nil:
		return a.complete(ctx)
	case a.email.CancelReason != "":
		return lease.Complete(ctx,
			once.Completion{Outcome: once.Canceled, Error: a.email.CancelReason}, nil)
	case !a.maySend():
		return a.markPossiblyDelivered(ctx)
	}
	return a.send(ctx)
}

func (a *attempt) send(ctx context.Context) error {
	if err := fault.At(ctx, a.lease.Kind, "smtp", "before"); err != nil {
		return a.retry(ctx, ReasonMailUnavailable, err)
	}
	var sendErr error
	err := a.lease.Track(ctx, func(ctx context.Context) (call once.CallInfo, _ error) {
		call, sendErr = a.submit(ctx)
		return call, nil
	})
	if err == nil && a.transport.Name() != "smtp" {
		err = fault.At(ctx, a.lease.Kind, "smtp", "after") // Call names its own fault point after the transport
	}

	// A crash from here until the next commit leaves an unconfirmed attempt.
	ctx, cancel := detach(ctx)
	defer cancel()
	if sendErr != nil {
		return a.handleFailure(ctx, sendErr)
	}
	if err == nil {
		err = a.complete(ctx)
	}
	if a.Accepted != nil && a.lease.State == once.Running && !errors.Is(err, once.ErrLeaseLost) {
		// Let the next lease holder complete the operation without sending again.
		return errors.Join(err, a.lease.SaveCheckpoint(ctx, once.Checkpoint{Data: a.checkpoint}))
	}
	return err
}

// submit calls the provider and sets a.Accepted on success.
func (a *attempt) submit(ctx context.Context) (once.CallInfo, error) {
	call := once.CallInfo{Name: a.transport.Name(), Key: a.email.MessageID}
	result := Result{MessageID: a.email.MessageID}
	if a.transport.KeyTTL() > 0 {
		call.Key = a.email.Key
	} else if a.unconfirmed() > 0 {
		result.DuplicatePossible = true
		call.Note = "An earlier attempt is unconfirmed, so this may be a second copy with the same Message-ID."
	}

	start := time.Now()
	response, err := a.transport.Send(ctx, a.email.Message)
	call.DurationMS = time.Since(start).Milliseconds()
	if err != nil {
		call.Error, call.Lost = a.mask(err.Error()), errors.Is(err, mail.ErrOutcomeUnknown)
		return call, err
	}
	response = a.mask(response)
	result.Response = once.CleanText(response)
	call.Result, a.Accepted = response, &result
	return call, nil
}

// mask keeps the recipient's address, which mail servers often quote, out of stored responses and errors.
func (a *attempt) mask(text string) string {
	if a.email.To == "" {
		return text
	}
	return regexp.MustCompile(`(?i)`+regexp.QuoteMeta(a.email.To)).ReplaceAllString(text, "[recipient]")
}

func (a *attempt) complete(ctx context.Context) error {
	done := once.Completion{Outcome: once.Succeeded, Result: a.Accepted, ProviderRef: a.Accepted.MessageID}
	return a.lease.Complete(ctx, done, func(ctx context.Context, tx pgx.Tx) error {
		if a.email.Record == nil {
			return nil
		}
		return a.email.Record(ctx, tx, *a.Accepted)
	})
}

func (a *attempt) handleFailure(ctx context.Context, cause error) error {
	switch {
	case errors.Is(cause, mail.ErrConfiguration):
		return a.retry(ctx, ReasonMailConfiguration, cause)
	case errors.Is(cause, mail.ErrBadRecipient):
		return a.lease.Complete(ctx, once.Completion{
			Outcome: once.Failed,
			Result:  Result{MessageID: a.email.MessageID, DuplicatePossible: a.unconfirmed() > 0},
			Error:   a.mask(cause.Error()),
		}, nil)
	case errors.Is(cause, mail.ErrOutcomeUnknown):
		a.LostResponses++
		a.FirstLostAt = cmp.Or(a.FirstLostAt, a.lease.ClaimedAt)
		if !a.maySend() {
			return a.markPossiblyDelivered(ctx)
		}
	}
	return a.retry(ctx, ReasonMailUnavailable, cause)
}

// unconfirmed returns the number of attempts that may have been delivered.
func (a *attempt) unconfirmed() int { return a.lease.Expirations + a.LostResponses }

// maySend reports whether another attempt stays within the limit on duplicates.
func (a *attempt) maySend() bool {
	switch n := a.unconfirmed(); {
	case n == 0:
		return true
	case n == a.StuckAfter:
		return !a.lease.Early // unless this is a status check, an operator has requeued it
	case a.transport.KeyTTL() == 0:
		return n < maxCopies
	}
	firstSent := cmp.Or(a.lease.FirstSentAt, a.lease.ClaimedAt)
	if a.lease.Expirations == 0 {
		firstSent = cmp.Or(a.FirstLostAt, firstSent) // earlier attempts were refused, so they did not use the key
	}
	return a.lease.UpdatedAt.Sub(*firstSent) < a.transport.KeyTTL()-keyTTLMargin
}

// markPossiblyDelivered stops automatic retries.
func (a *attempt) markPossiblyDelivered(ctx context.Context) error {
	a.StuckAfter = a.unconfirmed()
	return a.lease.MarkStuck(ctx, once.StuckParams{
		Reason: ReasonPossiblyDelivered, OutcomeUnknown: true, Checkpoint: a.checkpoint,
		Error: "the email may have been delivered, and a retry could duplicate it; retry only if it did not arrive",
	}, nil)
}

func (a *attempt) retry(ctx context.Context, reason once.Reason, cause error) error {
	ctx, cancel := detach(ctx)
	defer cancel()

	unknown := a.unconfirmed() > 0
	if a.lease.Age() >= retryPeriod {
		return a.lease.MarkStuck(ctx, once.StuckParams{
			Reason: ReasonMailRetriesExhausted, OutcomeUnknown: unknown, Checkpoint: a.checkpoint,
			Error: fmt.Sprintf("sending failed after %d attempts: %v", a.lease.Claims, a.mask(cause.Error())),
		}, nil)
	}
	return a.lease.Wait(ctx, once.WaitParams{
		After:  mail.RetryAfter(cause) + retryBackoff.Delay(int(a.lease.Claims-1)),
		Reason: reason, Error: a.mask(cause.Error()), OutcomeUnknown: unknown, Checkpoint: a.checkpoint,
	})
}

// detach returns a context that outlives a canceled job, so that a known outcome is still stored.
func detach(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
}
