package cli

import (
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/payments"
	"shop/internal/platform/installation"
)

func clearStripeFaults(t *testing.T) {
	req, err := http.NewRequest(http.MethodDelete, os.Getenv("STRIPE_API_BASE")+"/_sim/faults", nil)
	require.NoError(t, err)
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
}

func TestCommands_RefuseAnotherStripeAccount(t *testing.T) {
	newDoctorFixture(t)
	shop(t, exitOK, "reconcile")

	t.Setenv("STRIPE_SECRET_KEY", "sk_test_other")
	for _, line := range []string{"web --addr=127.0.0.1:0", "worker", "verify", "reconcile", "doctor --smoke"} {
		require.Regexp(t, `belongs to acct_\w+, but the database belongs to acct_`, shop(t, exitFailed, line), line)
	}
	require.Empty(t, intentsAtStripe(t))

	t.Setenv("STRIPE_SECRET_KEY", "rk_test_cli")
	shop(t, exitOK, "doctor")
}

// Only the account check fails, so any other request would succeed.
func TestWorker_SendsNothingUntilAccountIsConfirmed(t *testing.T) {
	f := newFixture(t)
	shop(t, exitOK, "reconcile")
	f.place(payments.CaptureAutomatic)

	addStripeFault(t, `{"kind":"rate_limit","match":{"endpoint":"GET /v1/account"}}`)
	t.Setenv("STRIPE_SECRET_KEY", "sk_test_other")
	exit := make(chan int, 1)
	go func() { exit <- Shop.Run(t.Context(), []string{"worker"}, io.Discard, io.Discard) }()
	f.awaitRows(1, `operations WHERE reason = 'provider_unavailable'`)
	clearStripeFaults(t)
	require.Equal(t, exitFailed, <-exit)
	require.Empty(t, intentsAtStripe(t))

	addStripeFault(t, `{"kind":"rate_limit","count":1,"match":{"endpoint":"GET /v1/account"}}`)
	t.Setenv("STRIPE_SECRET_KEY", "rk_test_cli")
	f.exec(`UPDATE operations SET due_at = now() WHERE state <> 'done'`)
	f.start("worker")
	f.awaitRows(1, `payments`)
}

func TestCommands_RefuseWrongSecretsKey(t *testing.T) {
	f := newDoctorFixture(t)
	oldKey, newKey := os.Getenv("SHOP_SECRETS_KEY"), strings.Repeat("B", 42)+"A="
	stop := f.start("worker")
	f.awaitRows(1, `installation WHERE secrets_check IS NOT NULL`)
	f.awaitRows(1, `provider_health`)
	stop()

	for _, key := range []string{newKey, ""} {
		t.Setenv("SHOP_SECRETS_KEY", key)
		for _, line := range []string{"web --addr=127.0.0.1:0", "worker", "doctor"} {
			require.Contains(t, shop(t, exitFailed, line), installation.ErrWrongSecretsKey.Error(), line)
		}
	}

	// Web re-encrypts before it listens, which fails here.
	t.Setenv("SHOP_SECRETS_KEY", newKey+","+oldKey)
	shop(t, exitFailed, "web --addr="+strings.TrimPrefix(os.Getenv("STRIPE_API_BASE"), "http://"))
	t.Setenv("SHOP_SECRETS_KEY", newKey)
	shop(t, exitOK, "doctor")
}
