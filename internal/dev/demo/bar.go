package demo

import (
	"context"
	"html/template"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"

	_ "shop/internal/dev/devassets" // demo.css
	"shop/internal/web/assets"
	"shop/templates/lab"
)

// barEnv returns the setting that adds the demo bar to a simulator's pages.
func (d *demo) barEnv(ctx context.Context, current lab.Section) string {
	links := lab.BarLinks{ShopURL: d.web.URL(), InboxURL: d.mailSim.URL(), StripeURL: d.stripeURL()}
	if d.Faults {
		links.LabURL = d.web.URL() + "/lab"
	}
	var html strings.Builder
	_ = lab.Bar(links, current).Render(ctx, &html) // fails only if the demo is stopping
	return "SHOP_DEMO_BAR=" + html.String()
}

// WithBarStyles adds the demo bar's stylesheet to a simulator, whose pages load styles only from their own origin.
func WithBarStyles(simulator http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/assets/demo.css" {
			assets.Handler().ServeHTTP(w, r)
		} else {
			simulator.ServeHTTP(w, r)
		}
	})
}

// WithStripeBar adds bar and its stylesheet to the Stripe simulator's overview and object pages.
func WithStripeBar(simulator http.Handler, bar template.HTML) http.Handler {
	return WithBarStyles(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/" && !strings.HasPrefix(r.URL.Path, "/_sim/objects/") {
			simulator.ServeHTTP(w, r)
			return
		}
		page := httptest.NewRecorder()
		simulator.ServeHTTP(page, r)
		maps.Copy(w.Header(), page.Header())
		w.WriteHeader(page.Code)
		_, _ = io.WriteString(w, strings.Replace(page.Body.String(), "<body>", "<body>"+string(bar), 1))
	}))
}
