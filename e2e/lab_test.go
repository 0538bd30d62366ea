//go:build slow

package e2e

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"
)

// The lab in the demo: an experiment runs beside the shop and shows its numbers,
// without scripts and without a trace in the shop's own books.
func TestLab_AnExperimentRunsInTheDemo(t *testing.T) {
	t.Parallel()
	d := sharedDemo(t)
	s := newShopper(t, d.ShopURL)
	list := s.get("/lab")
	require.Equal(t, http.StatusOK, list.Status)
	require.Equal(t, 11, list.Page.Find(".lab-card").Length())
	require.Equal(t, 1, s.get("/").Page.Find(`footer a[href="/lab"]`).Length(), "the shop leads there")

	require.Zero(t, s.get("/lab/retries").Page.Find(".lab-table").Length())
	require.Equal(t, http.StatusSeeOther, s.post("/lab/retries", url.Values{}).Status)
	answer := s.get("/lab/retries")
	var cells []string
	for i := range answer.Page.Find(".lab-table tbody tr > *").Length() {
		cells = append(cells, answer.Page.Find(".lab-table tbody tr > *").Eq(i).Text())
	}
	require.Equal(t, []string{"naive", "6", "6", "0", "keyed", "6", "1", "5"}, cells)
	require.Greater(t, answer.Page.Find(".trace-step").Length(), 10)
	// The command tells programs the same.
	cmd := exec.CommandContext(t.Context(), d.bin, "lab", "retries", "--json")
	cmd.Env = append(os.Environ(), "SHOP_LAB_DATABASE_URL="+d.DatabaseURL)
	out, err := cmd.Output()
	require.NoError(t, err)
	var told struct {
		Variants []struct {
			Name             string
			Charges, Replays int
			Replayed         []string
		}
	}
	require.NoError(t, json.Unmarshal(out, &told), string(out))
	require.Regexp(t, `^\[{naive 6 0 \[\]} {keyed 1 5 \[ch_\w+( ch_\w+){4}\]}\]$`, fmt.Sprint(told.Variants))
	require.Len(t, slices.Compact(told.Variants[1].Replayed), 1, "five replays of one charge")
	// Every card runs, whatever its name.
	list.Page.Find(".lab-card form").Each(func(_ int, form *goquery.Selection) {
		at := form.AttrOr("action", "")
		require.Equal(t, http.StatusSeeOther, s.post(at, url.Values{}).Status, at)
		require.NotZero(t, s.get(at).Page.Find(".lab-table").Length(), at)
	})
	require.Equal(t, 11, list.Page.Find(".lab-card form").Length())
	// The benchmark stands beside what its textbook published.
	require.Regexp(t, `published, in memory, 30 runs\s*28\.4 ms\s*1\.7 ms\s*16\.56×`, s.get("/lab/bench").Page.Find(".lab-table").Text())
	require.Equal(t, http.StatusNotFound, s.get("/lab/nothing").Status)
	require.Equal(t, http.StatusUnprocessableEntity, s.post("/lab/break", url.Values{"point": {"nowhere"}, "mode": {"exit"}}).Status)
}

// One click arms, the next order runs into it, and the page shows who took it up.
func TestLab_AKillAtANamedPointIsRecovered(t *testing.T) {
	t.Parallel()
	d := startDemo(t)
	s := newShopper(t, d.ShopURL)
	for i, fault := range []struct{ mode, button string }{{"exit", "Kill"}, {"freeze", "Freeze"}} {
		require.Equal(t, http.StatusSeeOther, s.post("/lab/break", url.Values{"point": {"charge.confirm.after"}, "mode": {fault.mode}}).Status)
		require.Contains(t, s.get("/lab/break").Page.Find(".crash-list").Text(), fault.button+": the money has moved, nothing is stored")
		key := fmt.Sprintf("lab-%d", i)
		o := d.place(t, key, key+"@example.com", "moka-pot", 1, "pm_card_visa")
		d.completed(t, o)
		d.paidOnce(t, o, 0)
		require.Greater(t, d.operations(t, o, "charge")[0].Fence, int64(1), "nobody ran into it")
	}
	require.Contains(t, s.get("/lab/break/live").Page.Text(), "takes it over, fence 2")
	eventually(t, func() bool {
		return strings.Contains(s.get("/lab/break/live").Page.Text(), "is refused: fence 1 is old")
	}, "the frozen worker to wake up and write nothing")

	// The web server dies before it answers a program. The page says who goes on, and with what.
	require.Equal(t, http.StatusSeeOther, s.post("/lab/break", url.Values{"point": {"http-request.commit.after"}, "mode": {"exit"}}).Status)
	eventually(t, func() bool { // net/http repeats a request with such a key by itself, if it can
		status, _, _ := call(t.Context(), d.ready, http.MethodPost, "/orders", "lab-lost", orderBody("lab-lost@example.com", "moka-pot", 1, "pm_card_visa"))
		return status == http.StatusCreated
	}, "the repeat to be answered")
	eventually(t, func() bool {
		return strings.Contains(s.get("/lab/break/live").Page.Find(".trace").Text(), "comes again, and gets the stored answer")
	}, "the page to show the repeat")
	struck := s.get("/lab/break/live").Page.Find(".crash-list")
	require.Contains(t, struck.Text(), "The stored answer; the same key gets it.")
	require.Equal(t, 3, struck.Find(`a[href^="/admin/operations/"]`).Length(), "each strike leads to what it struck")

	// The other button: Stripe charges, and a gateway says that it did not.
	armed := s.post("/lab/break/stripe", url.Values{"kind": {"html_502_with_effect"}})
	require.Equal(t, http.StatusOK, armed.Status)
	require.Contains(t, armed.Page.Text(), "The local Stripe waits for the next payment")
	o := d.place(t, "lab-stripe", "lab-stripe@example.com", "moka-pot", 1, "pm_card_visa")
	d.paidOnce(t, o, 0)
	require.Positive(t, d.count(`SELECT count(*) FROM operation_events WHERE op_key = $1 AND type = 'waiting' AND detail ->> 'reason' = 'provider unknown'`,
		d.operations(t, o, "charge")[0].Key), "the order did not run into it")
	require.Contains(t, s.get("/lab/break/live").Page.Text(), "puts it off: provider unknown")
	eventually(t, func() bool {
		now := s.get("/lab/break/live").Page
		return now.Find(".score-ok").Length() == 8 && now.Find(".score-bad").Length() == 0
	}, "the scoreboard to stay green")
}

// hasNoLab checks a demo that was started without the lab: there is no page to break it with.
func hasNoLab(t *testing.T, s *shopper) {
	t.Helper()
	for _, path := range []string{"/lab", "/lab/retries", "/lab/break"} {
		require.Equal(t, http.StatusNotFound, s.get(path).Status)
	}
	require.Zero(t, s.get("/").Page.Find(`a[href="/lab"]`).Length())
}
