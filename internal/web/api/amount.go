package api

import (
	"strconv"

	"shop/internal/platform/apperr"
)

// amount is money in a request, in minor units. Zero is an amount that was left
// out, which means all there is; so an amount that is written is at least 1. A
// program that has reckoned nothing, or null, must not move everything.
type amount int64

// UnmarshalJSON reads a whole number from 1 to 2^53-1, what JSON carries exactly.
// The body is in canonical form by then, where 5.0 and 5e0 are written 5.
func (a *amount) UnmarshalJSON(text []byte) error {
	n, err := strconv.ParseInt(string(text), 10, 64)
	if err != nil || n < 1 || n > 1<<53-1 {
		return apperr.InvalidFields(apperr.Field{Name: "amount", Problem: "Give a whole number of minor units, at least 1, or leave it out for all."})
	}
	*a = amount(n)
	return nil
}
