package api_test

import (
	"context"
	"net/http"
	"regexp"
	"sort"
	"strings"
	"testing"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/platform/apperr"
	"shop/internal/web/api"
)

// The description names exactly the routes that are there.
func TestEveryRouteIsDescribedAndNoOther(t *testing.T) {
	t.Parallel()
	doc, err := openapi3.NewLoader().LoadFromData(api.OpenAPI)
	require.NoError(t, err)
	require.Equal(t, "3.1.0", doc.OpenAPI)
	var described []string
	for path, item := range doc.Paths.Map() {
		for method, operation := range item.Operations() {
			described = append(described, method+" "+regexp.MustCompile(`\{(\w+)\}`).ReplaceAllString(path, ":$1"))
			require.NotEmpty(t, operation.Summary, path)
			if method != http.MethodGet && method != http.MethodDelete {
				require.Contains(t, parameters(operation), "Idempotency-Key", "%s %s changes something", method, path)
			}
		}
	}
	routes := api.Routes()
	sort.Strings(routes)
	sort.Strings(described)
	require.Equal(t, routes, described)
}

func parameters(o *openapi3.Operation) (names []string) {
	for _, p := range o.Parameters {
		names = append(names, p.Value.Name)
	}
	return names
}

// No route lets one merchant see or change what is another's.
func TestMerchantsCannotSeeEachOthersThings(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	mine := w.post("/orders", "k", good)
	theirs := w.call("shop_other", http.MethodPost, "/orders", "k", good)
	_, err := w.relay.RunOnce(context.Background())
	require.NoError(t, err)
	probes := crossMerchantProbes(w, theirs)
	for _, route := range api.Routes() {
		probe, ok := probes[route]
		require.True(t, ok, "%s is not tried across merchants", route)
		probe(t, route)
	}
	require.Equal(t, mine.text(t, "id"), w.get("/orders").json(t)["data"].([]any)[0].(map[string]any)["id"])
}

func TestAReadOnlyKeyChangesNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	secret, _, err := w.access.CreateKey(context.Background(), ada, "x", auth.KeyParams{Merchant: "store", ReadOnly: true})
	require.NoError(t, err)
	for _, route := range api.Routes() {
		method, path, _ := strings.Cut(route, " ")
		path = regexp.MustCompile(`:\w+`).ReplaceAllString(path, "x")
		r := w.call(secret, method, path, "k", `{}`)
		if method == http.MethodGet && !strings.HasSuffix(path, "/secret") {
			require.NotEqual(t, http.StatusForbidden, r.status, route)
			continue
		}
		require.Equal(t, http.StatusForbidden, r.status, route)
		require.Equal(t, "forbidden", r.problem(t))
	}
	require.Zero(t, w.count(`SELECT count(*) FROM operations`))
}

func TestAKeyIsMintedListedUsedAndRevoked(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	ctx := context.Background()
	secret, key, err := w.access.CreateKey(ctx, ada, "x", auth.KeyParams{Merchant: "acme"})
	require.NoError(t, err)
	require.Nil(t, key.LastUsedAt)
	require.Zero(t, w.count(`SELECT count(*) FROM api_keys WHERE api_keys::text LIKE '%' || $1 || '%'`, secret), "only a hash is stored")
	require.Equal(t, http.StatusOK, w.call(secret, http.MethodGet, "/orders", "", "").status)
	keys, err := w.access.Keys(ctx, "acme")
	require.NoError(t, err)
	require.Len(t, keys, 1)
	require.NotNil(t, keys[0].LastUsedAt)
	require.True(t, strings.HasSuffix(secret, keys[0].Hint))
	_, err = w.access.RevokeKey(ctx, ada, "x", key.ID)
	require.NoError(t, err)
	var r reply
	require.Eventually(t, func() bool {
		r = w.call(secret, http.MethodGet, "/orders", "", "")
		return r.status == http.StatusUnauthorized
	}, 30*time.Second, 50*time.Millisecond, "a key that was valid is taken for valid for a second")
	require.Contains(t, r.header.Get("WWW-Authenticate"), "invalid_token")
	_, _, err = w.access.CreateKey(ctx, ada, "x", auth.KeyParams{Merchant: "Acme Inc."})
	require.ErrorContains(t, err, "acme-prints")
	_, err = w.access.RevokeKey(ctx, ada, "x", "key_nobody")
	require.Equal(t, apperr.NotFound, apperr.KindOf(err))
}

