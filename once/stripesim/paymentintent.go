package stripesim

import (
	"slices"
	"strings"
	"time"
)

// authorizationTTL is how long an authorization can be captured before it is canceled automatically.
const authorizationTTL = 7 * 24 * time.Hour

// apiPaymentIntent is the API representation of a payment. Amounts are in minor units and times in Unix seconds.
type apiPaymentIntent struct {
	ID                        string            `json:"id"`
	Object                    string            `json:"object"`
	Amount                    int64             `json:"amount"`
	AmountCapturable          int64             `json:"amount_capturable"`
	AmountDetails             amountDetails     `json:"amount_details"`
	AmountReceived            int64             `json:"amount_received"`
	Application               *string           `json:"application"`
	ApplicationFeeAmount      *int64            `json:"application_fee_amount"`
	AutomaticPaymentMethods   *automaticMethods `json:"automatic_payment_methods"`
	CanceledAt                *int64            `json:"canceled_at"`
	CancellationReason        *string           `json:"cancellation_reason"`
	CaptureMethod             string            `json:"capture_method"`
	ClientSecret              string            `json:"client_secret"`
	ConfirmationMethod        string            `json:"confirmation_method"`
	Created                   int64             `json:"created"`
	Currency                  string            `json:"currency"`
	Customer                  *string           `json:"customer"`
	Description               *string           `json:"description"`
	Invoice                   *string           `json:"invoice"`
	LastPaymentError          *apiError         `json:"last_payment_error"`
	LatestCharge              *string           `json:"latest_charge"`
	Livemode                  bool              `json:"livemode"`
	Metadata                  map[string]string `json:"metadata"`
	NextAction                *nextAction       `json:"next_action"`
	OnBehalfOf                *string           `json:"on_behalf_of"`
	PaymentMethod             *string           `json:"payment_method"`
	PaymentMethodConfig       *struct{}         `json:"payment_method_configuration_details"`
	PaymentMethodOptions      methodOptions     `json:"payment_method_options"`
	PaymentMethodTypes        []string          `json:"payment_method_types"`
	Processing                *struct{}         `json:"processing"`
	ReceiptEmail              *string           `json:"receipt_email"`
	Review                    *string           `json:"review"`
	SetupFutureUsage          *string           `json:"setup_future_usage"`
	Shipping                  *shipping         `json:"shipping"`
	Source                    *string           `json:"source"`
	StatementDescriptor       *string           `json:"statement_descriptor"`
	StatementDescriptorSuffix *string           `json:"statement_descriptor_suffix"`
	Status                    string            `json:"status"`
	TransferData              *transferData     `json:"transfer_data"`
	TransferGroup             *string           `json:"transfer_group"`
}

type amountDetails struct {
	Tip struct{} `json:"tip"`
}

type automaticMethods struct {
	AllowRedirects string `json:"allow_redirects"`
	Enabled        bool   `json:"enabled"`
}

type methodOptions struct {
	Card cardOptions `json:"card"`
}

type cardOptions struct {
	Installments        *struct{} `json:"installments"`
	MandateOptions      *struct{} `json:"mandate_options"`
	Network             *string   `json:"network"`
	RequestThreeDSecure string    `json:"request_three_d_secure"`
}

type shipping struct {
	Address        address `json:"address"`
	Carrier        *string `json:"carrier"`
	Name           *string `json:"name"`
	Phone          *string `json:"phone"`
	TrackingNumber *string `json:"tracking_number"`
}

// nextAction describes a required customer action. Type determines which field is set.
type nextAction struct {
	RedirectToURL *redirectAction `json:"redirect_to_url,omitempty"`
	Type          string          `json:"type"`
	UseStripeSDK  *sdkAction      `json:"use_stripe_sdk,omitempty"`
}

type redirectAction struct {
	ReturnURL string `json:"return_url"`
	URL       string `json:"url"`
}

// sdkAction is opaque data for Stripe.js.
type sdkAction struct {
	Source string `json:"source"`
	JS     string `json:"stripe_js"`
	Type   string `json:"type"`
}

// intent is a stored PaymentIntent with its internal state.
type intent struct {
	apiPaymentIntent
	Sim intentSim `json:"_sim"`
}

type intentSim struct {
	ReturnURL     string `json:"return_url,omitempty"`
	Authenticated string `json:"authenticated,omitempty"` // payment method that passed 3D Secure
	Confirmations int    `json:"confirmations,omitempty"`
	CaptureBefore int64  `json:"capture_before,omitempty"`
}

func (pi *intent) id() string       { return pi.ID }
func (pi *intent) createdAt() int64 { return pi.Created }
func (pi *intent) kind() string     { return kindIntent }
func (pi *intent) wire() any        { return &pi.apiPaymentIntent }

// edit returns a mutable copy. Stored versions are immutable because events and responses reference them.
func (pi *intent) edit() *intent {
	next := *pi
	return &next
}

// returnURLRequired reports whether redirect-based payment methods are enabled, which makes return_url mandatory.
func (pi *intent) returnURLRequired() bool {
	a := pi.AutomaticPaymentMethods
	return a != nil && a.Enabled && a.AllowRedirects != "never"
}

