// Package jsonbody checks the encoding of JSON input. Without it, a parser reports a wrong encoding as a syntax error
// in text that looks correct to its author.
package jsonbody

import (
	"bytes"
	"net/http"
	"regexp"
	"strings"
	"unicode/utf8"

	"shop/internal/platform/apperr"
)

// TrimBOM removes a UTF-8 byte order mark, which Windows programs often add. RFC 8259, section 8.1, allows a parser
// to ignore it.
func TrimBOM(raw []byte) []byte { return bytes.TrimPrefix(raw, []byte("\ufeff")) }

var formField = regexp.MustCompile(`^\w[\w.%\[\]-]*=`)

// Normalize returns a request body without its byte order mark. If the body is compressed, is a form or is not UTF-8,
// Normalize returns an apperr.Malformed error that says so. It does not check JSON syntax.
func Normalize(header http.Header, raw []byte) ([]byte, error) {
	raw = TrimBOM(raw)
	at := func(offset int, s string) bool { return len(raw) > offset && bytes.HasPrefix(raw[offset:], []byte(s)) }
	coding := strings.ToLower(header.Get("Content-Encoding"))

	// The content counts first, because headers are often wrong: curl -d labels JSON as a form.
	var problem string
	switch {
	case at(0, "\x1f\x8b"):
		problem = "compressed with gzip"
	case len(raw) > 0 && (coding == "br" || coding == "deflate" || coding == "zstd"):
		problem = "compressed with " + coding
	// JSON starts with an ASCII character, which UTF-16 and UTF-32 pad with zeros (RFC 4627, section 3).
	case at(0, "\xff\xfe\x00\x00"), at(0, "\x00\x00"), at(1, "\x00\x00\x00"):
		problem = "encoded as UTF-32"
	case at(0, "\xff\xfe"), at(0, "\xfe\xff"), at(0, "\x00"), at(1, "\x00"):
		problem = "encoded as UTF-16"
	case formField.Match(raw):
		problem = "form-encoded"
	case at(0, "--") && strings.HasPrefix(header.Get("Content-Type"), "multipart/"):
		problem = "a multipart form"
	case !utf8.Valid(raw):
		problem = "not valid UTF-8; it may be Latin-1 (ISO-8859-1) or Windows-1252"
	default:
		return raw, nil
	}
	return nil, apperr.New(apperr.Malformed, "The body is %s. Send uncompressed JSON in UTF-8.", problem)
}
