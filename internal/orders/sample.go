package orders

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// ErrCustomCatalog means that Seed changed nothing, because a product has been imported or edited.
var ErrCustomCatalog = errors.New("the catalog has imported or edited products")

//go:embed catalog.json
var sampleCatalog []byte

// Seed loads the sample catalog, or reprices it if it is in another currency. It returns ErrCustomCatalog instead of
// overwriting anyone's changes.
func (s *Store) Seed(ctx context.Context, currency string) error {
	products, err := sampleProducts(currency)
	if err != nil {
		return fmt.Errorf("reading the sample catalog: %w", err)
	}
	return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		if _, err := lockCatalog(ctx, tx); err != nil {
			return err
		}
		var custom bool
		if err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM products WHERE NOT sample)`).Scan(&custom); err != nil {
			return fmt.Errorf("checking for edited products: %w", err)
		}
		if custom {
			return ErrCustomCatalog
		}

		for _, p := range products {
			_, err := tx.Exec(ctx, `
				INSERT INTO products (sku, name, tagline, description, price, currency, image, sample)
				VALUES ($1, $2, $3, $4, $5, $6, $7, true)
				ON CONFLICT (sku) DO UPDATE
				SET price = $5, currency = $6
				WHERE products.currency <> $6`,
				p.SKU, p.Name, p.Tagline, p.Description, p.Price.Amount, currency, "products/"+p.SKU+".svg")
			if err != nil {
				return fmt.Errorf("writing product %s: %w", p.SKU, err)
			}
		}
		return nil
	})
}

// sampleRates groups currencies by roughly how many units buy $10; the default is 10. The rate of a two-decimal
// currency is capped at 30000, so that orders stay below money.MaxAmount.
var sampleRates = map[int64]string{
	4:      "bhd kwd omr",
	20:     "ang awg azn bam bbd bgn bzd fjd nzd top xcg",
	40:     "aed brl byn gel ils myr pen pgk pln qar ron sar tnd wst xcd",
	100:    "bob bwp cny dkk gtq hkd hrk mad mop nok sbd scr sek tjs ttd",
	200:    "czk hnl lsl mdl mvr mxn nad sle szl zar zmw",
	500:    "afn dop egp gmd mkd mur mzn nio php srd thb try twd uah uyu",
	1000:   "all bdt cve dzd etb htg inr isk jpy kes kgs npr rsd rub vuv xpf",
	2000:   "djf gyd jmd lkr lrd pkr yer",
	4000:   "amd crc huf kmf kzt sos xaf xof",
	10000:  "aoa ars clp krw mwk ngn rwf",
	30000:  "bif cdf cop idr khr lak lbp mga mmk mnt std tzs ugx uzs",
	80000:  "gnf pyg",
	250000: "vnd",
}

// sampleProducts returns the sample catalog, with its prices converted from US cents to currency.
func sampleProducts(currency string) (products []Product, err error) {
	decimals, err := money.Exponent(currency)
	if err != nil {
		return nil, err
	}
	rate := int64(10)
	for r, currencies := range sampleRates {
		if strings.Contains(currencies, currency) {
			rate = r
		}
	}
	for range decimals {
		rate *= 10
	}

	var entries []struct {
		Product
		Price int64
	}
	err = json.Unmarshal(sampleCatalog, &entries)
	for _, entry := range entries {
		entry.Product.Price = money.Money{Amount: entry.Price * rate / 1000, Currency: currency}
		products = append(products, entry.Product)
	}
	return products, err
}