// publicIntent is the subset of fields a publishable key may see.
type publicIntent struct {
	ID                      string            `json:"id"`
	Object                  string            `json:"object"`
	Amount                  int64             `json:"amount"`
	AmountDetails           amountDetails     `json:"amount_details"`
	AutomaticPaymentMethods *automaticMethods `json:"automatic_payment_methods"`
	CanceledAt              *int64            `json:"canceled_at"`
	CancellationReason      *string           `json:"cancellation_reason"`
	CaptureMethod           string            `json:"capture_method"`
	ClientSecret            string            `json:"client_secret"`
	ConfirmationMethod      string            `json:"confirmation_method"`
	Created                 int64             `json:"created"`
	Currency                string            `json:"currency"`
	Description             *string           `json:"description"`
	LastPaymentError        *apiError         `json:"last_payment_error"`
	Livemode                bool              `json:"livemode"`
	NextAction              *nextAction       `json:"next_action"`
	PaymentMethod           *string           `json:"payment_method"`
	PaymentMethodTypes      []string          `json:"payment_method_types"`
	Processing              *struct{}         `json:"processing"`
	ReceiptEmail            *string           `json:"receipt_email"`
	SetupFutureUsage        *string           `json:"setup_future_usage"`
	Shipping                *shipping         `json:"shipping"`
	Source                  *string           `json:"source"`
	Status                  string            `json:"status"`
}

func (pi *intent) public() *publicIntent {
	return &publicIntent{
		ID:                      pi.ID,
		Object:                  pi.Object,
		Amount:                  pi.Amount,
		AmountDetails:           pi.AmountDetails,
		AutomaticPaymentMethods: pi.AutomaticPaymentMethods,
		CanceledAt:              pi.CanceledAt,
		CancellationReason:      pi.CancellationReason,
		CaptureMethod:           pi.CaptureMethod,
		ClientSecret:            pi.ClientSecret,
		ConfirmationMethod:      pi.ConfirmationMethod,
		Created:                 pi.Created,
		Currency:                pi.Currency,
		Description:             pi.Description,
		LastPaymentError:        pi.LastPaymentError,
		Livemode:                pi.Livemode,
		NextAction:              pi.NextAction,
		PaymentMethod:           pi.PaymentMethod,
		PaymentMethodTypes:      pi.PaymentMethodTypes,
		Processing:              pi.Processing,
		ReceiptEmail:            pi.ReceiptEmail,
		SetupFutureUsage:        pi.SetupFutureUsage,
		Shipping:                pi.Shipping,
		Source:                  pi.Source,
		Status:                  pi.Status,
	}
}

// PaymentIntent statuses. There is no "failed": a decline returns to requires_payment_method.
const (
	needsMethod       = "requires_payment_method"
	needsConfirmation = "requires_confirmation"
	needsAction       = "requires_action"
	processing        = "processing"
	needsCapture      = "requires_capture"
	succeeded         = "succeeded"
	canceled          = "canceled"
)

// verb is an action on a PaymentIntent.
type verb string

const (
	verbConfirm verb = "confirm"
	verbCapture verb = "capture"
	verbCancel  verb = "cancel"
	verbUpdate  verb = "update"
)

// transition lists the statuses that allow an action, in the order of Stripe's error message. In the message, "%s"
// stands for the current status and "%l" for the list.
type transition struct {
	from      []string
	message   string
	overrides map[string]string // messages for specific statuses
}

const alreadySucceeded = "You cannot confirm this PaymentIntent because it has already succeeded after being " +
	"previously confirmed."

// machine is the PaymentIntent state machine.
var machine = map[verb]transition{
	verbConfirm: {
		from: []string{needsMethod, needsConfirmation, needsAction},
		message: "You cannot confirm this PaymentIntent because it has a status of %s. Only a PaymentIntent with " +
			"one of the following statuses may be confirmed: requires_confirmation, requires_action.",
		overrides: map[string]string{succeeded: alreadySucceeded},
	},
	verbCapture: {
		from: []string{needsCapture},
		message: "This PaymentIntent could not be captured because it has a status of %s. Only a PaymentIntent " +
			"with one of the following statuses may be captured: %l.",
	},
	verbCancel: {
		from: []string{needsMethod, needsCapture, needsConfirmation, needsAction, processing},
		message: "You cannot cancel this PaymentIntent because it has a status of %s. Only a PaymentIntent with " +
			"one of the following statuses may be canceled: %l.",
	},
	verbUpdate: {
		from: []string{needsMethod, needsConfirmation, needsAction},
		message: "This PaymentIntent's payment details could not be updated because it has a status of %s. You may " +
			"only update them on a PaymentIntent with one of the following statuses: %l.",
	},
}

// may returns payment_intent_unexpected_state if the current status does not allow v. The error is stored under
// the idempotency key.
func (pi *intent) may(v verb) *apiError {
	t := machine[v]
	if slices.Contains(t.from, pi.Status) {
		return nil
	}
	text, special := t.overrides[pi.Status]
	if !special {
		text = strings.NewReplacer("%s", pi.Status, "%l", strings.Join(t.from, ", ")).Replace(t.message)
	}
	return executionError("payment_intent_unexpected_state", "", text).withIntent(pi)
}
