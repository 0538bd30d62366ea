package admin

import (
	"fmt"
	"net/url"
	"strconv"
	"time"

	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/platform/money"
	"shop/templates"
)

type cell = templates.Cell

// textCell shows a text as it is; an empty one is nothing.
func textCell(s string) cell { return cell{Value: orNil(s), Text: s} }

func linkCell(s, url string) cell { return cell{Value: orNil(s), Text: s, URL: url} }

func codeCell(s, url string) cell { return cell{Value: orNil(s), Code: s, URL: url} }

// idCell is an id that people pass on: it can be copied.
func idCell(s, url string) cell {
	c := codeCell(s, url)
	c.Copy = s
	return c
}

// operationCell names an operation by its kind and the beginning of its key, which
// is copied whole.
func operationCell(kind string, key operations.Key) cell {
	return cell{Value: orNil(kind), Text: templates.Capital(kind), URL: operationURL(key), Code: shortKey(string(key)), Copy: string(key)}
}

func errorCell(s string) cell { return cell{Value: orNil(s), Text: s, Error: true} }

func numberCell(n int64) cell { return cell{Value: n, Text: strconv.FormatInt(n, 10)} }

// usualCell is a number of which most rows have the usual one, or less.
func usualCell(n, usual int64) cell {
	c := numberCell(n)
	c.Usual = n <= usual
	return c
}

func ageCell(t time.Time) cell { return cell{Value: t, At: t} }

// momentCell is a moment that need not have come.
func momentCell(t *time.Time) cell {
	if t == nil {
		return cell{}
	}
	return ageCell(*t)
}

// dataCell is for programs only.
func dataCell(value any) cell { return cell{Value: value} }

func moneyCell(m money.Money) cell { return cell{Value: m.Amount, Text: m.Format()} }

func orNil(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// text is what a column that may be NULL holds.
func text[T ~string](s *T) string {
	if s == nil {
		return ""
	}
	return string(*s)
}

func timeOrNil(t *time.Time) any {
	if t == nil {
		return nil
	}
	return *t
}

// subjectCell names what something belongs to and leads to its page.
func subjectCell(subjectType, id string) cell {
	if id == "" {
		return cell{} // an event about no payment
	}
	c := cell{Value: subjectType + " " + id, Text: subjectType + " " + id, URL: subjectURL(subjectType, id)}
	if len(id) > 12 {
		c.Text, c.Code = templates.Words(subjectType), shortKey(id)
	}
	return c
}

func subjectURL(subjectType, id string) string {
	switch subjectType {
	case orders.SubjectType:
		return "/admin/orders/" + id
	case "bulk":
		return "/admin/bulk/" + id
	}
	return address("/admin/operations", url.Values{"subject": {subjectType + " " + id}})
}

func operationURL(key operations.Key) string { return "/admin/operations/" + string(key) }

func shortKey(key string) string {
	if len(key) <= 12 {
		return key
	}
	return key[:12] + "…"
}

// stateTone colours the states of operations, orders, refunds and deliveries.
func stateTone(state string) templates.NoticeKind {
	switch state {
	case "stuck", "failed", "needs_review", "parked", "orphan", "disabled", "lost", "needs_response":
		return templates.NoticeDanger
	case "waiting", "payment_failed", "declined", "requested":
		return templates.NoticeWarn
	case "succeeded", "paid", "published", "captured", "enabled", "won":
		return templates.NoticeOK
	case "running", "authorized":
		return templates.NoticeInfo
	}
	return ""
}

func badgeCell(state string) cell {
	return cell{Value: orNil(state), Text: templates.Words(state), Badge: state != "", Tone: stateTone(state)}
}

// counted is how many rows a list has, in words.
func counted(n int64, exact bool, one, many string) string {
	if !exact {
		return fmt.Sprintf("about %s %s", grouped(n), many)
	}
	return templates.Counted(n, one, many)
}

// grouped prints a number with its thousands apart.
func grouped(n int64) string {
	text := strconv.FormatInt(n, 10)
	for i := len(text) - 3; i > 0 && text[i-1] != '-'; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// spell prints a length of time in its largest whole unit, as the pages do.
func spell(d time.Duration) string {
	switch {
	case d < time.Second:
		return fmt.Sprintf("%d ms", max(d, 0).Milliseconds())
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d d", int(d.Hours()/24))
}

func unixTime(seconds int64) time.Time { return time.Unix(seconds, 0) }
