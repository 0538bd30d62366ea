package spectest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http/httptest"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"once/oncestripe"
	"shop/internal/payments/stripe"
)

// gatewayExchanges makes every kind of request that the shop's gateway can send.
func gatewayExchanges(t *testing.T) []exchange {
	r := newRecorder(t)
	token := id(r.post("/v1/test_helpers/confirmation_tokens", "payment_method=pm_card_visa"))
	r.post("/v1/payment_intents", payWith+"pm_card_createDispute")
	dispute := id(r.get("/v1/disputes")["data"].([]any)[0].(map[string]any))
	r.exchanges = nil

	web := httptest.NewServer(r)
	defer web.Close()
	g := stripe.NewGateway(stripe.Config{SecretKey: "sk_test_spec", BaseURL: web.URL, Installation: "5f0c1a2b3d4e"})
	ctx, metadata := t.Context(), map[string]string{stripe.MetadataOrder: "ord_1"}
	check := func(_ any, _ once.CallInfo, err error) {
		t.Helper()
		require.NoError(t, err)
	}
	key := func(n int) once.Key { return once.Key(fmt.Sprintf("%064d", n)) }
	writes := g.Client().Requests()
	create := func(p oncestripe.Payment) string {
		p.Amount, p.Currency, p.Description, p.Metadata = 4250, "eur", "Order 1", metadata
		pi, _, err := writes.CreateIntent(ctx, p, 1)
		require.NoError(t, err)
		return pi.ID
	}

	paid := create(oncestripe.Payment{ID: "ord_1"})
	check(writes.ConfirmIntent(ctx, "1", paid, oncestripe.Payment{PaymentMethod: "pm_card_visa", OffSession: true}))
	check(g.RetrieveIntent(ctx, paid))
	check(writes.CancelIntent(ctx, "2", create(oncestripe.Payment{ID: "ord_2"}), "abandoned"))
	check(writes.CancelIntent(ctx, "3", create(oncestripe.Payment{ID: "ord_4"}), "duplicate"))

	authorized := create(oncestripe.Payment{ID: "ord_3", ManualCapture: true})
	check(writes.ConfirmIntent(ctx, "4", authorized,
		oncestripe.Payment{ConfirmationToken: token, ReturnURL: "https://shop.example/return"}))
	check(writes.CaptureIntent(ctx, "5",
		oncestripe.CaptureParams{PaymentIntent: authorized, Amount: 1000, Metadata: metadata}))

	refund, _, err := writes.CreateRefund(ctx, "6", key(6),
		oncestripe.RefundParams{PaymentIntent: paid, Amount: 1000, Metadata: metadata})
	require.NoError(t, err)
	check(g.RetrieveRefund(ctx, refund.ID))
	check(g.RefundsOf(ctx, paid))
	check(writes.CreateRefund(ctx, "7", key(7), oncestripe.RefundParams{PaymentIntent: paid, Remainder: true}))

	check(g.RetrieveDispute(ctx, dispute))
	_, err = g.AmountLost(ctx, paid, 4250)
	require.NoError(t, err)

	period := stripe.Range{Since: time.Now().Add(-time.Hour), Until: time.Now().Add(time.Hour)}
	require.NoError(t, g.PaymentIntents(ctx, period, discard))
	require.NoError(t, g.Refunds(ctx, period, discard))
	require.NoError(t, g.Disputes(ctx, period, discard))
	require.NoError(t, g.DisputesOf(ctx, paid, discard))
	require.NoError(t, g.CheckAccess(ctx))
	_, err = g.Account(ctx)
	require.NoError(t, err)
	_, err = g.HasIntent(ctx, paid)
	require.NoError(t, err)
	g.Probe(ctx)
	return r.exchanges
}

func discard[T any](T) error { return nil }

// Every gateway method that takes a context sends a request.
func TestGateway_EveryRequestMethodIsExercised(t *testing.T) {
	t.Parallel()
	source, err := os.ReadFile("gateway_test.go")
	require.NoError(t, err)

	for method := range reflect.TypeFor[*stripe.Gateway]().Methods() {
		if method.Type.NumIn() > 1 && method.Type.In(1) == reflect.TypeFor[context.Context]() {
			require.True(t, bytes.Contains(source, []byte("g."+method.Name+"(")), "call %s in gatewayExchanges",
				method.Name)
		}
	}
}

// The parameters are listed here so that a new one is reviewed before it reaches Stripe.
func TestGateway_SendsExpectedParameters(t *testing.T) {
	t.Parallel()
	objectID := regexp.MustCompile(`/(pi|re|du)_\w+`)
	var got []string
	for _, x := range gatewayExchanges(t) {
		require.Equal(t, 200, x.Status, "%s\n%s", x, x.Body)
		form, err := url.ParseQuery(x.Form + x.Query)
		require.NoError(t, err)

		words := []string{x.Method, objectID.ReplaceAllString(x.Path, "/{id}")}
		for _, param := range slices.Sorted(maps.Keys(form)) {
			require.Len(t, form[param], 1, "duplicate parameter %s", param)
			name, _, _ := strings.Cut(param, "[")
			if name == "amount" || name == "amount_to_capture" || name == "currency" {
				name += "=" + form.Get(param)
			}
			words = append(words, name)
		}
		got = append(got, strings.Join(slices.Compact(words), " "))
	}

	slices.Sort(got)
	require.Equal(t, []string{
		"GET /v1/account",
		"GET /v1/disputes created limit",
		"GET /v1/disputes limit payment_intent",
		"GET /v1/disputes/{id}",
		"GET /v1/events created limit",
		"GET /v1/payment_intents created expand limit",
		"GET /v1/payment_intents created limit",
		"GET /v1/payment_intents/{id} expand",
		"GET /v1/refunds created expand limit",
		"GET /v1/refunds expand limit payment_intent",
		"GET /v1/refunds/{id}",
		"POST /v1/payment_intents amount=4250 capture_method currency=eur description metadata payment_method_types",
		"POST /v1/payment_intents amount=4250 currency=eur description metadata payment_method_types",
		"POST /v1/payment_intents/{id}/cancel cancellation_reason",
		"POST /v1/payment_intents/{id}/capture amount_to_capture=1000 metadata",
		"POST /v1/payment_intents/{id}/confirm confirmation_token return_url use_stripe_sdk",
		"POST /v1/payment_intents/{id}/confirm off_session payment_method",
		"POST /v1/refunds amount=1000 metadata payment_intent",
		"POST /v1/refunds metadata payment_intent",
	}, slices.Compact(got))
}
