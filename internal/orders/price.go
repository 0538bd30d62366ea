package orders

import (
	"context"
	"errors"
	"fmt"

	"shop/internal/platform/money"
)

// CheckPrice refuses a price that no charge could take: of some currencies
// Stripe takes only whole multiples of a step (money.Step), and a shopper would
// learn of it when paying. The error names the product, the price, the step and
// the nearest price that will do.
func (p Product) CheckPrice() error {
	if _, err := money.Exponent(p.Price.Currency); err != nil {
		return fmt.Errorf("pricing the product %q (%s): %w", p.Name, p.SKU, err)
	}
	step := money.Money{Amount: money.Step(p.Price.Currency), Currency: p.Price.Currency}
	if p.Price.Amount > 0 && p.Price.Amount%step.Amount == 0 {
		return nil
	}
	nearest := max((p.Price.Amount+step.Amount/2)/step.Amount, 1) * step.Amount
	return fmt.Errorf("the product %q (%s) costs %s, and in %s only multiples of %s can be charged: price it at %s, %d in minor units",
		p.Name, p.SKU, p.Price, p.Price.Currency, step, money.Money{Amount: nearest, Currency: p.Price.Currency}, nearest)
}

// checkPrices names every product whose price cannot be charged.
func checkPrices(products []Product) error {
	var wrong []error
	for _, p := range products {
		wrong = append(wrong, p.CheckPrice())
	}
	return errors.Join(wrong...)
}

// CheckCatalogue refuses a catalogue with prices that cannot be charged, however
// they came into the database.
func (s *Store) CheckCatalogue(ctx context.Context) error {
	products, err := s.Products(ctx)
	if err != nil {
		return err
	}
	return checkPrices(products)
}
