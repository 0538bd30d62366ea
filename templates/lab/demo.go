package lab

import (
	"context"
	"io"

	"github.com/a-h/templ"

	"shop/templates/storefront"
	"shop/templates/ui"
)

// Disclaimer ends the demo's pages and emails.
const Disclaimer = "Demo shop. Payments are simulated."

// SampleAddress prefills the checkout form.
var SampleAddress = storefront.Address{
	Line1: "27 Harbor Street", City: "Portland", State: "OR", PostalCode: "97205", Country: "US",
}

// InboxLink returns the order page's link to the mail simulator.
func InboxLink(url string) ui.Link { return ui.Link{Text: "Open demo inbox", URL: url} }

// TimelineLink returns the order page's link to its timeline in the dashboard.
func TimelineLink(orderNumber string) ui.Link {
	return ui.Link{Text: "View timeline in dashboard", URL: "/admin/orders/" + orderNumber + "#timeline"}
}

// BarLinks holds the destinations of the demo bar.
type BarLinks struct {
	ShopURL                     string // empty on the shop's own pages
	LabURL, InboxURL, StripeURL string // optional
}

// Section is the label of a link in the demo bar.
type Section string

// Sections of the demo.
const (
	SectionStore     Section = "Store"
	SectionDashboard Section = "Dashboard"
	SectionLab       Section = "Lab"
	SectionInbox     Section = "Inbox"
	SectionStripe    Section = "Stripe simulator"
)

type barKey struct{}

// WithBar returns a context in which pages have the demo bar.
func WithBar(ctx context.Context, links BarLinks) context.Context {
	ctx = ui.StoreBanner.Fill(ctx, Bar(links, SectionStore))
	ctx = ui.DashboardBanner.Fill(ctx, Bar(links, SectionDashboard))
	return context.WithValue(ctx, barKey{}, links)
}

// layout is ui.Layout with the lab highlighted in the demo bar, if there is one.
func layout(h ui.Head) templ.Component {
	return templ.ComponentFunc(func(ctx context.Context, w io.Writer) error {
		if links, ok := ctx.Value(barKey{}).(BarLinks); ok {
			ctx = ui.StoreBanner.Fill(ctx, Bar(links, SectionLab))
		}
		return ui.Layout(ui.Shell{}, h).Render(ctx, w)
	})
}
