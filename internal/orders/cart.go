package orders

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/platform/postgres"
)

// MaxQuantity is the largest quantity of one product in a cart or an order.
const MaxQuantity = 20

// CheckQuantity returns an apperr.Invalid error unless n is from 1 to MaxQuantity.
func CheckQuantity(n int) error { return checkQuantity("quantity", n) }

func checkQuantity(field string, n int) error {
	if n < 1 || n > MaxQuantity {
		return apperr.InvalidField(field, "Choose a quantity from 1 to %d.", MaxQuantity)
	}
	return nil
}

// NewToken returns 26 random characters from [a-z2-7], for use as a cart ID or a form token.
func NewToken() string { return strings.ToLower(rand.Text()) }

// Cart is a shopping cart at current prices.
type Cart struct {
	ID string
	// CheckoutToken is the checkout form's idempotency key. It changes when the cart is edited or a price changes,
	// and is empty for an empty cart.
	CheckoutToken string
	Lines         []CartLine
	Total         money.Money // zero if MixedCurrencies
	Unavailable   []string    // names of inactive products, which are left out of Lines
}

// CartLine is one product in a cart.
type CartLine struct {
	Product  Product
	Quantity int
	Total    money.Money
}

// ItemCount returns the sum of the quantities.
func (c Cart) ItemCount() (n int) {
	for _, line := range c.Lines {
		n += line.Quantity
	}
	return n
}

// MixedCurrencies reports whether the prices are in more than one currency. Such a cart cannot be ordered.
func (c Cart) MixedCurrencies() bool { return len(c.Lines) > 0 && c.Total.Currency == "" }

// add appends a line and updates the total.
func (c *Cart) add(product Product, quantity int) error {
	total, err := product.Price.Times(int64(quantity))
	if err != nil {
		return fmt.Errorf("pricing %s: %w", product.SKU, err)
	}
	switch {
	case len(c.Lines) == 0:
		c.Total = total
	case total.Currency == c.Total.Currency:
		c.Total, err = c.Total.Add(total)
	default:
		c.Total = money.Money{}
	}
	c.Lines = append(c.Lines, CartLine{Product: product, Quantity: quantity, Total: total})
	return err
}

// GetCart returns a cart. An unknown or empty id gives an empty cart.
func (s *Store) GetCart(ctx context.Context, id string) (Cart, error) {
	return getCart(ctx, s.pool, id)
}

// AddToCart adds a product to a cart and returns the cart's ID. It creates the cart if necessary, with a random ID if
// id is empty. It returns an apperr.Invalid error if the cart would exceed MaxQuantity or mix currencies.
//
// It does nothing if the cart has seen the same non-empty token before. Tokens are deleted with their cart, so that
// browsing leaves no permanent records.
func (s *Store) AddToCart(ctx context.Context, id, token, sku string, quantity int) (string, error) {
	if err := CheckQuantity(quantity); err != nil {
		return id, err
	}
	id = cmp.Or(id, NewToken())
	return id, postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		product, err := getProduct(ctx, tx, sku)
		if err != nil {
			return err
		}
		cart, err := lockCart(ctx, tx, id)
		if err != nil {
			return err
		}

		if token != "" {
			tag, err := tx.Exec(ctx, `
				INSERT INTO cart_adds (cart_id, token)
				VALUES ($1, $2)
				ON CONFLICT DO NOTHING`, id, token)
			if err != nil {
				return fmt.Errorf("recording an add-to-cart token: %w", err)
			}
			if tag.RowsAffected() == 0 {
				return nil
			}
		}

		sum := quantity
		for _, line := range cart.Lines {
			if line.Product.Price.Currency != product.Price.Currency {
				return apperr.New(apperr.Invalid, "This product is sold in %s, but your cart is in %s. "+
					"An order can have only one currency, so check out or empty your cart first.",
					strings.ToUpper(product.Price.Currency), strings.ToUpper(line.Product.Price.Currency))
			}
			if line.Product.SKU == sku {
				sum += line.Quantity
			}
		}
		if sum > MaxQuantity {
			return apperr.New(apperr.Invalid, "You can order at most %d of each product.", MaxQuantity)
		}
		return setCartLine(ctx, tx, id, sku, sum)
	})
}

