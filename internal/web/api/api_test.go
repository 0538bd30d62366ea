package api_test

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/PuerkitoBio/goquery"
	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/require"

	"shop/internal/web/api"
	"shop/internal/web/httpx"
)

func TestOpenAPI_MatchesRoutes(t *testing.T) {
	t.Parallel()
	resp, err := http.Get(newEnv(t, options{noWorker: true}).url + "/api/openapi.json")
	require.NoError(t, err)
	defer resp.Body.Close()
	doc, err := openapi3.NewLoader().LoadFromIoReader(resp.Body)
	require.NoError(t, err)
	require.Equal(t, "3.1.0", doc.OpenAPI)
	require.Equal(t, api.Base, doc.Servers[0].URL)

	var documented []string
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			documented = append(documented, method+" "+regexp.MustCompile(`\{(\w+)\}`).ReplaceAllString(path, ":$1"))
			require.NotEmpty(t, operation.Summary, path)
			if method != http.MethodGet && method != http.MethodDelete {
				require.NotNil(t, operation.Parameters.GetByInAndName("header", "Idempotency-Key"), path)
			}
		}
	}
	require.ElementsMatch(t, api.Routes(), documented)
}

func TestReference_ListsRoutesAndErrorTypes(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	resp, err := http.Get(e.url + "/api")
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode)
	page, err := goquery.NewDocumentFromReader(resp.Body)
	require.NoError(t, err)
	require.Equal(t, len(api.Routes()), page.Find(".api-endpoint").Length())
	page.Find(".api-endpoint").Each(func(_ int, endpoint *goquery.Selection) {
		require.NotEmpty(t, endpoint.AttrOr("id", ""), endpoint.Text())
		require.NotEmpty(t, endpoint.Find(".api-summary").Text())
	})
	require.Contains(t, page.Find("#placeOrder").Text(), "payment_method")

	for _, k := range httpx.ProblemKinds {
		require.Equal(t, 1, page.Find("#problem-"+k.Name).Length())
		resp, err := http.Get(e.url + "/api/problems/" + k.Name)
		require.NoError(t, err)
		require.NoError(t, resp.Body.Close())
		require.Equal(t, http.StatusOK, resp.StatusCode)
		require.Equal(t, "/api", resp.Request.URL.Path)
		require.Equal(t, "problem-"+k.Name, resp.Request.URL.Fragment)
	}
	resp, err = http.Get(e.url + "/api/problems/nothing")
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusNotFound, resp.StatusCode)
}

func TestValidation_ExplainsInvalidBody(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	for body, want := range map[string]string{
		orderWith(`"capture_method":"later"`): "Must be automatic or manual.",

		`{"lines":[{"quantity":1.5}]}`:       `"detail":"Must be an integer.","field":"lines[0].quantity"`,
		`{"email":5,"name":"Ada"}`:           `"detail":"Must be a string.","field":"email"`,
		`{"Email":"a@example.com"}`:          `Unknown field.","field":"Email"`,
		`{"lines":{}}`:                       `"detail":"Must be an array.","field":"lines"`,
		`[1]`:                                "must be a JSON object",
		`"x"`:                                "must be a JSON object",
		` `:                                  "The body is empty",
		`{`:                                  "truncated",
		`{"email":"a@example.com","name":`:   "truncated",
		`{"email":"a@example.com","name":"A`: "truncated",
		`{"email":"a","email":"b"}`:          "duplicate field",
		`{"email":"\ud800"}`:                 "surrogate",
		`{"email":"a"}{}`:                    "more than one JSON value",
		`{"email":"a"} 1`:                    "more than one JSON value",
	} {
		r := e.post("/orders", "k", body)
		require.Contains(t, []int{http.StatusBadRequest, http.StatusUnprocessableEntity}, r.status, r.request)
		require.Contains(t, r.body, want, body)
	}
	require.Zero(t, e.count(`SELECT count(*) FROM orders`))
}

func TestListOrders_Paginates(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	var want []any
	for _, k := range []string{"1", "2", "3", "4", "5"} {
		want = append([]any{e.post("/orders", k, orderJSON).text("id")}, want...)
	}
	e.call(otherKey, http.MethodPost, "/orders", "k", orderJSON)
	var got []any
	path := "/orders?limit=2&state=placed&email=ADA@example.com"
	for path != "" {
		r := e.get(path).expect(http.StatusOK)
		for _, o := range r.value("data").([]any) {
			got = append(got, o.(map[string]any)["id"])
		}
		path = r.text("next")
	}
	require.Equal(t, want, got)
	for _, bad := range []string{"limit=0", "limit=101", "limit=x", "after=ord_unknown", "state=sold"} {
		e.get("/orders?" + bad).expect(http.StatusUnprocessableEntity)
	}
}

func TestGet_SupportsHeadAndETags(t *testing.T) {
	t.Parallel()
	e := newEnv(t, options{noWorker: true})
	order := e.post("/orders", "k", orderJSON).text("self")
	for _, path := range []string{"/products", "/orders", "/events", "/webhook_endpoints", order} {
		etag := e.get(path).header.Get("ETag")
		require.NotEmpty(t, etag, path)
		require.Equal(t, etag, e.withHeader(http.MethodHead, path, "", nil).expect(http.StatusOK).header.Get("ETag"))
		header := http.Header{"If-None-Match": {`"x", W/` + etag}}
		e.withHeader(http.MethodGet, path, "", header).expect(http.StatusNotModified)
	}
}
