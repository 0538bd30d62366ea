package reconcile_test

import (
	"encoding/json"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/payments/stripe"
)

type object = map[string]any

// fieldsOf2026 has, for each type of object, some fields that Stripe has added since the simulator's API version.
var fieldsOf2026 = map[any]object{
	"payment_intent": {"customer_account": nil, "excluded_payment_method_types": nil},
	"charge":         {"presentment_details": object{"presentment_amount": 3600, "presentment_currency": "usd"}},
	"refund":         {"destination_details": object{"type": "card", "card": object{"type": "refund"}}},
	"dispute":        {"enhanced_eligibility_types": []string{}},
}

// eventsOf2026 lists the simulator's events in the shape that they have in an account opened in 2026.
func eventsOf2026(f *paymentstest.Fixture, query string) []object {
	var list struct{ Data []object }
	f.API(http.MethodGet, "/v1/events?"+query, nil, &list)
	for _, event := range list.Data {
		event["api_version"] = "2026-08-26.dahlia"
		about := event["data"].(object)["object"].(object)
		delete(about, "invoice")
		maps.Copy(about, fieldsOf2026[about["object"]])
	}
	return list.Data
}

func deliverEventsOf2026(f *paymentstest.Fixture) {
	for _, event := range eventsOf2026(f, "limit=100") {
		body, err := json.Marshal(event)
		require.NoError(f.T, err)
		e, err := stripe.ParseEvent(body)
		require.NoError(f.T, err)
		require.NoError(f.T, f.Events().Receive(f.T.Context(), e))
	}
}

func fetchEventsOf2026(f *paymentstest.Fixture) {
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v1/events" {
			return false
		}
		list := object{"object": "list", "data": eventsOf2026(f, r.URL.RawQuery), "has_more": false}
		assert.NoError(f.T, json.NewEncoder(w).Encode(list))
		return true
	})
	require.NoError(f.T, newReconciler(f).FetchEvents(f.T.Context(), new(reconcile.Report)))
}

// The Stripe CLI cannot forward events in an older version: https://github.com/stripe/stripe-cli/issues/213
func TestEvents_AreHandledInANewAccountsAPIVersion(t *testing.T) {
	t.Parallel()
	for name, receive := range map[string]func(*paymentstest.Fixture){
		"delivered": deliverEventsOf2026, "fetched": fetchEventsOf2026,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			refunded, disputed := f.Paid(), f.Paid()
			receive(f)
			require.NotRegexp(t, "WARN|ERROR", f.Logs.String())
			require.Zero(t, f.Count(`SELECT count(*) FROM operations WHERE kind = $1`, payments.EventKind))

			refund := f.Succeed(f.RequestRefund(refunded, "rfd_1", 500)).ProviderRef
			f.SetRefundStatus(refund, "failed", "expired_or_canceled_card")
			f.SetDispute(f.IntentID(disputed), "needs_response", 0)
			receive(f)
			logs := strings.ReplaceAll(f.Logs.String(), `WARN msg="fetched a Stripe event`, "") // as in any version
			require.NotRegexp(t, "WARN|ERROR", logs)
			f.RunSyncs()
			require.Equal(t, payments.Exceptions{Disputes: 1, OwedRefunds: 1}, f.Exceptions())
		})
	}
}

func TestEvents_CostTheSameInANewAccountsAPIVersion(t *testing.T) {
	t.Parallel()
	pool, recorder := dbtest.Record(t, dbtest.New(t))
	f := paymentstest.NewWithPool(t, pool)
	f.Paid()
	recorder.RoundTrips()
	deliverEventsOf2026(f)
	require.Len(t, recorder.RoundTrips(), 2, "one read each for payment_intent.succeeded and charge.succeeded")
}
