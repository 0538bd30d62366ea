package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// setLiveEnv turns valid test settings into valid live ones.
func setLiveEnv(t *testing.T) {
	for name, value := range map[string]string{
		"STRIPE_SECRET_KEY": "rk_live_x", "STRIPE_PUBLISHABLE_KEY": "pk_live_x", "STRIPE_API_BASE": "",
		"SHOP_URL": "https://shop.example.com", "MAIL_FROM": "orders@example.com",
	} {
		t.Setenv(name, value)
	}
}

func TestLiveKey_ReportsEveryUnsafeSettingOnce(t *testing.T) {
	compose, err := os.ReadFile("../../docker-compose.yml")
	require.NoError(t, err)
	const local = "http://127.0.0.1:1"
	unsafe := map[string]string{
		"SHOP_URL": "http://shop.example.com", "SHOP_TRUSTED_PROXIES": "0.0.0.0/0", "SHOP_WEBHOOK_ALLOW": "10.0.0.0/8",
		"RESEND_BASE_URL": local,
		"STRIPE_API_BASE": local, "STRIPE_PUBLIC_URL": local, "STRIPE_JS_URL": "http://js.stripe.com/v3/",
		"STRIPE_PUBLISHABLE_KEY": "pk_test_x", "STRIPE_WEBHOOK_SECRET": "whsec_hunter2,whsec_compose",
		"SHOP_API_RATE": "1000000", "SHOP_API_BURST": "1000000",
		"SHOP_SESSION_IDLE": "999h", "SHOP_SESSION_MAX": "999h",
		"SHOP_VERIFY_INTERVAL": "999h", "SHOP_VERIFY_WINDOW": "1s", "MAIL_FROM": "orders@once.example",
		"SHOP_SECRETS_KEY": regexp.MustCompile(`SHOP_SECRETS_KEY:-(.+)}`).FindStringSubmatch(string(compose))[1],
	}
	setValidEnv(t)
	for name, value := range unsafe {
		t.Setenv(name, value)
	}
	shop(t, exitFailed, "web --with-worker") // a test key gets as far as the database

	t.Setenv("STRIPE_SECRET_KEY", "sk_live_hunter2")
	for line, code := range map[string]int{"web --with-worker": exitUsage, "doctor": exitFailed} {
		output := shop(t, code, line)
		for name := range unsafe {
			require.Equal(t, 1, strings.Count(output, name+" is "), "%s in\n%s", name, output)
		}
		require.NotContains(t, output, "hunter2")
	}
	require.Regexp(t, `(?s)MAIL_FROM.*SHOP_URL.*STRIPE_API_BASE`, shop(t, exitUsage, "worker"))
}

func TestLiveKey_RefusesEquivalentValues(t *testing.T) {
	setValidEnv(t)
	setLiveEnv(t)
	var pieces []string
	for i := range 256 {
		pieces = append(pieces, fmt.Sprintf("73.%d.0.0/16", i))
	}

	const proxies = "--trusted-proxies="
	for _, flag := range []string{
		proxies, proxies + "0.0.0.0/1,128.0.0.0/1", proxies + "10.0.0.1/0", proxies + strings.Join(pieces, ","),
		proxies + "::/0", proxies + "2000::/3", proxies + "::ffff:0:0/96", "--secrets-key=",
		"--shop-url=https://localhost:8443", "--shop-url=https://[::1]",
		"--stripe-js-url=https://js.stripe.com.example/",
	} {
		require.Contains(t, shop(t, exitUsage, "web "+flag), "live key")
	}
	for _, networks := range []string{"none", "10.0.0.0/8,127.0.0.0/8,fc00::/7,::1", "104.16.0.0/13,2a06:98c0::/29"} {
		shop(t, exitFailed, "web --with-worker "+proxies+networks) // gets as far as the database
	}
}

func TestMigrate_RefusesSampleCatalogOnLiveDatabase(t *testing.T) {
	newFixture(t).exec(`UPDATE installation SET stripe_live = true`)
	require.Contains(t, shop(t, exitFailed, "migrate --seed"), "SHOP_SEED")
	shop(t, exitOK, "migrate")
}
