package actions

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
)

// Plans: what a bulk action expects to do with an item.
const (
	PlanStored   = "stored" // return the stored result
	PlanCheck    = "check"  // check the status at Stripe first
	PlanSend     = "send"
	PlanResend   = "resend"   // send a message that may already have been delivered
	PlanRejected = "rejected" // the action is unavailable
)

// Bulk item states.
const (
	ItemPending  = "pending"
	ItemDone     = "done"
	ItemRejected = "rejected" // the action was unavailable
	ItemFailed   = "failed"   // an internal error occurred
	ItemSkipped  = "skipped"  // the bulk action was stopped first
)

const planBatchSize = 1000

// BulkItem is one operation of a bulk action.
type BulkItem struct {
	Position   int        `json:"position"` // ascending, possibly with gaps
	OpKey      once.Key   `json:"key"`
	Subject    string     `json:"subject"`
	Plan       string     `json:"plan"`
	Amount     int64      `json:"amount"` // the most that it can move, in minor units
	Currency   string     `json:"currency"`
	State      string     `json:"state"`
	Note       string     `json:"note"` // why it was rejected or failed
	AuditEntry *int64     `json:"audit_entry"`
	At         *time.Time `json:"at"`
}

// BulkParams are the parameters of [Service.CreateBulk].
type BulkParams struct {
	ID        string // from NewBulkID
	Action    Name   // Retry, CheckStatus, ReleaseLease, Recheck or ResendReceipt
	Selection string // describes Filter, for display
	Filter    opstore.Filter
	Actor     auth.Actor
}

// CreateBulk creates a bulk action without items. Call [Service.PlanBulk] after the commit.
func (s *Service) CreateBulk(ctx context.Context, tx pgx.Tx, p BulkParams) error {
	if err := p.Actor.Require(auth.Operator); err != nil {
		return err
	}
	if !bulkIDPattern.MatchString(p.ID) {
		return errInvalidToken
	}
	if !slices.Contains([]Name{Retry, CheckStatus, ReleaseLease, Recheck, ResendReceipt}, p.Action) {
		return apperr.New(apperr.Invalid, "Select an action.")
	}

	_, err := tx.Exec(ctx, `
		INSERT INTO bulk_actions (id, action, selection, filter, created_by, created_name, state)
		VALUES ($1, $2, $3, $4, $5, $6, 'planning')`, p.ID, p.Action, p.Selection, p.Filter, p.Actor.ID, p.Actor.Name)
	if postgres.Code(err) == pgerrcode.UniqueViolation {
		return ErrTokenReused
	}
	if err != nil {
		return fmt.Errorf("creating bulk action %s: %w", p.ID, err)
	}
	return nil
}

// PlanBulk adds the matching operations in batches, at least one, until the plan is complete or the deadline has
// passed. Each batch commits with its cursor, so the next call resumes after a timeout or a crash.
func (s *Service) PlanBulk(ctx context.Context, id string, deadline time.Time) error {
	for {
		var complete bool
		err := postgres.InTx(ctx, s.config.Pool, func(tx pgx.Tx) (err error) {
			complete, err = s.planBatch(ctx, tx, id)
			return err
		})
		if err != nil || complete || time.Now().After(deadline) {
			return err
		}
	}
}

func (s *Service) planBatch(ctx context.Context, tx pgx.Tx, id string) (complete bool, err error) {
	b, err := getBulk(ctx, tx, id, "FOR NO KEY UPDATE")
	if err != nil || b.State != BulkPlanning {
		return true, err
	}
	filter := *b.Filter
	filter.Limit = planBatchSize
	ops, err := opstore.NewQueries(tx).List(ctx, filter)
	if err != nil {
		return false, err
	}
	if err := s.insertItems(ctx, tx, b, ops); err != nil {
		return false, err
	}

	if len(ops) < planBatchSize {
		return true, updateBulk(ctx, tx, id, `state = 'planned', filter = NULL`)
	}
	filter.After = new(opstore.CursorOf(ops[len(ops)-1], filter.Sort))
	return false, updateBulk(ctx, tx, id, `filter = $2`, filter)
}

