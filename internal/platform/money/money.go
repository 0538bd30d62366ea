// Package money represents amounts as integers in a currency's minor unit. It never uses floating point,
// which cannot represent values such as 8.20 exactly.
package money

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/text/width"
)

// Money is an amount in minor units (cents for usd, yen for jpy) with a lowercase ISO 4217 currency code.
type Money struct {
	Amount   int64
	Currency string
}

// Add returns m + n, or an error if the currencies differ or the sum overflows.
func (m Money) Add(n Money) (Money, error) {
	if m.Currency != n.Currency {
		return Money{}, fmt.Errorf("adding %s to %s: the currencies differ", n.Currency, m.Currency)
	}
	sum := m.Amount + n.Amount
	if (sum > m.Amount) != (n.Amount > 0) {
		return Money{}, errors.New("adding amounts: integer overflow")
	}
	return Money{Amount: sum, Currency: m.Currency}, nil
}

// Times returns m * n, or an error if the product overflows.
func (m Money) Times(n int64) (Money, error) {
	product := m.Amount * n
	if n != 0 && (product/n != m.Amount || (n == -1 && m.Amount == product && m.Amount != 0)) {
		return Money{}, errors.New("multiplying amount: integer overflow")
	}
	return Money{Amount: product, Currency: m.Currency}, nil
}

// Decimal returns the amount in major units without a symbol: 4800 usd is "48.00" and 500 jpy is "500".
func (m Money) Decimal() string {
	exp, _ := Exponent(m.Currency) // an unknown currency is shown in minor units
	digits, sign := strconv.FormatInt(m.Amount, 10), ""
	if digits[0] == '-' {
		digits, sign = digits[1:], "-"
	}
	if exp == 0 {
		return sign + digits
	}
	if missing := exp + 1 - len(digits); missing > 0 {
		digits = strings.Repeat("0", missing) + digits
	}
	return sign + digits[:len(digits)-exp] + "." + digits[len(digits)-exp:]
}

// Format returns the amount for display: "$1,048.00", "¥500", "CHF 12.50". The zero value is a dash.
func (m Money) Format() string {
	if m.Currency == "" {
		return "–"
	}
	text, sign := m.Decimal(), ""
	if text[0] == '-' {
		text, sign = text[1:], "−"
	}
	whole, fraction, hasFraction := strings.Cut(text, ".")
	for i := len(whole) - 3; i > 0; i -= 3 {
		whole = whole[:i] + "," + whole[i:]
	}
	if hasFraction {
		whole += "." + fraction
	}
	if symbol, ok := symbols[m.Currency]; ok {
		return sign + symbol + whole
	}
	return sign + strings.ToUpper(m.Currency) + " " + whole
}

// String is equivalent to Format.
func (m Money) String() string { return m.Format() }

// Parse parses an amount in major units, such as "19.99" for usd or "500" for jpy. It never rounds: a fraction,
// if present, must have exactly the currency's number of decimals. Full-width digits and surrounding white space are
// accepted.
func Parse(text, currency string) (Money, error) {
	exp, err := Exponent(currency)
	if err != nil {
		return Money{}, err
	}
	example := Money{Amount: 1999, Currency: currency}.Decimal()
	whole, fraction, hasFraction := strings.Cut(strings.TrimSpace(width.Fold.String(text)), ".")
	if !allDigits(whole) || len(whole) > 15 || (hasFraction && (len(fraction) != exp || !allDigits(fraction))) {
		return Money{}, fmt.Errorf("invalid %s amount %q; use a format like %s", currency, text, example)
	}
	if !hasFraction {
		fraction = strings.Repeat("0", exp)
	}
	amount, err := strconv.ParseInt(whole+fraction, 10, 64)
	if err != nil {
		return Money{}, fmt.Errorf("amount %q is too large", text)
	}
	return Money{Amount: amount, Currency: currency}, nil
}

func allDigits(s string) bool {
	return s != "" && strings.IndexFunc(s, func(r rune) bool { return r < '0' || r > '9' }) < 0
}
