package receipts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/platform/backoff"
	"shop/internal/platform/faultpoint"
	"shop/internal/platform/installation"
	"shop/internal/platform/mail"
	"shop/internal/platform/postgres"
)

// Reasons for which an email waits or is stuck.
const (
	ReasonMailUnavailable      once.Reason = "mail_unavailable"       // waiting: the send failed
	ReasonMailConfiguration    once.Reason = "mail_configuration"     // waiting: see mail.ErrConfiguration
	ReasonRecipientUnavailable once.Reason = "recipient_unavailable"  // waiting: see mail.ErrRecipientUnavailable
	ReasonMailRefused          once.Reason = "mail_refused"           // waiting: see mail.ErrRefused
	ReasonRenderFailed         once.Reason = "render_failed"          // waiting: nothing was sent
	ReasonMailRetriesExhausted once.Reason = "mail_retries_exhausted" // stuck

	ReasonPossiblyDelivered once.Reason = "possibly_delivered" // stuck: a retry could add a copy
)

const (
	maxCopies            = 2                   // unconfirmed attempts allowed on a transport without idempotency keys
	retryPeriod          = 30 * 24 * time.Hour // long enough for an operator to fix the mail server
	recipientRetryPeriod = 3 * 24 * time.Hour  // long enough for a recipient to empty their mailbox
	keyTTLMargin         = 4 * time.Hour       // stop relying on an idempotency key this long before it expires
)

var retryBackoff = backoff.Policy{Base: time.Second, Max: 30 * time.Minute}

// Sender runs email operations. Every attempt has the same Message-ID and idempotency key, both derived from the
// operation's key.
//
// An attempt is unconfirmed if it reached the end of DATA, or sent its API request, and then its response was lost or
// its worker crashed. Resend deduplicates the retry. SMTP cannot, so after two unconfirmed attempts the operation is
// marked stuck, and each operator's consent allows one more.
//
// A retry saves a checkpoint just before that point. The first attempt skips that write, so it counts as
// unconfirmed wherever it crashes. That alone never stops an SMTP retry.
//
// A database restore erases attempts. The email is then sent again with its original Message-ID and key.
type Sender struct {
	transport mail.Transport
	domain    string // right-hand side of Message-IDs
}

// NewSender returns a Sender that uses t. from is t's sender address, such as "Once <orders@once.example>".
// t may be nil if Send is not used.
func NewSender(t mail.Transport, from string, inst installation.Installation) *Sender {
	domain := strings.TrimRight(from[strings.LastIndex(from, "@")+1:], "> ")
	// Customers must not learn inst.ID, which tells Stripe's webhooks from forgeries when the signing secret is wrong.
	label := strings.TrimPrefix(inst.DeriveID("mail", ""), "mail_")[:12]
	return &Sender{transport: t, domain: label + "." + domain}
}

func (s *Sender) messageID(key once.Key) string { return string(key) + "@" + s.domain }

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

// checkpoint is saved when the lease of an unfinished operation is released, and by [attempt.beforeCommit].
type checkpoint struct {
	Unconfirmed int        `json:"unconfirmed,omitzero"`   // attempts that may have been delivered
	FirstLostAt *time.Time `json:"first_lost_at,omitzero"` // start of the first of them
	LastSentAt  *time.Time `json:"last_sent_at,omitzero"`  // start of the latest unconfirmed or accepted attempt
	StuckAfter  int        `json:"stuck_after,omitzero"`   // Unconfirmed when it was last marked stuck
	Accepted    *Result    `json:"accepted,omitzero"`      // the email was sent, but completing the operation failed

	FirstDeferredAt *time.Time `json:"first_deferred_at,omitzero"` // see attempt.awaitRecipient
}

// loadCheckpoint counts the first attempt as unconfirmed if it ended without saving a checkpoint.
func loadCheckpoint(op *once.Op) (checkpoint, error) {
	var saved *checkpoint
	switch err := op.Load("email", &saved); {
	case err != nil:
		return checkpoint{}, err
	case saved != nil:
		return *saved, nil
	case op.Claims > 1:
		return checkpoint{Unconfirmed: 1, FirstLostAt: cmp.Or(op.FirstSentAt, op.ClaimedAt)}, nil
	}
	return checkpoint{}, nil
}

