package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/payments"
)

// The report can be read by programs, and money that is nobody's fails the command.
func TestReconcileReportsAndFailsOnOrphansUntilTheyWentBack(t *testing.T) {
	t.Parallel()
	stripe := simtest.Stripe(t)
	db := dbtest.Clone(t)
	reconcile := func(more ...string) (code int, out, problems bytes.Buffer) {
		code = run(context.Background(), append([]string{"reconcile", "--stripe-secret-key", "sk_test_cli", "--stripe-api-base", stripe,
			"--database-url", db}, more...), &out, &problems)
		return code, out, problems
	}
	code, out, problems := reconcile()
	require.Equal(t, exitOK, code, problems.String())
	require.Contains(t, out.String(), "Compared 0 objects")

	call := func(path string, form url.Values) string {
		req, err := http.NewRequest(http.MethodPost, stripe+path, strings.NewReader(form.Encode()))
		require.NoError(t, err)
		req.SetBasicAuth("sk_test_cli", "")
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		var object struct{ ID string }
		require.NoError(t, json.NewDecoder(resp.Body).Decode(&object))
		require.NotEmpty(t, object.ID)
		return object.ID
	}
	orphan := call("/v1/payment_intents", url.Values{"amount": {"900"}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "payment_method": {"pm_card_visa"}, "confirm": {"true"}})
	for _, all := range [][]string{{"--json"}, {"--json", "--all"}} {
		code, out, problems = reconcile(all...)
		require.Equal(t, exitFailed, code)
		var report payments.Reconciliation
		require.NoError(t, json.Unmarshal(out.Bytes(), &report), out.String())
		require.Len(t, report.Orphans, 1)
		require.Equal(t, 1, report.Compared)
		require.Equal(t, 2, report.Events)
		require.Contains(t, problems.String(), report.Orphans[0])
	}
	// A person gives the money back: that is all there is to do.
	call("/v1/refunds", url.Values{"payment_intent": {orphan}})
	for _, all := range [][]string{nil, {"--all"}} {
		code, _, problems = reconcile(all...)
		require.Equal(t, exitOK, code, problems.String())
	}
}
