package admin

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"once"
	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const (
	pageSize    = 50
	maxPageSize = 500

	invalidCursor = "Use the next value of the previous page, or omit this parameter."
)

// query holds the filters and cursor of a list request. Invalid parameters are collected and reported by validate.
// They are never ignored, because an export would then apply to everything.
type query struct {
	url.Values
	now     time.Time // on the database clock
	limit   int
	invalid *[]apperr.Field
}

func newQuery(values url.Values, limit int) query {
	return query{Values: values, limit: limit, invalid: new([]apperr.Field)}
}

func (a *Admin) query(c *gin.Context, limit int) (q query, err error) {
	q = newQuery(c.Request.URL.Query(), limit)
	q.now, err = postgres.Now(c.Request.Context(), a.Pool)
	return q, err
}

func (q query) reject(name, message string) {
	*q.invalid = append(*q.invalid, apperr.Field{Name: name, Problem: message})
}

// validate returns an error if a parameter was rejected or is not one of fields.
func (q query) validate(fields []views.FilterField) error {
	for name := range q.Values {
		known := slices.ContainsFunc(fields, func(f views.FilterField) bool { return f.Name == name })
		if !known && name != "after" && name != "limit" {
			q.reject(name, "Unknown filter.")
		}
	}
	if len(*q.invalid) == 0 {
		return nil
	}
	slices.SortFunc(*q.invalid, func(a, b apperr.Field) int { return strings.Compare(a.Name, b.Name) })
	return apperr.InvalidFields(*q.invalid...)
}

// selectField returns a drop-down filter. It rejects a value that is not one of the options.
func selectField(q query, name, label, anyLabel string, options []views.FilterOption) views.FilterField {
	f := views.FilterField{Name: name, Label: label, Any: anyLabel, Options: options}
	value := q.Get(name)
	if slices.ContainsFunc(options, func(o views.FilterOption) bool { return o.Value == value }) {
		f.Value = value
	} else if value != "" {
		q.reject(name, fmt.Sprintf("%q is not a valid option.", value))
	}
	return f
}

func stateField(q query, states ...string) views.FilterField {
	return selectField(q, "state", "State", "All states", optionsOf(states...))
}

func textField(q query, name, label, placeholder string) views.FilterField {
	return views.FilterField{Name: name, Label: label, Hint: placeholder, Value: q.Get(name)}
}

// searchField returns a list's search box. If a search finds nothing, help tells the user what can be searched for.
func searchField(q query, placeholder, help string) views.FilterField {
	f := textField(q, "q", "Search", placeholder)
	f.Help = help
	return f
}

// orderField returns the order filter and its order number, which is 0 if the filter is empty.
func orderField(q query) (views.FilterField, int64) {
	f := textField(q, "order", "Order", "1042")
	number := parseOrderNumber(f.Value)
	if number == 0 && f.Value != "" {
		q.reject(f.Name, "Enter an order number, such as 1042.")
	}
	return f, number
}

// parseOrderNumber parses "1042", "#1042" or "order 1042". It returns 0 for anything else, including numbers as
// long as an abbreviated operation key.
func parseOrderNumber(text string) int64 {
	text = orders.NormalizeSearch(text)
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || len(text) >= 12 {
		return 0
	}
	return max(n, 0)
}

// collapsed moves a filter under "More filters".
func collapsed(f views.FilterField) views.FilterField {
	f.More = true
	return f
}

func optionsOf(values ...string) (options []views.FilterOption) {
	for _, v := range values {
		options = append(options, views.FilterOption{Value: v, Label: ui.Label(v)})
	}
	return options
}

// activeFilters returns the fields that have a value, as query parameters.
func activeFilters(fields []views.FilterField) url.Values {
	active := url.Values{}
	for _, f := range fields {
		if f.Value != "" {
			active.Set(f.Name, f.Value)
		}
	}
	return active
}

// after returns the raw cursor, which is empty on the first page.
func (q query) after() string { return q.Get("after") }

// afterID parses a cursor from paginateByID. It returns 0 on the first page.
func (q query) afterID() int64 { return q.cursorNumber(q.after()) }

// cursor parses a cursor from formatCursor. It returns nil on the first page.
func (q query) cursor() *opstore.Cursor {
	if q.after() == "" {
		return nil
	}
	at, key, _ := strings.Cut(q.after(), ".")
	return &opstore.Cursor{At: q.cursorNumber(at), Key: once.Key(key)}
}

// timeCursor parses a cursor from formatTimeCursor. It returns zero values on the first page.
func (q query) timeCursor() (at time.Time, id string) {
	if c := q.cursor(); c != nil {
		return time.UnixMicro(c.At), string(c.Key)
	}
	return time.Time{}, ""
}

// cursorNumber parses a numeric part of the cursor. The upper bound keeps timestamps in PostgreSQL's range.
func (q query) cursorNumber(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if q.after() != "" && (err != nil || n < 0 || n > 1<<52) {
		q.reject("after", invalidCursor)
		return 0
	}
	return n
}

func formatCursor(c opstore.Cursor) string { return fmt.Sprintf("%d.%s", c.At, c.Key) }

func formatTimeCursor(at time.Time, id string) string {
	return fmt.Sprintf("%d.%s", at.UnixMicro(), id)
}

// paginate takes up to limit+1 rows and returns one page and the cursor of the next, if there is one.
func paginate[T any](rows []T, limit int, cursor func(last T) string) ([]T, string) {
	if len(rows) <= limit {
		return rows, ""
	}
	return rows[:limit], cursor(rows[limit-1])
}

func paginateByID[T any](rows []T, limit int, id func(T) int64) ([]T, string) {
	return paginate(rows, limit, func(last T) string { return strconv.FormatInt(id(last), 10) })
}
