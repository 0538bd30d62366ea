// Package redact removes mentions of a person from free text in the database.
//
// An email address identifies one person, so it is replaced in any row. A name or a street does not, so it is replaced
// only in that person's own rows. Matches are whole words and ignore case.
package redact

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"shop/internal/platform/postgres"
)

// Person describes the text to remove.
type Person struct{ email, all string } // PostgreSQL regular expressions

// NewPerson returns a Person with an email address and other details, such as names. Empty details are ignored.
func NewPerson(email string, details ...string) Person {
	const letter = `[0-9A-Za-z\u00c0-\u052f]` // Latin, Greek and Cyrillic; other scripts may not separate words
	p := Person{
		email: `(?<![\w.+-]|\w')` + anyOf(email, url.QueryEscape(email)) + `(?![.-]?[0-9A-Za-z])`,
	}
	p.all = p.email
	if words := anyOf(details...); words != anyOf() {
		p.all += `|(?<!` + letter + `)` + words + `(?!` + letter + `)`
	}
	return p
}

// Patterns returns the PostgreSQL regular expressions for p's own rows and for all others.
func (p Person) Patterns() (own, others string) { return p.all, p.email }

// anyOf matches the non-empty texts. It spells out each case, because PostgreSQL's case folding depends on the locale.
func anyOf(texts ...string) string {
	var patterns []string
	for _, text := range texts {
		var pattern string
		for _, r := range text {
			if lower, upper := unicode.ToLower(r), unicode.ToUpper(r); lower != upper {
				pattern += "[" + string([]rune{r, lower, upper}) + "]"
			} else {
				pattern += regexp.QuoteMeta(string(r))
			}
		}
		if pattern != "" && !slices.Contains(patterns, pattern) {
			patterns = append(patterns, pattern)
		}
	}
	return "(?:" + strings.Join(patterns, "|") + ")"
}

// Table describes where free text is stored. Its fields are SQL and must be constants.
type Table struct {
	Name    string
	Columns []string // text columns, or string members of jsonb columns as "column.member"
	Own     string   // selects the person's own rows by $1
	Others  string   // selects other rows to search for the email address; default none
}

// Update replaces mentions of p in the tables with "[erased]". ids is the value of $1.
func (p Person) Update(ctx context.Context, db postgres.DB, ids any, tables ...Table) error {
	for _, t := range tables {
		pattern := `CASE WHEN ` + t.Own + ` THEN $2 ELSE $3 END`
		for _, path := range t.Columns {
			column, member, isJSON := strings.Cut(path, ".")
			text, value := column, "%s"
			if isJSON {
				text, value = column+` ->> '`+member+`'`, `jsonb_set(`+column+`, '{`+member+`}', to_jsonb(%s))`
			}
			_, err := db.Exec(ctx, `
				UPDATE `+t.Name+`
				SET `+column+` = `+fmt.Sprintf(value, replace(text, pattern))+`
				WHERE (`+t.Own+` OR `+cmp.Or(t.Others, "false")+`) AND `+text+` ~ `+pattern, ids, p.all, p.email)
			if err != nil {
				return fmt.Errorf("redacting %s.%s: %w", t.Name, path, err)
			}
		}
	}
	return nil
}

// Text returns what Update would make of text in one of p's own rows.
func (p Person) Text(ctx context.Context, db postgres.DB, text string) (string, error) {
	if err := db.QueryRow(ctx, `SELECT `+replace("$1", "$2"), text, p.all).Scan(&text); err != nil {
		return "", fmt.Errorf("redacting text: %w", err)
	}
	return text, nil
}

func replace(text, pattern string) string {
	return `regexp_replace(` + text + `, ` + pattern + `, '[erased]', 'g')`
}
