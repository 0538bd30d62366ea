//go:build slow

package assets_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/browsertest"
	"shop/internal/platform/money"
	"shop/internal/web/assets"
	"shop/templates/lab"
	"shop/templates/storefront"
)

// stripeJS is a Stripe.js stub. The card field's value selects the result.
const stripeJS = `
window.Stripe = (key, { apiVersion }) => ({
  elements: (options) => ({
    options,
    create: () => ({ mount: (at) => {
      document.querySelector(at).innerHTML = '<label>Card <input id="card-number"></label>';
    } }),
    submit: async () => document.querySelector("#card-number").value
      ? {} : { error: { message: "Your card number is incomplete." } },
  }),
  createConfirmationToken: async ({ elements, params }) => {
    window.tokenCount = (window.tokenCount || 0) + 1;
    const card = document.querySelector("#card-number").value;
    if (card === "refused") return { error: { message: "The card was refused." } };
    if (card === "broken") throw new Error("no network");
    await new Promise((done) => setTimeout(done, 50));
    const details = params.payment_method_data.billing_details;
    return { confirmationToken: { id: ["ctoken", key, apiVersion, elements.options.amount, elements.options.currency,
      details.name, details.email, params.return_url, window.tokenCount].join("|") } };
  },
});`

// storefrontServer serves the checkout and order pages. It records POSTs and blocks them until release is closed.
type storefrontServer struct {
	*httptest.Server
	posts        chan url.Values
	release      chan struct{}
	events       chan storefront.OrderView
	disconnected chan struct{}
}

func startStorefront(t *testing.T) *storefrontServer {
	s := &storefrontServer{posts: make(chan url.Values, 10), release: make(chan struct{}),
		events: make(chan storefront.OrderView), disconnected: make(chan struct{}, 10)}
	mux := http.NewServeMux()
	mux.Handle("GET /assets/", assets.Handler())
	mux.HandleFunc("GET /stripe.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript")
		fmt.Fprint(w, stripeJS)
	})
	mux.HandleFunc("GET /checkout", func(w http.ResponseWriter, r *http.Request) {
		writePage(w, func(b *bytes.Buffer) error {
			return storefront.CheckoutPage(storefront.CheckoutView{CheckoutToken: "cht_1",
				Address: lab.SampleAddress, Countries: map[string]string{"US": "United States"},
				Card: card()}).Render(r.Context(), b)
		})
	})
	mux.HandleFunc("GET /order", func(w http.ResponseWriter, r *http.Request) {
		writePage(w, func(b *bytes.Buffer) error {
			return storefront.OrderPage(order(storefront.StepPlaced)).Render(r.Context(), b)
		})
	})
	mux.HandleFunc("GET /events", s.stream)
	mux.HandleFunc("GET /done", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, `<!doctype html><title>done</title><p id="done">done</p>`)
	})
	mux.HandleFunc("POST /", func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		s.posts <- r.PostForm
		<-s.release
		http.Redirect(w, r, "/done", http.StatusSeeOther)
	})
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.CloseClientConnections)
	return s
}

func (s *storefrontServer) stream(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/event-stream")
	w.(http.Flusher).Flush()
	for {
		select {
		case <-r.Context().Done():
			s.disconnected <- struct{}{}
			return
		case v := <-s.events:
			var fragment bytes.Buffer
			_ = storefront.OrderStatus(v).Render(r.Context(), &fragment)
			fmt.Fprintf(w, "event: status\ndata: %s\n\n", strings.ReplaceAll(fragment.String(), "\n", "\ndata: "))
			if v.Final {
				fmt.Fprint(w, "event: done\ndata: \n\n")
			}
			w.(http.Flusher).Flush()
		}
	}
}

// writePage renders a page with a CSP that blocks inline scripts, as in production.
func writePage(w http.ResponseWriter, render func(*bytes.Buffer) error) {
	var b bytes.Buffer
	if err := render(&b); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.Header().Set("Content-Security-Policy", "default-src 'self'")
	_, _ = w.Write(b.Bytes())
}

func card() storefront.CardView {
	return storefront.CardView{
		StripeJS: "/stripe.js", PublishableKey: "pk_test_1", APIVersion: "2023-10-16", ReturnURL: "http://shop/orders",
		TestCards: storefront.TestCards(),
		Amount:    money.Money{Amount: 28500, Currency: "usd"},
	}
}

func order(step storefront.OrderStep) storefront.OrderView {
	v := storefront.OrderView{Number: "1042", Step: step, Attempt: 1, EventsURL: "/events", RetryURL: "/retry",
		Card: card()}
	v.Card.Name, v.Card.Email = "Ada", "ada@example.com"
	return v
}

