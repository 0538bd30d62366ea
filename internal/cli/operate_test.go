package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/dbtest"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/installation"
)

func TestOrderCommands_AreIdempotent(t *testing.T) {
	f := newFixture(t)
	paid := f.place(payments.CaptureAutomatic)
	refund := "refund " + paid + " --reason=scratched"
	tip := "charge 1001 --purpose=tip --payment-method="
	commands := []string{
		refund + " --amount=2.50",
		refund + " --amount=2.50 --id=rfd_second",
		refund + " --all",
		tip + "pm_card_visa --amount=5.00",
		"resend 1001 --reason=lost --email=ada@example.net",
		"capture " + f.place(payments.CaptureManual) + " --all --reason=shipped",
		"void " + f.place(payments.CaptureManual) + " --reason=unavailable",
	}
	shop(t, exitFailed, "resend 1001 --reason=lost")
	f.drain()

	shop(t, exitFailed, refund+" --amount=")
	shop(t, exitFailed, refund+" --amount=0")
	require.Contains(t, shop(t, exitFailed, tip+"pm_card_visa --amount=0.01"), "$0.50")
	require.Contains(t, shop(t, exitFailed, tip+"4242 --amount=5.00"), "pm_")

	// Losing the request, as in a restore, must not change its ID.
	lost := shop(t, exitOK, commands[0])
	f.exec(`
		DELETE FROM refunds;
		DELETE FROM outbox_messages WHERE dispatched_at IS NULL;
		DELETE FROM operation_events WHERE op_key IN (SELECT op_key FROM operations WHERE kind = 'refund');
		DELETE FROM operations WHERE kind = 'refund'`)
	require.Equal(t, lost, shop(t, exitOK, commands[0]))

	usedID := " --id=" + strings.Fields(lost)[2]
	shop(t, exitFailed, refund+" --amount=3.00"+usedID)
	require.Contains(t, shop(t, exitFailed, refund+" --all"+usedID), "still refundable")

	for _, line := range commands[1:] {
		require.Contains(t, shop(t, exitOK, line), "Queued")
		require.Contains(t, shop(t, exitOK, line), "already exists")
	}
	require.Contains(t, shop(t, exitFailed, "resend 1001 --reason=lost --email=ada@example.org"), "another address")
	require.Contains(t, shop(t, exitFailed, "resend 1001 --reason=lost --email=nope"), "--email: Enter an email")
	f.drain()
	for _, line := range commands {
		require.Contains(t, shop(t, exitOK, line), "already exists")
	}

	require.Equal(t, 3, f.count(`refunds`))
	require.Equal(t, 1, f.count(`charges WHERE purpose <> 'order'`))
	require.Equal(t, len(commands), f.count(`operations WHERE outcome = 'succeeded'
		AND (kind IN ('refund', 'capture', 'void') OR identity ->> 'template' = 'resend'
			OR kind = 'charge' AND NOT identity ? 'attempt')`))
	require.Equal(t, len(commands)+2, f.count(`audit_entries WHERE actor_id = 'command-line'`))
	shop(t, exitOK, "verify")
	shop(t, exitOK, "reconcile --all")

	f.exec(`UPDATE refunds SET amount = 200 WHERE public_id = 'rfd_second'`)
	require.Contains(t, shop(t, exitFailed, "reconcile --all"), "rfd_second")
}

// createAtStripe creates an object without the shop's knowledge and returns its ID.
func createAtStripe(t *testing.T, path, form string) string {
	req, err := http.NewRequest("POST", os.Getenv("STRIPE_API_BASE")+path, strings.NewReader(form))
	require.NoError(t, err)
	req.SetBasicAuth(os.Getenv("STRIPE_SECRET_KEY"), "")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	defer resp.Body.Close()

	var object struct{ ID string }
	require.NoError(t, json.NewDecoder(resp.Body).Decode(&object))
	require.NotEmpty(t, object.ID)
	return object.ID
}

