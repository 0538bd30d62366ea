//go:build slow

package mailsim

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"
)

func open(t *testing.T, target string) context.Context {
	t.Helper()
	ctx, cancel := chromedp.NewExecAllocator(context.Background(),
		append(chromedp.DefaultExecAllocatorOptions[:], chromedp.NoSandbox)...)
	t.Cleanup(cancel)
	ctx, cancel = chromedp.NewContext(ctx)
	t.Cleanup(cancel)
	ctx, cancel = context.WithTimeout(ctx, 3*time.Minute)
	t.Cleanup(cancel)
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(target)))
	return ctx
}

func eval[T any](t *testing.T, ctx context.Context, js string) T {
	t.Helper()
	v, err := chromedp.Run(ctx, chromedp.Evaluate[T](js))
	require.NoError(t, err)
	return v
}

func waitFor(t *testing.T, ctx context.Context, js string) {
	t.Helper()
	require.Eventually(t, func() bool {
		ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool]("Boolean("+js+")"))
		return err == nil && ok
	}, time.Minute, 20*time.Millisecond, "waiting for %s", js)
}

func TestBrowser_ListUpdatesAutomatically(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.mustSend(rawMessage("first", "1@x"))
	ctx := open(t, i.web+"/")
	eval[any](t, ctx, `document.querySelector("#q").value = "half typed", document.querySelector(".row").focus(), null`)
	i.mustSend(rawMessage("second", "2@x"))
	waitFor(t, ctx, `document.querySelectorAll(".row").length === 2`)
	require.Equal(t, "2 messages", eval[string](t, ctx, `document.querySelector("h1").textContent`))
	require.Equal(t, "/messages/1", eval[string](t, ctx, `document.activeElement.getAttribute("href")`))
	require.Equal(t, "half typed", eval[string](t, ctx, `document.querySelector("#q").value`))
	require.NoError(t, chromedp.Do(ctx, chromedp.Click(".row")))
	waitFor(t, ctx, `document.querySelector("article h1")?.textContent.trim() === "second"`)
}

// Each element of the payload contacts the attacker's server if it is not blocked.
func TestBrowser_SandboxesMaliciousHTML(t *testing.T) {
	t.Parallel()
	called := make(chan string, 1000)
	attacker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/favicon.ico" {
			called <- r.URL.Path
		}
	}))
	t.Cleanup(attacker.Close)
	hostile := strings.ReplaceAll(`<html><body onload="location='ATTACKER/onload'">
		<base href='ATTACKER/base/'><script>fetch('ATTACKER/script')</script>
		<script src='ATTACKER/src.js'></script><img src='ATTACKER/image.png'>
		<img src=x onerror="fetch('ATTACKER/onerror')"><link rel=stylesheet href='ATTACKER/style.css'>
		<style>body{background:url(ATTACKER/css-image)}</style><iframe src='ATTACKER/frame'></iframe>
		<iframe srcdoc="<script>parent.location='ATTACKER/srcdoc'</script>"></iframe>
		<object data='ATTACKER/object'></object><svg onload="fetch('ATTACKER/svg')"></svg>
		<a style='position:fixed;inset:0 0 auto;height:100px' href="javascript:fetch('ATTACKER/link')">link</a>
		<form action='ATTACKER/form'><button style='position:fixed;top:100px;left:0;width:100%;height:100px'>go</button>
		</form></body></html>`, "ATTACKER", attacker.URL)
	i := startInbox(t, Config{})
	i.mustSend("Content-Type: text/html\r\n\r\n" + hostile)
	ctx := open(t, i.web+"/messages/1")
	top := eval[float64](t, ctx, `document.querySelector("iframe").getBoundingClientRect().top`)
	require.Equal(t, "null", eval[string](t, ctx, `String(document.querySelector("iframe").contentDocument)`),
		"the frame must be cross-origin")
	require.NoError(t, chromedp.Do(ctx, chromedp.MouseClickXY(400, top+50), chromedp.MouseClickXY(400, top+150)))
	require.Equal(t, i.web+"/messages/1", eval[string](t, ctx, "location.href"))
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(i.web+"/messages/1/html"),
		chromedp.MouseClickXY(400, 50), chromedp.MouseClickXY(400, 150)))
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(attacker.URL+"/proof")))
	require.Equal(t, "/proof", <-called, "the message reached the attacker")
	require.Empty(t, called)

	control := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte(hostile))
	}))
	t.Cleanup(control.Close)
	require.NoError(t, chromedp.Do(ctx, chromedp.Navigate(control.URL)))
	seen := map[string]bool{}
	require.Eventually(t, func() bool {
		for len(called) > 0 {
			seen[<-called] = true
		}
		return seen["/script"] && seen["/image.png"] && seen["/style.css"] && seen["/frame"]
	}, time.Minute, 20*time.Millisecond, "the payload must work without the policy")
}

