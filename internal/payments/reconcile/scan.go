package reconcile

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/oncestripe"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/postgres"
)

const maxListed = 1000 // open orphans, and open reviews, that one run reads

// scan is the state of one run.
type scan struct {
	*Reconciler
	report  Report
	objects map[once.Key]string // the first refund seen for each operation
}

func (r *Reconciler) newScan(since time.Time) *scan {
	return &scan{Reconciler: r, report: newReport(since), objects: map[once.Key]string{}}
}

// compareRange compares the objects created in a range and returns their number.
func (s *scan) compareRange(ctx context.Context, created stripe.Range) (int, error) {
	before := s.report.Compared
	if err := s.gateway.PaymentIntents(ctx, created, counted(ctx, s, s.compareIntent)); err != nil {
		return 0, err
	}
	if err := s.gateway.Refunds(ctx, created, counted(ctx, s, s.compareRefund)); err != nil {
		return 0, err
	}
	err := s.gateway.Disputes(ctx, created, counted(ctx, s, s.compareDispute))
	return s.report.Compared - before, err
}

func counted[T any](ctx context.Context, s *scan, compare func(context.Context, T) error) func(T) error {
	return func(object T) error {
		s.report.Compared++
		return compare(ctx, object)
	}
}

func (s *scan) compareIntent(ctx context.Context, pi *sdk.PaymentIntent) error {
	switch finding, err := s.comparer.CompareIntent(ctx, pi); {
	case err != nil:
		return err
	case finding == payments.FindingStale:
		s.report.Charges = append(s.report.Charges, pi.ID)
	case finding == payments.FindingOrphan:
		s.report.Orphans = append(s.report.Orphans, pi.ID)
	}
	return nil
}

func (s *scan) compareRefund(ctx context.Context, remote *sdk.Refund) error {
	// Another installation's operations are not ours to check, although its refund may concern one of our payments.
	owner := cmp.Or(remote.Metadata[stripe.MetadataInstallation], s.installation)
	if owner == s.installation && !stripe.Unsuccessful(remote) {
		if err := s.checkDuplicate(ctx, remote); err != nil {
			return err
		}
	}
	intent := stripe.IntentID(remote.PaymentIntent)
	switch finding, local, err := s.comparer.CompareRefund(ctx, remote); {
	case err != nil:
		return err
	case finding == payments.FindingMismatch:
		s.report.RefundMismatches = append(s.report.RefundMismatches, RefundMismatch{
			Refund: local.PublicID, OrderID: local.OrderID, PaymentIntent: intent,
			Amount: local.Amount.Amount, Currency: local.Amount.Currency, State: local.State,
			ProviderRefund: remote.ID, ProviderStatus: string(remote.Status),
			ProviderAmount: remote.Amount, ProviderCurrency: string(remote.Currency),
		})
	case finding == payments.FindingStale && !slices.Contains(s.report.Refunds, intent):
		s.report.Refunds = append(s.report.Refunds, intent)
		return s.requestSync(ctx, payments.TopicSyncIntent, payments.SyncRequest{PaymentIntent: intent})
	}
	return nil
}

func (s *scan) compareDispute(ctx context.Context, d *sdk.Dispute) error {
	finding, err := s.comparer.CompareDispute(ctx, d)
	if finding != payments.FindingStale || slices.Contains(s.report.Disputes, d.ID) {
		return err
	}
	s.report.Disputes = append(s.report.Disputes, d.ID)
	request := payments.SyncRequest{PaymentIntent: stripe.IntentID(d.PaymentIntent), Dispute: d.ID}
	return s.requestSync(ctx, payments.TopicSyncDispute, request)
}

func (s *scan) requestSync(ctx context.Context, topic outbox.Topic, r payments.SyncRequest) error {
	return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error { return payments.RequestSync(ctx, tx, topic, r) })
}

