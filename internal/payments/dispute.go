package payments

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"
	sdk "github.com/stripe/stripe-go/v76"

	"shop/internal/outbox"
	"shop/internal/payments/stripe"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Dispute topics. Their payload is a DisputeChanged.
const (
	TopicDisputeOpened  outbox.Topic = "dispute.opened"
	TopicDisputeUpdated outbox.Topic = "dispute.updated" // the state changed, and the dispute is open
	TopicDisputeClosed  outbox.Topic = "dispute.closed"
)

// Dispute is a chargeback or inquiry against a payment.
type Dispute struct {
	ID            string // Stripe's ID
	OrderID       int64  // 0 if the PaymentIntent has no payment
	Payment       string // public ID; empty in that case
	PaymentIntent string
	Amount        money.Money
	Reason        string
	State         string // Stripe's status, such as "needs_response", "won" or "lost"
	EvidenceDueAt *time.Time
	OpenedAt      time.Time
	ClosedAt      *time.Time
}

// Disputes is a list of disputes, newest first.
type Disputes []Dispute

// Of returns the disputes of the payment with the given public ID.
func (all Disputes) Of(payment string) Disputes {
	return slices.DeleteFunc(slices.Clone(all), func(d Dispute) bool { return d.Payment != payment })
}

// CheckShipment returns a Conflict if one of an order's disputes blocks its shipment.
func (all Disputes) CheckShipment() error {
	switch {
	case slices.ContainsFunc(all, func(d Dispute) bool { return d.BlocksShipment() && !d.IsInquiry() }):
		return errDisputed
	case slices.ContainsFunc(all, Dispute.BlocksShipment):
		return errInquiry
	}
	return nil
}

// DisputeChanged is the payload of the dispute topics.
type DisputeChanged struct {
	Dispute       string `json:"dispute"`
	OrderID       int64  `json:"order_id"`
	OrderPublicID string `json:"order_public_id"`
	Payment       string `json:"charge_id"`
	Amount        int64  `json:"amount"` // minor units
	Currency      string `json:"currency"`
	Reason        string `json:"reason"`
	State         string `json:"dispute_state"`
	Transition    int    `json:"transition"` // how often the dispute has had this state before
}

// SyncDispute records the current state of a dispute at Stripe, or of all of a PaymentIntent's. Retry after
// ErrNotRecorded.
func (s *Service) SyncDispute(ctx context.Context, r SyncRequest) error {
	payment, found, err := s.paymentToSync(ctx, r.PaymentIntent)
	if err != nil || !found {
		return err
	}
	fetchedAt, err := postgres.Now(ctx, s.pool)
	if err != nil {
		return err
	}
	record := func(d *sdk.Dispute) error {
		return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
			return s.recordDispute(ctx, tx, payment, d, fetchedAt)
		})
	}
	if r.Dispute == "" {
		return s.gateway.DisputesOf(ctx, r.PaymentIntent, record)
	}
	dispute, _, err := s.gateway.RetrieveDispute(ctx, r.Dispute)
	if err != nil {
		return err
	}
	return record(dispute)
}

