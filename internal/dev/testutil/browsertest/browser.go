// Package browsertest starts the Chromium of a package's tests.
package browsertest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

// chromium is the one browser of a test process.
var chromium struct {
	sync.Once
	ctx    context.Context
	cancel context.CancelFunc
	lock   *os.File
	err    error
}

// Start returns the context of the one browser of this process, in which tabs are
// opened; the first call starts it. A machine without one passes the test over,
// loudly, except in CI, where it fails: what people see must not go untested there.
func Start(t *testing.T) context.Context {
	t.Helper()
	path := find()
	if path == "" {
		const reason = "NO BROWSER: install chromium, or name one in SHOP_CHROME, to test what people see"
		if os.Getenv("CI") == "true" {
			t.Fatal(reason)
		}
		t.Skip(reason)
	}
	chromium.Do(func() { chromium.err = start(path) })
	if chromium.err != nil {
		t.Fatalf("starting %s: %v", path, chromium.err)
	}
	return chromium.ctx
}

// Alone makes browsers of packages that say so run one after the other: memory is
// scarcer than time. Called before Start, as in TestMain.
func Alone() error {
	file, err := os.OpenFile(filepath.Join(os.TempDir(), "shop-test-browser.lock"), os.O_RDWR|os.O_CREATE, 0o666)
	chromium.lock = file
	return err
}

// Close ends the browser after the last test, and lets the next package start its own.
func Close() {
	if chromium.cancel != nil {
		ctx, done := context.WithTimeout(chromium.ctx, 10*time.Second)
		_ = chromedp.Cancel(ctx) // closes it the way a person does; killed below if it does not
		done()
		chromium.cancel()
	}
	if chromium.lock != nil {
		chromium.lock.Close()
	}
}

// find returns a Chromium, or "" when this machine has none.
func find() string {
	for _, name := range []string{os.Getenv("SHOP_CHROME"), "chromium", "chromium-browser", "google-chrome",
		"/Applications/Google Chrome.app/Contents/MacOS/Google Chrome", "/Applications/Chromium.app/Contents/MacOS/Chromium"} {
		if path, err := exec.LookPath(name); err == nil && name != "" {
			return path
		}
	}
	return ""
}

// start starts the Chromium. It is let nowhere but to this machine.
func start(path string) error {
	if chromium.lock != nil {
		if err := lockFile(chromium.lock); err != nil {
			return err
		}
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU,
		chromedp.WindowSize(1280, 900), chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	ctx, cancelAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, cancelBrowser := chromedp.NewContext(ctx)
	chromium.ctx, chromium.cancel = ctx, func() { cancelBrowser(); cancelAllocator() }
	return chromedp.Do(ctx)
}
