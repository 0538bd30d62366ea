package cli

import (
	"context"
	"fmt"
	"os"

	"shop/internal/app"
	"shop/internal/orders"
)

type productsCmd struct {
	Import productsImportCmd `cmd:"" help:"Create or update products from a CSV file."`
}

type productsImportCmd struct {
	File       string `arg:"" help:"CSV file with a header row."`
	ResetStock bool   `help:"Apply stock values even if they were imported before."`
	app.CatalogConfig
	app.DatabaseConfig
}

func (*productsImportCmd) Help() string {
	return "Required columns: sku, and for new products name and price (such as 12.50). " +
		"Optional columns: currency, tagline, description, image (an https:// URL), stock, active."
}

func (c *productsImportCmd) Run(ctx context.Context, e *Env) error {
	data, err := os.ReadFile(c.File)
	if err != nil {
		return err
	}
	return e.WithDB(ctx, c.DatabaseConfig, func(db *app.DB) error {
		params := orders.ImportParams{CSV: data, Currency: c.Currency, ResetStock: c.ResetStock}
		r, err := db.ImportProducts(ctx, c.File, params)
		if err != nil {
			return err
		}

		fmt.Fprintf(e.Stdout, "Products: %d created, %d updated, %d unchanged.\n", r.Created, r.Updated, r.Unchanged)
		if r.StockKept > 0 {
			fmt.Fprintf(e.Stdout, "Kept the current stock of %d of them, which was sold or edited since these values "+
				"were imported. To overwrite it, pass --reset-stock.\n", r.StockKept)
		}
		return nil
	})
}
