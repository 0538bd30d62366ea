package mailsim

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"html/template"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

//go:embed pages
var pageFiles embed.FS

const pageSize = 50

// pages maps a page name to its template, including the layout.
var pages = func() map[string]*template.Template {
	set := map[string]*template.Template{}
	for _, name := range []string{"list", "message", "problem"} {
		set[name] = template.Must(template.New("layout.html").
			Funcs(template.FuncMap{"size": formatSize, "join": strings.Join}).
			ParseFS(pageFiles, "pages/layout.html", "pages/"+name+".html"))
	}
	return set
}()

// render writes a page with an ETag, because the inbox polls every second.
func (s *Server) render(w http.ResponseWriter, r *http.Request, status int, name string, view any) {
	var page bytes.Buffer
	if err := pages[name].Execute(&page, map[string]any{"DemoBar": s.demoBar, "Page": view}); err != nil {
		s.log.Error("rendering page", "page", name, "error", err)
		http.Error(w, "Could not render the page. See the server log.", http.StatusInternalServerError)
		return
	}
	if status == http.StatusOK {
		sum := sha256.Sum256(page.Bytes())
		tag := `"` + hex.EncodeToString(sum[:8]) + `"`
		w.Header().Set("ETag", tag)
		if r.Header.Get("If-None-Match") == tag {
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(page.Bytes())
}

type listView struct {
	Title   string
	Query   string
	Rows    []rowView
	Total   int    // messages that match Query
	All     int    // messages in the inbox
	First   bool   // whether this is the first page
	Older   string // URL of the next page, if any
	Faults  []Fault
	Hanging int
}

type rowView struct {
	item
	URL  string
	When timeView
}

// timeView holds the text, tooltip and datetime attribute of a <time> element.
type timeView struct{ Short, Long, ISO string }

func (s *Server) formatTime(t time.Time) timeView {
	local, now := t.Local(), s.now().Local()
	short := local.Format("2 Jan 2006")
	if local.Year() == now.Year() {
		short = local.Format("2 Jan, 15:04")
	}
	if local.YearDay() == now.YearDay() && local.Year() == now.Year() {
		short = local.Format("15:04:05")
	}
	return timeView{
		Short: short,
		Long:  local.Format("Monday, 2 January 2006, 15:04:05.000 MST"),
		ISO:   t.UTC().Format(time.RFC3339Nano),
	}
}

func (s *Server) row(m item) rowView {
	return rowView{item: m, URL: messagePath(m.ID), When: s.formatTime(m.Time)}
}

func (s *Server) showList(w http.ResponseWriter, r *http.Request) {
	q := query{text: strings.TrimSpace(r.URL.Query().Get("q")), limit: pageSize}
	q.before, _ = strconv.ParseInt(r.URL.Query().Get("before"), 10, 64)
	active, hanging := s.faults.state()
	items, total := s.store.list(q)

	view := listView{
		Title: "Inbox", Query: q.text, Total: total, All: s.store.size(), First: q.before == 0,
		Faults: active, Hanging: hanging,
	}
	for _, m := range items {
		view.Rows = append(view.Rows, s.row(m))
	}
	if n := len(items); n == pageSize {
		last := items[n-1].ID
		q.before, q.limit = last, 1
		if older, _ := s.store.list(q); len(older) > 0 {
			view.Older = "/?" + url.Values{"q": {q.text}, "before": {strconv.FormatInt(last, 10)}}.Encode()
		}
	}
	s.render(w, r, http.StatusOK, "list", view)
}

type messageView struct {
	Title string
	rowView
	content
	SentAs     string // envelope sender, if it differs from the From header
	View       string
	Tabs       []tabView
	Raw        string
	Duplicates []rowView // other deliveries of the same Message-ID
}

type tabView struct {
	Name, URL string
	Current   bool
}

func (s *Server) showMessage(w http.ResponseWriter, r *http.Request) {
	m, raw, ok := s.find(r)
	if !ok {
		s.showNotFound(w, r)
		return
	}

	view := messageView{rowView: s.row(m), content: parse(raw)}
	view.Title = cmp.Or(m.Subject, "(no subject)")
	if m.HeaderFrom != "" && !containsFold(m.HeaderFrom, m.From) {
		view.SentAs = m.From
	}
	if m.Deliveries > 1 {
		duplicates, _ := s.store.list(query{messageID: m.dedupKey(), limit: 20})
		for _, duplicate := range duplicates {
			if duplicate.ID != m.ID {
				view.Duplicates = append(view.Duplicates, s.row(duplicate))
			}
		}
	}

	kinds := []string{"text", "headers", "raw"}
	if view.HTML != "" {
		kinds = append([]string{"html"}, kinds...)
	}
	view.View = kinds[0]
	if kind := r.URL.Query().Get("view"); slices.Contains(kinds, kind) {
		view.View = kind
	}
	names := map[string]string{"html": "HTML", "text": "Text", "headers": "Headers", "raw": "Raw"}
	for _, kind := range kinds {
		tab := tabView{Name: names[kind], URL: view.URL + "?view=" + kind, Current: kind == view.View}
		view.Tabs = append(view.Tabs, tab)
	}
	if view.View == "raw" {
		view.Raw = strings.ToValidUTF8(string(raw), "�")
	}
	s.render(w, r, http.StatusOK, "message", view)
}

func (s *Server) showError(w http.ResponseWriter, r *http.Request, status int, title, text string) {
	s.render(w, r, status, "problem", struct{ Title, Text string }{title, text})
}

func (s *Server) showNotFound(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		s.showError(w, r, http.StatusMethodNotAllowed, "Method not allowed", "This URL accepts only GET requests.")
		return
	}
	s.showError(w, r, http.StatusNotFound, "Not found", "This page does not exist, or the message was deleted.")
}

func formatSize(n any) string {
	bytes, _ := strconv.ParseFloat(fmt.Sprint(n), 64)
	switch {
	case bytes < 1000:
		return fmt.Sprintf("%.0f bytes", bytes)
	case bytes < 1_000_000:
		return fmt.Sprintf("%.1f kB", bytes/1000)
	}
	return fmt.Sprintf("%.1f MB", bytes/1_000_000)
}

// serveHTML serves a message's HTML part for the iframe. The <base> element opens links in a new tab.
func (s *Server) serveHTML(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Security-Policy", messagePolicy)
	_, raw, ok := s.find(r)
	if !ok {
		s.showNotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	_, _ = w.Write([]byte("<!doctype html><base target=\"_blank\">\n" + parse(raw).HTML))
}

func (s *Server) serveRaw(w http.ResponseWriter, r *http.Request) {
	m, raw, ok := s.find(r)
	if !ok {
		s.showNotFound(w, r)
		return
	}
	attach(w, "message-"+strconv.FormatInt(m.ID, 10)+".eml", raw)
}

func (s *Server) servePart(w http.ResponseWriter, r *http.Request) {
	_, raw, ok := s.find(r)
	n, err := strconv.Atoi(r.PathValue("n"))
	if !ok || err != nil {
		s.showNotFound(w, r)
		return
	}
	parts := parse(raw).Parts
	if n < 0 || n >= len(parts) {
		s.showNotFound(w, r)
		return
	}
	attach(w, cmp.Or(parts[n].Name, "part-"+strconv.Itoa(n)), parts[n].body)
}

// attach serves untrusted content as a download, so the browser never renders it.
func attach(w http.ResponseWriter, name string, body []byte) {
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Security-Policy", messagePolicy)
	w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	w.Header().Set("Content-Length", strconv.Itoa(len(body)))
	_, _ = w.Write(body)
}

func (s *Server) postClear(w http.ResponseWriter, r *http.Request) {
	if _, err := s.store.clear(); err != nil {
		s.showError(w, r, http.StatusInternalServerError, "Could not delete messages", err.Error())
		return
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (s *Server) postFault(w http.ResponseWriter, r *http.Request) {
	count, _ := strconv.Atoi(r.PostFormValue("count")) // validate rejects the result of a parse error.
	fault := Fault{Kind: r.PostFormValue("kind"), Count: count, Match: r.PostFormValue("match")}
	if err := fault.validate(); err != nil {
		s.showError(w, r, http.StatusUnprocessableEntity, "Invalid fault", err.Error())
		return
	}
	s.faults.add(fault)
	http.Redirect(w, r, "/", http.StatusSeeOther)
}

func (s *Server) postClearFaults(w http.ResponseWriter, r *http.Request) {
	s.faults.clear()
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
