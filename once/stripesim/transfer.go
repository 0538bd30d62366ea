package stripesim

import (
	"cmp"
	"strings"
)

// apiTransfer is the API representation of a transfer to a connected account.
type apiTransfer struct {
	ID                 string            `json:"id"`
	Object             string            `json:"object"`
	Amount             int64             `json:"amount"`
	AmountReversed     int64             `json:"amount_reversed"`
	BalanceTransaction *string           `json:"balance_transaction"`
	Created            int64             `json:"created"`
	Currency           string            `json:"currency"`
	Description        *string           `json:"description"`
	Destination        string            `json:"destination"`
	DestinationPayment string            `json:"destination_payment"`
	Livemode           bool              `json:"livemode"`
	Metadata           map[string]string `json:"metadata"`
	Reversals          list              `json:"reversals"`
	Reversed           bool              `json:"reversed"`
	SourceTransaction  *string           `json:"source_transaction"`
	SourceType         string            `json:"source_type"`
	TransferGroup      *string           `json:"transfer_group"`
}

type transfer struct{ apiTransfer }

func (t *transfer) id() string       { return t.ID }
func (t *transfer) createdAt() int64 { return t.Created }
func (t *transfer) kind() string     { return kindTransfer }
func (t *transfer) wire() any        { return &t.apiTransfer }

var transferSchema = accepts(
	"amount", "currency", "description", "destination", "metadata[*]", "source_transaction", "transfer_group",
)

// createTransfer takes the amount from the available balance, or from a charge whose funds may be pending. It does not
// credit the destination.
func (c *call) createTransfer() (any, *apiError) {
	r := &c.reader
	r.required("amount")
	r.required("destination")
	amount, _ := r.int("amount")
	if amount < 1 {
		r.fail(badInteger("amount", "This value must be greater than or equal to 1."))
	}
	id := newID("tr_1", 23)
	t := &transfer{apiTransfer{
		ID:                 id,
		Object:             "transfer",
		Amount:             amount,
		Created:            c.now,
		Currency:           r.requiredCurrency(),
		Description:        optional(r.limited("description", 5000)),
		Destination:        r.account("destination"),
		DestinationPayment: newID("py_1", 23),
		Metadata:           r.metadata(nil),
		Reversals:          list{Object: "list", Data: []any{}, URL: "/v1/transfers/" + id + "/reversals"},
		SourceTransaction:  optional(r.str("source_transaction")),
		SourceType:         "card",
		TransferGroup:      optional(r.limited("transfer_group", 5000)),
	}}
	if r.err != nil {
		return nil, r.err
	}
	var delay int64
	if t.SourceTransaction != nil {
		var err *apiError
		if delay, err = c.drawOnCharge(t); err != nil {
			return nil, err
		}
	} else if available, _ := c.balances(); amount > available[t.Currency] {
		return nil, executionError("balance_insufficient", "",
			"You have insufficient available funds in your Stripe account.")
	}

	t.BalanceTransaction = c.recordTransaction(-amount, t.Currency, "transfer", id, delay)
	c.emit("transfer.created", t)
	return t.wire(), nil
}

// drawOnCharge checks that the charge in t.SourceTransaction can fund the transfer t, and sets t's transfer group from
// that charge. It returns the seconds until the charge's funds are available
// (https://docs.stripe.com/connect/separate-charges-and-transfers#transfer-availability).
func (c *call) drawOnCharge(t *transfer) (delay int64, _ *apiError) {
	ch := c.acct.charges.get(*t.SourceTransaction)
	if ch == nil {
		return 0, noSuchParam("charge", *t.SourceTransaction, "source_transaction")
	}
	left := ch.AmountCaptured
	for _, other := range c.acct.transfers.rows {
		if deref(other.SourceTransaction) == ch.ID {
			left -= other.Amount
		}
	}
	switch group := deref(ch.TransferGroup); {
	case t.Amount > left || t.Currency != ch.Currency:
		return 0, executionError("", "amount", "Transfers using this transaction as a source must not exceed "+
			"the source amount of "+formatMoney(ch.AmountCaptured, ch.Currency)+".")
	case group != "" && !matchesFilter(deref(t.TransferGroup), group):
		return 0, executionError("", "transfer_group",
			"You cannot use `transfer_group` if the `source_transaction` already has one set.")
	default:
		t.TransferGroup = new(cmp.Or(group, "group_"+ch.PaymentIntent))
	}
	return c.acct.txns.get(deref(ch.BalanceTransaction)).AvailableOn - c.now, nil
}

func (c *call) listTransfers() (any, *apiError) {
	destination, group := c.reader.str("destination"), c.reader.str("transfer_group")
	return listOf(c, &c.acct.transfers, "transfer", func(t *transfer) bool {
		return matchesFilter(destination, t.Destination) && matchesFilter(group, deref(t.TransferGroup))
	})
}

// Transfer is money that was sent to a connected account.
type Transfer struct {
	ID            string
	Amount        int64 // minor units
	Currency      string
	Destination   string
	TransferGroup string
	Description   string
	Metadata      map[string]string
}

// Transfers returns the transfers, in the same order as Charges.
func (s *Sim) Transfers() []Transfer {
	all := []Transfer{}
	for _, a := range s.accounts() {
		a.mu.Lock()
		for _, t := range a.transfers.rows {
			all = append(all, Transfer{
				t.ID, t.Amount, t.Currency, t.Destination, deref(t.TransferGroup), deref(t.Description), t.Metadata,
			})
		}
		a.mu.Unlock()
	}
	return all
}

// TopUp adds amount, in minor units, to the available balance from which transfers are paid. The balance starts at
// zero, and a charge takes two days to become available.
func (s *Sim) TopUp(amount int64, currency string) {
	s.t.Helper()
	s.mutate(s.server.account(testAccount), func(c *call) {
		c.recordTransaction(amount, strings.ToLower(currency), "topup", newID("tu_1", 23), 0)
	})
}
