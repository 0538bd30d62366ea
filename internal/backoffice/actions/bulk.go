package actions

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/money"
)

// BulkKind is the kind of the operation that does an action to many operations.
const BulkKind = "bulk-action"

// BulkActions are the actions that can be done to many operations at once: those
// that send operations through their own doors and decide nothing about them.
var BulkActions = []Name{Replay, LookUp, Release, Recheck, ResendReceipt}

// Bulk is one action on many operations.
type Bulk struct {
	ID           string     `db:"id"` // blk_…
	Action       Name       `db:"action"`
	Selection    string     `db:"selection"`
	CreatedBy    string     `db:"created_by"`
	CreatedName  string     `db:"created_name"`
	CreatedAt    time.Time  `db:"created_at"`
	State        string     `db:"state"`  // planning, planned, asked, running, stopping, done or stopped
	Filter       []byte     `db:"filter"` // while it is planning: of what is not planned yet
	Reason       *string    `db:"reason"`
	StartedBy    *string    `db:"started_by"`
	StartedName  *string    `db:"started_name"`
	StartedAt    *time.Time `db:"started_at"`
	ApprovedBy   *string    `db:"approved_by"`
	ApprovedName *string    `db:"approved_name"`
	FinishedAt   *time.Time `db:"finished_at"`
}

// Key is the key of the operation that a bulk is.
func (b Bulk) Key() (operations.Key, error) {
	key, _, err := operations.Derive(BulkKind, bulkIdentity{b.ID})
	return key, err
}

type bulkIdentity struct {
	BulkID string `json:"bulkId"`
}

// What a bulk plans to do with an item.
const (
	PlanStored  = "stored"  // answer from the stored result
	PlanLook    = "look"    // ask the provider first
	PlanSend    = "send"    // send it now
	PlanAgain   = "again"   // send it again; a first copy may have arrived
	PlanRefused = "refused" // it is not safe, or makes no sense
)

// BulkItem is one operation of a bulk.
type BulkItem struct {
	Position   int            `db:"position"`
	OpKey      operations.Key `db:"op_key"`
	Subject    string         `db:"subject"`
	Plan       string         `db:"plan"`
	Amount     int64          `db:"amount"` // minor units; what it may move at most
	Currency   string         `db:"currency"`
	State      string         `db:"state"` // open, done, refused, failed or skipped
	Note       string         `db:"note"`
	AuditEntry *int64         `db:"audit_entry"`
	At         *time.Time     `db:"at"`
}

// Tally counts the items of a bulk.
type Tally struct {
	Items                     int
	Stored, Look, Send, Again int                      // as planned
	PlannedNot                int                      // refused when it was planned
	Open, Done, Refused, Not  int                      // as it stands; Not was skipped
	Failed                    int                      // for a fault of ours
	Moves                     []money.Money            // by currency
	MovesBy                   map[string][]money.Money // the same for each plan that moves money
}

// NewBulkID mints the id of a bulk.
func NewBulkID() string { return "blk_" + strings.ToLower(rand.Text()) }

var bulkID = regexp.MustCompile(`^blk_[a-z2-7]{26}$`)

// itemID is the id of the action on one item. It follows from what it is, so
// that whoever does the item a second time meets the first.
func itemID(bulk string, key operations.Key) string {
	sum := sha256.Sum256([]byte(bulk + " " + string(key)))
	return "act_" + strings.ToLower(base32.StdEncoding.EncodeToString(sum[:]))[:26]
}

// planItem says what an action would do to an operation now.
func (s *Service) planItem(op operations.Operation, name Name, now time.Time) BulkItem {
	item := BulkItem{OpKey: op.Key, Subject: op.SubjectType + " " + op.SubjectID}
	f := facts{now: now}
	f.asks, _ = payments.Asks(op) // what cannot be read is stuck, and moves nothing by itself
	a, ok := s.describe(name, op, f)
	switch {
	case !ok:
		item.Plan, item.Note = PlanRefused, fmt.Sprintf("This does not apply to operations of the kind %s.", op.Kind)
	case a.WhyNot != "":
		item.Plan, item.Note = PlanRefused, a.WhyNot
	case op.State == operations.Done && name == Replay, taken(op):
		item.Plan = PlanStored
	case !movesMoney(op.Kind) && mayHaveArrived(op):
		item.Plan = PlanAgain
	case name == LookUp, op.OutcomeUnknown, name == Release && op.FirstSentAt != nil:
		item.Plan, item.Amount, item.Currency = PlanLook, a.Moves.Amount, a.Moves.Currency
	default:
		item.Plan, item.Amount, item.Currency = PlanSend, a.Moves.Amount, a.Moves.Currency
	}
	return item
}

func mayBulk(name Name) bool { return slices.Contains(BulkActions, name) }
