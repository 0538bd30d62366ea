package admin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// listing is one page of tables. It is read once and answered three ways: as a
// page, as JSON for programs and as CSV of all that its filter selects. What goes
// on from part to part is its first table; others on the page are the beginnings
// of lists of their own.
type listing struct {
	path        string // below /admin, "operations"
	title, lead string
	read        func(ctx context.Context, q query) (found, error)
}

// query is what was asked for.
type query struct {
	url.Values
	now   time.Time // the database's clock
	limit int       // rows of the first section; one more says that there are more
	// wrong collects what cannot be meant. A filter that cannot be read must not be
	// taken for no filter: what follows would be about everything.
	wrong *[]apperr.Field
}

// refuse notes that a member of the address cannot be used.
func (q query) refuse(name, problem string) {
	if q.wrong != nil {
		*q.wrong = append(*q.wrong, apperr.Field{Name: name, Problem: problem})
	}
}

// refusal is the error of what was noted, and of members that no field reads; nil when all is well.
func (q query) refusal(fields []templates.FilterField) error {
	for name := range q.Values {
		if name != "after" && name != "limit" && !slices.ContainsFunc(fields, func(f templates.FilterField) bool { return f.Name == name }) {
			q.refuse(name, "There is no such filter here.")
		}
	}
	if q.wrong == nil || len(*q.wrong) == 0 {
		return nil
	}
	slices.SortFunc(*q.wrong, func(a, b apperr.Field) int { return strings.Compare(a.Name, b.Name) })
	return apperr.InvalidFields(*q.wrong...)
}

// found is what a listing read.
type found struct {
	fields   []templates.FilterField
	stats    []templates.Stat
	sections []templates.Section
	total    string
	next     string // the cursor of the next part; empty on the last
}

// pageSize is how many rows a page shows; programs may ask for up to chunkSize.
const (
	pageSize  = 50
	chunkSize = 500
)

// list adds the three addresses of a listing.
func (a *Admin) list(r gin.IRouter, k *httpx.Kit, l listing) {
	r.GET("/"+l.path, k.Page(func(c *gin.Context) error { return a.listPage(c, l) }))
	r.GET("/"+l.path+".csv", k.Page(func(c *gin.Context) error { return a.listCSV(c, l) }))
	r.GET("/api/"+l.path, k.JSON(func(c *gin.Context) error { return a.listJSON(c, l) }))
}

func (a *Admin) query(c *gin.Context, limit int) (query, error) {
	now, err := a.Ops.Now(c.Request.Context())
	return query{Values: c.Request.URL.Query(), now: now, limit: limit, wrong: new([]apperr.Field)}, err
}

func (a *Admin) listPage(c *gin.Context, l listing) error {
	q, err := a.query(c, pageSize)
	if err != nil {
		return err
	}
	f, err := l.read(c.Request.Context(), q)
	if err != nil {
		return err
	}
	path := "/admin/" + l.path
	v := templates.AdminListView{AdminShell: a.shell(c), Now: q.now, Title: l.title, Lead: l.lead, Path: path, Fields: f.fields,
		Stats: f.stats, Sections: f.sections}
	if refused := q.refusal(f.fields); refused != nil {
		return a.refusedList(c, v, refused)
	}
	kept := chosen(f.fields)
	v.Filtered = len(kept) > 0
	foot := l.foot(kept, f.next)
	foot.Total = f.total
	if l.path == "operations" && actorOf(c).Role.Covers(auth.Operator) {
		foot.BulkURL = address("/admin/act-on-many", kept)
	}
	if q.after() != "" {
		foot.NewestURL = address(path, kept)
	}
	v.Sections[0].Foot = foot
	return httpx.Render(c, http.StatusOK, templates.AdminListPage(v))
}

// chosen is the filter that is in force, as it stands in an address.
func chosen(fields []templates.FilterField) url.Values {
	kept := url.Values{}
	for _, f := range fields {
		if f.Value != "" {
			kept.Set(f.Name, f.Value)
		}
	}
	return kept
}

// foot leads from a table to all that its filter selects, and to the next part.
func (l listing) foot(kept url.Values, next string) templates.ListFoot {
	foot := templates.ListFoot{CSVURL: address("/admin/"+l.path+".csv", kept), JSONURL: address("/admin/api/"+l.path, kept)}
	if next != "" {
		older := maps.Clone(kept)
		older.Set("after", next)
		foot.OlderURL = address("/admin/"+l.path, older)
	}
	return foot
}

// begin shows the beginning of lists that have addresses of their own below that
// of this page. The page's filter counts for them as far as they have it.
func (f *found) begin(ctx context.Context, q query, lists ...listing) error {
	q.Values, q.limit, q.wrong = maps.Clone(q.Values), pageSize, nil
	q.Del("after")
	for _, l := range lists {
		part, err := l.read(ctx, q)
		if err != nil {
			return err
		}
		s := part.sections[0]
		s.Heading, s.Lead = l.title, l.lead
		if len(s.Table.Rows) > 0 {
			s.Foot = l.foot(chosen(part.fields), part.next)
		}
		f.stats, f.sections = append(f.stats, part.stats...), append(f.sections, s)
	}
	return nil
}

// refusedList shows the filter and what is wrong with it, and no rows: they would
// be those of another filter.
func (a *Admin) refusedList(c *gin.Context, v templates.AdminListView, refused error) error {
	v.Sections, v.Stats, v.Filtered = nil, nil, true
	v.Notice = templates.Notice{Kind: templates.NoticeWarn, Title: "This filter cannot be used"}
	if e, ok := errors.AsType[*apperr.Error](refused); ok {
		for _, f := range e.Fields {
			v.Notice.Text += templates.Capital(f.Name) + ": " + f.Problem + " "
		}
	}
	return httpx.Render(c, http.StatusUnprocessableEntity, templates.AdminListPage(v))
}

func address(path string, q url.Values) string {
	if len(q) == 0 {
		return path
	}
	return path + "?" + q.Encode()
}

// choice is a field that offers values; what is not offered is refused.
func choice(q query, name, label, all string, options []templates.FilterOption) templates.FilterField {
	f := templates.FilterField{Name: name, Label: label, Any: all, Options: options}
	for _, o := range options {
		if o.Value == q.Get(name) {
			f.Value = o.Value
		}
	}
	if q.Get(name) != f.Value {
		q.refuse(name, fmt.Sprintf("%q is not one of those that can be chosen.", q.Get(name)))
	}
	return f
}

// entry is a field to write into.
func entry(q query, name, label, hint string) templates.FilterField {
	return templates.FilterField{Name: name, Label: label, Hint: hint, Value: q.Get(name)}
}

// folded puts a field among those that are shown when they are used.
func folded(f templates.FilterField) templates.FilterField {
	f.More = true
	return f
}

// named makes the options of values that are their own names.
func named(values ...string) (options []templates.FilterOption) {
	for _, v := range values {
		options = append(options, templates.FilterOption{Value: v, Label: templates.Capital(v)})
	}
	return options
}
