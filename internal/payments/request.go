package payments

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgerrcode"
	"github.com/jackc/pgx/v5"

	"once"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// States of a refund, capture or void.
const (
	StateRequested = "requested" // the amount is reserved
	StateSucceeded = "succeeded"
	StateFailed    = "failed"
)

// RequestedBy and Reason of records that were imported from Stripe.
const (
	actorProvider   = "provider" // the change was made directly in Stripe
	actorRecovery   = "recovery" // we made the change, but a restore erased the request
	reasonRecovered = "recovered from Stripe"
)

// orderSubject returns the subject of an order's operations.
func orderSubject(orderID int64) (subjectType, id string) {
	return orders.SubjectType, fmt.Sprint(orderID)
}

// publish appends an outbox message about an order.
func publish(ctx context.Context, tx pgx.Tx, topic outbox.Topic, orderID int64, payload any) error {
	return outbox.Append(ctx, tx, topic, orders.SubjectType, fmt.Sprint(orderID), payload)
}

// setFinalized ends a request in captures or refunds. @failure comes from failureMessage.
const setFinalized = `
	state = CASE WHEN @failure::text IS NULL THEN 'succeeded' ELSE 'failed' END,
	failure_message = @failure,
	finalized_at = clock_timestamp()`

// failureMessage returns the text of the error that has ended an operation, or nil if it has succeeded.
func failureMessage(cause error) *string {
	if cause == nil {
		return nil
	}
	return new(postgres.CleanText(cause.Error()))
}

// AbandonedMessage is the failure message of an abandoned request.
const AbandonedMessage = "abandoned by an operator"

// OperationAmount returns the amount of a charge, capture or refund, and zero for other kinds.
func OperationAmount(op once.Operation) (amount money.Money, err error) {
	if op.Kind != ChargeKind && op.Kind != RefundKind && op.Kind != CaptureKind {
		return amount, nil
	}
	var p struct {
		Amount   int64
		Currency string
	}
	if err := json.Unmarshal(op.Params, &p); err != nil {
		return amount, fmt.Errorf("decoding the amount of %s %s: %w", op.Kind, op.Key, err)
	}
	return money.Money(p), nil
}

// orderIDOf returns the order number of an operation whose subject is an order.
func orderIDOf(op once.Operation) int64 {
	id, _ := strconv.ParseInt(op.SubjectID, 10, 64)
	return id
}

var idSuffixPattern = regexp.MustCompile(`^[A-Za-z0-9_-]{1,60}$`)

func isPublicID(id, prefix string) bool {
	suffix, ok := strings.CutPrefix(id, prefix+"_")
	return ok && idSuffixPattern.MatchString(suffix)
}

func validateRequest(id, prefix, actor string, amount int64) error {
	switch {
	case !isPublicID(id, prefix):
		return apperr.InvalidField("id",
			"Use %s_ followed by at most 60 letters, digits, hyphens and underscores.", prefix)
	case actor == "":
		return apperr.New(apperr.Invalid, "An actor is required.")
	case amount < 0:
		return apperr.InvalidField("amount", "The amount must be positive.")
	}
	return nil
}

// validateAdjustment validates a refund, capture or void.
func validateAdjustment(id, prefix, actor, reason string, amount int64) error {
	if err := validateRequest(id, prefix, actor, amount); err != nil {
		return err
	}
	return validateReason(reason)
}

func validateReason(reason string) error {
	const maxLength = 1000
	isControl := func(r rune) bool { return unicode.IsControl(r) && !strings.ContainsRune("\n\r\t", r) }
	switch {
	case strings.TrimSpace(reason) == "":
		return apperr.InvalidField("reason", "A reason is required.")
	case utf8.RuneCountInString(reason) > maxLength:
		return apperr.InvalidField("reason", "Use at most %d characters.", maxLength)
	case !utf8.ValidString(reason) || strings.ContainsFunc(reason, isControl):
		return apperr.InvalidField("reason", "Control characters are not allowed.")
	}
	return nil
}

// validateStep rejects an amount that is finer than Stripe supports for the currency.
func validateStep(amount int64, currency string) error {
	if step := (money.Money{Amount: money.Step(currency), Currency: currency}); amount%step.Amount != 0 {
		return apperr.InvalidField("amount", "The amount must be a multiple of %s.", step)
	}
	return nil
}

func idConflict(id string) error {
	return apperr.New(apperr.Conflict, "The ID %s is already used for another order, payment or amount.", id)
}

// insertError wraps the error of inserting a request. Requests for different orders do not share a lock, so two of
// them can race for one ID.
func insertError(id string, err error) error {
	switch {
	case err == nil:
		return nil
	case postgres.Code(err) == pgerrcode.UniqueViolation:
		return idConflict(id)
	}
	return fmt.Errorf("inserting %s: %w", id, err)
}
