package orders

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"shop/internal/platform/postgres"
)

// nameBegins returns the condition that a name begins with the SQL expression prefix, in any letter case. Unlike LIKE,
// a range gives no character a special meaning, and can use the index orders_name in a generic plan. The index's
// migration explains fold_name.
func nameBegins(prefix string) string {
	return fmt.Sprintf(`fold_name(name) COLLATE "C" BETWEEN fold_name(%s) AND fold_name(%[1]s) || @last_character`,
		prefix)
}

// nameBeginsAnyApostrophe is nameBegins for a @name with curly apostrophes, each of which also matches a straight one.
// The index tells the two apart, so it is read for both spellings, up to the first apostrophe. The names that it finds
// are then compared with all of @name.
var nameBeginsAnyApostrophe = `(
	` + nameBegins(`split_part(@name, '’', 1) || '’'`) + `
	OR ` + nameBegins(`split_part(@name, '’', 1) || ''''`) + `
) AND starts_with(replace(fold_name(name), '''', '’'), fold_name(@name))`

// labeledReference matches an order's number or ID with the words and punctuation that pages and emails put around it.
var labeledReference = regexp.MustCompile(`(?i)^(?:order(?: id)?)?[ :#]*(\d+|ord_\w+)[.,]?$`)

// NormalizeSearch prepares typed or pasted text for a search. It reduces a reference such as "Order #1001" or
// "Order ID: ord_…" to the number or ID. Any other text is only trimmed and converted from full width.
func NormalizeSearch(text string) string {
	text = width.Fold.String(text)
	if match := labeledReference.FindStringSubmatch(strings.Join(strings.Fields(text), " ")); match != nil {
		return match[1]
	}
	return strings.TrimSpace(text)
}

// search is a parsed Filter.Text.
type search struct {
	condition string // SQL; empty if the text is blank
	value     any    // the condition's argument @text; nil if only names are searched
	name      string // its argument @name
}

func parseSearch(typed string) search {
	text := NormalizeSearch(typed)
	switch number, err := strconv.ParseInt(text, 10, 64); {
	case text == "":
		return search{}
	case err == nil && strings.ContainsFunc(typed, unicode.IsLetter): // "Order 66" may also begin a name
		either := "(id = @text OR " + nameBegins("@name") + ")"
		return search{condition: either, value: number, name: strings.TrimSpace(typed)}
	case err == nil:
		return search{condition: "id = @text", value: number}
	case strings.Contains(text, "@"):
		return search{condition: "lower(email) = lower(@text)", value: StoredEmail(text)}
	case strings.HasPrefix(text, "ord_"):
		return search{condition: "public_id = @text", value: text}
	case strings.ContainsAny(text, "'’"):
		return search{condition: nameBeginsAnyApostrophe, name: strings.ReplaceAll(text, "'", "’")}
	}
	return search{condition: nameBegins("@name"), name: text}
}

// byName reports whether s compares the text with buyers' names, and with nothing else.
func (s search) byName() bool { return s.name != "" && s.value == nil }

// nameQuery returns the SQL for one page of a search by name, newest first.
//
// The index on names is slow for a common prefix, because every match must be sorted to find the newest. Reading
// orders from the newest is slow for a rare prefix, because it may read them all. A cached plan would make the same
// choice for both. So the query first reads 20 pages' worth of the newest orders, and uses the index only if the
// matches among them do not fill the page.
func (f Filter) nameQuery(columns string) string {
	matches := parseSearch(f.Text).condition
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
			WHERE ` + matches + `
			ORDER BY id DESC
			LIMIT @limit
		), indexed_matches AS (
			SELECT id
			FROM orders
			WHERE ` + otherFilters + ` AND ` + matches + postgres.NewestFirst("id", true) + `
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
