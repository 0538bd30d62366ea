package receipts

import (
	"cmp"
	"context"
	"slices"
	"time"

	"once"
	"shop/internal/orders"
	"shop/internal/platform/opstore"
)

const (
	undeliveredWindow = 7 * 24 * time.Hour
	maxUndelivered    = 1000
)

// Undelivered returns up to 1,000 emails that failed in the last week and have not been resent successfully since,
// newest first. A receipt and its copies count once. otherKinds are the kinds of other packages that use a [Sender].
func (r *Reader) Undelivered(ctx context.Context, otherKinds ...string) ([]once.Operation, error) {
	ops := opstore.NewQueries(r.db)
	failed, err := ops.List(ctx, opstore.Filter{
		Kinds: append([]string{Kind}, otherKinds...), Outcome: once.Failed,
		DoneWithin: undeliveredWindow, Limit: maxUndelivered,
	})
	if err != nil || len(failed) == 0 {
		return nil, err
	}
	sentFilter := opstore.Filter{
		Kind: Kind, Outcome: once.Succeeded, SubjectType: orders.SubjectType, Sort: opstore.Oldest,
	}
	for _, op := range failed {
		sentFilter.SubjectIDs = append(sentFilter.SubjectIDs, op.SubjectID)
	}
	sent, err := ops.List(ctx, sentFilter)
	if err != nil {
		return nil, err
	}

	resentAt, seen := map[once.Key]time.Time{}, map[once.Key]bool{}
	for _, op := range sent {
		resentAt[OriginalKey(op)] = *op.FinishedAt
	}
	return slices.DeleteFunc(failed, func(op once.Operation) bool {
		key := OriginalKey(op)
		omit := seen[key] || resentAt[key].After(*op.FinishedAt)
		seen[key] = true
		return omit
	}), nil
}

// OriginalKey returns the key of the receipt that op resends, or else op's own key.
func OriginalKey(op once.Operation) once.Key { return cmp.Or(paramsOf(op).Original, op.Key) }