func TestMain(m *testing.M) {
	if err := browsertest.Exclusive(); err != nil {
		panic(err)
	}
	code := m.Run()
	browsertest.Close()
	os.Exit(code)
}

// open loads a page in an isolated browser context.
func open(t *testing.T, target string) context.Context {
	t.Helper()
	ctx, cancel := chromedp.NewContext(browsertest.Start(t), chromedp.WithNewBrowserContext())
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 3*time.Minute)
	t.Cleanup(cancel)
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(target)))
	return ctx
}

// waitFor polls until a JavaScript expression is true. Each attempt has its own timeout, because an evaluation can
// hang during navigation.
func waitFor(t *testing.T, ctx context.Context, js string) {
	t.Helper()
	var lastErr error
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); {
		attempt, cancel := context.WithTimeout(ctx, 2*time.Second)
		ok, err := chromedp.Run(attempt, chromedp.Evaluate[bool]("Boolean("+js+")"))
		cancel()
		if err == nil && ok {
			return
		}
		lastErr = err
	}
	require.Failf(t, "timed out", "waiting for %s; last error: %v", js, lastErr)
}

func (s *storefrontServer) send(t *testing.T, v storefront.OrderView) {
	t.Helper()
	select {
	case s.events <- v:
	case <-time.After(time.Minute):
		t.Fatal("timed out waiting for an event stream")
	}
}

func (s *storefrontServer) posted(t *testing.T) url.Values {
	t.Helper()
	select {
	case form := <-s.posts:
		return form
	case <-time.After(time.Minute):
		t.Fatal("timed out waiting for a form submission")
		return nil
	}
}

func eval(t *testing.T, ctx context.Context, js string) string {
	t.Helper()
	got, err := chromedp.Run(ctx, chromedp.Evaluate[string]("String("+js+")"))
	require.NoError(t, err)
	return got
}

// fill types into fields, given as selector and text pairs.
func fill(t *testing.T, ctx context.Context, fields ...string) {
	t.Helper()
	for i := 0; i+1 < len(fields); i += 2 {
		require.NoError(t, chromedp.Do(ctx, chromedp.SendKeys(fields[i], fields[i+1])))
	}
}

const pay = `document.querySelector("#pay")`

func TestCheckout_DoubleClickSubmitsOnce(t *testing.T) {
	t.Parallel()
	s := startStorefront(t)
	ctx := open(t, s.URL+"/checkout")
	fill(t, ctx, "#name", "Ada 🍳", "#email", "ada@example.com", "#card-number", "good")
	// Read the button in the same evaluation, before navigation starts.
	busy := eval(t, ctx, `((b) => {
		b.click(), b.click(), b.form.requestSubmit();
		return b.disabled && b.textContent === b.dataset.busyLabel;
	})(`+pay+`)`)
	require.Equal(t, "true", busy)

	got := s.posted(t)
	// The last segment is the number of tokens created.
	require.Equal(t, "ctoken|pk_test_1|2023-10-16|28500|usd|Ada 🍳|ada@example.com|http://shop/orders|1",
		got.Get("confirmation_token"))
	require.Equal(t, "cht_1", got.Get("checkout_token"))
	require.NotContains(t, got, "payment_method", "the noscript fallback must not be submitted")
	close(s.release)
	require.NoError(t, chromedp.Do(ctx, chromedp.WaitVisible("#done")))
	require.Empty(t, s.posts, "duplicate submission")
}

// Report: https://github.com/bagisto/bagisto/issues/9144
func TestCheckout_SavesADraftWithoutTheCard(t *testing.T) {
	t.Parallel()
	s := startStorefront(t)
	close(s.release)
	ctx := open(t, s.URL+"/checkout")
	fill(t, ctx, "#card-number", "4242", "#name", "Zoë; A&B")
	saved, found := strings.CutPrefix(eval(t, ctx, "document.cookie"), "checkout_draft=")
	require.True(t, found)
	draft, err := url.ParseQuery(saved)
	require.NoError(t, err)
	require.Equal(t, "Zoë; A&B", draft.Get("name"))
	require.Equal(t, "US", draft.Get("country"))
	require.NotContains(t, saved, "4242")
	eval(t, ctx, `cookieStore.get("checkout_draft").then((c) => window.saved = c)`)
	waitFor(t, ctx, `saved.path === "/checkout" && saved.expires && saved.expires <= Date.now() + 3601e3`)

	eval(t, ctx, `line2.value = "x".repeat(5000), line2.dispatchEvent(new Event("input", {bubbles: true}))`)
	require.Empty(t, eval(t, ctx, "document.cookie"), "a draft that is too large must not leave the older one")

	// Edit cart works although the email is missing, and does not start a payment.
	require.NoError(t, chromedp.Do(ctx, chromedp.Click("[formaction]")))
	require.Empty(t, s.posted(t).Get("confirmation_token"))
}

