package stripesim

// apiCharge is the API representation of one payment attempt.
type apiCharge struct {
	ID                            string               `json:"id"`
	Object                        string               `json:"object"`
	Amount                        int64                `json:"amount"`
	AmountCaptured                int64                `json:"amount_captured"`
	AmountRefunded                int64                `json:"amount_refunded"`
	Application                   *string              `json:"application"`
	ApplicationFee                *string              `json:"application_fee"`
	ApplicationFeeAmount          *int64               `json:"application_fee_amount"`
	BalanceTransaction            *string              `json:"balance_transaction"`
	BillingDetails                billingDetails       `json:"billing_details"`
	CalculatedStatementDescriptor *string              `json:"calculated_statement_descriptor"`
	Captured                      bool                 `json:"captured"`
	Created                       int64                `json:"created"`
	Currency                      string               `json:"currency"`
	Customer                      *string              `json:"customer"`
	Description                   *string              `json:"description"`
	Disputed                      bool                 `json:"disputed"`
	FailureBalanceTransaction     *string              `json:"failure_balance_transaction"`
	FailureCode                   *string              `json:"failure_code"`
	FailureMessage                *string              `json:"failure_message"`
	FraudDetails                  struct{}             `json:"fraud_details"`
	Invoice                       *string              `json:"invoice"`
	Livemode                      bool                 `json:"livemode"`
	Metadata                      map[string]string    `json:"metadata"`
	OnBehalfOf                    *string              `json:"on_behalf_of"`
	Outcome                       chargeOutcome        `json:"outcome"`
	Paid                          bool                 `json:"paid"`
	PaymentIntent                 string               `json:"payment_intent"`
	PaymentMethod                 string               `json:"payment_method"`
	PaymentMethodDetails          paymentMethodDetails `json:"payment_method_details"`
	ReceiptEmail                  *string              `json:"receipt_email"`
	ReceiptNumber                 *string              `json:"receipt_number"`
	ReceiptURL                    *string              `json:"receipt_url"`
	Refunded                      bool                 `json:"refunded"`
	Review                        *string              `json:"review"`
	Shipping                      *shipping            `json:"shipping"`
	Source                        *struct{}            `json:"source"`
	SourceTransfer                *string              `json:"source_transfer"`
	StatementDescriptor           *string              `json:"statement_descriptor"`
	StatementDescriptorSuffix     *string              `json:"statement_descriptor_suffix"`
	Status                        string               `json:"status"`
	TransferData                  *transferData        `json:"transfer_data"`
	TransferGroup                 *string              `json:"transfer_group"`
}

type chargeOutcome struct {
	NetworkStatus string  `json:"network_status"`
	Reason        *string `json:"reason"`
	RiskLevel     string  `json:"risk_level"`
	RiskScore     int64   `json:"risk_score"`
	SellerMessage string  `json:"seller_message"`
	Type          string  `json:"type"`
}

type paymentMethodDetails struct {
	Card chargeCard `json:"card"`
	Type string     `json:"type"`
}

type chargeCard struct {
	AmountAuthorized *int64        `json:"amount_authorized"`
	Brand            string        `json:"brand"`
	CaptureBefore    *int64        `json:"capture_before,omitempty"`
	Checks           cardChecks    `json:"checks"`
	Country          string        `json:"country"`
	ExpMonth         int64         `json:"exp_month"`
	ExpYear          int64         `json:"exp_year"`
	Fingerprint      string        `json:"fingerprint"`
	Funding          string        `json:"funding"`
	Installments     *struct{}     `json:"installments"`
	Last4            string        `json:"last4"`
	Mandate          *string       `json:"mandate"`
	Network          string        `json:"network"`
	ThreeDSecure     *threeDSecure `json:"three_d_secure"`
	Wallet           *struct{}     `json:"wallet"`
}

type threeDSecure struct {
	AuthenticationFlow *string `json:"authentication_flow"`
	Result             string  `json:"result"`
	ResultReason       *string `json:"result_reason"`
	Version            string  `json:"version"`
}

// charge is a stored charge.
type charge struct{ apiCharge }

func (ch *charge) id() string       { return ch.ID }
func (ch *charge) createdAt() int64 { return ch.Created }
func (ch *charge) kind() string     { return kindCharge }
func (ch *charge) wire() any        { return &ch.apiCharge }

// CapturedAmountRefunded returns the amount returned to the customer, in minor units. Unlike AmountRefunded, it
// excludes the uncaptured part of an authorization.
func (ch *charge) CapturedAmountRefunded() int64 {
	return max(ch.AmountRefunded-(ch.Amount-ch.AmountCaptured), 0)
}

