// Package e2e tests the built programs from the outside. It runs `shopdev demo`, drives it with Chromium and HTTP, and
// checks the database, the inbox and the Stripe simulator's ledger.
//
// Only smoke_test.go, which tests the production binary, runs by default; the other tests need -tags slow. Set
// SHOP_TEST_BINARY (shopdev) and SHOP_TEST_PRODUCTION_BINARY (shop) to skip the builds.
// Tests select elements by ID, name, URL or data attribute, so that rewording a page does not break them.
package e2e

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/binarytest"
	"shop/internal/dev/testutil/browsertest"
)

const (
	timeout      = 3 * time.Minute // bounds every wait; River takes up to 90 seconds to rescue a dead worker's job
	pollInterval = 50 * time.Millisecond
)

// The paths of shopdev and shop.
var binary, productionBinary string

// lazyDemo is a demo that the first test to need it starts. It is scanned for leaked secrets after the last test.
type lazyDemo struct {
	once sync.Once
	demo *demo
	err  error
}

var shared, production lazyDemo

func TestMain(m *testing.M) {
	run := func() int {
		code := m.Run()
		browsertest.Close()
		if err := errors.Join(shared.finish(code), production.finish(code)); err != nil {
			fmt.Fprintln(os.Stderr, "shared demo:", err)
			return 1
		}
		return code
	}
	os.Exit(binarytest.With(&binary, func() int { return binarytest.WithProduction(&productionBinary, run) }))
}

// sharedDemo returns the demo that most tests use.
func sharedDemo(t *testing.T) *demo { return shared.get(t, "--dev") }

// productionDemo returns a demo whose web server and workers run the production binary.
func productionDemo(t *testing.T) *demo { return production.get(t, "--binary", productionBinary) }

func (l *lazyDemo) get(t *testing.T, flags ...string) *demo {
	t.Helper()
	l.once.Do(func() {
		if l.demo, l.err = prepareDemo(); l.err == nil {
			l.err = l.demo.start(flags...)
		}
	})
	require.NoError(t, l.err, "starting the shared demo")
	return l.demo
}

// finish stops the demo, if it was started. It keeps the files after an error or a nonzero exit code.
func (l *lazyDemo) finish(code int) error {
	d, err := l.demo, l.err
	if d == nil {
		return nil
	}
	if err == nil {
		err = d.scanForSecrets()
	}
	if err = errors.Join(err, d.stop()); err != nil || code != 0 {
		fmt.Fprintln(os.Stderr, "shared demo: data and logs kept in", d.dir)
		return err
	}
	return d.remove()
}

// poll reports whether condition became true before the timeout.
func poll(condition func() bool) bool {
	deadline, tick := time.Now().Add(timeout), time.Tick(pollInterval)
	for !condition() {
		if (<-tick).After(deadline) {
			return false
		}
	}
	return true
}

// waitFor polls condition on the test's goroutine, so condition may use require.
func waitFor(t *testing.T, what string, condition func() bool) {
	t.Helper()
	require.True(t, poll(condition), "timed out waiting for %s", what)
}
