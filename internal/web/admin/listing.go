package admin

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// listing is a paginated list that is served as HTML, JSON and CSV.
type listing struct {
	path        string // relative to /admin/
	title, lead string
	read        func(ctx context.Context, q query) (listResult, error)
	// extend optionally adds summaries and related lists to the first page.
	extend func(ctx context.Context, q query, r *listResult) error
	// tabs optionally returns the tabs of the HTML page, given the active filters.
	tabs func(ctx context.Context, active url.Values) ([]views.Tab, error)
}

// listResult is one page of a listing. Pagination and CSV export apply to the first section.
type listResult struct {
	fields   []views.FilterField
	stats    []views.Stat
	sections []views.Section
	total    string
	next     string // cursor of the next page, if any
}

func filters(fields ...views.FilterField) []views.FilterField { return fields }

func oneSection(name string, table views.Table, emptyText string) []views.Section {
	return []views.Section{{Name: name, Table: table, Empty: emptyText}}
}

func hideIfEmpty(sections []views.Section) {
	for i := range sections {
		sections[i].Hidden = len(sections[i].Table.Rows) == 0
	}
}

func (a *Admin) listRoutes(r gin.IRouter, k *httpx.Kit, l listing) {
	r.GET("/"+l.path, k.Page(func(c *gin.Context) error { return a.listPage(c, l) }))
	a.exportRoutes(r, k, l)
}

func (a *Admin) listPage(c *gin.Context, l listing) error {
	q, err := a.query(c, pageSize)
	if err != nil {
		return err
	}
	result, err := l.readExtended(c.Request.Context(), q)
	if err != nil {
		return err
	}
	v := views.ListView{
		Shell: a.shell(c), Now: q.now, Title: l.title, Lead: l.lead, Path: "/admin/" + l.path,
		Fields: result.fields,
	}

	if q.validate(result.fields) != nil {
		v.Filtered, v.Notice = true, ui.Notice{Kind: ui.NoticeWarn, Title: "Invalid filter"}
		for _, f := range *q.invalid {
			v.Notice.Text += ui.Label(f.Name) + ": " + f.Problem + " "
		}
		return httpx.Render(c, http.StatusUnprocessableEntity, views.ListPage(v))
	}

	active := activeFilters(result.fields)
	if l.tabs != nil {
		if v.Tabs, err = l.tabs(c.Request.Context(), active); err != nil {
			return err
		}
	}
	foot := l.foot(active, result.next)
	foot.Total = result.total
	if q.after() != "" {
		foot.FirstURL = withQuery(v.Path, active)
	}
	v.Filtered, v.Stats, v.Sections = len(active) > 0, result.stats, result.sections
	v.Sections[0].Footer = foot
	if a.Hooks.List != nil {
		a.Hooks.List(&v)
	}
	return httpx.Render(c, http.StatusOK, views.ListPage(v))
}

func (l listing) readExtended(ctx context.Context, q query) (listResult, error) {
	result, err := l.read(ctx, q)
	if err == nil && l.extend != nil && q.after() == "" {
		err = l.extend(ctx, q, &result)
	}
	return result, err
}

// foot returns the export and next-page links of a table.
func (l listing) foot(active url.Values, next string) views.ListFooter {
	path := "/admin/" + l.path
	foot := views.ListFooter{CSVURL: withQuery(path+".csv", active), JSONURL: withQuery(jsonURL(path), active)}
	if next != "" {
		values := url.Values{"after": {next}}
		maps.Copy(values, active)
		foot.NextURL = withQuery(path, values)
	}
	return foot
}

// embed appends the first page of each list as a section. Each list applies those filters of q that it supports.
func (r *listResult) embed(ctx context.Context, q query, lists ...listing) error {
	first := newQuery(maps.Clone(q.Values), pageSize)
	first.now = q.now
	first.Del("after")
	for _, l := range lists {
		result, err := l.read(ctx, first)
		if err != nil {
			return err
		}
		section := result.sections[0]
		section.Heading, section.Lead = l.title, l.lead
		if len(section.Table.Rows) > 0 {
			section.Footer = l.foot(activeFilters(result.fields), result.next)
		}
		if result.next != "" {
			section.Footer.Total = fmt.Sprintf("Showing the latest %d.", pageSize)
		}
		r.stats, r.sections = append(r.stats, result.stats...), append(r.sections, section)
	}
	return nil
}

// setTotal sets the row count on the first page. It calls count only if there are more pages.
func (r *listResult) setTotal(q query, noun string, count func() (n int64, exact bool, err error)) (err error) {
	if q.after() != "" {
		return nil
	}
	n, exact := int64(len(r.sections[0].Table.Rows)), true
	if r.next != "" {
		n, exact, err = count()
	}
	r.total = formatCount(n, exact, noun, noun+"s")
	return err
}
