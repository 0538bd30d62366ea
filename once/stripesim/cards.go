package stripesim

import (
	"crypto/sha256"
	"encoding/hex"
	"strconv"
	"strings"
	"time"
)

// outcome is the issuer's response to an authorization request.
type outcome struct {
	code, decline string // empty if approved
	advice, param string
	message       string
}

var approved = outcome{}

const (
	msgDeclined     = "Your card was declined."
	msgInsufficient = "Your card has insufficient funds."
	msgExpired      = "Your card has expired."
	msgCVC          = "Your card's security code is incorrect."
	msgProcessing   = "An error occurred while processing your card. Try again in a little bit."
	msgVelocity     = "Your card was declined for making repeated attempts too frequently or exceeding its " +
		"amount limit."
)

func declinedAs(decline, advice, message string) outcome {
	return outcome{code: "card_declined", decline: decline, advice: advice, message: message}
}

// authentication determines when a card requires 3D Secure.
type authentication int

const (
	authNever        authentication = iota
	authAlways                      // every payment
	authUnlessSetUp                 // unless set up for off-session use
	authOptional                    // only if the merchant requests it
	authNotSupported                // not enrolled
)

// testCard is one of Stripe's documented test cards.
type testCard struct {
	token   string // pm_card_…
	number  string
	brand   string
	outcome outcome
	auth    authentication
	dispute string // if set, charges are disputed with this reason
	funding string
	instant bool // funds skip the pending balance
	refund  refundBehavior
}

// refundBehavior determines the statuses that a refund to a card goes through.
type refundBehavior int

const (
	refundImmediate       refundBehavior = iota // succeeded
	refundSucceeds                              // pending, then succeeded
	refundFails                                 // succeeded, then failed; further refunds are refused
	refundFailsRepeatedly                       // succeeded, then failed, every time
	refundRefused                               // charge_not_refundable
)

// testCards matches recordings of Stripe's test mode. Third-party lists disagree on several numbers.
var testCards = []testCard{
	{token: "pm_card_visa", number: "4242424242424242", brand: "visa"},
	{token: "pm_card_visa_debit", number: "4000056655665556", brand: "visa", funding: "debit"},
	{token: "pm_card_mastercard", number: "5555555555554444", brand: "mastercard"},
	{token: "pm_card_mastercard_debit", number: "5200828282828210", brand: "mastercard", funding: "debit"},
	{token: "pm_card_amex", number: "378282246310005", brand: "amex"},
	{token: "pm_card_discover", number: "6011111111111117", brand: "discover"},
	{token: "pm_card_diners", number: "3056930009020004", brand: "diners"},
	{token: "pm_card_jcb", number: "3566002020360505", brand: "jcb"},
	{token: "pm_card_unionpay", number: "6200000000000005", brand: "unionpay"},
	{
		token: "pm_card_visa_chargeDeclined", number: "4000000000000002", brand: "visa",
		outcome: declinedAs("generic_decline", "try_again_later", msgDeclined),
	},
	{
		token: "pm_card_visa_chargeDeclinedInsufficientFunds", number: "4000000000009995", brand: "visa",
		outcome: declinedAs("insufficient_funds", "try_again_later", msgInsufficient),
	},
	{
		token: "pm_card_visa_chargeDeclinedLostCard", number: "4000000000009987", brand: "visa",
		outcome: declinedAs("lost_card", "do_not_try_again", msgDeclined),
	},
	{
		token: "pm_card_visa_chargeDeclinedStolenCard", number: "4000000000009979", brand: "visa",
		outcome: declinedAs("stolen_card", "do_not_try_again", msgDeclined),
	},
	{
		token: "pm_card_chargeDeclinedExpiredCard", number: "4000000000000069", brand: "visa",
		outcome: outcome{"expired_card", "expired_card", "confirm_card_data", "exp_month", msgExpired},
	},
	{
		token: "pm_card_chargeDeclinedIncorrectCvc", number: "4000000000000127", brand: "visa",
		outcome: outcome{"incorrect_cvc", "incorrect_cvc", "confirm_card_data", "cvc", msgCVC},
	},
	{
		token: "pm_card_chargeDeclinedProcessingError", number: "4000000000000119", brand: "visa",
		outcome: outcome{"processing_error", "processing_error", "try_again_later", "", msgProcessing},
	},
	{
		token: "pm_card_chargeDeclinedFraudulent", number: "4100000000000019", brand: "visa",
		outcome: declinedAs("fraudulent", "", msgDeclined),
	},
	{
		token: "pm_card_visa_chargeDeclinedVelocityLimitExceeded", number: "4000000000006975", brand: "visa",
		outcome: declinedAs("card_velocity_exceeded", "", msgVelocity),
	},
	{
		token: "pm_card_chargeCustomerFail", number: "4000000000000341", brand: "visa",
		outcome: declinedAs("generic_decline", "try_again_later", msgDeclined),
	},
	{token: "pm_card_createDispute", number: "4000000000000259", brand: "visa", dispute: "fraudulent"},
	{token: "pm_card_pendingRefund", number: "4000000000007726", brand: "visa", refund: refundSucceeds},
	{token: "pm_card_refundFail", number: "4000000000005126", brand: "visa", refund: refundFails},
	// Stripe does not have the next two test cards.
	{token: "pm_card_refundFailRepeatedly", number: "4000000000005126", brand: "visa", refund: refundFailsRepeatedly},
	{token: "pm_card_chargeNotRefundable", number: "4242424242424242", brand: "visa", refund: refundRefused},
	{token: "pm_card_threeDSecure2Required", number: "4000000000003220", brand: "visa", auth: authAlways},
	{token: "pm_card_threeDSecureRequired", number: "4000002760003184", brand: "visa", auth: authAlways},
	{token: "pm_card_authenticationRequiredOnSetup", number: "4000002500003155", brand: "visa", auth: authUnlessSetUp},
	{
		token: "pm_card_threeDSecureRequiredChargeDeclined", number: "4000008400001629", brand: "visa",
		auth:    authAlways,
		outcome: declinedAs("generic_decline", "try_again_later", msgDeclined),
	},
	{token: "pm_card_threeDSecureOptional", number: "4000000000003055", brand: "visa", auth: authOptional},
	{token: "pm_card_amex_threeDSecureNotSupported", number: "378282246310005", brand: "amex", auth: authNotSupported},
	{token: "pm_card_bypassPending", number: "4000000000000077", brand: "visa", instant: true},
}

