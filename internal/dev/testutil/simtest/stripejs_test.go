//go:build slow

package simtest_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"once/stripesim"
	"shop/internal/dev/testutil/browsertest"
)

func TestMain(m *testing.M) {
	if err := browsertest.Exclusive(); err != nil {
		panic(err)
	}
	defer browsertest.Close()
	m.Run()
}

const createForm = "amount=2500&currency=usd&payment_method_types[]=card"

// sim is a running Stripe simulator. Its browser tests are here so that the library does not depend on a browser.
type sim struct {
	t   *testing.T
	web *httptest.Server
}

func start(t *testing.T) *sim {
	server, err := stripesim.New(stripesim.Config{Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	web := httptest.NewServer(server.Handler())
	t.Cleanup(func() { web.Close(); require.NoError(t, server.Close()) })
	return &sim{t, web}
}

func (s *sim) request(method, path, form string) response {
	req, err := http.NewRequest(method, s.web.URL+path, strings.NewReader(form))
	require.NoError(s.t, err)
	req.Header.Set("Authorization", "Bearer sk_test_shop")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := s.web.Client().Do(req)
	require.NoError(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	r := response{body: string(body)}
	require.NoError(s.t, json.Unmarshal(body, &r.fields), r.body)
	return r
}

func (s *sim) post(path, form string) response {
	return s.request("POST", "/v1/payment_intents"+path, form)
}
func (s *sim) intent(id string) response { return s.request("GET", "/v1/payment_intents/"+id, "") }

type fields = map[string]any

type response struct {
	body   string
	fields fields
}

func (r response) str(name string) string { text, _ := r.fields[name].(string); return text }

// lookup returns the value at a dotted path, or nil.
func lookup(value any, path string) any {
	for name := range strings.SplitSeq(path, ".") {
		object, _ := value.(fields)
		value = object[name]
	}
	return value
}

const shopScript = `
const stripe = Stripe('pk_test_shop');
const elements = stripe.elements({mode: 'payment', amount: 2500, currency: 'usd', paymentMethodTypes: ['card']});
const payment = elements.create('payment');
payment.mount('#payment');
window.result = null;
window.pay = async () => {
  const submitted = await elements.submit();
  if (submitted.error) return submitted;
  return stripe.createConfirmationToken({elements, params: {return_url: location.href}});
};
window.next = (clientSecret) => stripe.handleNextAction({clientSecret});
window.method = async () => {
  const submitted = await elements.submit();
  if (submitted.error) return submitted;
  return stripe.createPaymentMethod({elements, params: {billing_details: {name: 'Ada'}}});
};
window.card = (secret) =>
  stripe.confirmCardPayment(secret, {payment_method: {card: payment, billing_details: {name: 'Ada'}}});
window.confirmInline = (clientSecret) =>
  stripe.confirmPayment({elements, clientSecret, redirect: 'if_required', confirmParams: {return_url: location.href}});
window.confirmWithRedirect = (clientSecret) => {
  stripe.confirmPayment({elements, clientSecret, confirmParams: {return_url: location.origin + '/back?order=1'}});
  return 0;
};
`

// shopPage serves a page under the shop's Content-Security-Policy.
func shopPage(t *testing.T, s *sim) string {
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", strings.ReplaceAll("default-src 'none'; script-src 'self' "+
			"SIM; style-src 'self' SIM; connect-src 'self' SIM; img-src 'self' data:", "SIM", s.web.URL))
		if r.URL.Path == "/shop.js" {
			w.Header().Set("Content-Type", "text/javascript")
			_, _ = w.Write([]byte(shopScript))
			return
		}
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte(`<!doctype html><html lang="en"><title>Shop</title>` +
			`<form><div id="payment"></div></form>` +
			`<script src="` + s.web.URL + `/_sim/js/v3/"></script><script src="/shop.js"></script></html>`))
	}))
	t.Cleanup(srv.Close)
	return srv.URL
}

