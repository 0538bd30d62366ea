package stripesim

import (
	"fmt"
	"net/http"
	"slices"
	"sort"
	"strconv"
	"strings"
)

// balanceDelay is how long funds stay pending, in seconds.
const balanceDelay = 2 * 24 * 60 * 60

// apiBalanceTransaction is a change to the account's balance. Fees are always zero.
type apiBalanceTransaction struct {
	ID                string     `json:"id"`
	Object            string     `json:"object"`
	Amount            int64      `json:"amount"`
	AvailableOn       int64      `json:"available_on"`
	Created           int64      `json:"created"`
	Currency          string     `json:"currency"`
	Description       *string    `json:"description"`
	ExchangeRate      *int64     `json:"exchange_rate"`
	Fee               int64      `json:"fee"`
	FeeDetails        []struct{} `json:"fee_details"`
	Net               int64      `json:"net"`
	ReportingCategory string     `json:"reporting_category"`
	Source            string     `json:"source"`
	Status            string     `json:"status"`
	Type              string     `json:"type"`
}

type balanceTxn struct{ apiBalanceTransaction }

func (b *balanceTxn) id() string       { return b.ID }
func (b *balanceTxn) createdAt() int64 { return b.Created }
func (b *balanceTxn) kind() string     { return kindTxn }
func (b *balanceTxn) wire() any        { return &b.apiBalanceTransaction }

// partialCaptureReversal is the reporting category of the transaction that reverses the uncaptured part of a
// charge. Its type is "refund".
const partialCaptureReversal = "partial_capture_reversal"

// recordTransaction creates a balance transaction whose funds become available after delay seconds, and returns
// its ID.
func (c *call) recordTransaction(amount int64, currency, kind, source string, delay int64) *string {
	t := &balanceTxn{apiBalanceTransaction{
		ID:                newID("txn_3", 23),
		Object:            "balance_transaction",
		Amount:            amount,
		AvailableOn:       c.now,
		Created:           c.now,
		Currency:          currency,
		FeeDetails:        []struct{}{},
		Net:               amount,
		ReportingCategory: kind,
		Source:            source,
		Status:            "available",
		Type:              kind,
	}}
	if kind == partialCaptureReversal {
		t.Type = "refund"
	}

	if delay > 0 {
		t.AvailableOn, t.Status = c.now+delay, "pending"
	}
	c.put(t)
	return &t.ID
}

// recordCharge credits the full authorized amount. After a partial capture, release reverses the remainder.
func (c *call) recordCharge(ch *charge, delay int64) {
	ch.BalanceTransaction = c.recordTransaction(ch.Amount, ch.Currency, "charge", ch.ID, delay)
}

// apiBalance sums the account's transactions by currency.
type apiBalance struct {
	Object    string        `json:"object"`
	Available []balanceFund `json:"available"`
	Livemode  bool          `json:"livemode"`
	Pending   []balanceFund `json:"pending"`
}

type balanceFund struct {
	Amount      int64       `json:"amount"`
	Currency    string      `json:"currency"`
	SourceTypes sourceTypes `json:"source_types"`
}

type sourceTypes struct {
	Card int64 `json:"card"`
}

func (c *call) retrieveBalance() (any, *apiError) {
	available, pending := c.balances()
	return &apiBalance{Object: "balance", Available: funds(available), Pending: funds(pending)}, nil
}

// balances returns the account's funds by currency.
func (c *call) balances() (available, pending map[string]int64) {
	available, pending = map[string]int64{}, map[string]int64{}
	for _, t := range c.acct.txns.rows {
		available[t.Currency] += 0 // list every currency as both available and pending
		pending[t.Currency] += 0
		if t.AvailableOn <= c.now {
			available[t.Currency] += t.Net
		} else {
			pending[t.Currency] += t.Net
		}
	}
	return available, pending
}

func funds(sums map[string]int64) []balanceFund {
	if len(sums) == 0 {
		sums = map[string]int64{"usd": 0}
	}
	out := []balanceFund{}
	for currency, n := range sums {
		out = append(out, balanceFund{Amount: n, Currency: currency, SourceTypes: sourceTypes{Card: n}})
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Currency < out[j].Currency })
	return out
}

func (c *call) retrieveTxn() (any, *apiError) {
	t := c.acct.txns.get(c.id)
	if t == nil {
		return nil, noSuch("balance_transaction", c.id)
	}
	view := t.apiBalanceTransaction
	if view.AvailableOn <= c.now {
		view.Status = "available"
	}
	return &view, nil
}

