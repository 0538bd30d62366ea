package money_test

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/money"
)

func TestFormat_UsesCurrencyExponent(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		amount              int64
		currency, formatted string
		decimal             string
	}{
		{4800, "usd", "$48.00", "48.00"},
		{5, "usd", "$0.05", "0.05"},
		{123456789, "usd", "$1,234,567.89", "1234567.89"},
		{-1050, "usd", "−$10.50", "-10.50"},
		{500, "jpy", "¥500", "500"},
		{40000, "jpy", "¥40,000", "40000"},
		{1250, "chf", "CHF 12.50", "12.50"},
		{12500, "kwd", "KWD 12.500", "12.500"},
		{0, "eur", "€0.00", "0.00"},
		{math.MinInt64, "jpy", "−¥9,223,372,036,854,775,808", "-9223372036854775808"},
	} {
		m := money.Money{Amount: c.amount, Currency: c.currency}
		require.Equal(t, c.formatted, m.Format())
		require.Equal(t, c.decimal, m.Decimal())
	}
}

// Parsing through a float loses a cent for 573 of these prices: https://github.com/BasedHardware/omi/pull/10158
func TestParse_RoundTripsEveryCent(t *testing.T) {
	t.Parallel()
	for cents := int64(1); cents <= 10_000; cents++ {
		text := fmt.Sprintf("%d.%02d", cents/100, cents%100)
		m, err := money.Parse(text, "usd")
		require.NoError(t, err)
		require.Equal(t, cents, m.Amount, text)
		require.Equal(t, text, m.Decimal())
	}
}

// Assuming two decimals charges ¥50,000 for ¥500: https://github.com/Paymenter/Paymenter/issues/1258
func TestParse_ZeroDecimalCurrency(t *testing.T) {
	t.Parallel()
	m, err := money.Parse("500", "jpy")
	require.NoError(t, err)
	require.Equal(t, int64(500), m.Amount)
	_, err = money.Parse("500.00", "jpy")
	require.ErrorContains(t, err, `"500.00"`)
}

// A currency missing from the table must not get a default exponent:
// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/883
func TestExponent_KnownAndUnknownCurrencies(t *testing.T) {
	t.Parallel()
	for exponent, list := range map[int]string{
		0: "bif clp djf gnf jpy kmf krw mga pyg rwf vnd vuv xaf xof xpf",
		2: "usd eur gbp chf sek nok dkk pln czk huf ron try brl mxn inr cny " +
			"hkd sgd aud nzd cad zar ils aed sar thb php myr twd isk ugx",
		3: "bhd jod kwd omr tnd",
	} {
		for currency := range strings.FieldsSeq(list) {
			got, err := money.Exponent(currency)
			require.NoError(t, err, currency)
			require.Equal(t, exponent, got, currency)
			for _, amount := range []int64{1, 99, 100, 12345} {
				m := money.Money{Amount: amount, Currency: currency}
				again, err := money.Parse(m.Decimal(), currency)
				require.NoError(t, err, currency)
				require.Equal(t, m, again)
			}
		}
	}
	for _, unknown := range []string{"", "xyz", "USD", "btc", "us", "usdt", "€"} {
		_, err := money.Exponent(unknown)
		require.Error(t, err, unknown)
		_, err = money.Parse("1.00", unknown)
		require.Error(t, err, unknown)
	}
}

// This test fails when a stripe-go upgrade adds a currency.
func TestExponent_CoversStripeCurrencies(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/stripe/stripe-go/v76").Output()
	require.NoError(t, err)
	source, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(out)), "currency.go"))
	require.NoError(t, err)
	found := regexp.MustCompile(`Currency = "([a-z]{3})"`).FindAllStringSubmatch(string(source), -1)
	require.Greater(t, len(found), 130)
	const withdrawn = "eek ltl lvl mro sll svc vef"
	for _, match := range found {
		_, err := money.Exponent(match[1])
		require.Equal(t, strings.Contains(withdrawn, match[1]), err != nil, match[1])
	}
}

func TestStep_SpecialCases(t *testing.T) {
	t.Parallel()
	for currency, step := range map[string]int64{
		"usd": 1, "jpy": 1, "huf": 1, "twd": 1, "isk": 100, "ugx": 100, "bhd": 10, "jod": 10, "kwd": 10, "omr": 10,
		"tnd": 10,
	} {
		require.Equal(t, step, money.Step(currency), currency)
	}
}

func TestParse_RejectsInvalidInput(t *testing.T) {
	t.Parallel()
	for _, text := range []string{
		"", ".", "1.", ".5", "1.5", "1.555", "-1.00", "+1.00", "1,00", "1e2", " ", "1 000", "1. 00", "١.٠٠",
		"99999999999999999999.00",
	} {
		_, err := money.Parse(text, "usd")
		require.Error(t, err, text)
	}
	_, err := money.Parse("1.00", "zzz")
	require.ErrorContains(t, err, `"zzz"`)
	_, err = money.Parse("1.00", "USD")
	require.ErrorContains(t, err, "lowercase")
}

func TestArithmetic_RejectsMixedCurrenciesAndOverflow(t *testing.T) {
	t.Parallel()
	usd := money.Money{Amount: 100, Currency: "usd"}
	sum, err := usd.Add(money.Money{Amount: 250, Currency: "usd"})
	require.NoError(t, err)
	require.Equal(t, int64(350), sum.Amount)
	_, err = usd.Add(money.Money{Amount: 1, Currency: "eur"})
	require.ErrorContains(t, err, "differ")
	_, err = money.Money{Amount: math.MaxInt64, Currency: "usd"}.Add(usd)
	require.Error(t, err)
	product, err := usd.Times(3)
	require.NoError(t, err)
	require.Equal(t, int64(300), product.Amount)
	_, err = money.Money{Amount: math.MaxInt64 / 2, Currency: "usd"}.Times(3)
	require.Error(t, err)
}

func TestParse_AcceptsFullWidthDigits(t *testing.T) {
	t.Parallel()
	m, err := money.Parse("１９．９９", "usd")
	require.NoError(t, err)
	require.EqualValues(t, 1999, m.Amount)

	_, err = money.Parse("10²", "usd")
	require.Error(t, err)
}