// newTab opens a tab in a new browser profile.
func newTab(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browsertest.Start(t), chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 5*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

func value[T any](t *testing.T, ctx context.Context, action chromedp.Action[T]) T {
	t.Helper()
	v, err := chromedp.Run(ctx, action)
	require.NoError(t, err)
	return v
}

func promise(t *testing.T, ctx context.Context, js string) fields {
	t.Helper()
	return value(t, ctx, chromedp.Evaluate[fields](js, chromedp.EvalAwaitPromise))
}

func TestStripeJS_CreatesConfirmationToken(t *testing.T) {
	s := start(t)
	ctx := newTab(t)

	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(shopPage(t, s)), chromedp.WaitVisible("#card-number")))
	incomplete := promise(t, ctx, "pay()")
	require.Equal(t, "incomplete_number", lookup(incomplete, "error.code"))
	require.Equal(t, "card-number", value(t, ctx, chromedp.Evaluate[string]("document.activeElement.id")),
		"the first invalid field has focus")

	require.NoError(t, chromedp.Do(ctx,
		chromedp.SendKeys("#card-number", "4242424242424242"),
		chromedp.SendKeys("#card-expiry", "934"),
		chromedp.SendKeys("#card-cvc", "123")))
	require.Equal(t, "4242 4242 4242 4242", value(t, ctx, chromedp.Value("#card-number")))
	require.Equal(t, "09 / 34", value(t, ctx, chromedp.Value("#card-expiry")))
	require.Zero(t, value(t, ctx,
		chromedp.Evaluate[int]("document.querySelectorAll('.sim-card [name], .sim-card [style]').length")),
		"card data must not be part of the shop's form")
	require.NotEqual(t, "0px", value(t, ctx,
		chromedp.Evaluate[string]("getComputedStyle(document.querySelector('.sim-field input')).minHeight")),
		"the stylesheet is loaded")
	token := promise(t, ctx, "pay()")
	require.NotContains(t, token, "error")
	pi := s.post("", createForm)
	r := s.post("/"+pi.str("id")+"/confirm", "confirmation_token="+lookup(token, "confirmationToken.id").(string))
	require.Equal(t, "succeeded", r.str("status"), r.body)
	require.NotContains(t, s.request("GET", "/_sim/requests", "").body, "4242424242424242")
}

func TestStripeJS_HandlesNextAction(t *testing.T) {
	s := start(t)
	ctx := newTab(t)

	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(shopPage(t, s)), chromedp.WaitVisible("#card-number"),
		chromedp.SendKeys("#card-number", "4242424242424241"), chromedp.WaitVisible("#card-number-error")))
	require.Equal(t, "Your card number is invalid.", value(t, ctx, chromedp.Text("#card-number-error")))

	require.NoError(t, chromedp.Do(ctx, chromedp.Click(`[data-card="4000000000003220"]`)))
	token := promise(t, ctx, "pay()")
	require.NotContains(t, token, "error")
	for decision, status := range map[string]string{"approve": "succeeded", "fail": "requires_payment_method"} {
		id := lookup(token, "confirmationToken.id").(string)
		pi := s.post("", createForm+"&confirm=true&use_stripe_sdk=true&confirmation_token="+id)
		require.Equal(t, "requires_action", pi.str("status"), pi.body)
		value(t, ctx, chromedp.Evaluate[chromedp.Void]("window.result = next('"+pi.str("client_secret")+"'); 0"))

		require.NoError(t, chromedp.Do(ctx, chromedp.Click("#sim-3ds-"+decision)))
		done := promise(t, ctx, "window.result")
		if decision == "fail" {
			require.Equal(t, "payment_intent_authentication_failure", lookup(done, "error.code"))
		}
		require.Equal(t, status, s.intent(pi.str("id")).str("status"))
		require.Zero(t, value(t, ctx, chromedp.Evaluate[int]("document.querySelectorAll('dialog').length")),
			"the dialog is gone")
		token = promise(t, ctx, "pay()")
	}
}