var (
	cardsByToken  = map[string]*testCard{}
	cardsByNumber = map[string]*testCard{}
)

func init() {
	for i := range testCards {
		c := &testCards[i]
		if c.funding == "" {
			c.funding = "credit"
		}
		cardsByToken[c.token] = c
		if cardsByNumber[c.number] == nil {
			cardsByNumber[c.number] = c
		}
	}
}

// fundsDelay returns how long funds from the card stay pending, in seconds.
func (c *testCard) fundsDelay() int64 {
	if c.instant {
		return 0
	}
	return balanceDelay
}

const unsafeCard = "Sending credit card numbers directly to the Stripe API is generally unsafe. To continue " +
	"processing use Stripe.js, the Stripe mobile bindings, or Stripe Elements. For more information, see " +
	"https://dashboard.stripe.com/account/integration/settings. If you are qualified to handle card data directly, " +
	"see https://support.stripe.com/questions/enabling-access-to-raw-card-data-apis."

// readCard builds a PaymentMethod from the card fields under prefix. Only publishable keys may send raw card
// numbers.
func (c *call) readCard(r *reader, prefix string) (*method, *apiError) {
	number := strings.NewReplacer(" ", "", "-", "").Replace(r.required(prefix + "[number]"))
	month, hasMonth := r.int(prefix + "[exp_month]")
	year, hasYear := r.int(prefix + "[exp_year]")
	if r.err == nil && !hasMonth {
		r.fail(missingParam(prefix + "[exp_month]"))
	}
	if r.err == nil && !hasYear {
		r.fail(missingParam(prefix + "[exp_year]"))
	}
	if r.err != nil {
		return nil, r.err
	}

	if !c.publishable {
		return nil, &apiError{status: 402, Type: typeInvalid, Message: unsafeCard}
	}
	if year < 100 {
		year += 2000
	}

	now := time.Unix(c.now, 0).UTC()
	cvc, sentCVC := r.p.get(prefix + "[cvc]")
	switch {
	case !luhn(number):
		return nil, cardInputError("incorrect_number", "number", "Your card number is incorrect.")
	case month < 1 || month > 12:
		return nil, cardInputError("invalid_expiry_month", "exp_month", "Your card's expiration month is invalid.")
	case year < int64(now.Year()) || year > int64(now.Year())+50:
		return nil, cardInputError("invalid_expiry_year", "exp_year", "Your card's expiration year is invalid.")
	case year == int64(now.Year()) && month < int64(now.Month()):
		return nil, cardInputError("invalid_expiry_month", "exp_month", "Your card's expiration month is invalid.")
	case sentCVC && !digits(cvc, 3, 4):
		return nil, cardInputError("invalid_cvc", "cvc", "Your card's security code is invalid.")
	}

	card := cardsByNumber[number]
	if card == nil {
		e := cardInputError("card_declined", "", "Your card was declined. Your request was in test mode, but used "+
			"a non test card. For a list of valid test cards, visit: https://stripe.com/docs/testing.")
		e.DeclineCode = "test_mode_live_card"
		return nil, e
	}
	return c.newMethod(card, month, year), nil
}

func cardInputError(code, param, message string) *apiError {
	e := executionError(code, param, message)
	e.status, e.Type = 402, typeCard
	return e
}

func (r *reader) readBilling(prefix string) billingDetails {
	at := func(name string) *string { return optional(r.limited(prefix+name, 5000)) }
	return billingDetails{
		Address: r.readAddress(prefix + "[address]"),
		Email:   at("[email]"),
		Name:    at("[name]"),
		Phone:   at("[phone]"),
	}
}

func (r *reader) readAddress(prefix string) address {
	at := func(name string) *string { return optional(r.limited(prefix+name, 5000)) }
	return address{
		City:       at("[city]"),
		Country:    at("[country]"),
		Line1:      at("[line1]"),
		Line2:      at("[line2]"),
		PostalCode: at("[postal_code]"),
		State:      at("[state]"),
	}
}

func luhn(number string) bool {
	if !digits(number, 12, 19) {
		return false
	}
	sum := 0
	for i := range len(number) {
		d := int(number[len(number)-1-i] - '0')
		if i%2 == 1 {
			if d *= 2; d > 9 {
				d -= 9
			}
		}
		sum += d
	}
	return sum%10 == 0
}

func digits(s string, shortest, longest int) bool {
	if len(s) < shortest || len(s) > longest {
		return false
	}
	_, err := strconv.ParseUint(s, 10, 64)
	return err == nil && s[0] != '+'
}

// cardFingerprint returns a stable identifier for a card number.
func cardFingerprint(number string) string {
	sum := sha256.Sum256([]byte("fingerprint:" + number))
	return hex.EncodeToString(sum[:8])
}
