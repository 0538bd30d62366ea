package api_test

import (
	"net/http"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/stretchr/testify/require"

	"shop/internal/web/api"
	"shop/internal/web/httpx"
)

// The page tells of every route, and every kind of problem leads to its
// explanation.
func TestThePageExplainsEveryRouteAndProblem(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	resp, err := http.Get(w.url + "/api")
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode)
	page, err := goquery.NewDocumentFromReader(resp.Body)
	require.NoError(t, err)
	require.Equal(t, len(api.Routes()), page.Find(".api-endpoint").Length())
	page.Find(".api-endpoint").Each(func(_ int, e *goquery.Selection) {
		require.NotEmpty(t, e.AttrOr("id", ""), e.Text())
		require.NotEmpty(t, e.Find(".api-summary").Text())
	})
	require.Contains(t, page.Find("#placeOrder").Text(), "payment_method")
	for _, k := range httpx.ProblemKinds {
		require.Equal(t, 1, page.Find("#problem-"+k.Name).Length())
		resp, err := http.Get(w.url + "/api/problems/" + k.Name)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusOK, resp.StatusCode)
		require.Equal(t, "/api", resp.Request.URL.Path)
		require.Equal(t, "problem-"+k.Name, resp.Request.URL.Fragment)
	}
	resp, err = http.Get(w.url + "/api/problems/nothing")
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
}
