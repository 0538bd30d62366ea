package store

import (
	"regexp"
	"strings"
	"unicode"
)

// This file finds the statements that end a transaction. It reads only enough SQL to tell where a statement begins.
// The rules are from https://www.postgresql.org/docs/current/sql-syntax-lexical.html, with the default setting of
// standard_conforming_strings. The END of a function body that is written as BEGIN ATOMIC is mistaken for a COMMIT.

var (
	// endStatement matches a whole statement that has no comments or quoted text. It does not match ROLLBACK TO.
	endStatement = regexp.MustCompile(`(?i)^\s*(prepare\s+transaction(\s+u&[\s\w]*)?|` +
		`(commit|end|rollback|abort)(\s+(work|transaction))?(\s+and(\s+no)?\s+chain)?)\s*$`)

	// quoted matches a line comment, a plain string, a quoted identifier or a string with backslash escapes. The last
	// continues, escapes included, if only white space and line comments separate it from the next quote.
	quoted = regexp.MustCompile(`^(?s:--[^\r\n]*|'[^']*'|"[^"]*"|` +
		`[eE]'(?:[^'\\]|\\.|'(?:[\s\v]|--[^\r\n]*[\r\n])*')*')`)
	// dollarTag matches the delimiter of a dollar-quoted string, such as $$ or $body$.
	dollarTag = regexp.MustCompile(`^\$[\w[:^ascii:]]*\$`)
)

// endsTx reports whether any statement in sql would end the transaction.
func endsTx(sql string) bool {
	var code strings.Builder // sql, with a space in place of each comment and quoted text
	for sql != "" {
		n := opaqueLen(sql)
		if n > 0 {
			code.WriteByte(' ')
		} else {
			// Take a word whole, because an E or a dollar sign inside a word does not begin a string.
			n = max(1, len(sql)-len(strings.TrimLeftFunc(sql, isWordChar)))
			code.WriteString(sql[:n])
		}
		sql = sql[n:]
	}
	for statement := range strings.SplitSeq(code.String(), ";") {
		statement = strings.ReplaceAll(statement, "\v", " ") // white space in newer versions of PostgreSQL
		if endStatement.MatchString(statement) {
			return true
		}
	}
	return false
}

// opaqueLen returns the length in bytes of the comment or quoted text with which sql begins, or 0 if there is none.
// The result does not matter for unterminated text, because PostgreSQL then runs none of the statements.
func opaqueLen(sql string) int {
	switch sql[0] {
	case '-', 'e', 'E', '\'', '"':
		return len(quoted.FindString(sql))
	case '$':
		if tag := dollarTag.FindString(sql); tag != "" {
			_, rest, _ := strings.Cut(sql[len(tag):], tag)
			return len(sql) - len(rest)
		}
	case '/':
		if strings.HasPrefix(sql, "/*") {
			return blockCommentLen(sql)
		}
	}
	return 0
}

// blockCommentLen returns the length of the block comment with which sql begins. Such comments nest.
func blockCommentLen(sql string) int {
	n := len("/*")
	for depth := 1; depth > 0 && n < len(sql); {
		switch {
		case strings.HasPrefix(sql[n:], "/*"):
			depth, n = depth+1, n+2
		case strings.HasPrefix(sql[n:], "*/"):
			depth, n = depth-1, n+2
		default:
			n++
		}
	}
	return n
}

func isWordChar(r rune) bool {
	return r == '_' || r == '$' || r > unicode.MaxASCII || unicode.IsLetter(r) || unicode.IsDigit(r)
}
