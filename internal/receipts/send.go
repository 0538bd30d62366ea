package receipts

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/fault"
)

// Config of the letters.
type Config struct {
	ShopURL string // origin of the shop, for the link to the order
	From    string // sender, such as "Once <orders@once.example>"
	Demo    bool   // says in the mail that no real money moved
	// Store is the name of the database. Two databases have an order of one number,
	// and mail programs show letters of one Message-ID as one; empty in tests.
	Store string
	// Zone is the store's time zone, by which days begin; nil means UTC.
	Zone *time.Location
	// Now is the clock by which a reminder is of today; nil means the database's.
	Now func(ctx context.Context) (time.Time, error)
}

// Service sends letters.
type Service struct {
	ops    *operations.Store
	orders *orders.Store
	mailer Mailer
	config Config
	now    func(ctx context.Context) (time.Time, error)
	log    *slog.Logger
}

// NewService returns a service that sends through m.
func NewService(ops *operations.Store, os *orders.Store, m Mailer, c Config, log *slog.Logger) *Service {
	s := &Service{ops: ops, orders: os, mailer: m, config: c, now: c.Now, log: log}
	if s.now == nil {
		s.now = ops.Now
	}
	return s
}

// maxClaims bounds how often a letter is tried before a person looks at it:
// with the backoff below, for about a day.
const maxClaims = 60

// result is the stored answer of a letter.
type result struct {
	MessageID string `json:"message_id"`
	Response  string `json:"response,omitempty"`
	// SecondCopy: an earlier try may have left too, under the same Message-ID.
	SecondCopy bool `json:"second_copy_possible,omitzero"`
}

// Send sends the letter with this key once. SMTP has no idempotency key: when
// this process dies between the server's 250 and our record of it, the next one
// sends again under the same Message-ID, by which mail programs show one letter,
// and says so on the timeline. After a second answer that was lost a person
// decides. A provider that knows keys recognises the repeat.
func (s *Service) Send(ctx context.Context, key operations.Key, o operations.ClaimOptions) error {
	o.Outside = true
	return s.ops.DoAny(ctx, Kinds(), key, o, s.send)
}

func (s *Service) send(ctx context.Context, lease *operations.Lease) error {
	var p params
	if err := json.Unmarshal(lease.Params, &p); err != nil {
		return s.ops.StickUnreadable(ctx, lease, err)
	}
	m, before, obsolete, err := s.prepare(ctx, lease, p)
	switch {
	case err != nil:
		return s.unsent(ctx, lease, err)
	case lease.ProviderRef != nil:
		// The server took it, and whoever sent it could not enter it.
		return s.enter(ctx, lease, p, m, before, before.taken)
	case obsolete != "":
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Canceled, Problem: obsolete}, nil)
	case before.stop != "":
		return s.ops.Stick(ctx, lease, before.stop, true)
	}
	call := operations.Call{Name: s.mailer.Via(), Key: m.MessageID, Note: before.note}
	if s.mailer.Memory() > 0 {
		call.Key = m.Key
	}
	sendCtx, cancel := context.WithDeadline(ctx, lease.Deadline.Add(-time.Second))
	defer cancel()
	start := time.Now()
	if err = fault.At(ctx, lease.Kind, "smtp", "before"); err == nil {
		if call.Result, err = s.mailer.Send(sendCtx, m); err == nil {
			if err = fault.At(ctx, lease.Kind, "smtp", "after"); err != nil {
				err = &SendError{Unknown: true, cause: err} // it has left, whatever happens here
			}
		}
	}
	call.Result = operations.CleanText(call.Result) // the words of somebody else's server
	call.DurationMS = time.Since(start).Milliseconds()
	// What the server said is written down even when the time of the job is over:
	// otherwise a mail that was taken would go out again.
	ctx, release := context.WithDeadline(context.WithoutCancel(ctx), lease.Deadline)
	defer release()
	if err != nil {
		return s.failed(ctx, lease, call, m, before, err)
	}
	// A crash before this commit leaves a mail that has left and nobody here knows
	// of. After it nothing is sent again: whoever comes next enters the answer.
	if err := s.ops.Progress(ctx, lease, call, m.MessageID); err != nil {
		return err
	}
	return s.enter(ctx, lease, p, m, before, call.Result)
}

