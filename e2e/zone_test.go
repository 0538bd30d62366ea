//go:build slow

package e2e

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/stretchr/testify/require"
)

// An exact time is told in the zone of whoever looks, also in a chart.
func TestAdmin_TimesAreInTheZoneOfWhoeverLooks(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	o := d.place(t, "live-zone", newEmail("mary"), "enamel-mug", 1, "pm_card_visa")
	d.completed(t, o)
	b := newTab(t)
	callPage(b, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"})
	b.open(d.ShopURL + d.newSignInLink(t))
	b.arrive("/admin")
	b.until(`document.querySelector(".chart-x time")`) // until the order is counted
	for _, place := range []string{`document.querySelector(".chart-x time").title`, `document.querySelector(".chart-table time").title`,
		`document.querySelector(".chart-step title").textContent`} {
		said := b.eval(place)
		require.Contains(t, said, "GMT+5:45", place)
		require.Contains(t, said, "UTC", place)
	}
}