// checkDuplicate reports a second refund for the same operation. It checks the stored provider reference
// and the objects seen in this run, because a restore may have lost the reference.
func (s *scan) checkDuplicate(ctx context.Context, remote *sdk.Refund) error {
	key, id := stripe.OperationOf(remote), remote.ID
	if key == "" {
		return nil
	}
	op, err := s.ops.Get(ctx, key)
	if err != nil && !errors.Is(err, once.ErrNotFound) {
		return err
	}
	var stored string
	if op.Kind == payments.RefundKind {
		stored = op.ProviderRef
	}

	first := cmp.Or(s.objects[key], stored, id)
	s.objects[key] = first
	if first == id {
		return nil
	}
	if accepted, err := payments.DuplicateAccepted(ctx, s.pool, remote, first); err != nil || accepted {
		return err
	}
	duplicate := Duplicate{Operation: key, Objects: []string{first, id}}
	s.report.Duplicates = append(s.report.Duplicates, duplicate)
	s.log.ErrorContext(ctx, "duplicate at Stripe", "op_key", key, "objects", duplicate.Objects)
	return nil
}

// recheckOpen rechecks and reports what is still unresolved, however old it is.
func (s *scan) recheckOpen(ctx context.Context) error {
	return errors.Join(
		s.recheckOrphans(ctx), s.recheckRefunds(ctx), s.recheckDisputes(ctx), s.recheckReviews(ctx),
		s.listAttention(ctx),
	)
}

func (s *scan) recheckOrphans(ctx context.Context) error {
	orphans, err := payments.OrphanPayments(ctx, s.pool, payments.ExceptionFilter{Limit: maxListed})
	if err != nil {
		return err
	}
	orphans = slices.DeleteFunc(orphans, func(o payments.OrphanPayment) bool {
		return slices.Contains(s.report.Orphans, o.Intent) // just compared
	})

	for i, rank := range rand.Perm(len(orphans)) { // a random sample, so that each is rechecked eventually
		var resolved bool
		if rank < s.maxRechecks {
			if resolved, err = s.comparer.RecheckOrphan(ctx, orphans[i].Intent); err != nil {
				return err
			}
		}
		if !resolved {
			s.report.Orphans = append(s.report.Orphans, orphans[i].Intent)
		}
	}
	return nil
}

func (s *scan) recheckRefunds(ctx context.Context) error {
	pending, err := payments.SamplePendingRefunds(ctx, s.pool, s.maxRechecks)
	if err != nil {
		return err
	}
	for _, id := range pending {
		refund, _, err := s.gateway.RetrieveRefund(ctx, id)
		if err == nil {
			err = s.compareRefund(ctx, refund)
		}
		if err != nil && !oncestripe.IsNotFound(err) {
			return err
		}
	}
	return nil
}

func (s *scan) recheckDisputes(ctx context.Context) error {
	open, err := payments.SampleOpenDisputes(ctx, s.pool, s.maxRechecks)
	if err != nil {
		return err
	}
	for _, id := range open {
		dispute, _, err := s.gateway.RetrieveDispute(ctx, id)
		if err == nil {
			err = s.compareDispute(ctx, dispute)
		}
		if err != nil && !oncestripe.IsNotFound(err) {
			return err
		}
	}
	return nil
}

func (s *scan) recheckReviews(ctx context.Context) error {
	reviews, err := payments.Reviews(ctx, s.pool, payments.ExceptionFilter{Limit: maxListed})
	if err != nil {
		return err
	}
	reported := s.report.mismatchedRefunds()
	for _, review := range reviews {
		resolved, err := s.comparer.RecheckReview(ctx, review)
		if err != nil {
			return err
		}
		if !resolved && !slices.Contains(reported, review.ProviderRef) {
			s.report.Reviews = append(s.report.Reviews, review.ProviderRef)
		}
	}
	return nil
}

// listAttention reports the payment operations that need attention. It includes those for which this run requested a
// status check, because that check may keep failing.
func (s *scan) listAttention(ctx context.Context) (err error) {
	s.report.Attention, err = s.ops.Attention(ctx, payments.ChargeKind, payments.CaptureKind, payments.VoidKind,
		payments.RefundKind, payments.ReturnKind, payments.EventKind)
	return err
}
