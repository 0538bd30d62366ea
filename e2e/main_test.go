// Package e2e tests the built binary from the outside. It runs `shop demo`, drives it with Chromium and HTTP, and
// checks the database, the inbox and the Stripe simulator's ledger.
//
// Only smoke_test.go runs by default; the other tests need -tags slow. Set SHOP_TEST_BINARY to skip the build.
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

// binary is the path of the program under test.
var binary string

var shared struct {
	once sync.Once
	demo *demo
	err  error
}

func TestMain(m *testing.M) {
	os.Exit(binarytest.With(&binary, func() int {
		code := m.Run()
		browsertest.Close()

		d := shared.demo
		if d == nil {
			return code
		}
		err := shared.err
		if err == nil {
			err = d.scanForSecrets()
		}
		if err = errors.Join(err, d.stop()); err == nil && code == 0 {
			err = d.remove()
		} else {
			fmt.Fprintln(os.Stderr, "shared demo: data and logs kept in", d.dir)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, "shared demo:", err)
			return 1
		}
		return code
	}))
}

// sharedDemo returns the demo that most tests use. It is scanned for leaked secrets after the last test.
func sharedDemo(t *testing.T) *demo {
	t.Helper()
	shared.once.Do(func() {
		if shared.demo, shared.err = prepareDemo(); shared.err == nil {
			shared.err = shared.demo.start("--dev")
		}
	})
	require.NoError(t, shared.err, "starting the shared demo")
	return shared.demo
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