// withUnconfirmed returns c with one more unconfirmed attempt.
func (c checkpoint) withUnconfirmed(startedAt *time.Time) checkpoint {
	c.Unconfirmed++
	c.FirstLostAt, c.LastSentAt = cmp.Or(c.FirstLostAt, startedAt), startedAt
	return c
}

// attempt is one lease on an email operation.
type attempt struct {
	checkpoint
	op        *once.Op
	transport mail.Transport
	email     Email
}

// Send is the body of a handler. It makes one attempt to send the email that render returns.
func (s *Sender) Send(ctx context.Context, op *once.Op, render func() (Email, error)) (_ *Result, err error) {
	a := &attempt{op: op, transport: s.transport}
	if a.checkpoint, err = loadCheckpoint(op); err != nil {
		return nil, err
	}
	op.Store("email", &a.checkpoint) // encoded when the lease ends
	a.email, err = render()
	a.email.Key, a.email.MessageID = op.Key.Call("email"), s.messageID(op.Key)

	switch {
	case err != nil:
		return nil, a.retry(ReasonRenderFailed, err)
	case a.Accepted != nil:
		return a.succeed(), nil
	case a.email.CancelReason != "":
		return nil, once.Cancel(errors.New(a.email.CancelReason))
	case !a.maySend():
		return nil, a.markPossiblyDelivered()
	}

	if err := faultpoint.At(ctx, op.Kind+".smtp.before"); err != nil {
		return a.handleFailure(err)
	}
	if err := op.Adapter().Track(ctx, a.submit); err != nil {
		return a.handleFailure(err)
	}
	if s.transport.Name() != "smtp" {
		err = faultpoint.At(ctx, op.Kind+".smtp.after") // Track names its own fault point after the transport
	}
	return a.succeed(), err
}

// submit calls the provider and sets a.Accepted on success.
func (a *attempt) submit(ctx context.Context) (once.CallInfo, error) {
	call := once.CallInfo{Name: a.transport.Name(), Key: a.email.MessageID}
	result := Result{MessageID: a.email.MessageID}
	if a.transport.KeyTTL() > 0 {
		call.Key = a.email.Key
	} else if a.Unconfirmed > 0 {
		result.DuplicatePossible = true
		call.Note = "An earlier attempt is unconfirmed, so this may be a second copy with the same Message-ID."
	}

	a.email.BeforeCommit = func() error { return a.beforeCommit(ctx) }
	start := time.Now()
	response, err := a.transport.Send(ctx, a.email.Message)
	call.DurationMS = time.Since(start).Milliseconds()
	if err != nil {
		call.Error, call.Lost = a.mask(err.Error()), errors.Is(err, mail.ErrOutcomeUnknown)
		return call, err
	}
	result.Response = postgres.CleanText(a.mask(response))
	call.Result, a.Accepted, a.LastSentAt = result.Response, &result, a.op.ClaimedAt
	return call, nil
}

// beforeCommit records that a retry is about to hand the email over. A crash from here until the lease ends leaves
// an unconfirmed attempt. Otherwise the end of the lease replaces the record with the attempt's outcome.
func (a *attempt) beforeCommit(ctx context.Context) error {
	if a.op.Claims == 1 {
		return nil // see loadCheckpoint
	}
	a.op.Store("email", a.withUnconfirmed(a.op.ClaimedAt))
	defer a.op.Store("email", &a.checkpoint)
	return a.op.Save(ctx)
}

// mask keeps the recipient's address, which mail servers often quote, out of stored responses and errors.
func (a *attempt) mask(text string) string {
	if a.email.To == "" {
		return text
	}
	return regexp.MustCompile(`(?i)`+regexp.QuoteMeta(a.email.To)).ReplaceAllString(text, "[recipient]")
}