func TestACredentialIsLimited(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true, limits: api.Limits{Rate: 0.001, Burst: 3}})
	for left := 2; left >= 0; left-- {
		r := w.get("/products")
		require.Equal(t, http.StatusOK, r.status)
		require.Regexp(t, `^"credential";r=`+string(rune('0'+left))+`;t=\d+$`, r.header.Get("RateLimit"))
		require.Equal(t, `"credential";q=3;w=3000`, r.header.Get("RateLimit-Policy"))
	}
	r := w.post("/orders", "k", good)
	require.Equal(t, http.StatusTooManyRequests, r.status)
	require.Equal(t, "rate-limited", r.problem(t))
	require.Regexp(t, `^\d+$`, r.header.Get("Retry-After"))
	require.Equal(t, http.StatusOK, w.call("shop_other", http.MethodGet, "/products", "", "").status, "the limit is of one credential")
	require.Zero(t, w.count(`SELECT count(*) FROM orders`))
}

func TestListsArePagedWithoutLossOrRepeat(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	var want []any
	for _, k := range []string{"1", "2", "3", "4", "5"} {
		want = append([]any{w.post("/orders", k, good).text(t, "id")}, want...)
	}
	w.call("shop_other", http.MethodPost, "/orders", "k", good)
	var got []any
	path := "/orders?limit=2&state=placed&email=ADA@example.com"
	for path != "" {
		r := w.get(path)
		require.Equal(t, http.StatusOK, r.status, r.raw)
		for _, o := range r.json(t)["data"].([]any) {
			got = append(got, o.(map[string]any)["id"])
		}
		path = strings.TrimPrefix(r.text(t, "next"), api.Base)
	}
	require.Equal(t, want, got)
	for _, bad := range []string{"limit=0", "limit=101", "limit=x", "after=ord_nobody", "state=sold"} {
		require.Equal(t, http.StatusUnprocessableEntity, w.get("/orders?"+bad).status, bad)
	}
}

func TestAConditionalGetSavesTheBody(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	id := w.post("/orders", "k", good).text(t, "id")
	for _, path := range []string{"/products", "/orders", "/orders/" + id} {
		r := w.get(path)
		etag := r.header.Get("ETag")
		require.NotEmpty(t, etag, path)
		again, err := w.ask(context.Background(), "shop_house", http.MethodGet, path, "", http.Header{"If-None-Match": {`"x", W/` + etag}})
		require.NoError(t, err)
		require.Equal(t, http.StatusNotModified, again.status, path)
		require.Empty(t, again.raw)
	}
	_, err := w.pool.Exec(context.Background(), `UPDATE orders SET state = 'payment_failed'`)
	require.NoError(t, err)
	require.Equal(t, "payment_failed", w.get("/orders/"+id).text(t, "state"))
}

func TestAnOperationTellsItsStory(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	placed := w.post("/orders", "k", good)
	request := w.get(strings.TrimPrefix(placed.header.Get("Operation"), api.Base))
	require.Equal(t, http.StatusOK, request.status, request.raw)
	require.Equal(t, "http-request", request.text(t, "kind"))
	require.Equal(t, "done", request.text(t, "state"))
	require.Equal(t, "paid", w.get("/orders/"+placed.text(t, "id")+"?wait=30s").text(t, "state"))
	var charge string
	require.NoError(t, w.pool.QueryRow(context.Background(), `SELECT op_key FROM operations WHERE kind = 'charge'`).Scan(&charge))
	r := w.get("/operations/" + charge + "?wait=30s")
	require.Equal(t, "succeeded", r.text(t, "outcome"), r.raw)
	require.Equal(t, placed.text(t, "self"), r.text(t, "order"))
	require.Contains(t, r.raw, `"provider_call"`)
	require.Equal(t, http.StatusNotFound, w.get("/operations/"+strings.Repeat("0", 64)).status)
	require.Equal(t, http.StatusNotFound, w.get("/operations/x").status)
}

// HEAD is GET without the body, at every address that can be read.
func TestHeadIsAnsweredWhereGetIs(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	for _, path := range []string{"/events", "/orders", "/products", "/webhook_endpoints"} {
		r := w.call("shop_house", http.MethodHead, path, "", "")
		require.Equal(t, http.StatusOK, r.status, path)
		require.Empty(t, r.raw)
		require.Equal(t, w.get(path).header.Get("ETag"), r.header.Get("ETag"), path)
	}
}

func TestTheServerServesItsDescription(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	resp, err := http.Get(w.url + "/api/openapi.json")
	require.NoError(t, err)
	defer resp.Body.Close()
	require.Equal(t, http.StatusOK, resp.StatusCode)
	doc, err := openapi3.NewLoader().LoadFromIoReader(resp.Body)
	require.NoError(t, err)
	require.Equal(t, api.Base, doc.Servers[0].URL)
}
