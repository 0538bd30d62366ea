package admin

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"once"
	"shop/internal/orders"
	"shop/templates/ui"
)

// formatCount formats a row count, which may be the query planner's estimate.
func formatCount(n int64, exact bool, one, many string) string {
	if !exact {
		return "about " + ui.Thousands(n) + " " + many
	}
	return ui.CountOf(n, one, many)
}

// formatDuration is like ui.Duration, but shows milliseconds below one second.
func formatDuration(d time.Duration) string {
	if d < time.Second {
		return fmt.Sprintf("%d ms", max(d, 0).Milliseconds())
	}
	return ui.Duration(d)
}

// formatLatency is like formatDuration, but shows tenths of a second below ten seconds.
func formatLatency(ms int64) string {
	if ms >= 1000 && ms < 10_000 {
		return fmt.Sprintf("%d.%d s", ms/1000, ms%1000/100)
	}
	return formatDuration(time.Duration(ms) * time.Millisecond)
}

func formatPercent(perMille int64) string {
	return strings.TrimSuffix(fmt.Sprintf("%d.%d", perMille/10, perMille%10), ".0") + "%"
}

// indent pretty-prints JSON. A large or deeply nested value is left as it is, and truncated above 64 KiB.
func indent(raw json.RawMessage) string {
	const maxInput, maxOutput = 16 << 10, 64 << 10
	if len(raw) > maxOutput {
		return truncated(strings.ToValidUTF8(string(raw[:maxInput]), ""), len(raw))
	}
	var buf bytes.Buffer
	if len(raw) <= maxInput && json.Indent(&buf, raw, "", "  ") == nil && buf.Len() <= maxOutput {
		return buf.String()
	}
	return string(raw)
}

func truncated(prefix string, size int) string {
	return fmt.Sprintf("%s… (truncated from %d bytes)", prefix, size)
}

// decodeOrZero decodes stored JSON for display. It ignores errors: the operation's page shows the raw value.
func decodeOrZero[T any](raw json.RawMessage) (value T) {
	_ = json.Unmarshal(raw, &value)
	return value
}

func withQuery(path string, query url.Values) string {
	if len(query) == 0 {
		return path
	}
	return path + "?" + query.Encode()
}

func orderURL(number int64) string { return fmt.Sprintf("/admin/orders/%d", number) }
func messageURL(id int64) string   { return fmt.Sprintf("/admin/outbox/%d", id) }
func searchURL(text string) string { return "/admin/operations?q=" + url.QueryEscape(text) }

// jsonURL returns the JSON counterpart of a page's URL.
func jsonURL(pageURL string) string { return "/admin/api" + strings.TrimPrefix(pageURL, "/admin") }

func operationURL(key once.Key) string {
	if key == "" {
		return ""
	}
	return "/admin/operations/" + string(key)
}

func subjectURL(subjectType, id string) string {
	if subjectType == orders.SubjectType {
		return "/admin/orders/" + url.PathEscape(id)
	}
	return withQuery("/admin/operations", url.Values{"subject": {subjectType + " " + id}})
}

// stripePages maps ID prefixes to sections of the Stripe Dashboard.
var stripePages = map[string]string{
	"pi": "payments", "ch": "payments", "py": "payments", "re": "refunds", "pyr": "refunds",
	"evt": "events", "du": "disputes", "dp": "disputes", "req": "logs",
}

// stripeURL returns the page of an object or request at Stripe or the simulator, or "" if it has none.
func (a *Admin) stripeURL(id string) string {
	prefix, _, _ := strings.Cut(id, "_")
	page := stripePages[prefix]
	switch {
	case page == "":
		return ""
	case a.StripeURL != "" && page == "logs":
		return withQuery(a.StripeURL+"/_sim/requests", url.Values{"account": {a.StripeAccount}})
	case a.StripeURL != "":
		return a.StripeURL + "/_sim/objects/" + a.StripeAccount + "/" + id
	case a.TestMode:
		return "https://dashboard.stripe.com/test/" + page + "/" + id
	}
	return "https://dashboard.stripe.com/" + page + "/" + id
}