// ledgerAccount lists an account's captures and refunds.
type ledgerAccount struct {
	Account string                  `json:"account"` // the key after sk_test_
	ID      string                  `json:"id"`
	Totals  map[string]*ledgerTotal `json:"totals"` // by currency
	Charges []LedgerCharge          `json:"charges"`
	Refunds []LedgerRefund          `json:"refunds"`
}

// ledgerTotal sums minor units of one currency.
type ledgerTotal struct {
	Charges  int   `json:"charges"`
	Captured int64 `json:"captured"`
	Refunded int64 `json:"refunded"`
	Net      int64 `json:"net"`
}

// LedgerCharge is a payment that has been captured.
type LedgerCharge struct {
	Charge        string            `json:"charge"`
	PaymentIntent string            `json:"payment_intent"`
	Amount        int64             `json:"amount"` // captured
	Refunded      int64             `json:"refunded"`
	Currency      string            `json:"currency"`
	Metadata      map[string]string `json:"metadata"`
	Created       int64             `json:"created"`

	Account     string `json:"account,omitempty"`     // the connected account of a direct charge
	Destination string `json:"destination,omitempty"` // the connected account of a destination charge
	Fee         int64  `json:"fee,omitempty"`         // the application fee, before any refund
}

// LedgerRefund is a refund that has not failed or been canceled.
type LedgerRefund struct {
	Refund        string            `json:"refund"`
	Charge        string            `json:"charge"`
	PaymentIntent string            `json:"payment_intent"`
	Amount        int64             `json:"amount"`
	Currency      string            `json:"currency"`
	Metadata      map[string]string `json:"metadata"`
	Created       int64             `json:"created"`

	Account          string `json:"account,omitempty"`           // the connected account of a direct charge
	TransferReversed bool   `json:"transfer_reversed,omitempty"` // reverse_transfer was set
	FeeRefunded      bool   `json:"fee_refunded,omitempty"`      // refund_application_fee was set
}

// ledger lists captured charges and refunds in order of creation.
func (a *account) ledger() ledgerAccount {
	a.mu.Lock()
	defer a.mu.Unlock()
	l := ledgerAccount{
		Account: a.name,
		ID:      a.acct,
		Totals:  map[string]*ledgerTotal{},
		Charges: []LedgerCharge{},
		Refunds: []LedgerRefund{},
	}
	total := func(currency string) *ledgerTotal {
		if l.Totals[currency] == nil {
			l.Totals[currency] = &ledgerTotal{}
		}
		return l.Totals[currency]
	}
	for _, ch := range a.charges.rows {
		if !ch.Paid || !ch.Captured {
			continue
		}
		t := total(ch.Currency)
		t.Charges++
		t.Captured += ch.AmountCaptured
		t.Net += ch.AmountCaptured
		l.Charges = append(l.Charges, LedgerCharge{
			ch.ID, ch.PaymentIntent, ch.AmountCaptured, ch.CapturedAmountRefunded(), ch.Currency, ch.Metadata,
			ch.Created, a.connected, ch.destination(), ch.fee(),
		})
	}

	for _, f := range a.refunds.rows {
		if f.reversed() || f.Sim.Released {
			continue // no funds were returned
		}
		t := total(f.Currency)
		t.Refunded += f.Amount
		t.Net -= f.Amount
		l.Refunds = append(l.Refunds, LedgerRefund{
			f.ID, f.Charge, deref(f.PaymentIntent), f.Amount, f.Currency, f.Metadata, f.Created,
			a.connected, f.TransferReversal != nil, f.Sim.FeeRefunded,
		})
	}
	return l
}

// serveLedger handles GET /_sim/ledger, optionally filtered by ?account=.
func (s *Server) serveLedger(w http.ResponseWriter, r *http.Request) {
	out := []ledgerAccount{}
	for _, a := range s.allAccounts() {
		if matchesFilter(r.URL.Query().Get("account"), a.name) {
			out = append(out, a.ledger())
		}
	}
	s.respondAfterFlush(w, func() { writeJSON(w, map[string]any{"accounts": out}) })
}

// maximumAmounts holds Stripe's documented maximums, in minor units. Other currencies have eight digits.
var maximumAmounts = map[string]int64{"idr": 999_999_999_999, "cop": 9_999_999_999, "inr": 999_999_999}

