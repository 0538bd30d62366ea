package orders

import (
	"strconv"
	"strings"

	"golang.org/x/text/width"

	"shop/internal/platform/postgres"
)

// nameBegins matches the names that begin with @text, in any letter case. Unlike LIKE, a range gives no character a
// special meaning, and can use the index orders_name in a generic plan. The index's migration explains fold_name.
const nameBegins = `fold_name(name) COLLATE "C" BETWEEN fold_name(@text) AND fold_name(@text) || @last_character`

// search is a parsed Filter.Text.
type search struct {
	condition string // SQL; empty if the text is blank
	value     any    // the condition's argument @text
}

func parseSearch(text string) search {
	text = strings.TrimSpace(width.Fold.String(text))
	switch number, err := strconv.ParseInt(strings.TrimPrefix(text, "#"), 10, 64); {
	case text == "":
		return search{}
	case err == nil:
		return search{"id = @text", number}
	case strings.Contains(text, "@"):
		return search{"lower(email) = lower(@text)", StoredEmail(text)}
	case strings.HasPrefix(text, "ord_"):
		return search{"public_id = @text", text}
	}
	return search{nameBegins, text}
}

// isNameSearch reports whether a Filter with this Text compares it with buyers' names.
func isNameSearch(text string) bool { return parseSearch(text).condition == nameBegins }

// nameQuery returns the SQL for one page of a search by name, newest first.
//
// The index on names is slow for a common prefix, because every match must be sorted to find the newest. Reading
// orders from the newest is slow for a rare prefix, because it may read them all. A cached plan would make the same
// choice for both. So the query first reads 20 pages' worth of the newest orders, and uses the index only if the
// matches among them do not fill the page.
func (f Filter) nameQuery(columns string) string {
	f.Text = ""
	otherFilters, _ := f.where()
	return `
		WITH newest AS (
			SELECT id, name
			FROM orders
			WHERE ` + otherFilters + `
			ORDER BY id DESC
			LIMIT 20 * @limit::bigint
		), newest_matches AS (
			SELECT id
			FROM newest
			WHERE ` + nameBegins + `
			ORDER BY id DESC
			LIMIT @limit
		), indexed_matches AS (
			SELECT id
			FROM orders
			WHERE ` + otherFilters + ` AND ` + nameBegins + postgres.NewestFirst("id", true) + `
			LIMIT @limit
		)
		SELECT ` + columns + `
		FROM orders
		WHERE id = ANY(CASE
			WHEN (SELECT count(*) FROM newest_matches) = @limit THEN ARRAY(SELECT id FROM newest_matches)
			ELSE ARRAY(SELECT id FROM indexed_matches)
		END)
		ORDER BY orders.id DESC`
}
