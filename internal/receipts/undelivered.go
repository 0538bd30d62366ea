package receipts

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"time"

	"shop/internal/operations"
)

const (
	undeliveredWindow = 7 * 24 * time.Hour
	maxUndelivered    = 1000
)

// Undelivered returns up to 1,000 emails that failed in the last week and have not been resent successfully since,
// newest first. A receipt and its copies count once. otherKinds are the kinds of other packages that use a [Sender].
func (r *Reader) Undelivered(ctx context.Context, otherKinds ...string) ([]operations.Operation, error) {
	ops := operations.NewQueries(r.db)
	failed, err := ops.List(ctx, operations.Filter{
		Kinds: append(Kinds(), otherKinds...), Outcome: operations.Failed,
		DoneWithin: undeliveredWindow, Limit: maxUndelivered,
	})
	if err != nil || len(failed) == 0 {
		return nil, err
	}
	resends, err := ops.List(ctx, operations.Filter{
		Kind: ResendKind, Outcome: operations.Succeeded, DoneWithin: undeliveredWindow, Sort: operations.Oldest,
	})
	if err != nil {
		return nil, err
	}

	resentAt, seen := map[operations.Key]time.Time{}, map[operations.Key]bool{}
	for _, op := range resends {
		resentAt[originalKey(op)] = *op.FinishedAt
	}
	return slices.DeleteFunc(failed, func(op operations.Operation) bool {
		key := originalKey(op)
		omit := seen[key] || resentAt[key].After(*op.FinishedAt)
		seen[key] = true
		return omit
	}), nil
}

// originalKey returns the key of the receipt that op resends, or else op's own key.
func originalKey(op operations.Operation) operations.Key {
	var identity struct{ Receipt operations.Key }
	_ = json.Unmarshal(op.Identity, &identity) // only a resend has this member
	return cmp.Or(identity.Receipt, op.Key)
}
