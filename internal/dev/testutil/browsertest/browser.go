// Package browsertest runs one headless Chromium per test process. The browser can reach only 127.0.0.1.
package browsertest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
)

var chromium struct {
	sync.Once
	ctx    context.Context
	cancel context.CancelFunc
	lock   *os.File
	err    error
}

// Start launches the browser on first use and returns the context in which to open tabs.
// If Chromium is not installed, it skips the test, or fails it when CI is "true".
func Start(t *testing.T) context.Context {
	t.Helper()
	path := find()
	if path == "" {
		const reason = "Chromium not found: run `apt-get install chromium` or `brew install --cask google-chrome`, " +
			"or set SHOP_CHROME to its path"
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

// Exclusive makes Start wait until other processes that called Exclusive have closed their browsers, which limits
// memory use. Call it from TestMain.
func Exclusive() error {
	file, err := os.OpenFile(filepath.Join(os.TempDir(), "shop-test-browser.lock"), os.O_RDWR|os.O_CREATE, 0o666)
	chromium.lock = file
	return err
}

// Close stops the browser and releases the lock. Call it from TestMain after the last test.
func Close() {
	if chromium.cancel != nil {
		ctx, done := context.WithTimeout(chromium.ctx, 10*time.Second)
		_ = chromedp.Cancel(ctx) // if the graceful shutdown fails, cancel kills the process
		done()
		chromium.cancel()
	}
	if chromium.lock != nil {
		chromium.lock.Close()
	}
}

// find returns the path of Chromium, or "" if it is not installed.
func find() string {
	for _, name := range []string{
		os.Getenv("SHOP_CHROME"), "chromium", "chromium-browser", "google-chrome",
		"/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
		"/Applications/Chromium.app/Contents/MacOS/Chromium",
	} {
		if path, err := exec.LookPath(name); err == nil && name != "" {
			return path
		}
	}
	return ""
}

func start(path string) error {
	if chromium.lock != nil {
		if err := syscall.Flock(int(chromium.lock.Fd()), syscall.LOCK_EX); err != nil {
			return err
		}
	}
	options := append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath(path), chromedp.NoSandbox, chromedp.DisableGPU, chromedp.WindowSize(1280, 900),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true),
		// Even headless, Chromium renders its own toolbar and address bar in extra processes for every window.
		chromedp.Flag("disable-features",
			"Translate,InitialWebUI,PreloadTopChromeWebUI,WebUIOmniboxPopup,WebUIOmniboxAimPopup"),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"))
	ctx, cancelAllocator := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, cancelBrowser := chromedp.NewContext(ctx)
	chromium.ctx, chromium.cancel = ctx, func() { cancelBrowser(); cancelAllocator() }
	return chromedp.Do(ctx)
}
