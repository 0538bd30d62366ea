package orders

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// Product is an item in the catalog.
type Product struct {
	SKU, Name, Tagline, Description string
	Price                           money.Money
	Image                           string
	Active                          bool // offered for sale
	Stock                           *int // units available to sell; nil if not tracked
}

const productColumns = `sku, name, tagline, description, price, currency, image, active, stock`

func scanProduct(row pgx.CollectableRow) (p Product, err error) {
	err = row.Scan(&p.SKU, &p.Name, &p.Tagline, &p.Description, &p.Price.Amount, &p.Price.Currency,
		&p.Image, &p.Active, &p.Stock)
	return p, err
}

// Products returns the catalog in display order.
func (s *Store) Products(ctx context.Context) ([]Product, error) {
	rows, _ := s.pool.Query(ctx, `SELECT `+productColumns+` FROM products ORDER BY position, sku`)
	products, err := pgx.CollectRows(rows, scanProduct)
	if err != nil {
		return nil, fmt.Errorf("reading the catalog: %w", err)
	}
	return products, nil
}

// Product returns the product with the given SKU.
func (s *Store) Product(ctx context.Context, sku string) (Product, error) {
	return getProduct(ctx, s.pool, sku)
}

func getProduct(ctx context.Context, db postgres.DB, sku string) (Product, error) {
	rows, _ := db.Query(ctx, `SELECT `+productColumns+` FROM products WHERE sku = $1`, sku)
	product, err := pgx.CollectExactlyOneRow(rows, scanProduct)
	if errors.Is(err, pgx.ErrNoRows) {
		return Product{}, apperr.New(apperr.NotFound, "There is no such product.")
	}
	if err != nil {
		return Product{}, fmt.Errorf("reading product %s: %w", sku, err)
	}
	return product, nil
}

// CheckCatalog returns an error that lists every product whose price Stripe cannot charge. See money.Step.
func (s *Store) CheckCatalog(ctx context.Context) error {
	products, err := s.Products(ctx)
	if err != nil {
		return err
	}
	return checkPrices(products)
}

func checkPrices(products []Product) error {
	var errs []error
	for _, p := range products {
		if err := checkPrice(p.Price); err != nil {
			errs = append(errs, fmt.Errorf("product %q (%s): %w", p.Name, p.SKU, err))
		}
	}
	return errors.Join(errs...)
}

func checkPrice(price money.Money) error {
	if _, err := money.Exponent(price.Currency); err != nil {
		return err
	}
	step := money.Step(price.Currency)
	if price.Amount > 0 && price.Amount%step == 0 {
		return nil
	}
	nearest := money.Money{Amount: max((price.Amount+step/2)/step, 1) * step, Currency: price.Currency}
	return fmt.Errorf("the price %s must be a positive multiple of %s, such as %s (%d in minor units)",
		price, money.Money{Amount: step, Currency: price.Currency}, nearest, nearest.Amount)
}

//go:embed catalog.json
var sampleCatalog []byte

// Seed inserts or updates the sample catalog, priced in currency. It writes nothing if a price cannot be charged.
func (s *Store) Seed(ctx context.Context, currency string) error {
	products, err := parseCatalog(sampleCatalog, currency)
	if err != nil {
		return fmt.Errorf("reading the sample catalog: %w", err)
	}
	return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		for position, p := range products {
			_, err := tx.Exec(ctx, `
				INSERT INTO products (sku, name, tagline, description, price, currency, position)
				VALUES ($1, $2, $3, $4, $5, $6, $7)
				ON CONFLICT (sku) DO UPDATE
				SET (name, tagline, description, price, currency, position) = ($2, $3, $4, $5, $6, $7)
				WHERE products IS DISTINCT FROM excluded`,
				p.SKU, p.Name, p.Tagline, p.Description, p.Price.Amount, currency, position)
			if err != nil {
				return fmt.Errorf("writing product %s: %w", p.SKU, err)
			}
		}
		return nil
	})
}

// parseCatalog decodes products and checks their prices. A price of 4800 becomes $48.00, ¥4,800 or KWD 48.000.
func parseCatalog(data []byte, currency string) ([]Product, error) {
	decimals, err := money.Exponent(currency)
	if err != nil {
		return nil, err
	}
	var entries []struct {
		Product
		Price int64
	}
	if err := json.Unmarshal(data, &entries); err != nil {
		return nil, err
	}

	var products []Product
	for _, entry := range entries {
		if decimals == 3 {
			entry.Price *= 10
		}
		entry.Product.Price = money.Money{Amount: entry.Price, Currency: currency}
		products = append(products, entry.Product)
	}
	return products, checkPrices(products)
}
