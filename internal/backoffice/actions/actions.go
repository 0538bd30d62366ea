// Package actions implements what operators can do: actions, and their dual approval.
//
// No action calls a provider. It retries or ends an operation, or plans a new one for a worker. Availability is
// checked again under the operation's row lock, and the change commits together with its audit entry.
//
// Methods that take a transaction do not deduplicate requests. Run them in an oncehttp.Handler.
package actions

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"regexp"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"once"
	"shop/internal/platform/apperr"
	"shop/internal/platform/installation"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

// Name identifies an action in URLs, forms and the audit log.
type Name string

// Actions.
const (
	Retry         Name = "retry"             // run an operation again; if it is done, replay its result
	CheckStatus   Name = "check_status"      // retry an operation to fetch its outcome from Stripe
	ReleaseLease  Name = "release_lease"     // retry an operation whose lease has expired
	Abandon       Name = "abandon"           // stop an operation; by default, a worker first asks the provider
	Resolve       Name = "resolve"           // record an outcome without running the handler; never for a payment
	MarkDelivered Name = "mark_as_delivered" // finish an unconfirmed email as succeeded, without sending it
	Ship          Name = "ship"              // capture an order's payment if necessary, and mark it shipped
	Capture       Name = "capture"
	Void          Name = "void"
	Refund        Name = "refund"
	ReturnPayment Name = "return_payment" // refund or void a payment that has no order
	ResendReceipt Name = "resend_receipt"
	Recheck       Name = "recheck"      // match a Stripe event to its payment again
	Redeliver     Name = "redeliver"    // send a merchant webhook again
	Republish     Name = "republish"    // dispatch an outbox message again
	ChangeEmail   Name = "change_email" // part of ResendReceipt, if it has a recipient
	RetryAll      Name = "retry_all"    // retry a Group of operations
	EraseCustomer Name = "erase_customer"

	MarkSettled    Name = "mark_as_settled" // state that nothing more is owed on a PaymentIntent
	UndoSettlement Name = "undo_settlement"
)

// Label returns the action's button text, such as "Check status".
func (n Name) Label() string {
	if n == "" {
		return ""
	}
	return strings.ToUpper(string(n[:1])) + strings.ReplaceAll(string(n[1:]), "_", " ")
}

// Config configures a Service.
type Config struct {
	Pool         *pgxpool.Pool
	Ops          *once.Client
	Installation installation.Installation
	Emails       *receipts.Service // for MarkDelivered

	// DualApprovalAbove is the most that one operator may move without approval, in minor units by currency.
	// An empty map turns dual approval off. Otherwise a currency that is not listed always requires approval.
	DualApprovalAbove map[string]int64
	Wake              func()       // optional; wakes this process's outbox relay
	Log               *slog.Logger // default slog.Default()
}

// Service describes and performs actions.
type Service struct{ config Config }

// NewService returns a Service.
func NewService(c Config) *Service {
	c.Log = cmp.Or(c.Log, slog.Default())
	return &Service{config: c}
}

// WakeRelay starts a committed action's work without waiting for the relay's next poll.
func (s *Service) WakeRelay() {
	if s.config.Wake != nil {
		s.config.Wake()
	}
}

// NewID returns a form token, for use as Request.ID.
func NewID() string { return "act_" + strings.ToLower(rand.Text()) }

var (
	idPattern = regexp.MustCompile(`^act_[a-z2-7]{26}$`)

	errInvalidToken = apperr.New(apperr.Malformed, "The form token is missing or invalid. Reload the page.")
)

// ErrTokenReused means that a form token was already used for a different request.
var ErrTokenReused = apperr.New(apperr.Conflict, "This form was already submitted with other values. Reload the page.")

// CheckID returns a Malformed error unless id has the format of NewID.
func CheckID(id string) error {
	if !idPattern.MatchString(id) {
		return errInvalidToken
	}
	return nil
}

// queryAll scans every row into a T by column name. what names the rows in errors.
func queryAll[T any](ctx context.Context, db postgres.DB, what, sql string, args ...any) ([]T, error) {
	rows, _ := db.Query(ctx, sql, args...)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[T])
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", what, err)
	}
	return all, nil
}

func conflict(format string, args ...any) error { return apperr.New(apperr.Conflict, format, args...) }
