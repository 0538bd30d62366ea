package orders

import (
	"cmp"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/money"
	"shop/internal/platform/spreadsheet"
)

// ImportParams are the arguments of ImportProducts.
type ImportParams struct {
	CSV        []byte // see docs/orders.md for the format
	Currency   string // of new products whose row does not name one
	ResetStock bool   // apply stock values even if they were imported before
}

// ImportResult counts the products in an imported file.
type ImportResult struct {
	Created, Updated, Unchanged int
	StockKept                   int // stock differs from the file's value, which was imported before
}

// ImportProducts creates or updates products by SKU. If rows are invalid, it writes nothing and lists them all.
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

	var problems []error
	products := make([]Product, len(rows))
	for i, row := range rows {
		if row.fields != nil {
			old := bySKU[strings.ToLower(row.fields["sku"])]
			if old.SKU == "" && row.fields["currency"] == "" && otherCurrency != "" {
				row.reject("The catalog has prices in %s, not %s; add a currency column.",
					otherCurrency, params.Currency)
			}
			products[i] = row.product(old, params.Currency)
		}
		if row.problems != nil {
			problems = append(problems, fmt.Errorf("line %d: %s", row.line, strings.Join(row.problems, " ")))
		}
	}
	if problems != nil {
		return result, fmt.Errorf("correct these rows:\n%w", errors.Join(problems...))
	}

	for i, p := range products {
		if err := importRow(ctx, tx, params, rows[i].fields, bySKU[strings.ToLower(p.SKU)], p, &result); err != nil {
			return result, fmt.Errorf("line %d: %w", rows[i].line, err)
		}
	}
	return result, nil
}

// importRow replaces old with p and counts it in r. old is zero for a new product.
func importRow(ctx context.Context, tx pgx.Tx, params ImportParams, row Fields, old, p Product, r *ImportResult) error {
	if row["stock"] != "" {
		p.importedStock = p.Stock
		if equalStock(p.Stock, old.importedStock) && !equalStock(p.Stock, old.Stock) && !params.ResetStock {
			p.Stock = old.Stock
			r.StockKept++
		} else if equalStock(p.Stock, old.Stock) { // reserved units must not be added to it later
			if err := SetStock(ctx, tx, p.SKU, p.Stock); err != nil {
				return err
			}
		}
	}

	visible := p
	visible.importedStock = old.importedStock
	switch {
	case old.SKU == "":
		r.Created++
	case p.Equal(old):
		r.Unchanged++
		return nil
	case visible.Equal(old):
		r.Unchanged++ // only remember the stock value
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
	line     int    // where the row starts; a quoted field can span lines
	fields   Fields // nil if the row is malformed
	problems []string
}

func (r *csvRow) reject(format string, args ...any) {
	r.problems = append(r.problems, fmt.Sprintf(format, args...))
}

// product returns old, which is zero for a new product, with the row's columns applied. It records the row's problems.
func (r *csvRow) product(old Product, defaultCurrency string) Product {
	_, hasName := r.fields["name"]
	_, hasPrice := r.fields["price"]
	_, hasAmount := r.fields["unit_amount"]
	priced := hasPrice || hasAmount

	p := old
	p.Price.Currency = strings.ToLower(cmp.Or(r.fields["currency"], old.Price.Currency, defaultCurrency))
	if old.SKU == "" {
		p.SKU, p.Active = r.fields["sku"], true
		if !hasName || !priced {
			r.reject("No product has the SKU %.64q. To create it, add name and price columns.", p.SKU)
		}
	} else if !priced && p.Price.Currency != old.Price.Currency {
		r.reject("To change the currency, add a price column.")
	}
	_, currencyErr := money.Exponent(p.Price.Currency)
	if currencyErr != nil {
		r.reject("The currency %.40q is not supported.", p.Price.Currency)
	}

	for _, name := range slices.Sorted(maps.Keys(r.fields)) {
		text := r.fields[name]
		if text == "" && (name == "stock" || name == "active" || name == "state") {
			continue // a blank cell must not lift a limit on sales
		}
		if currencyErr != nil && (name == "price" || name == "unit_amount") {
			continue
		}
		if err := p.apply(Fields{name: text}); err != nil {
			r.reject("%v", err)
		}
	}
	return p
}

// groupedThousands matches a price such as 1.250, which is a whole number where spreadsheets separate with semicolons.
var groupedThousands = regexp.MustCompile(`^[1-9]\d{0,2}\.\d{3}$`)

// readCSV returns the rows that are not blank. It checks the header, and marks malformed rows and duplicate SKUs.
func readCSV(data []byte) (rows []csvRow, err error) {
	reader, err := spreadsheet.NewReader(data)
	if err != nil {
		return nil, err
	}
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
		if e, ok := errors.AsType[*csv.ParseError](err); ok {
			row := csvRow{line: e.StartLine}
			row.reject("Malformed row: %v. Quote cells that contain %q, and double the quotes inside them.",
				e.Err, reader.Comma)
			rows = append(rows, row)
			continue
		}
		if err != nil {
			return nil, err
		}

		row := csvRow{fields: Fields{}}
		row.line, _ = reader.FieldPos(0)
		for i, name := range header {
			row.fields[name] = strings.TrimSpace(spreadsheet.Unescape(strings.TrimSpace(record[i])))
		}
		if price := row.fields["price"]; reader.Comma == ';' && groupedThousands.MatchString(price) {
			row.reject("The price %q is ambiguous.", price)
		}
		if sku := strings.ToLower(row.fields["sku"]); lineOf[sku] == 0 {
			lineOf[sku] = row.line
		} else if sku != "" {
			row.reject("The SKU %.64q is also on line %d.", row.fields["sku"], lineOf[sku])
		}
		rows = append(rows, row)
	}
}

// readHeader rejects unknown columns, because ignoring a misspelled "stock" would allow unlimited sales.
func readHeader(reader *csv.Reader) (header []string, err error) {
	known := []string{
		"sku", "name", "price", "currency", "tagline", "description", "image", "stock", "active",
		"unit_amount", "state", // the dashboard's export
	}
	names, err := reader.Read()
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	for _, name := range names {
		name = strings.ToLower(strings.TrimSpace(name))
		if !slices.Contains(known, name) || slices.Contains(header, name) {
			return nil, fmt.Errorf("unknown or duplicate column %q; the columns are %s",
				name, strings.Join(known, ", "))
		}
		header = append(header, name)
	}
	if !slices.Contains(header, "sku") {
		return nil, errors.New(`missing column "sku"`)
	}
	for _, pair := range [][2]string{{"price", "unit_amount"}, {"active", "state"}} {
		if slices.Contains(header, pair[0]) && slices.Contains(header, pair[1]) {
			return nil, fmt.Errorf("the columns %q and %q set the same value; remove one", pair[0], pair[1])
		}
	}
	return header, nil
}
