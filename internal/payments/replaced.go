package payments

import (
	"context"
	"errors"
	"time"

	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/payments/stripe"
)

// A restore brings back the requests that were unfinished in the backup. In the erased history, one of them may have
// been abandoned and requested again, so running it now would move the money twice. That shows at Stripe as a later
// object which our own operations did not send. The earlier request is then canceled, and the merchant can repeat it.

func possiblyReplaced(later string) *oncestripe.Failure {
	return &oncestripe.Failure{
		Outcome: once.Canceled, Code: "possibly_replaced",
		Detail: "not sent, because it may have been replaced by " + later + ", which a database restore erased; " +
			"request it again if both are wanted",
	}
}

// requestedAt returns when op was requested, at the precision of Stripe's timestamps.
func requestedAt(op *once.Op) time.Time { return op.CreatedAt.Truncate(time.Second) }

// checkRefundNotReplaced returns an error if others include a later refund that a restore has erased.
func (s *Service) checkRefundNotReplaced(ctx context.Context, op *once.Op, others []*sdk.Refund) error {
	for _, refund := range others {
		other := stripe.ConvertRefund(refund)
		id, unlisted := other.Metadata[stripe.MetadataRefund], refund.ID == ""
		if unlisted {
			id = "a refund that Stripe may still create"
		}
		if id == "" || other.Unsuccessful() || other.Created.Before(requestedAt(op)) {
			continue
		}
		sender, err := s.ops.Get(ctx, other.Operation)
		if err != nil && !errors.Is(err, once.ErrNotFound) {
			return err
		}
		result, _ := refunds.Result(sender)
		switch {
		case unlisted && sender.FirstSentAt != nil: // the database knows that it was sent
		case result.Adopted, sender.State != once.Running && sender.ProviderRef == "" && !sender.OutcomeUnknown:
			return possiblyReplaced(id)
		case sender.State == once.Running && sender.ProviderRef == "" && !sender.OutcomeUnknown:
			return once.Snooze(time.Second) // its result will show whether it has sent or found that refund
		}
	}
	return nil
}
