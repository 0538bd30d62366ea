package stripesim

import (
	"net/http"
	"strings"
)

// connectedSeparator separates the two parts of a connected account's name: its platform's name and its own ID. No API
// key contains the separator.
const connectedSeparator = "."

// actingAccount returns the name of the account that a request acts on: the connected account in its Stripe-Account
// header, or else the one that owns the API key.
func actingAccount(r *http.Request, owner string) (string, *apiError) {
	id := r.Header.Get("Stripe-Account")
	if id == "" || id == accountID(owner) {
		return owner, nil
	}
	if !isAccountID(id) {
		e := invalid("", "The provided key does not have access to account '"+id+"' (or that account does not "+
			"exist). In this simulator, any ID that starts with acct_ exists.").withCode("account_invalid")
		e.status = http.StatusForbidden
		return "", e
	}
	return owner + connectedSeparator + id, nil
}

func isAccountID(id string) bool { return strings.HasPrefix(id, "acct_") && validName(id) }

// transferData makes a payment a destination charge.
type transferData struct {
	Amount      int64  `json:"amount,omitempty"` // minor units; 0 transfers the whole payment
	Destination string `json:"destination"`
}

// readConnectFields applies the Connect parameters of create and capture.
func (c *call) readConnectFields(pi *intent) {
	r := &c.reader
	r.set("transfer_group", 5000, &pi.TransferGroup)
	if id := r.account("on_behalf_of"); id != "" {
		pi.OnBehalfOf = &id
	}
	if id := r.account("transfer_data[destination]"); id != "" {
		pi.TransferData = &transferData{Destination: id}
	}

	if amount, sent := r.int("transfer_data[amount]"); sent {
		if pi.TransferData == nil {
			r.fail(missingParam("transfer_data[destination]"))
			return
		}
		pi.TransferData = &transferData{Amount: amount, Destination: pi.TransferData.Destination}
	}
	if fee, sent := r.int("application_fee_amount"); sent {
		if fee < 0 {
			r.fail(badInteger("application_fee_amount", "Invalid non-negative integer"))
		}
		if pi.TransferData == nil && c.acct.connected == "" {
			r.fail(invalid("application_fee_amount", "An application fee needs a direct charge (the Stripe-Account "+
				"header) or a destination charge (transfer_data[destination])."))
		}
		pi.ApplicationFeeAmount = &fee
	}
}

// account returns a parameter that names a connected account, or "" if it is absent.
func (r *reader) account(name string) string {
	id, sent := r.p.get(name)
	if sent && !isAccountID(id) {
		r.fail(noSuchParam("account", id, name))
	}
	return id
}

// fee returns the application fee that the charge has collected, in minor units.
func (ch *charge) fee() int64 {
	if ch.ApplicationFeeAmount == nil {
		return 0
	}
	return min(*ch.ApplicationFeeAmount, ch.AmountCaptured)
}

// destination returns the account to which the charge is transferred, or "".
func (ch *charge) destination() string {
	if ch.TransferData == nil {
		return ""
	}
	return ch.TransferData.Destination
}