func TestCheckout_ResetsAfterBackNavigation(t *testing.T) {
	t.Parallel()
	s := startStorefront(t)
	close(s.release)
	ctx := open(t, s.URL+"/checkout")
	fill(t, ctx, "#name", "Ada", "#email", "ada@example.com", "#card-number", "good")
	require.NoError(t, chromedp.Do(ctx, chromedp.Click("#pay"), chromedp.WaitVisible("#done")))
	eval(t, ctx, "history.back()")
	waitFor(t, ctx, pay+" && !"+pay+`.disabled && document.querySelector("[name=confirmation_token]").value === ""`)
	require.Equal(t, "Pay $285.00", eval(t, ctx, pay+".textContent"))
}

func TestCheckout_AllowsRetryAfterTimeout(t *testing.T) {
	t.Parallel()
	s := startStorefront(t)
	ctx := open(t, s.URL+"/checkout")
	fill(t, ctx, "#name", "Ada", "#email", "ada@example.com", "#card-number", "good")
	// Speed up the ten-second timer.
	eval(t, ctx, `window.setTimeout = ((wait) => (then, after) => wait(then, after / 20))(setTimeout)`)
	// The test cannot evaluate scripts during navigation, so the page clicks the button itself.
	// It keeps clicking, because a retry can cancel a submission that has not reached the server yet.
	eval(t, ctx, `new MutationObserver(() => {
		if (`+pay+`.disabled || !document.querySelector("#payment-error").textContent.includes("charged once")) return;
		`+pay+`.click();
	}).observe(document.body, { subtree: true, childList: true, attributes: true })`)
	eval(t, ctx, pay+".click()")
	for range 2 {
		require.Equal(t, "cht_1", s.posted(t).Get("checkout_token"))
	}
	close(s.release)
}

func TestCheckout_ShowsCardErrors(t *testing.T) {
	t.Parallel()
	s := startStorefront(t)
	ctx := open(t, s.URL+"/checkout")
	fill(t, ctx, "#name", "Ada", "#email", "ada@example.com")
	for typed, want := range map[string]string{
		"": "Your card number is incomplete.", "refused": "The card was refused.", "broken": "could not process",
	} {
		eval(t, ctx, `document.querySelector("#card-number").value = "`+typed+`", `+pay+".click()")
		waitFor(t, ctx, `document.querySelector("#payment-error[role=alert]").textContent.includes("`+want+`")`)
		require.Equal(t, "Pay $285.00 false", eval(t, ctx, pay+`.textContent + " " + `+pay+".disabled"))
	}
	require.Empty(t, s.posts)
}

func TestOrder_UpdatesPreserveInput(t *testing.T) {
	t.Parallel()
	s := startStorefront(t)
	ctx := open(t, s.URL+"/order")
	s.send(t, order(storefront.StepCharging))
	waitFor(t, ctx, `document.querySelector("#order-announce").textContent === "Processing payment"`)
	s.send(t, order(storefront.StepDeclined))
	fill(t, ctx, "#card-number", "good")
	s.send(t, order(storefront.StepDeclined))
	s.send(t, order(storefront.StepDeclined))
	require.Equal(t, "good", eval(t, ctx, `document.querySelector("#card-number").value`))
	require.Equal(t, "0",
		eval(t, ctx, `document.querySelectorAll("#order-status noscript, [name=payment_method]").length`))

	require.NoError(t, chromedp.Do(ctx, chromedp.Click("#pay")))
	got := s.posted(t)
	require.Equal(t, "1", got.Get("attempt"))
	require.Contains(t, got.Get("confirmation_token"), "|Ada|ada@example.com|")
	require.NotContains(t, got, "payment_method")
	close(s.release)
}

func TestOrder_ClosesStreamWhenDone(t *testing.T) {
	t.Parallel()
	s := startStorefront(t)
	ctx := open(t, s.URL+"/order")
	v := order(storefront.StepReceiptSent)
	v.Final = true
	s.send(t, v)
	waitFor(t, ctx, `document.querySelectorAll(".stage-done").length === 4`)
	select {
	case <-s.disconnected:
	case <-time.After(time.Minute):
		t.Fatal("the event stream is still open")
	}
}