func TestVerifyAndReconcile_FailOnOrphanedPayment(t *testing.T) {
	inst, err := installation.Load(t.Context(), newFixture(t).pool)
	require.NoError(t, err)
	const payment = "amount=900&currency=usd&payment_method_types[]=card&payment_method=pm_card_visa&confirm=true"
	createAtStripe(t, "/v1/payment_intents", payment) // another application's
	require.Contains(t, shop(t, exitOK, "verify --wait=10s"), "No duplicate charges")
	require.True(t, json.Valid([]byte(shop(t, exitOK, "verify --json"))))
	shop(t, exitOK, "reconcile")

	orphan := createAtStripe(t, "/v1/payment_intents", payment+"&metadata[installation]="+inst.ID)
	require.Contains(t, shop(t, exitFailed, "verify"), orphan)
	shop(t, exitOK, "verify --since=2100-01-01T00:00:00Z")
	require.Contains(t, shop(t, exitFailed, "reconcile"), orphan)
	require.Contains(t, shop(t, exitFailed, "reconcile --all --json"), strconv.Quote(orphan))

	createAtStripe(t, "/v1/refunds", "payment_intent="+orphan)
	shop(t, exitOK, "reconcile")
}

func TestUser_Lifecycle(t *testing.T) {
	f := newFixture(t)
	require.Contains(t, shop(t, exitOK, "user list"), "No users")
	require.Regexp(t, `once\): [a-z2-7-]{29}\n`, shop(t, exitOK, "user add Ada@Example.com --name=Ada --role=operator"))
	require.NotContains(t, shop(t, exitFailed, "user add ada@example.com --name=Ada"), "Password")

	const password = "four words do well"
	file := filepath.Join(t.TempDir(), "password")
	require.NoError(t, os.WriteFile(file, []byte(password+"\r\nsecond line\n"), 0o600))
	output := shop(t, exitOK, "user add bob@example.com --name=Bob --role=admin --password-file="+file)
	require.NotContains(t, output, password)
	_, err := auth.NewStore(f.pool).SignIn(t.Context(), "bob@example.com", password, auth.Client{Address: "192.0.2.1"})
	require.NoError(t, err)

	shop(t, exitFailed, "user disable bob@example.com --reason=left") // the last admin
	require.Contains(t, shop(t, exitFailed, "user disable eve@example.com --reason=left"), "not found")
	shop(t, exitOK, "user role ada@example.com viewer --reason=moved")
	shop(t, exitOK, "user disable ada@example.com --reason=left")
	require.Regexp(t, `ada@example.com +Ada +viewer +false +- +false`, shop(t, exitOK, "user list"))
	shop(t, exitOK, "user enable ada@example.com --reason=returned")
	require.Contains(t, shop(t, exitOK, "user reset-password ada@example.com --reason=lost --reset-totp"), "Password")
	require.Equal(t, 6, f.count(`audit_entries WHERE actor_id = 'command-line'`))
}

func TestAPIKey_Lifecycle(t *testing.T) {
	f := newFixture(t)
	store := auth.NewStore(f.pool)
	shop(t, exitFailed, "apikey add --merchant=Acme")
	shop(t, exitFailed, "apikey revoke key_unknown")

	for _, readOnly := range []bool{false, true} {
		output := shop(t, exitOK, fmt.Sprintf("apikey add --merchant=acme --read-only=%t", readOnly))
		secret, notice, _ := strings.Cut(output, "\n")
		key, err := store.CheckKey(t.Context(), secret)
		require.NoError(t, err)
		require.Equal(t, auth.Credential{ID: key.ID, Merchant: "acme", ReadOnly: readOnly}, key)

		list := shop(t, exitOK, "apikey list")
		require.Contains(t, list, key.ID)
		require.NotContains(t, notice+list+dbtest.Dump(t, f.pool), strings.TrimPrefix(secret, "shop_"))
		require.NotContains(t, shop(t, exitOK, "apikey list --merchant=other"), key.ID)

		for range 2 {
			shop(t, exitOK, "apikey revoke --reason=leaked "+key.ID)
		}
		_, err = store.CheckKey(t.Context(), secret)
		require.Equal(t, apperr.Unauthorized, apperr.KindOf(err))
	}
	require.GreaterOrEqual(t, f.count(`audit_entries WHERE actor_id = 'command-line' AND reason = 'leaked'`), 2)
}
