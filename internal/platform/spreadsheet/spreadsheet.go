// Package spreadsheet exchanges CSV files with spreadsheet programs. It reads the dialects that they save, and escapes
// text that they would evaluate as a formula (https://owasp.org/www-community/attacks/CSV_Injection).
package spreadsheet

import (
	"bufio"
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns a reader for a file in UTF-8, or in UTF-16 with a byte order mark. The separator is the first
// comma, semicolon or tab in the file, so the header's first column must not contain one.
func NewReader(data []byte) (*csv.Reader, error) {
	data, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	if err != nil {
		return nil, fmt.Errorf("decoding the file: %w", err)
	}
	reader := csv.NewReader(bytes.NewReader(data))
	header, _, _ := bytes.Cut(bytes.TrimSpace(data), []byte("\n"))
	if i := bytes.IndexAny(header, ",;\t"); i >= 0 {
		reader.Comma = rune(header[i])
	}
	reader.TrimLeadingSpace = reader.Comma != '\t' // trimming tabs would drop empty cells
	return reader, nil
}

// NewWriter starts an RFC 4180 file with a byte order mark, without which Excel does not read it as UTF-8.
func NewWriter(w io.Writer) *csv.Writer {
	buffered := bufio.NewWriter(w)
	_, _ = buffered.WriteString("\ufeff") // cannot fail before a flush
	writer := csv.NewWriter(buffered)     // shares the buffer
	writer.UseCRLF = true
	return writer
}

const (
	// cellStart matches wherever a cell can begin. A program that expects another separator, as Excel does in many
	// locales, splits a cell at that separator and at line breaks, whatever the quotes.
	cellStart = `(^|[,;\t\r\n])`
	// formula matches the start of a formula, after any quotes that a program may drop. LibreOffice can also drop
	// spaces, but evaluates only "=". Apostrophes are skipped so that text which looks escaped survives a round trip.
	formula = `(['"]*[-+@]|['" ]*=)`
)

var (
	unescaped = regexp.MustCompile(cellStart + formula)
	escaped   = regexp.MustCompile(cellStart + `'` + formula)
)

// Escape puts an apostrophe before a formula at the start of text, or after a separator or line break in it.
func Escape(text string) string { return unescaped.ReplaceAllString(text, "$1'$2") }

// Unescape reverses Escape.
func Unescape(cell string) string { return escaped.ReplaceAllString(cell, "$1$2") }
