package orders

import (
	"bytes"
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// ImportParams are the arguments of ImportProducts.
type ImportParams struct {
	CSV        []byte // see docs/orders.md for the format
	Currency   string // of rows that do not name one
	ResetStock bool   // apply stock values even if they were imported before
}

// ImportResult counts the products in an imported file.
type ImportResult struct {
	Created, Updated, Unchanged int
	StockKept                   int // stock differs from the file's value, which was imported before
}

// ImportProducts creates or updates products by SKU. An error names the first invalid line; the caller must roll back.
//
// A stock value is applied only if it differs from the one last imported for that product. Otherwise, importing a
// file again would put the units sold since then back on sale.
func ImportProducts(ctx context.Context, tx pgx.Tx, params ImportParams) (result ImportResult, err error) {
	rows, err := readCSV(params.CSV)
	if err != nil {
		return result, err
	}
	catalog, err := lockCatalog(ctx, tx)
	if err != nil {
		return result, err
	}
	bySKU, otherCurrency := map[string]Product{}, ""
	for _, p := range catalog {
		bySKU[strings.ToLower(p.SKU)] = p
		if p.Active && p.Price.Currency != params.Currency {
			otherCurrency = p.Price.Currency
		}
	}

	for _, row := range rows {
		if row.fields["currency"] == "" && otherCurrency != "" {
			return result, fmt.Errorf("line %d: the catalog has prices in %s, not %s; add a currency column",
				row.line, otherCurrency, params.Currency)
		}
		old := bySKU[strings.ToLower(row.fields["sku"])]
		if err := importRow(ctx, tx, params, row.fields, old, &result); err != nil {
			return result, fmt.Errorf("line %d: %w", row.line, err)
		}
	}
	return result, nil
}

// importRow saves one product and counts it in r. old is zero for a new product.
func importRow(ctx context.Context, tx pgx.Tx, params ImportParams, row Fields, old Product, r *ImportResult) error {
	p := old
	if old.SKU == "" {
		p = Product{SKU: row["sku"], Active: true}
	}
	p.Price.Currency = strings.ToLower(cmp.Or(row["currency"], params.Currency))
	for _, name := range []string{"stock", "active"} {
		if row[name] == "" { // a blank cell must not lift a limit on sales
			delete(row, name)
		}
	}
	if err := p.apply(row); err != nil {
		return err
	}

	if row["stock"] != "" {
		p.importedStock = p.Stock
		if equalStock(p.Stock, old.importedStock) && !equalStock(p.Stock, old.Stock) && !params.ResetStock {
			p.Stock = old.Stock
			r.StockKept++
		}
	}

	switch {
	case old.SKU == "":
		r.Created++
	case p.Equal(old):
		r.Unchanged++
		return nil
	default:
		r.Updated++
	}
	return saveProduct(ctx, tx, old, p)
}

// lockCatalog locks and returns every product. Like orders, it locks in byte order of SKUs, to avoid deadlocks.
func lockCatalog(ctx context.Context, tx pgx.Tx) ([]Product, error) {
	// Row locks do not cover the products that a concurrent import creates.
	if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock(hashtextextended('catalog', 0))`); err != nil {
		return nil, fmt.Errorf("locking the catalog: %w", err)
	}
	return queryProducts(ctx, tx, `ORDER BY sku COLLATE "C" FOR NO KEY UPDATE`)
}

type csvRow struct {
	line   int // where the row starts; a quoted field can span lines
	fields Fields
}

// readCSV returns the rows that are not blank. It checks the header, and that SKUs are unique.
func readCSV(data []byte) (rows []csvRow, err error) {
	reader := csv.NewReader(bytes.NewReader(bytes.TrimPrefix(data, []byte("\ufeff"))))
	reader.TrimLeadingSpace = true
	header, err := readHeader(reader)
	if err != nil {
		return nil, fmt.Errorf("header: %w", err)
	}

	lineOf := map[string]int{}
	for {
		record, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows, nil
		}
		if strings.TrimSpace(strings.Join(record, "")) == "" && (err == nil || errors.Is(err, csv.ErrFieldCount)) {
			continue
		}
		if err != nil {
			return nil, err // includes the line
		}

		row := csvRow{fields: Fields{}}
		row.line, _ = reader.FieldPos(0)
		for i, name := range header {
			row.fields[name] = strings.TrimSpace(record[i])
		}
		sku := strings.ToLower(row.fields["sku"])
		if first, ok := lineOf[sku]; ok {
			return nil, fmt.Errorf("line %d: SKU %q is also on line %d", row.line, row.fields["sku"], first)
		}
		lineOf[sku], rows = row.line, append(rows, row)
	}
}

// readHeader rejects unknown columns, because ignoring a misspelled "stock" would allow unlimited sales.
func readHeader(reader *csv.Reader) (header []string, err error) {
	required := []string{"sku", "name", "price"}
	known := slices.Concat(required, []string{"currency", "tagline", "description", "image", "stock", "active"})

	names, err := reader.Read()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	for _, name := range names {
		name = strings.ToLower(strings.TrimSpace(name))
		if !slices.Contains(known, name) || slices.Contains(header, name) {
			return nil, fmt.Errorf("unknown or duplicate column %q; expected comma-separated UTF-8 with the columns %s",
				name, strings.Join(known, ", "))
		}
		header = append(header, name)
	}
	for _, name := range required {
		if !slices.Contains(header, name) {
			return nil, fmt.Errorf("missing column %q", name)
		}
	}
	return header, nil
}
