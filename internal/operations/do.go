package operations

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"

	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
)

// Do is the one door to an effect beyond the database: the first delivery, a
// repeat, a retry after a crash and an operator's click all come in here. It
// claims the operation and lets work move it as far as it can go now; work ends
// with Complete, Wait, Stick or Release.
//
// An operation that is done is counted as a repeat; one that is held, not due
// or stuck is left alone; a lease that is lost on the way is somebody else's
// business now, and whatever was done at the provider they find under the same
// keys. None of these is an error, except an early look at an operation that is
// held: its holder may have asked before the answer came, so the look has to be
// repeated, and ErrLeaseHeld says so.
//
// A key of an operation of another kind is an error: its parameters would be
// read as something that they are not.
func (s *Store) Do(ctx context.Context, kind string, key Key, o ClaimOptions, work func(ctx context.Context, l *Lease) error) error {
	return s.DoAny(ctx, []string{kind}, key, o, work)
}

// DoAny is Do for work that moves operations of several kinds.
func (s *Store) DoAny(ctx context.Context, kinds []string, key Key, o ClaimOptions, work func(ctx context.Context, l *Lease) error) error {
	op, err := s.Get(ctx, key)
	if err != nil {
		return err
	}
	if !slices.Contains(kinds, op.Kind) {
		return fmt.Errorf("operation %s is a %s, and one of %v was expected", key, op.Kind, kinds)
	}
	lease, done, err := s.Claim(ctx, op.Intent(), o)
	switch {
	case done != nil:
		return nil
	case errors.Is(err, ErrLeaseHeld) && o.Early:
		return err
	case errors.Is(err, ErrLeaseHeld), errors.Is(err, ErrNotDue), errors.Is(err, ErrStuck):
		s.log.InfoContext(ctx, "operation left alone", "kind", op.Kind, "op_key", key, "why", err)
		return nil
	case err != nil:
		return err
	}
	ctx = fault.About(ctx, string(key))
	if err = fault.At(ctx, op.Kind, "claim", "after"); err == nil {
		err = s.run(ctx, lease, work)
	}
	if err != nil {
		err = s.despair(ctx, lease, err)
	}
	if errors.Is(err, ErrLeaseLost) {
		s.log.WarnContext(ctx, "operation taken over", "kind", op.Kind, "op_key", key, "fence", lease.Fence)
		return nil
	}
	return err
}

// run makes a panic of the work an error like any other, so that it is counted as
// one. Nobody above sees the panic any more, so its stack goes to the log here.
func (s *Store) run(ctx context.Context, l *Lease, work func(ctx context.Context, l *Lease) error) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			s.log.ErrorContext(ctx, "work panicked", "kind", l.Kind, "op_key", l.Key, "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
			err = fmt.Errorf("working on %s %s: panic: %v", l.Kind, l.Key, cause)
		}
	}()
	return work(ctx, l)
}

// hopeless is after how many claims in a row that came to nothing an operation whose
// work ends in an error goes to a person. What the provider refuses or does not answer
// is no error, but makes the operation wait; an error is something that nobody has
// thought of, and would come again each time that the lease has passed, with nobody told.
const hopeless = 50

func (s *Store) despair(ctx context.Context, l *Lease, err error) error {
	if l.Claims < hopeless || errors.Is(err, ErrLeaseLost) || ctx.Err() != nil || postgres.OfTheMoment(err) {
		return err
	}
	n, countErr := s.inVain(ctx, l.Key)
	if countErr != nil {
		return errors.Join(err, countErr)
	}
	if n < hopeless {
		return err
	}
	return errors.Join(err, s.Stick(ctx, l, fmt.Sprintf("it was begun %d times, and went wrong here again: %v", n, err), l.SentBefore || l.Called))
}

// inVain counts the claims, the present one included, since the operation last waited
// or was given back, as it does when all goes well, or since a person acted on it.
func (s *Store) inVain(ctx context.Context, key Key) (n int, err error) {
	if err := s.pool.QueryRow(ctx, `SELECT count(*) FROM operation_events WHERE op_key = $1 AND type IN ('claimed', 'taken_over')
		AND id > coalesce((SELECT max(id) FROM operation_events WHERE op_key = $1 AND type IN ('waiting', 'released', 'operator_action')), 0)`,
		key).Scan(&n); err != nil {
		return 0, fmt.Errorf("counting in vain claims of %s: %w", key, err)
	}
	return n, nil
}

// StickUnreadable gives an operation to a person whose stored parameters this
// program cannot read. Nothing was sent under such a claim, so that however often
// somebody tries it again, it is known still that it never was.
func (s *Store) StickUnreadable(ctx context.Context, l *Lease, err error) error {
	return s.write(ctx, l, "handing over", stickSQL,
		stickArgs(fmt.Sprintf("the stored parameters cannot be read: %v", err), l.SentBefore, !l.Called))
}
