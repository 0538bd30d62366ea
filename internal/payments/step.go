package payments

import (
	"fmt"

	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// wholeSteps refuses an amount that the provider cannot take, before anything is
// entered: sent, it would be refused as our fault and wait for a person.
func wholeSteps(amount int64, currency string) error {
	step := money.Step(currency)
	if amount%step == 0 {
		return nil
	}
	return apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("The amount must be a multiple of %s.",
		money.Money{Amount: step, Currency: currency})})
}

// chargeable refuses as wholeSteps does, and what is less than the provider charges.
func chargeable(amount int64, currency string) error {
	if least := money.Least(currency); amount < least {
		return apperr.InvalidFields(apperr.Field{Name: "amount", Problem: fmt.Sprintf("The amount is %s; a charge must come to at least %s.",
			money.Money{Amount: amount, Currency: currency}, money.Money{Amount: least, Currency: currency})})
	}
	return wholeSteps(amount, currency)
}
