// Package admin renders the dashboard.
//
// Elements with a data-live attribute are replaced by live.js when their data changes. A view's ActionID is a form
// token, generated with the page, that deduplicates submissions.
package admin

import (
	"cmp"
	"slices"
	"strings"
)

// navGroup is collapsed to its name unless it contains the current page. A group without a name is always expanded.
type navGroup struct {
	Name  string
	Links []navLink
}

type navLink struct{ Path, Name string }

var navigation = []navGroup{
	{"", []navLink{
		{"/admin", "Overview"},
		{"/admin/operations", "Operations"},
		{"/admin/leases", "Leases"},
		{"/admin/replays", "Replays"},
		{"/admin/approvals", "Approvals"},
	}},
	{"Sales", []navLink{
		{"/admin/orders", "Orders"},
		{"/admin/payments", "Payments"},
		{"/admin/refunds", "Refunds"},
		{"/admin/receipts", "Receipts"},
		{"/admin/products", "Products"},
	}},
	{"Messages", []navLink{
		{"/admin/outbox", "Outbox"},
		{"/admin/webhooks", "Webhook inbox"},
		{"/admin/outgoing", "Outgoing webhooks"},
	}},
	{"Team", []navLink{
		{"/admin/audit", "Audit log"},
		{"/admin/users", "Users"},
		{"/admin/api-keys", "API keys"},
		{"/admin/account", "Your account"},
	}},
	{"Tools", []navLink{
		{"/admin/inspector", "Key inspector"},
		{"/admin/jobs", "Jobs"},
	}},
}

func (g navGroup) expanded(path string) bool {
	return g.Name == "" || slices.ContainsFunc(g.Links, func(l navLink) bool { return l.current(path) != "false" })
}

// current returns the link's aria-current value: "page" for the page itself and "true" for its descendants.
func (l navLink) current(path string) string {
	switch {
	case l.Path == path:
		return "page"
	case l.Path != "/admin" && strings.HasPrefix(path, l.Path+"/"):
		return "true"
	}
	return "false"
}

// visibleLinks omits Approvals if dual approval is off, unless a request is still pending or that page is open.
func (g navGroup) visibleLinks(s Shell) []navLink {
	return slices.DeleteFunc(slices.Clone(g.Links), func(l navLink) bool {
		return l.Path == "/admin/approvals" && !s.DualApproval && s.PendingApprovals == "" &&
			l.current(s.Path) == "false"
	})
}

// parentLink returns the navigation entry above path, or the zero value for a top-level page.
func parentLink(path string) navLink {
	for _, group := range navigation {
		for _, link := range group.Links {
			if link.current(path) == "true" {
				return link
			}
		}
	}
	return navLink{}
}

func orDash(s string) string { return cmp.Or(s, "–") }

// Shell is the header and navigation data of a dashboard page.
type Shell struct {
	SignedIn         bool
	UserID, Name     string // of the current user
	Role             string // viewer, operator or admin
	Path             string // of the current page
	DualApproval     bool   // it is turned on
	PendingApprovals string // such as "3" or "99+"; empty if there are none
	NeedsAttention   string // number of operations, in the same format
	EventsURL        string // server-sent change notifications; empty disables live updates
}