// recordDispute stores d unless a later fetch has been stored already, and publishes a change of status.
func (s *Service) recordDispute(
	ctx context.Context, tx pgx.Tx, payment Payment, d *sdk.Dispute, fetchedAt time.Time,
) error {
	if err := lockOrderPayments(ctx, tx, payment.OrderID); err != nil {
		return err
	}
	status := disputeStatuses[string(d.Status)]
	var previous string
	var transition int
	err := tx.QueryRow(ctx, `
		INSERT INTO disputes (provider_ref, order_id, payment_id, amount, currency, reason, state,
			evidence_due_at, opened_at, seen_at, closed_at)
		VALUES (@id, @order, @payment, @amount, @currency, @reason, @state,
			@due, @opened, @fetched, CASE WHEN @closed THEN clock_timestamp() END)
		ON CONFLICT (provider_ref) DO UPDATE
		SET state = @state, reason = @reason, amount = @amount, evidence_due_at = @due, seen_at = @fetched,
			past_states = disputes.past_states || array_remove(ARRAY[disputes.state], @state),
			closed_at = CASE WHEN @closed THEN coalesce(disputes.closed_at, clock_timestamp()) END
		WHERE disputes.seen_at < @fetched
		RETURNING coalesce((SELECT state FROM disputes WHERE provider_ref = @id), '') AS previous,
			cardinality(array_positions(past_states, state))`,
		pgx.NamedArgs{
			"id": d.ID, "order": payment.OrderID, "payment": payment.ID, "reason": d.Reason, "state": d.Status,
			"amount": d.Amount, "currency": d.Currency, "due": zeronull.Timestamptz(stripe.EvidenceDue(d)),
			"opened": time.Unix(d.Created, 0), "fetched": fetchedAt, "closed": status.closed,
		}).Scan(&previous, &transition)
	if err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return fmt.Errorf("recording dispute %s: %w", d.ID, err)
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return nil
	}
	if err := syncStock(ctx, tx, payment.OrderID); err != nil {
		return err
	}
	if previous == string(d.Status) {
		return nil
	}

	escalated := disputeStatuses[previous].inquiry && status.taken
	if previous == "" || escalated || d.Status == sdk.DisputeStatusLost {
		if err := warnIfSettled(ctx, tx, payment.ProviderRef); err != nil {
			return err
		}
	}
	s.log.WarnContext(ctx, "payment disputed", "order", payment.OrderID, "dispute", d.ID, "state", d.Status)
	change := DisputeChanged{
		Dispute: d.ID, OrderID: payment.OrderID, OrderPublicID: payment.OrderPublicID, Payment: payment.PublicID,
		Amount: d.Amount, Currency: string(d.Currency), Reason: string(d.Reason), State: string(d.Status),
		Transition: transition,
	}
	if previous == "" {
		if err := publish(ctx, tx, TopicDisputeOpened, payment.OrderID, change); err != nil {
			return err
		}
	}
	switch {
	case status.closed:
		return publish(ctx, tx, TopicDisputeClosed, payment.OrderID, change)
	case previous != "":
		return publish(ctx, tx, TopicDisputeUpdated, payment.OrderID, change)
	}
	return nil
}

// allDisputes is a table of the disputes of payments and orphans. It omits the rows that remain when 0.5.0 adopts an
// orphan.
const allDisputes = `(
	SELECT provider_ref, order_id, (SELECT public_id FROM payments WHERE id = d.payment_id) AS payment,
		(SELECT provider_ref FROM payments WHERE id = d.payment_id) AS payment_intent,
		amount, currency, reason, state, evidence_due_at, opened_at, closed_at
	FROM disputes d
	UNION ALL
	SELECT provider_ref, 0::bigint, ''::text, payment_intent,
		amount, currency, reason, state, evidence_due_at, opened_at, closed_at
	FROM orphan_disputes d
	WHERE NOT EXISTS (SELECT FROM payments WHERE provider_ref = d.payment_intent OFFSET 0)
) all_disputes`

const selectDisputes = `
	SELECT provider_ref, order_id, payment, payment_intent, (amount, currency), reason, state,
		evidence_due_at, opened_at, closed_at
	FROM ` + allDisputes

// DisputesByOrder returns the open and closed disputes of the given orders' payments, by order number.
func DisputesByOrder(ctx context.Context, db postgres.DB, orderIDs ...int64) (map[int64]Disputes, error) {
	all, err := collectRows(ctx, db, "reading disputes", pgx.RowToStructByPos[Dispute], selectDisputes+`
		WHERE order_id = ANY($1) AND order_id <> 0
		ORDER BY opened_at DESC, provider_ref DESC`, orderIDs)
	byOrder := map[int64]Disputes{}
	for _, d := range all {
		byOrder[d.OrderID] = append(byOrder[d.OrderID], d)
	}
	return byOrder, err
}

// OrderDisputes returns open and closed disputes, newest first by OpenedAt. Without f.OrderID, it includes those of
// orphans.
func OrderDisputes(ctx context.Context, db postgres.DB, f ExceptionFilter) ([]Dispute, error) {
	return collectRows(ctx, db, "listing disputes", pgx.RowToStructByPos[Dispute], selectDisputes+`
		WHERE (@order::bigint = 0 OR order_id = @order) AND (opened_at, provider_ref) < (@at, @ref)
		ORDER BY opened_at DESC, provider_ref DESC
		LIMIT @limit`, f.args())
}

// SampleOpenDisputes returns the IDs of up to limit open disputes, chosen at random.
func SampleOpenDisputes(ctx context.Context, db postgres.DB, limit int) ([]string, error) {
	return collectRows(ctx, db, "sampling open disputes", pgx.RowTo[string],
		`SELECT provider_ref FROM `+allDisputes+` WHERE closed_at IS NULL ORDER BY random() LIMIT $1`, limit)
}
