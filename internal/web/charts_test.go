package web_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/stats"
)

// The times of a chart are for everybody: they say that they are UTC, and a script
// finds each and adds the zone of whoever looks.
func TestDashboard_ChartsNameTheirTimes(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.story()
	for more := true; more; {
		var err error
		more, err = s.keeper.RunOnce(context.Background())
		require.NoError(t, err)
	}
	resp, doc := s.operator().get("/admin?range=24h")
	require.Equal(t, http.StatusOK, resp.StatusCode)
	span := stats.NewSpan(time.Now(), 24*time.Hour, 30*time.Minute)
	chart := doc.Find("figure.chart").First()
	require.Equal(t, "UTC", chart.Find(".chart-zone").Text())
	for place, times := range map[string]int{".chart-x time": 5, "tbody th time": 48} {
		found := chart.Find(place)
		require.Equal(t, times, found.Length(), place)
		at, err := time.Parse(time.RFC3339, found.First().AttrOr("datetime", ""))
		require.NoError(t, err, place)
		require.WithinDuration(t, span.From, at, 30*time.Minute, place) // it may have become the next step
		require.Contains(t, found.First().Text(), at.Format("15:04"), place)
		require.Contains(t, found.First().AttrOr("title", ""), "UTC", place)
	}
	require.Contains(t, chart.Find("tbody th").First().Text(), "UTC")
	step := chart.Find(".chart-step").First()
	require.NotEmpty(t, step.AttrOr("data-at", ""))
	require.Contains(t, step.Find("title").Text(), "UTC")
}

// So does the page of an order.
func TestDashboard_AnOrderTellsWhenItWasPlaced(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	order, _, _ := s.story()
	_, doc := s.operator().get(fmt.Sprintf("/admin/orders/%d", order.ID))
	placed := doc.Find(`.stat:contains("Placed") time`)
	at, err := time.Parse(time.RFC3339, placed.AttrOr("datetime", ""))
	require.NoError(t, err)
	require.WithinDuration(t, order.PlacedAt, at, 0)
	require.Contains(t, placed.Text(), "UTC")
}