// authorize builds a charge for pi and returns it with the issuer's response. The charge inherits the
// PaymentIntent's metadata.
func (c *call) authorize(pi *intent, m *method) (*charge, outcome) {
	card := m.card()
	out := card.outcome
	ch := &charge{apiCharge{
		ID:                            newID("ch_3", 23),
		Object:                        "charge",
		Amount:                        pi.Amount,
		Created:                       c.now,
		BillingDetails:                m.BillingDetails,
		CalculatedStatementDescriptor: new("STRIPE SIMULATOR"),
		Currency:                      pi.Currency,
		Customer:                      pi.Customer,
		Description:                   pi.Description,
		Metadata:                      pi.Metadata,
		PaymentIntent:                 pi.ID,
		PaymentMethod:                 m.ID,
		PaymentMethodDetails: paymentMethodDetails{
			Type: "card",
			Card: chargeCard{
				Brand:       m.Card.Brand,
				Checks:      m.Card.Checks,
				Country:     m.Card.Country,
				ExpMonth:    m.Card.ExpMonth,
				ExpYear:     m.Card.ExpYear,
				Fingerprint: m.Card.Fingerprint,
				Funding:     m.Card.Funding,
				Last4:       m.Card.Last4,
				Network:     m.Card.Brand,
			},
		},
		ReceiptEmail:              pi.ReceiptEmail,
		Shipping:                  pi.Shipping,
		StatementDescriptor:       pi.StatementDescriptor,
		StatementDescriptorSuffix: pi.StatementDescriptorSuffix,
		ApplicationFeeAmount:      pi.ApplicationFeeAmount,
		OnBehalfOf:                pi.OnBehalfOf,
		TransferData:              pi.TransferData,
		TransferGroup:             pi.TransferGroup,
		Outcome: chargeOutcome{
			NetworkStatus: "approved_by_network",
			RiskLevel:     "normal",
			RiskScore:     42,
			SellerMessage: "Payment complete.",
			Type:          "authorized",
		},
	}}
	if pi.Sim.Authenticated == m.ID {
		ch.PaymentMethodDetails.Card.ThreeDSecure = &threeDSecure{
			AuthenticationFlow: new("challenge"),
			Result:             "authenticated",
			Version:            "2.2.0",
		}
	}

	if out != approved {
		ch.decline(out)
		return ch, out
	}

	ch.Status, ch.Paid = "succeeded", true
	ch.PaymentMethodDetails.Card.AmountAuthorized = &ch.Amount
	ch.ReceiptURL = new(c.origin + "/_sim/receipts/" + ch.ID)
	if pi.CaptureMethod == "manual" {
		before := c.now + int64(authorizationTTL.Seconds())
		ch.PaymentMethodDetails.Card.CaptureBefore = &before
	}
	return ch, approved
}

// decline marks the charge as failed.
func (ch *charge) decline(out outcome) {
	reason := out.decline
	ch.Status = "failed"
	ch.FailureCode, ch.FailureMessage = new(out.code), new(out.message)
	ch.Outcome = chargeOutcome{
		NetworkStatus: "declined_by_network",
		Reason:        &reason,
		RiskLevel:     "normal",
		RiskScore:     42,
		SellerMessage: "The bank did not return any further details with this decline.",
		Type:          "issuer_declined",
	}
	if reason == "fraudulent" {
		ch.Outcome.NetworkStatus, ch.Outcome.Type = "not_sent_to_network", "blocked"
		ch.Outcome.RiskLevel, ch.Outcome.RiskScore = "highest", 92
		ch.Outcome.Reason = new("highest_risk_level")
		ch.Outcome.SellerMessage = "Stripe blocked this payment as too risky."
	}
}

// declineError returns the 402 for a declined charge.
func declineError(out outcome, ch *charge, pi *intent, m *method) *apiError {
	e := lastError(out, ch, m)
	e.PaymentIntent = &pi.apiPaymentIntent
	return e
}

// lastError returns the last_payment_error for a declined charge.
func lastError(out outcome, ch *charge, m *method) *apiError {
	e := executionError(out.code, out.param, out.message)
	e.status, e.Type = 402, typeCard
	e.DeclineCode, e.AdviceCode, e.Charge = out.decline, out.advice, ch.ID
	e.PaymentMethod = &m.apiPaymentMethod
	return e
}

func (c *call) listCharges() (any, *apiError) {
	pi, customer := c.reader.str("payment_intent"), c.reader.str("customer")
	return listOf(c, &c.acct.charges, "charge", func(ch *charge) bool {
		return matchesFilter(pi, ch.PaymentIntent) && matchesFilter(customer, deref(ch.Customer))
	})
}