// prepare writes the letter and reads what became of earlier tries, and why it
// must not leave any more; "" when it may. It sends nothing.
func (s *Service) prepare(ctx context.Context, lease *operations.Lease, p params) (m Mail, before earlier, obsolete string, err error) {
	order, err := s.orders.OrderByID(ctx, p.OrderID)
	if err != nil {
		return m, before, "", err
	}
	if m, err = s.compose(ctx, lease.Key, p, order); err != nil {
		return m, before, "", err
	}
	if before, err = s.earlier(ctx, lease); err != nil {
		return m, before, "", err
	}
	obsolete, err = s.obsolete(ctx, p, order)
	return m, before, obsolete, err
}

// enter ends a letter that the server took with this answer.
func (s *Service) enter(ctx context.Context, lease *operations.Lease, p params, m Mail, before earlier, answer string) error {
	err := s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Succeeded, ProviderRef: m.MessageID,
		Result: result{MessageID: m.MessageID, Response: answer, SecondCopy: before.lost > 0 && s.mailer.Memory() == 0}},
		func(ctx context.Context, tx pgx.Tx) error { return insertReceipt(ctx, tx, lease.Key, p, m, answer) })
	if err == nil || errors.Is(err, operations.ErrLeaseLost) || lease.Claims < maxClaims {
		return err
	}
	return s.ops.Stick(ctx, lease, "the mail server took the letter, which cannot be entered here: "+err.Error(), false)
}

// unsent parks a letter of which nothing has left, and says so: a lease that
// merely passed would count as a try that may have been delivered.
func (s *Service) unsent(ctx context.Context, lease *operations.Lease, err error) error {
	ctx, release := context.WithDeadline(context.WithoutCancel(ctx), lease.Deadline)
	defer release()
	if lease.Claims >= maxClaims {
		return errors.Join(err, s.ops.Stick(ctx, lease, "the letter cannot be written: "+err.Error(), lease.Unsure()))
	}
	return errors.Join(err, s.ops.Wait(ctx, lease, operations.Wait{After: pause(lease, 0), Reason: "letter not written",
		Unknown: lease.Unsure(), Problem: err.Error(), Idle: true}))
}

// failed parks the letter or gives it up, never twice as much as is known.
func (s *Service) failed(ctx context.Context, lease *operations.Lease, call operations.Call, m Mail, before earlier, err error) error {
	sendErr, ok := errors.AsType[*SendError](err)
	if !ok {
		sendErr = &SendError{cause: err}
	}
	call.Problem, call.Lost = err.Error(), sendErr.Unknown
	if err := s.ops.Progress(ctx, lease, call, ""); err != nil {
		return err
	}
	// That this try was refused says nothing about an earlier one.
	unknown := sendErr.Unknown || before.lost > 0
	switch {
	case sendErr.Permanent:
		s.log.ErrorContext(ctx, "letter refused", "kind", lease.Kind, "op_key", lease.Key, "error", err)
		return s.ops.Complete(ctx, lease, operations.Completion{Outcome: operations.Failed,
			Result: result{MessageID: m.MessageID, SecondCopy: before.lost > 0}, Problem: err.Error()}, nil)
	case sendErr.Stop:
		return s.ops.Stick(ctx, lease, "the mail provider will not take the letter: "+err.Error(), unknown)
	case sendErr.Unknown && s.mailer.Memory() == 0 && before.lost+1 >= MaxLost:
		return s.ops.Stick(ctx, lease, lostTwice, true)
	case lease.Claims >= maxClaims:
		return s.ops.Stick(ctx, lease, "the mail server did not take the letter: "+err.Error(), unknown)
	}
	reason := "mail server busy"
	if unknown {
		reason = "mail server unknown"
	}
	return s.ops.Wait(ctx, lease, operations.Wait{After: pause(lease, sendErr.After), Reason: reason, Unknown: unknown, Problem: err.Error()})
}

// pause is how long a letter is left alone after its latest try: as long as the
// server wants at least, and not as long as all others.
func pause(lease *operations.Lease, atLeast time.Duration) time.Duration {
	ceiling := min(time.Second<<min(lease.Claims-1, 11), 30*time.Minute)
	return max(atLeast, ceiling/2) + rand.N(ceiling/2)
}
