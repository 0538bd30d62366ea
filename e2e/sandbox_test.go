//go:build slow

package e2e

import (
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/simtest"
)

func sandboxEnv(stripeURL, account string) []string {
	return []string{
		"STRIPE_API_BASE=" + stripeURL,
		"STRIPE_SECRET_KEY=sk_test_" + account,
		"STRIPE_PUBLISHABLE_KEY=pk_test_" + account,
		"DATABASE_DIRECT_URL=postgres://127.0.0.1:1/other", // another deployment's setting must have no effect
	}
}

func TestSandbox_SellsWithoutWebhooksAndKeepsItsAccount(t *testing.T) {
	t.Parallel()
	stripeURL := simtest.Stripe(t)
	d := newDemo(t)
	d.sandboxEnv = sandboxEnv(stripeURL, "first")
	require.NoError(t, d.start())
	for _, want := range []string{"ok    Smoke test: ", "Smoke test  passed", d.AdminLoginURL, "4242 4242 4242 4242"} {
		require.Contains(t, d.output(), want)
	}
	d.waitForRow(t, `operations WHERE kind = 'stripe-event'`) // the smoke test's events

	b := d.tab(t)
	email := b.startCheckout("linen-apron", 1)
	b.fillCard(card3DS)
	b.click("#pay")
	b.click(authenticateLink)
	b.click("#sim-3ds-approve")
	b.waitForElement(receiptSent)
	d.onlyEmail(t, d.onlyOrder(t, email))
	b.open(d.AdminLoginURL)
	b.open(d.charge(t, d.onlyOrder(t, email)).path())
	b.waitForPath("/admin/operations/")
	b.open(stripeURL) // leave the shop before it stops
	require.Empty(t, d.children(t, "sk_test_"), "the secret key is on a command line")
	database := query[struct{ Dir string }](t, d, `SHOW data_directory`)[0].Dir
	require.NoError(t, d.stop())

	d.sandboxEnv = sandboxEnv(stripeURL, "second")
	require.ErrorContains(t, d.start(), "ARGS=--fresh")
	require.Contains(t, d.output(), "does not match this database")

	// Deleting the data does not help with any other failure.
	d.sandboxEnv = sandboxEnv(stripeURL, "first")
	denyOnce(t, stripeURL, "GET /v1/disputes")
	require.ErrorContains(t, d.start(), "Correct what has failed")
	require.NotContains(t, d.output(), "--fresh")

	require.NoError(t, d.start("--no-smoke"))
	require.NotContains(t, d.output(), "Smoke test: ")
	d.onlyOrder(t, email)
	require.NoError(t, d.stop())

	require.FileExists(t, filepath.Join(d.data, "env"))
	files, err := exec.CommandContext(t.Context(), "grep", "-rlE", "sk_test_(first|second)", d.dir, database).Output()
	require.EqualError(t, err, "exit status 1", "files with a secret key:\n%s", files)

	// After --fresh, another account is accepted, and a failed smoke test does not keep the store from opening.
	denyOnce(t, stripeURL, "POST /v1/customers")
	d.sandboxEnv = sandboxEnv(stripeURL, "second")
	require.NoError(t, d.start("--fresh"))
	require.Contains(t, d.output(), "Smoke test  FAILED")
	require.Zero(t, d.count(t, "orders"))
}

// denyOnce makes the simulator answer the next request to an endpoint with a 403.
func denyOnce(t *testing.T, stripeURL, endpoint string) {
	fault := `{"kind": "permission_denied", "count": 1, "match": {"endpoint": "` + endpoint + `"}}`
	_, err := readResponse(http.Post(stripeURL+"/_sim/faults", "application/json", strings.NewReader(fault)))
	require.NoError(t, err)
}
