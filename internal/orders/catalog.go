package orders

import (
	"context"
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
	Image                           string // an HTTPS URL or an asset name; optional
	Active                          bool   // offered for sale
	Stock                           *int   // units available to sell; nil if not tracked

	importedStock *int // see ImportProducts
}

const productColumns = `sku, name, tagline, description, price, currency, image, active, stock, imported_stock`

func scanProduct(row pgx.CollectableRow) (p Product, err error) {
	err = row.Scan(&p.SKU, &p.Name, &p.Tagline, &p.Description, &p.Price.Amount, &p.Price.Currency,
		&p.Image, &p.Active, &p.Stock, &p.importedStock)
	return p, err
}

// ProductFilter selects products. Zero fields match everything.
type ProductFilter struct {
	Active *bool
	Search string // part of a name or SKU, in any letter case
	After  string // SKU of the last product on the previous page
	Limit  int
}

// ListProducts returns the products that match f, in the order in which they were created.
func (s *Store) ListProducts(ctx context.Context, f ProductFilter) ([]Product, error) {
	return queryProducts(ctx, s.pool, `
		WHERE active = coalesce($1, active)
			AND strpos(lower(sku || ' ' || name), lower(trim($2))) > 0
			AND position > coalesce((SELECT position FROM products WHERE sku = $3), -1)
		ORDER BY position
		LIMIT nullif($4, 0)`, f.Active, f.Search, f.After, f.Limit)
}

// Products returns all active products.
func (s *Store) Products(ctx context.Context) ([]Product, error) {
	return s.ListProducts(ctx, ProductFilter{Active: new(true)})
}

// Product returns the active product with the given SKU.
func (s *Store) Product(ctx context.Context, sku string) (Product, error) {
	return getProduct(ctx, s.pool, sku)
}

// AnyProduct is like Product, but also finds an inactive product.
func (s *Store) AnyProduct(ctx context.Context, sku string) (Product, error) {
	return queryProduct(ctx, s.pool, `WHERE sku = $1`, sku)
}

func getProduct(ctx context.Context, db postgres.DB, sku string) (Product, error) {
	return queryProduct(ctx, db, `WHERE sku = $1 AND active`, sku)
}

func queryProduct(ctx context.Context, db postgres.DB, clauses, sku string) (Product, error) {
	products, err := queryProducts(ctx, db, clauses, sku)
	if err != nil {
		return Product{}, err
	}
	if len(products) == 0 {
		return Product{}, apperr.New(apperr.NotFound, "There is no such product.")
	}
	return products[0], nil
}

func queryProducts(ctx context.Context, db postgres.DB, clauses string, args ...any) ([]Product, error) {
	rows, _ := db.Query(ctx, `SELECT `+productColumns+` FROM products `+clauses, args...)
	products, err := pgx.CollectRows(rows, scanProduct)
	if err != nil {
		return nil, fmt.Errorf("reading products: %w", err)
	}
	return products, nil
}

// CheckCatalog returns an error that lists every product whose price Stripe cannot charge. See money.Step.
func (s *Store) CheckCatalog(ctx context.Context) error {
	products, err := s.Products(ctx)
	if err != nil {
		return err
	}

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