// SetCartQuantities atomically sets quantities by SKU; 0 removes a line. It ignores products that are not in the cart,
// so a stale page cannot bring back what was just ordered. It returns apperr.NotFound if no SKU is in the cart.
func (s *Store) SetCartQuantities(ctx context.Context, id string, quantities map[string]int) error {
	for _, quantity := range quantities {
		if err := CheckQuantity(quantity); err != nil && quantity != 0 {
			return err
		}
	}
	return postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
		cart, err := lockCart(ctx, tx, id)
		if err != nil {
			return err
		}

		found := false
		for _, line := range cart.Lines {
			quantity, ok := quantities[line.Product.SKU]
			found = found || ok
			if ok && quantity != line.Quantity {
				if err := setCartLine(ctx, tx, id, line.Product.SKU, quantity); err != nil {
					return err
				}
			}
		}
		if !found {
			return apperr.New(apperr.NotFound, "That product is not in your cart.")
		}
		return nil
	})
}

// DeleteIdleCarts deletes up to limit carts that have been unchanged for idle, and returns the number deleted.
func (s *Store) DeleteIdleCarts(ctx context.Context, idle time.Duration, limit int) (int, error) {
	tag, err := s.pool.Exec(ctx, `
		DELETE FROM carts
		WHERE id IN (
			SELECT id
			FROM carts
			WHERE updated_at < (SELECT clock_timestamp() - $1::interval)
			ORDER BY updated_at
			LIMIT $2
			FOR UPDATE SKIP LOCKED
		)`, idle, limit)
	if err != nil {
		return 0, fmt.Errorf("deleting idle carts: %w", err)
	}
	return int(tag.RowsAffected()), nil
}

func getCart(ctx context.Context, db postgres.DB, id string) (Cart, error) {
	rows, _ := db.Query(ctx, `
		SELECT version, sku, name, price, currency, image, active, stock, quantity
		FROM carts
		JOIN cart_lines ON cart_id = carts.id
		JOIN products USING (sku)
		WHERE carts.id = $1
		ORDER BY added_at, sku`, id)
	var (
		cart     = Cart{ID: id}
		contents = sha256.New()
		version  string
		p        Product
		quantity int
	)
	fields := []any{
		&version, &p.SKU, &p.Name, &p.Price.Amount, &p.Price.Currency, &p.Image, &p.Active, &p.Stock, &quantity,
	}
	_, err := pgx.ForEachRow(rows, fields, func() error {
		if !p.Active {
			cart.Unavailable = append(cart.Unavailable, p.Name)
			return nil
		}
		fmt.Fprintln(contents, p.SKU, quantity, p.Price.Amount, p.Price.Currency)
		return cart.add(p, quantity)
	})
	if err != nil {
		return Cart{}, fmt.Errorf("reading a cart: %w", err)
	}
	if len(cart.Lines) > 0 {
		cart.CheckoutToken = fmt.Sprintf("%s-%x", version, contents.Sum(nil)[:16])
	}
	return cart, nil
}

// lockCart creates the cart if necessary, locks it until tx ends, and returns it.
func lockCart(ctx context.Context, tx pgx.Tx, id string) (Cart, error) {
	_, err := tx.Exec(ctx, `
		INSERT INTO carts (id, version)
		VALUES ($1, $2)
		ON CONFLICT (id) DO UPDATE SET updated_at = clock_timestamp()`, id, NewToken())
	if err != nil {
		return Cart{}, fmt.Errorf("locking a cart: %w", err)
	}
	return getCart(ctx, tx, id)
}

// setCartLine sets or removes a line and gives the cart a new version. The version is random rather than a counter,
// so that a cart edited after a restore cannot reach the checkout token, and so the payment, of a lost order.
func setCartLine(ctx context.Context, tx pgx.Tx, id, sku string, quantity int) error {
	var batch pgx.Batch
	batch.Queue(`UPDATE carts SET version = $2 WHERE id = $1`, id, NewToken())
	if quantity == 0 {
		batch.Queue(`DELETE FROM cart_lines WHERE cart_id = $1 AND sku = $2`, id, sku)
	} else {
		batch.Queue(`
			INSERT INTO cart_lines (cart_id, sku, quantity)
			VALUES ($1, $2, $3)
			ON CONFLICT (cart_id, sku) DO UPDATE SET quantity = $3`, id, sku, quantity)
	}
	if err := tx.SendBatch(ctx, &batch).Close(); err != nil {
		return fmt.Errorf("setting the quantity of %s in a cart: %w", sku, err)
	}
	return nil
}