func TestBrowser_LinksOpenInNewTab(t *testing.T) {
	t.Parallel()
	called := make(chan string, 100)
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { called <- r.URL.Path }))
	t.Cleanup(shop.Close)
	i := startInbox(t, Config{})
	i.mustSend("Content-Type: text/html\r\n\r\n" +
		"<a style='position:fixed;inset:0 0 auto;height:100px' href='" + shop.URL + "/orders/1'>Your order</a>\r\n")
	ctx := open(t, i.web+"/messages/1")
	top := eval[float64](t, ctx, `document.querySelector("iframe").getBoundingClientRect().top`)
	// The sandboxed frame may not accept input yet when the page has loaded, so retry the click.
	require.Eventually(t, func() bool {
		return len(called) > 0 || chromedp.Do(ctx, chromedp.MouseClickXY(400, top+50)) != nil
	}, time.Minute, 500*time.Millisecond, "the link does not open")
	require.NotEmpty(t, called, "clicking the link failed")
	require.Equal(t, "/orders/1", <-called)
	require.Equal(t, i.web+"/messages/1", eval[string](t, ctx, "location.href"))
}

// Set MAILSIM_SCREENSHOTS to a directory to save screenshots.
func TestBrowser_FitsAnyWidth(t *testing.T) {
	t.Parallel()
	i := startInbox(t, Config{})
	i.addFault(`{"kind":"tempfail","count":2,"match":"unknown@"}`)
	long := "a-very-long-address-that-goes-on-and-on@subdomain.of.a.long.domain.example"
	i.mustSend(rawMessage(strings.Repeat("A long subject ", 6), strings.Repeat("b66f", 15)+"@x"), long)
	i.mustSend("From: Once <shop@once.example>\r\nSubject: Your receipt for order 1042\r\n" +
		"Message-ID: <receipt.3f9a@once.example>\r\nContent-Type: text/html\r\n\r\n" +
		"<meta name=color-scheme content='light dark'><h1>Thank you, Ada</h1><p>Order 1042 is paid.\r\n")
	i.mustSend(rawMessage("Twice", "t@x"))
	i.mustSend(rawMessage("Twice", "t@x"))
	ctx := open(t, i.web+"/")
	for _, page := range []struct{ name, path string }{
		{"list", "/"}, {"html", "/messages/2"}, {"headers", "/messages/3?view=headers"}, {"text", "/messages/1"},
		{"none", "/?q=unknown"}, {"problem", "/nowhere"},
	} {
		for _, scheme := range []string{"light", "dark"} {
			media := func(ctx context.Context, target *chromedp.Target) (chromedp.Void, error) {
				_, err := cdp.Call(ctx, target, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
					Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}})
				return chromedp.Void{}, err
			}
			for _, width := range []int64{320, 390, 768, 1280} {
				require.NoError(t,
					chromedp.Do(ctx, chromedp.EmulateViewport(width, 844), media, chromedp.Navigate(i.web+page.path)))
				require.LessOrEqual(t, eval[int](t, ctx, "document.documentElement.scrollWidth"), int(width),
					"%s at %d", page.name, width)
				if dir := os.Getenv("MAILSIM_SCREENSHOTS"); dir != "" {
					png, err := chromedp.Run(ctx, chromedp.CaptureScreenshot())
					require.NoError(t, err)
					name := fmt.Sprintf("%s-%d-%s.png", page.name, width, scheme)
					require.NoError(t, os.WriteFile(filepath.Join(dir, name), png, 0o644))
				}
			}
		}
	}
}
