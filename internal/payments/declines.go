package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"once"
	"once/oncestripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/opstore"
)

// customerMessage explains a failed charge to the shopper. It does not reveal that a card is reported lost or stolen.
func customerMessage(f *oncestripe.Failure) string {
	switch message, known := failureMessages[f.Code]; {
	case f.Code == "amount_mismatch" && f.Outcome == once.Canceled: // see handleMismatch
		return "The payment did not match your order and was refunded in full."
	case known:
		return message
	case f.Outcome != once.Declined:
		return "The payment could not be made."
	case f.Type == "invalid_request_error":
		return "Your card details are no longer valid. Please enter them again."
	}
	return "Your card was declined."
}

var failureMessages = map[string]string{
	"insufficient_funds":                    "Your card has insufficient funds.",
	"expired_card":                          "Your card has expired.",
	"incorrect_cvc":                         "Your card's security code is incorrect.",
	"invalid_cvc":                           "Your card's security code is incorrect.",
	"processing_error":                      "An error occurred while processing your card.",
	"authentication_required":               "Your bank could not authenticate the payment.",
	"payment_intent_authentication_failure": "Your bank could not authenticate the payment.",
	"authentication_abandoned":              "The payment was not confirmed with the bank in time.",
	"amount_too_small":                      "This amount cannot be charged to a card.",
	"amount_too_large":                      "This amount cannot be charged to a card.",
	"abandoned":                             "The payment was canceled.",
	"canceled":                              "The payment was canceled.",
	"provider_unavailable":                  "The payment could not be made in time.",
	"payment_settled":                       settledMessage,
	"payment_returned":                      "Your earlier payment was refunded. Please pay again.",
}

// unknownCardAlert is only a warning, because an invented card ID looks the same as one from another account.
var unknownCardAlert = alerts.Alert{
	Code: "unknown_card",
	Message: "Stripe did not know a card. If no checkout succeeds, STRIPE_PUBLISHABLE_KEY and STRIPE_SECRET_KEY " +
		"belong to different Stripe accounts. Otherwise a client invented the card's ID.",
}

// A run of declines is declineRun of the latest declineSample charges, within declineWindow. It need not be unbroken,
// because a card tester finds valid cards too. One storefront address is throttled before it can cause one.
const (
	declineRun    = 20
	declineSample = 25
	declineWindow = 30 * time.Minute
)

// alertOnDeclines raises an alert if the latest charges, from any source, are a run of declines.
func alertOnDeclines(ctx context.Context, tx pgx.Tx) error {
	latest, err := opstore.NewQueries(tx).List(ctx,
		opstore.Filter{Kind: ChargeKind, State: once.Done, Limit: declineSample})
	if err != nil {
		return err
	}
	declined := 0
	for _, op := range latest {
		if op.Outcome == once.Declined && time.Since(*op.FinishedAt) < declineWindow {
			declined++
		}
	}
	if declined < declineRun {
		return nil
	}
	return alerts.Raise(ctx, tx, alerts.Alert{
		Code: "many_declines",
		Message: fmt.Sprintf("%d of the latest %d charges were declined. Review recent orders for card testing, "+
			"a leaked API key or a Radar rule that blocks too much.", declined, len(latest)),
	})
}
