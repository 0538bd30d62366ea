package orders

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
)

// MaxQuantity is how many pieces of one product a cart or an order takes.
const MaxQuantity = 20

// maxLines bounds the number of different products in one order.
const maxLines = 100

// Cart is what somebody means to buy, at today's prices.
type Cart struct {
	ID            string
	CheckoutToken string // names the order that this cart will become, as it is now
	Lines         []CartLine
	Total         money.Money // none when the prices are in more than one currency
}

// CartLine is one product in a cart.
type CartLine struct {
	Product  Product
	Quantity int
	Total    money.Money
}

// Pieces is the number shown beside the word "Cart".
func (c Cart) Pieces() (n int) {
	for _, l := range c.Lines {
		n += l.Quantity
	}
	return n
}

// Mixed says whether the prices are in more than one currency. Such a cart cannot be
// ordered before something is taken out of it.
func (c Cart) Mixed() bool { return len(c.Lines) > 0 && c.Total.Currency == "" }

// GetCart reads a cart. An id that is unknown or empty gives an empty cart.
func (s *Store) GetCart(ctx context.Context, id string) (Cart, error) {
	return getCart(ctx, s.pool, id)
}

// AddToCart adds pieces of a product, making the cart when it is not there yet;
// with an empty id it chooses one. It returns the cart's id. More than 20
// pieces of one product are refused, and so is a price in another currency than those
// in the cart.
func (s *Store) AddToCart(ctx context.Context, id, sku string, quantity int) (string, error) {
	return s.AddOnce(ctx, id, "", sku, quantity)
}

// AddOnce is AddToCart for somebody who may ask twice: what has been added to the
// cart under a token is not added again. With an empty token each call counts.
//
// A crash after the commit leaves the pieces and the token, so that the repeat of
// a form that was never answered changes nothing.
func (s *Store) AddOnce(ctx context.Context, id, token, sku string, quantity int) (string, error) {
	if err := CheckQuantity(quantity); err != nil {
		return id, err
	}
	if id == "" {
		id = newToken()
	}
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		product, err := getProduct(ctx, tx, sku)
		if err != nil {
			return err
		}
		if err := lockCart(ctx, tx, id); err != nil {
			return err
		}
		if token != "" {
			if first, err := rememberAdd(ctx, tx, id, token); err != nil || !first {
				return err
			}
		}
		cart, err := getCart(ctx, tx, id)
		if err != nil {
			return err
		}
		for _, l := range cart.Lines {
			if there, wanted := l.Product.Price.Currency, product.Price.Currency; there != wanted {
				return apperr.New(apperr.Invalid, "This is sold in %s and what is in your cart in %s, and one order takes one currency. Order what is in your cart first, or take it out.",
					strings.ToUpper(wanted), strings.ToUpper(there))
			}
			if l.Product.SKU == sku {
				quantity += l.Quantity
			}
		}
		if quantity > MaxQuantity {
			return apperr.New(apperr.Invalid, "There are at most %d of one thing to a customer.", MaxQuantity)
		}
		return setCartLine(ctx, tx, id, sku, quantity)
	})
	return id, err
}

// SetCartQuantities changes the pieces of products in a cart, by SKU, all of them or
// none; 0 takes one out. What is no longer in the cart stays out of it, and it is
// NotFound when that is everything.
func (s *Store) SetCartQuantities(ctx context.Context, id string, wanted map[string]int) error {
	for _, quantity := range wanted {
		if quantity == 0 {
			continue
		}
		if err := CheckQuantity(quantity); err != nil {
			return err
		}
	}
	return pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) error {
		// Whoever is ordering the cart just now empties it first: what was bought does not come back.
		if err := lockCart(ctx, tx, id); err != nil {
			return err
		}
		cart, err := getCart(ctx, tx, id)
		if err != nil {
			return err
		}
		found := false
		for _, l := range cart.Lines {
			quantity, named := wanted[l.Product.SKU]
			found = found || named
			switch {
			case !named, quantity == l.Quantity:
			case quantity == 0:
				err = removeCartLine(ctx, tx, id, l.Product.SKU)
			default:
				err = setCartLine(ctx, tx, id, l.Product.SKU, quantity)
			}
			if err != nil {
				return err
			}
		}
		if !found {
			return apperr.New(apperr.NotFound, "That product is not in your cart.")
		}
		return nil
	})
}

// CheckQuantity refuses a number of pieces that no cart takes.
func CheckQuantity(n int) error {
	if n < 1 || n > MaxQuantity {
		return apperr.InvalidFields(apperr.Field{Name: "quantity",
			Problem: fmt.Sprintf("Choose a quantity from 1 to %d.", MaxQuantity)})
	}
	return nil
}

// tokenFor binds the token of a cart to what is in it and at which prices. A page
// that showed something else names another order, which cannot be placed.
func (c Cart) tokenFor(token string) string {
	h := sha256.New()
	for _, l := range c.Lines {
		fmt.Fprintf(h, "%q %d %d %s\n", l.Product.SKU, l.Quantity, l.Product.Price.Amount, l.Product.Price.Currency)
	}
	return token + "-" + hex.EncodeToString(h.Sum(nil)[:16])
}

// price works out the totals of lines and of the whole, which has none when the prices
// are in more than one currency.
func (c *Cart) price() error {
	for i := range c.Lines {
		l := &c.Lines[i]
		var err error
		if l.Total, err = l.Product.Price.Times(int64(l.Quantity)); err != nil {
			return fmt.Errorf("pricing %s: %w", l.Product.SKU, err)
		}
		if i == 0 {
			c.Total = l.Total
			continue
		}
		if l.Total.Currency != c.Total.Currency {
			c.Total = money.Money{} // and so it stays: no price is in no currency
			continue
		}
		if c.Total, err = c.Total.Add(l.Total); err != nil {
			return fmt.Errorf("adding up cart %s: %w", c.ID, err)
		}
	}
	return nil
}