func (a *attempt) succeed() *Result {
	a.op.SetProviderRef(a.Accepted.MessageID)
	if a.email.Record != nil {
		a.op.OnCommit(func(ctx context.Context, tx pgx.Tx) error { return a.email.Record(ctx, tx, *a.Accepted) })
	}
	return a.Accepted
}

func (a *attempt) handleFailure(cause error) (*Result, error) {
	switch {
	case errors.Is(cause, mail.ErrRefused):
		return a.awaitRecipient(ReasonMailRefused, retryPeriod, cause)
	case errors.Is(cause, mail.ErrConfiguration):
		return nil, a.retry(ReasonMailConfiguration, cause)
	case errors.Is(cause, mail.ErrBadRecipient):
		return a.fail(cause)
	case errors.Is(cause, mail.ErrRecipientUnavailable):
		return a.awaitRecipient(ReasonRecipientUnavailable, recipientRetryPeriod, cause)
	case errors.Is(cause, mail.ErrOutcomeUnknown):
		a.checkpoint = a.withUnconfirmed(a.op.ClaimedAt)
		if !a.maySend() {
			return nil, a.markPossiblyDelivered()
		}
	}
	return nil, a.retry(ReasonMailUnavailable, cause)
}

// fail ends the email as undeliverable.
func (a *attempt) fail(cause error) (*Result, error) {
	result := &Result{MessageID: a.email.MessageID, DuplicatePossible: a.Unconfirmed > 0}
	return result, once.Fail(errors.New(a.mask(cause.Error())))
}

// awaitRecipient retries for a period, and then fails. Anyone can cause the wait by typing an address at checkout, so
// it needs no attention.
func (a *attempt) awaitRecipient(reason once.Reason, period time.Duration, cause error) (*Result, error) {
	a.FirstDeferredAt = cmp.Or(a.FirstDeferredAt, a.op.ClaimedAt)
	until := a.FirstDeferredAt.Add(period)
	if a.op.UpdatedAt.After(until) {
		return a.fail(cause)
	}
	return nil, &once.SnoozeError{
		After: retryBackoff.Delay(a.op.Errors), ExpectedUntil: until, Reason: reason,
		Err: errors.New(a.mask(cause.Error())), OutcomeUnknown: a.Unconfirmed > 0,
	}
}

// AwaitsRecipient reports whether op is an email that is between attempts for a reason that its recipient can cause.
func AwaitsRecipient(op once.Operation) bool {
	return (op.Reason == ReasonRecipientUnavailable || op.Reason == ReasonMailRefused) &&
		(op.State == once.Waiting || op.State == once.Pending)
}

// maySend reports whether another attempt stays within the limit on duplicates.
func (a *attempt) maySend() bool {
	switch n := a.Unconfirmed; {
	case n == 0:
		return true
	case n == a.StuckAfter:
		return a.op.ConsentedAt != nil && !a.op.CancelRequested
	case a.transport.KeyTTL() == 0:
		return n < maxCopies
	}
	return a.op.UpdatedAt.Sub(*a.FirstLostAt) < a.transport.KeyTTL()-keyTTLMargin
}

// markPossiblyDelivered stops automatic retries.
func (a *attempt) markPossiblyDelivered() error {
	a.StuckAfter = a.Unconfirmed
	err := errors.New("the email was sent, but the mail server never confirmed it, so it may have been delivered")
	return &once.StuckError{Reason: ReasonPossiblyDelivered, Err: err, OutcomeUnknown: true, NeedsConsent: true}
}

func (a *attempt) retry(reason once.Reason, cause error) error {
	masked, unknown := errors.New(a.mask(cause.Error())), a.Unconfirmed > 0
	if a.op.Age() >= retryPeriod {
		err := fmt.Errorf("sending failed after %d attempts: %w", a.op.Claims, masked)
		return &once.StuckError{Reason: ReasonMailRetriesExhausted, Err: err, OutcomeUnknown: unknown}
	}
	delay := mail.RetryAfter(cause) + retryBackoff.Delay(a.op.Errors)
	return &once.SnoozeError{After: delay, Reason: reason, Err: masked, OutcomeUnknown: unknown}
}
