package web_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// draft returns the fields that the checkout page has filled in.
func (v *visitor) draft() url.Values {
	v.t.Helper()
	fields := url.Values{}
	for _, field := range v.open("/checkout").Find("[data-draft]").EachIter() {
		if value := field.AttrOr("value", field.Find("[selected]").AttrOr("value", "")); value != "" {
			fields.Set(field.AttrOr("name", ""), value)
		}
	}
	return fields
}

// Report: https://github.com/bagisto/bagisto/issues/9144
func TestCheckout_KeepsADraftUntilTheOrderIsPlaced(t *testing.T) {
	t.Parallel()
	v := newSite(t, withoutDemo).visitor()
	typed := url.Values{
		"name": {`Zoë "Z" & <Co>; 100%+`}, "email": {"zoe+1@example.com"}, "line1": {"1 Main Street"},
		"line2": {"#2"}, "city": {"Boston"}, "state": {"MA"}, "postal_code": {"02110"}, "country": {"US"},
	}
	fillIn := func() url.Values {
		form := v.checkoutForm()
		for name := range typed {
			form[name] = typed[name]
		}
		return form
	}

	form := withField(fillIn(), "confirmation_token", "ctoken_1")
	editCart := v.open("/checkout").Find("button:contains('Edit cart')").AttrOr("formaction", "")
	resp, doc := v.post(editCart, form)
	require.Equal(t, "/cart", v.location(resp, doc))
	require.NotRegexp(t, "pm_card|ctoken", resp.Header.Get("Set-Cookie"))
	require.Contains(t, resp.Header.Get("Set-Cookie"), "; Path=/checkout; Max-Age=3600; SameSite=Lax")
	require.Zero(t, v.rows())
	v.addToCart("moka-pot", "1")
	require.Equal(t, typed, v.draft())

	resp, _ = v.post(editCart, withField(form, "name", strings.Repeat("x", 4000)))
	require.Less(t, len(resp.Header.Get("Set-Cookie")), 2048, "a proxy would reject the response")
	require.Empty(t, v.draft(), "the older address must not come back")

	typed.Set("email", "incomplete@")
	resp, _ = v.post("/checkout", fillIn())
	require.Equal(t, http.StatusUnprocessableEntity, resp.StatusCode)
	require.Equal(t, typed, v.draft())

	form, otherTab := v.checkoutForm(), v.visitor()
	for _, v := range []*visitor{v, otherTab} {
		v.post(editCart, form)
		v.location(v.post("/checkout", form))
		v.addToCart("moka-pot", "1")
		require.Empty(t, v.draft())
		form = withField(form, "name", "Grace") // the second submission is stale
	}
}
