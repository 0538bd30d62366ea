package admin

import (
	"reflect"
	"strconv"
	"time"

	"once"
	"shop/internal/platform/money"
	views "shop/templates/admin"
	"shop/templates/ui"
)

type cell = views.Cell

// field is one value of a row, together with its column.
type field struct {
	column views.Column
	cell   cell
}

// col returns a field that is called name in JSON and CSV, and label on the page.
func col(name, label string, c cell) field {
	return field{views.Column{Name: name, Label: label}, c}
}

// num is like col, but right-aligned.
func num(name, label string, c cell) field {
	return field{views.Column{Name: name, Label: label, Number: true}, c}
}

// data returns a field that appears only in JSON and CSV. An empty string becomes null.
func data(name string, value any) field {
	if v := reflect.ValueOf(value); v.Kind() == reflect.String {
		value = orNil(v.String())
	}
	return col(name, "", dataCell(value))
}

// tableOf returns a table with one row per item. It calls row with a zero T to get the columns.
func tableOf[T any](items []T, row func(T) []field) (t views.Table) {
	var zero T
	for _, f := range row(zero) {
		t.Columns = append(t.Columns, f.column)
	}
	for _, item := range items {
		cells := make([]cell, len(t.Columns))
		for i, f := range row(item) {
			cells[i] = f.cell
		}
		t.Rows = append(t.Rows, cells)
	}
	return t
}

func dataCell(value any) cell      { return cell{Value: value} }
func textCell(s string) cell       { return cell{Value: orNil(s), Text: s} }
func errorCell(s string) cell      { return cell{Value: orNil(s), Text: s, Error: true} }
func linkCell(s, url string) cell  { return cell{Value: orNil(s), Text: s, URL: url} }
func numberCell(n int64) cell      { return cell{Value: n, Text: strconv.FormatInt(n, 10)} }
func moneyCell(m money.Money) cell { return cell{Value: m.Amount, Text: m.Format()} }
func ageCell(t time.Time) cell     { return cell{Value: t, At: t} }

func optionalAgeCell(t *time.Time) cell { return cell{Value: t, At: deref(t)} }
func countdownCell(t *time.Time) cell   { return cell{Value: t, Until: deref(t)} }

// optionalMoneyCell shows a zero amount as a dash.
func optionalMoneyCell(m money.Money) cell {
	if m.Amount == 0 {
		return dataCell(0)
	}
	return moneyCell(m)
}

// counterCell mutes a number that does not exceed its typical value.
func counterCell(n, typical int64) cell {
	c := numberCell(n)
	c.Muted = n <= typical
	return c
}

// idCell shows an ID with a copy button.
func idCell(id, url string) cell { return cell{Value: orNil(id), Code: id, Copy: id, URL: url} }

// shortIDCell abbreviates an ID. The button copies all of it.
func shortIDCell(id, url string) cell {
	return cell{Value: orNil(id), Code: ui.ShortKey(id), Copy: id, URL: url}
}

func keyCell(key once.Key) cell { return shortIDCell(string(key), operationURL(key)) }

func (a *Admin) stripeCell(id string) cell { return idCell(id, a.stripeURL(id)) }

func operationCell(kind string, key once.Key) cell {
	c := keyCell(key)
	c.Value, c.Text = kind, kindLabel(kind)
	return c
}

func orderCell(number int64) cell {
	c := numberCell(number)
	c.URL = orderURL(number)
	return c
}

// optionalOrderCell is orderCell for a row that can be about an orphan payment, whose order number is 0.
func optionalOrderCell(number int64) cell {
	if number == 0 {
		return cell{Text: "No order"}
	}
	return orderCell(number)
}

func subjectCell(subjectType, id string) cell {
	if id == "" {
		return cell{}
	}
	c := linkCell(subjectType+" "+id, subjectURL(subjectType, id))
	if short := ui.ShortKey(id); short != id {
		c.Text, c.Code = ui.Humanize(subjectType), short
	}
	return c
}

func badgeCell(state string) cell {
	return cell{Value: orNil(state), Text: ui.Humanize(state), Badge: state != "", Tone: stateTone(state)}
}

func withNote(c cell, note string) cell {
	c.Note = note
	return c
}

// withCountdown adds the time remaining until t, unless t is nil.
func withCountdown(c cell, label string, t *time.Time) cell {
	c.Until, c.UntilLabel = deref(t), label
	return c
}

// stateTone returns the badge color for the state of any object.
func stateTone(state string) ui.NoticeKind {
	switch state {
	case "stuck", "failed", "needs_review", "parked", "orphan", "disabled", "lost", "needs_response", "disputed":
		return ui.NoticeDanger
	case "waiting", "payment_failed", "declined", "requested", "awaiting_approval", "warning_needs_response":
		return ui.NoticeWarn
	case "succeeded", "paid", "shipped", "published", "handled", "captured", "enabled", "won", "settled":
		return ui.NoticeOK
	case "running", "authorized":
		return ui.NoticeInfo
	}
	return ""
}

func warnIf(condition bool) ui.NoticeKind {
	if condition {
		return ui.NoticeWarn
	}
	return ""
}

func orNil(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// deref returns *p, or the zero value if p is nil.
func deref[T any](p *T) (value T) {
	if p != nil {
		value = *p
	}
	return value
}