func (s *Service) insertItems(ctx context.Context, tx pgx.Tx, b Bulk, ops []once.Operation) error {
	now, err := postgres.Now(ctx, tx)
	if err != nil {
		return err
	}
	items := make([]BulkItem, len(ops))
	for i, op := range ops {
		items[i] = planItem(s.newTarget(op, now), b.Action)
		items[i].Position = i + 1
	}

	// An operation whose sort value changes can appear in two batches.
	_, err = tx.Exec(ctx, `
		INSERT INTO bulk_items (bulk_id, position, op_key, subject, plan, amount, currency, state, note)
		SELECT $1, position + (SELECT coalesce(max(position), 0) FROM bulk_items WHERE bulk_id = $1),
			key, subject, plan, amount, currency, state, note
		FROM jsonb_to_recordset($2)
			AS (position int, key text, subject text, plan text, amount bigint, currency text, state text, note text)
		ON CONFLICT (bulk_id, op_key) DO NOTHING`, b.ID, items)
	if err != nil {
		return fmt.Errorf("adding items to bulk action %s: %w", b.ID, err)
	}
	return nil
}

func planItem(t target, name Name) BulkItem {
	t.inBulk = true
	action := t.describe(name)
	item := BulkItem{
		OpKey: t.Key, Subject: t.SubjectType + " " + t.SubjectID, Plan: PlanSend, State: ItemPending,
		Amount: action.Amount.Amount, Currency: action.Amount.Currency,
	}
	switch {
	case action.Unavailable != "":
		item.Plan, item.State, item.Note = PlanRejected, ItemRejected, action.Unavailable
	case name == Retry && t.State == once.Done:
		item.Plan = PlanStored
	case t.isMessage() && t.mayHaveHappened():
		item.Plan = PlanResend
	case name == CheckStatus, t.beingAbandoned(), t.movesMoney() && t.mayHaveHappened():
		item.Plan = PlanCheck
	}
	return item
}

// itemState derives ItemSkipped for the bulk action $1, so that stopping does not have to update every item.
const itemState = `
	CASE WHEN state = 'pending' AND (SELECT state FROM bulk_actions WHERE id = $1) = 'stopped'
	THEN 'skipped' ELSE state END AS state`

// BulkItems returns a bulk action's items after the given position.
func (s *Service) BulkItems(ctx context.Context, id string, after, limit int) ([]BulkItem, error) {
	return queryAll[BulkItem](ctx, s.config.Pool, "bulk items", `
		SELECT position, op_key, subject, plan, amount, currency, note, audit_entry, at, `+itemState+`
		FROM bulk_items
		WHERE bulk_id = $1 AND position > $2::bigint
		ORDER BY position
		LIMIT $3`, id, after, limit)
}

// Total is a number of bulk items and the most that they can move.
type Total struct {
	Items   int
	Amounts []money.Money // sorted by currency
}

// add must be called in currency order.
func (t Total) add(items int, m money.Money) Total {
	t.Items += items
	if last := len(t.Amounts) - 1; last >= 0 && t.Amounts[last].Currency == m.Currency {
		t.Amounts[last].Amount += m.Amount
	} else if m.Amount > 0 {
		t.Amounts = append(t.Amounts, m)
	}
	return t
}

// Summary totals the items of a bulk action.
type Summary struct {
	Total
	ByPlan           map[string]Total
	ByState          map[string]int
	RequiresApproval bool
}

// BulkSummary returns the totals of a bulk action. It reads all of its items.
func (s *Service) BulkSummary(ctx context.Context, id string) (Summary, error) {
	return s.summarize(ctx, s.config.Pool, id)
}

func (s *Service) summarize(ctx context.Context, db postgres.DB, id string) (Summary, error) {
	type group struct {
		Plan, State string
		Items       int
		money.Money
	}
	groups, err := queryAll[group](ctx, db, "bulk totals", `
		SELECT plan, currency, count(*) AS items, sum(amount) AS amount, `+itemState+`
		FROM bulk_items
		WHERE bulk_id = $1
		GROUP BY plan, state, currency
		ORDER BY currency`, id)

	summary := Summary{ByPlan: map[string]Total{}, ByState: map[string]int{}}
	for _, g := range groups {
		summary.Total = summary.add(g.Items, g.Money)
		summary.ByPlan[g.Plan] = summary.ByPlan[g.Plan].add(g.Items, g.Money)
		summary.ByState[g.State] += g.Items
	}
	summary.RequiresApproval = slices.ContainsFunc(summary.Amounts, s.exceedsLimit)
	return summary, err
}