// currencyList is the list of supported currencies, as quoted in Stripe's error message.
const currencyList = "usd, aed, afn, all, amd, ang, aoa, ars, aud, awg, azn, bam, bbd, bdt, bgn, bhd, bif, bmd, " +
	"bnd, bob, brl, bsd, bwp, byn, bzd, cad, cdf, chf, clp, cny, cop, crc, cve, czk, djf, dkk, dop, dzd, egp, etb, " +
	"eur, fjd, fkp, gbp, gel, gip, gmd, gnf, gtq, gyd, hkd, hnl, hrk, htg, huf, idr, ils, inr, isk, jmd, jod, jpy, " +
	"kes, kgs, khr, kmf, krw, kwd, kyd, kzt, lak, lbp, lkr, lrd, lsl, mad, mdl, mga, mkd, mmk, mnt, mop, mur, mvr, " +
	"mwk, mxn, myr, mzn, nad, ngn, nio, nok, npr, nzd, omr, pab, pen, pgk, php, pkr, pln, pyg, qar, ron, rsd, rub, " +
	"rwf, sar, sbd, scr, sek, sgd, shp, sle, sos, srd, std, szl, thb, tjs, tnd, top, try, ttd, twd, tzs, uah, ugx, " +
	"uyu, uzs, vnd, vuv, wst, xaf, xcd, xcg, xof, xpf, yer, zar, zmw"

var currencies = strings.Split(currencyList, ", ")

var zeroDecimal = []string{
	"bif", "clp", "djf", "gnf", "jpy", "kmf", "krw", "mga", "pyg", "rwf", "vnd", "vuv", "xaf", "xof", "xpf",
}

var threeDecimal = []string{"bhd", "jod", "kwd", "omr", "tnd"}

// minimumAmounts holds Stripe's documented minimums, in minor units. Other currencies default to 1.
var minimumAmounts = map[string]int64{
	"usd": 50, "aed": 200, "aud": 50, "bgn": 100, "brl": 50, "cad": 50, "chf": 50, "czk": 1500,
	"dkk": 250, "eur": 50, "gbp": 30, "hkd": 400, "huf": 17500, "inr": 50, "jpy": 50, "mxn": 1000, "myr": 200,
	"nok": 300, "nzd": 50, "pln": 200, "ron": 200, "sek": 300, "sgd": 50, "thb": 1000,
}

var currencySymbols = map[string]string{"usd": "$", "eur": "€", "gbp": "£", "jpy": "¥"}

// requiredCurrency returns the currency parameter in lowercase.
func (r *reader) requiredCurrency() string {
	currency := strings.ToLower(r.required("currency"))
	if !slices.Contains(currencies, currency) {
		r.fail(invalid("currency", "Invalid currency: "+currency+". Stripe currently supports these currencies: "+
			currencyList))
	}
	return currency
}

// checkAmount validates an amount against the currency's limits.
func (r *reader) checkAmount(n int64, currency string) {
	least, most := max(minimumAmounts[currency], 1), max(maximumAmounts[currency], 99_999_999)
	switch {
	case n < 0:
		r.fail(badInteger("amount", "Invalid positive integer"))
	case n == 0:
		r.fail(badInteger("amount", "This value must be greater than or equal to 1."))
	case n > most:
		r.fail(executionError("amount_too_large", "amount",
			"Amount must be no more than "+formatMoney(most, currency)))
	case n < least:
		r.fail(executionError("amount_too_small", "amount",
			"Amount must be at least "+formatMoney(least, currency)+" "+currency))
	case slices.Contains(threeDecimal, currency) && n%10 != 0:
		r.fail(invalid("amount", "Invalid amount: the last digit of an amount in "+currency+" must be 0."))
	}
}

// formatMoney formats minor units for display: 4000 usd is $40.00.
func formatMoney(n int64, currency string) string {
	symbol, ok := currencySymbols[currency]
	if !ok {
		symbol = strings.ToUpper(currency) + " "
	}
	sign := ""
	if n < 0 {
		sign, n = "-", -n
	}
	switch {
	case slices.Contains(zeroDecimal, currency):
		return sign + symbol + groupDigits(n)
	case slices.Contains(threeDecimal, currency):
		return fmt.Sprintf("%s%s%s.%03d", sign, symbol, groupDigits(n/1000), n%1000)
	}
	return fmt.Sprintf("%s%s%s.%02d", sign, symbol, groupDigits(n/100), n%100)
}

func groupDigits(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
