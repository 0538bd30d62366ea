package postgres

import "strings"

// CleanText makes external text safe to store. It replaces NUL and invalid UTF-8, which PostgreSQL would reject on
// every retry.
func CleanText(text string) string {
	return strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", " "), "\uFFFD")
}
