package ui

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// DateTime prints a moment so that two people read the same one.
func DateTime(t time.Time) string { return t.UTC().Format("2 January 2006, 15:04 UTC") }

// Timestamp is exactTime for operators, to the millisecond.
func Timestamp(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05.000 UTC") }

// RFC3339 is the datetime attribute.
func RFC3339(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }

// MomentIn is the moment that a text consists of, as JSON writes it; zero when it is another text.
func MomentIn(text string) time.Time {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}
	}
	return at
}

// Age prints how long ago a moment was in its largest unit.
func Age(now, then time.Time) string {
	if then.IsZero() {
		return "–"
	}
	return Duration(now.Sub(then))
}

// Duration prints a duration in its largest whole unit: "12 s", "5 min", "3 h", "2 d".
func Duration(d time.Duration) string {
	switch {
	case d < 0:
		return "0 s"
	case d < time.Minute:
		return strconv.Itoa(int(d.Seconds())) + " s"
	case d < time.Hour:
		return strconv.Itoa(int(d.Minutes())) + " min"
	case d < 48*time.Hour:
		return strconv.Itoa(int(d.Hours())) + " h"
	}
	return strconv.Itoa(int(d.Hours()/24)) + " d"
}

// ShortKey is enough of an operation key to tell two apart on one page.
func ShortKey(key string) string {
	if len(key) <= 12 {
		return key
	}
	return key[:12] + "…"
}

// Humanize turns a machine's name into a reader's: "charge_order" is "charge order",
// and "http-request" is "HTTP request".
func Humanize(name string) string {
	parts := strings.FieldsFunc(name, func(r rune) bool { return r == '_' || r == '-' || r == ' ' })
	for i, part := range parts {
		if part == "http" || part == "api" || part == "totp" || part == "url" {
			parts[i] = strings.ToUpper(part)
		}
	}
	return strings.Join(parts, " ")
}

// Label is Words with a capital, to begin a line or a heading.
func Label(name string) string {
	text := Humanize(name)
	if text == "" {
		return ""
	}
	first, size := utf8.DecodeRuneInString(text)
	return string(unicode.ToUpper(first)) + text[size:]
}

// Thousands prints a number of things with its thousands apart: 48,210.
func Thousands(n int64) string {
	text := Number(n)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Plural is the word for one thing or for another number of them.
func Plural[N int | int64](n N, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// CountOf says how many there are: "1 order", "48,210 orders".
func CountOf[N int | int64](n N, one, many string) string {
	return Thousands(int64(n)) + " " + Plural(n, one, many)
}

// Pieces counts pieces of goods.
func Pieces(n int) string { return CountOf(n, "piece", "pieces") }

func CountPieces(lines []LineItem) int {
	n := 0
	for _, l := range lines {
		n += l.Quantity
	}
	return n
}

// TimeOfDay is the time of day of an event, to the millisecond.
func TimeOfDay(t time.Time) string { return t.UTC().Format("15:04:05.000") }

// Date is the date of an event, which its time of day leaves out.
func Date(t time.Time) string { return t.UTC().Format("Monday, 2 January 2006") }

func Itoa(n int) string { return strconv.Itoa(n) }

// Number prints a count or an amount in minor units.
func Number(n int64) string { return strconv.FormatInt(n, 10) }

// DetailJSON keeps short JSON on one line, as most events have, and lays out
// the rest.
func DetailJSON(text string) string {
	if len(text) <= 120 {
		return text
	}
	return IndentJSON(text)
}

// IndentJSON lays out JSON for reading; what is not JSON is shown as it is.
func IndentJSON(text string) string {
	var out bytes.Buffer
	if err := json.Indent(&out, []byte(text), "", "  "); err != nil {
		return text
	}
	return out.String()
}

// Slug keeps letters and digits, lower-case, with single dashes between.
func Slug(s string) string {
	out := make([]rune, 0, len(s))
	for _, r := range s {
		switch {
		case r >= 'a' && r <= 'z', r >= '0' && r <= '9':
			out = append(out, r)
		case r >= 'A' && r <= 'Z':
			out = append(out, r+'a'-'A')
		case len(out) > 0 && out[len(out)-1] != '-':
			out = append(out, '-')
		}
	}
	return string(out)
}
