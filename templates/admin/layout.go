package admin

import (
	"time"

	"shop/templates/ui"
)

// timeValue lets components take a time without importing its package.
type timeValue = time.Time

// navGroup is one part of the dashboard's navigation.
type navGroup struct {
	Name  string
	Links []navLink
}

type navLink struct{ Path, Name string }

// adminNav is where one can go; a page is entered here when it is there.
var adminNav = []navGroup{
	{"Now", []navLink{
		{"/admin", "Overview"},
		{"/admin/operations", "Operations"},
		{"/admin/leases", "Leases"},
		{"/admin/replays", "Replays"},
	}},
	{"Money", []navLink{
		{"/admin/orders", "Orders"},
		{"/admin/payments", "Payments"},
		{"/admin/refunds", "Refunds"},
		{"/admin/receipts", "Receipts"},
	}},
	{"Messages", []navLink{
		{"/admin/outbox", "Outbox"},
		{"/admin/webhooks", "Webhook inbox"},
		{"/admin/outgoing", "Outgoing webhooks"},
	}},
	{"People", []navLink{
		{"/admin/requests", "Approvals"},
		{"/admin/bulk", "Bulks"},
		{"/admin/audit", "Audit log"},
		{"/admin/people", "People"},
		{"/admin/api-keys", "API keys"},
		{"/admin/account", "Your account"},
	}},
	{"Tools", []navLink{
		{"/admin/inspector", "Key inspector"},
		{"/admin/jobs", "Jobs"},
	}},
}

// current says whether a link leads to where one is, for aria-current: to the
// page itself, or to the list of which it is a part.
func (l navLink) current(path string) string {
	switch {
	case l.Path == path:
		return "page"
	case l.Path != "/admin" && len(path) > len(l.Path) && path[:len(l.Path)+1] == l.Path+"/":
		return "true"
	}
	return "false"
}

// above is the page of the navigation that a page is a part of; nothing for one
// that the navigation names itself.
func above(path string) navLink {
	for _, group := range adminNav {
		for _, link := range group.Links {
			if link.current(path) == "true" {
				return link
			}
		}
	}
	return navLink{}
}

func orDash(s string) string {
	if s == "" {
		return "–"
	}
	return s
}

func messageFor(errs []ui.FieldError, field string) string {
	for _, e := range errs {
		if e.Field == field {
			return e.Message
		}
	}
	return ""
}

// Shell is what the frame around the dashboard's pages shows.
type Shell struct {
	Demo      bool
	SignedIn  bool
	Name      string // of who is signed in
	Role      string // viewer, operator or admin
	Path      string // of the page, to mark it in the navigation
	Waiting   string // how many actions wait for a second person, "3" or "99+"; empty for none
	EventsURL string // tells when the page has changed; empty where nothing tells it
}
