package orders_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/orders"
)

// insertNamed adds an order for each name with plain SQL, as a release that knows nothing of the search does.
func (f *fixture) insertNamed(names ...string) {
	f.t.Helper()
	_, err := f.pool.Exec(f.t.Context(), `
		INSERT INTO orders (public_id, email, name, currency, total)
		SELECT 'ord_' || left(md5(random()::text), 26), 'buyer@example.com', name, 'usd', 100
		FROM unnest($1::text[]) name`, names)
	require.NoError(f.t, err)
}

// search returns the names on the orders that text finds, reading them in pages of two.
func (f *fixture) search(text string) (names []string) {
	f.t.Helper()
	for filter := (orders.Filter{Text: text, Limit: 2}); ; {
		page, err := f.List(f.t.Context(), filter)
		require.NoError(f.t, err)
		for _, o := range page {
			names, filter.After = append(names, o.Name), o.ID
		}
		if len(page) < filter.Limit {
			return names
		}
	}
}

// See https://github.com/craftcms/commerce/issues/79.
func TestList_FindsANameByItsBeginning(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	searches := map[string][]string{
		"Ada Lovelace":  {"a", " ADA l", "ada lovelace", "ａｄａ"},
		"Order 66 Ltd":  {"Order", "order 66", "Order 66 L"},
		"Sean O’Brien":  {"Sean O'Brien", "sean o’b"},
		"Sean O'Casey":  {"Sean O’Casey", "sean o'c"},
		"D'Arcy O’Neil": {"d'arcy o'n", "d’arcy o’n", "D'Arcy O’Neil", "d’"},
		"Émile":         {"éM", "e\u0301m"},
		"Ольга":         {"оЛЬ"},
		"Κωστας":        {"ΚΩΣ", "κωσ", "ΚΩΣΤΑΣ"},
		"Strauß":        {"STRAUSS", "STRAUẞ"},
		"İpek Işık":     {"ipek ışık", "İPEK IŞIK"},
		"山𠮷":            {"山"},
		`%_\ Ltd`:       {"%", `%_\`},
	}
	for name := range searches {
		f.insertNamed(name)
	}
	for name, texts := range searches {
		for _, text := range texts {
			assert.Equal(t, []string{name}, f.search(text), text)
		}
	}
	for _, text := range []string{"Lovelace", "Adam", "Emile", "_", "A%", `\`} {
		assert.Empty(t, f.search(text), text)
	}
}

func TestList_PagesThroughRecentAndOldNames(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.insertNamed(strings.Fields("Al Ava Abe " + strings.Repeat("Bob ", 50) + "Amy Ann Ada")...)
	require.Equal(t, strings.Fields("Ada Ann Amy Abe Ava Al"), f.search("a"))
}