func TestStripeJS_IsAccessible(t *testing.T) {
	s := start(t)
	ctx := newTab(t)

	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(shopPage(t, s)), chromedp.WaitVisible("#card-number")))
	state := value(t, ctx, chromedp.Evaluate[fields](`(() => {
		const inputs = [...document.querySelectorAll('.sim-card input')];
		const buttons = [...document.querySelectorAll('.sim-test')];
		return {
			labeled: inputs.every((i) => i.labels[0]?.textContent),
			autocomplete: inputs.map((i) => i.autocomplete),
			described: inputs.every((i) => document.getElementById(i.getAttribute('aria-describedby'))),
			types: buttons.every((b) => b.type === 'button'),
			tallEnough: [...inputs, ...buttons].every((e) => e.getBoundingClientRect().height >= 24),
		};
	})()`))
	require.Equal(t, []any{"cc-number", "cc-exp", "cc-csc"}, state["autocomplete"])
	for _, check := range []string{"labeled", "described", "types", "tallEnough"} {
		require.Equal(t, true, state[check], check)
	}

	require.NoError(t, chromedp.Do(ctx, chromedp.Focus("#card-number"), chromedp.KeyEvent("378282246310005"),
		chromedp.KeyEvent("\t"),
		chromedp.KeyEvent("1230"), chromedp.KeyEvent("\t"), chromedp.KeyEvent("123")))
	require.Equal(t, "3782 822463 10005", value(t, ctx, chromedp.Value("#card-number")),
		"American Express has its own grouping")
	require.Equal(t, "card-cvc", value(t, ctx, chromedp.Evaluate[string]("document.activeElement.id")), "tab order")
	require.Equal(t, "incomplete_cvc", lookup(promise(t, ctx, "pay()"), "error.code"), "Amex needs four digits")
	require.Equal(t, "true",
		value(t, ctx, chromedp.Evaluate[string]("document.getElementById('card-cvc').getAttribute('aria-invalid')")))

	require.NoError(t, chromedp.Do(ctx, chromedp.KeyEvent("4")))
	require.Equal(t, "false", value(t, ctx,
		chromedp.Evaluate[string]("document.getElementById('card-cvc').getAttribute('aria-invalid')")),
		"valid input clears the error")
	require.NotContains(t, promise(t, ctx, "pay()"), "error")

	require.NoError(t, chromedp.Do(ctx, chromedp.KeyEvent("\b")))
	require.Contains(t, promise(t, ctx, "stripe.createConfirmationToken({elements})"), "error",
		"an edit needs another elements.submit()")
}

func TestStripeJS_ConfirmsInBrowser(t *testing.T) {
	s := start(t)
	ctx := newTab(t)
	page := shopPage(t, s)
	fill := func(card string) {
		require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(page), chromedp.Click(`[data-card="`+card+`"]`)))
	}
	newIntent := func() (string, string) {
		pi := s.post("", createForm)
		return pi.str("id"), pi.str("client_secret")
	}
	status := func(id string) any { return s.intent(id).str("status") }

	fill("4242424242424242")
	m := promise(t, ctx, "method()")["paymentMethod"].(fields)
	require.Equal(t, "Ada", lookup(m, "billing_details.name"))
	id, secret := newIntent()
	require.Equal(t, "succeeded", lookup(promise(t, ctx, "card('"+secret+"')"), "paymentIntent.status"))
	again := promise(t, ctx, "next('"+secret+"')")
	require.Contains(t, again, "error", "no action is pending")
	require.Equal(t, "succeeded", status(id))
	_, secret = newIntent()
	require.Equal(t, "succeeded", lookup(promise(t, ctx, "confirmInline('"+secret+"')"), "paymentIntent.status"))

	fill("4000000000009995")
	_, secret = newIntent()
	declined := promise(t, ctx, "card('"+secret+"')")["error"].(fields)
	require.Equal(t, "insufficient_funds", declined["decline_code"])
	require.Equal(t, "Your card has insufficient funds.", declined["message"])

	fill("4000000000003220")
	id, secret = newIntent()
	value(t, ctx, chromedp.Evaluate[int]("confirmWithRedirect('"+secret+"')"))

	require.NoError(t, chromedp.Do(ctx, chromedp.Click("#sim-3ds-approve")))
	require.Eventually(t, func() bool {
		at, err := chromedp.Run(ctx, chromedp.Evaluate[string]("location.href"))
		return err == nil && strings.HasPrefix(at, page+"/back?order=1&payment_intent="+id)
	}, time.Minute, 20*time.Millisecond, "waiting for the redirect to return_url")
	require.Equal(t, "succeeded", status(id))

	fill("4242424242424242")
	s.web.CloseClientConnections()
	s.web.Close()
	lost := promise(t, ctx, "pay()")["error"].(fields)
	require.Equal(t, "api_connection_error", lost["type"], "network failures must not throw")
}
