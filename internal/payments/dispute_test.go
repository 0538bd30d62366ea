package payments_test

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
	"shop/internal/webhooks"
)

const disputedCard = "pm_card_createDispute"

// syncDisputeAs syncs a dispute while Stripe reports the given status, even one that cannot follow the last.
func syncDisputeAs(f *pt.Fixture, intent, status string) {
	target, err := url.Parse(f.StripeURL)
	require.NoError(f.T, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(bytes.ReplaceAll(body, []byte("needs_response"), []byte(status))))
		r.Header.Del("Content-Length")
		return err
	}
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool { proxy.ServeHTTP(w, r); return true })
	require.NoError(f.T, f.Service.SyncDispute(f.T.Context(), payments.SyncRequest{PaymentIntent: intent}))
}

// https://github.com/woocommerce/woocommerce-paypal-payments/issues/1078
func TestDispute_BlocksShipmentUntilWon(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, charge := f.Place(disputedCard)
	intent := f.Succeed(charge).ProviderRef
	queued := f.RequestShipment(order)
	requireRefused := func(status string) {
		syncDisputeAs(f, intent, status)
		err := tryShip(f, order)
		require.Equal(t, apperr.Conflict, apperr.KindOf(err), status)
		want := "is disputed"
		if status == "warning_needs_response" {
			want = "has an open inquiry"
		}
		require.ErrorContains(t, err, want, status)
	}

	requireRefused("needs_response")
	require.Equal(t, payments.ReasonDisputed, f.Run(queued).Reason)
	require.Equal(t, orders.ShipmentFailed, f.Order(order).Shipment.State)
	for _, status := range []string{"warning_needs_response", "under_review", "lost"} {
		requireRefused(status)
		require.Equal(t, once.Stuck, f.Retry(queued).State, "a retry must not ship it")
		require.Equal(t, payments.ReasonDisputed, f.Op(queued).Reason)
	}
	require.Zero(t, f.Messages(orders.TopicShipped))
	unshipped, err := f.Orders.List(t.Context(), orders.Filter{Condition: payments.Unshipped, Limit: 1})
	require.NoError(t, err)
	require.Empty(t, unshipped)

	syncDisputeAs(f, intent, "won")
	f.Succeed(f.RequestShipment(order))
	require.Equal(t, 1, f.Messages(orders.TopicShipped))
}

func TestDispute_StopsShipmentBeforeItsEventArrives(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	tipped := f.Paid()
	tip, _, err := pt.Submit(f, payments.RequestAdditionalCharge, payments.ChargeRequest{
		ID: "pay_tip", OrderID: tipped.ID, Purpose: payments.Tip, Amount: 500, Actor: "ada",
		Method: payments.Method{PaymentMethod: disputedCard},
	})
	require.NoError(t, err)
	f.Succeed(tip.OpKey)
	key := f.RequestShipment(tipped)
	f.Fault("html_502_with_effect", "GET /v1/disputes", 0)
	require.Equal(t, payments.ReasonProviderUnavailable, f.Run(key).Reason)
	f.ClearFaults()
	require.Equal(t, payments.ReasonDisputed, f.Retry(key).Reason)

	manual, charge := f.PlaceWith("", payments.Method{PaymentMethod: disputedCard, Capture: payments.CaptureManual})
	f.Succeed(charge)
	key = f.RequestShipment(manual)
	f.Succeed(latestCapture(f, manual))
	require.Equal(t, payments.ReasonDisputed, f.Run(key).Reason)
	require.Zero(t, f.Messages(orders.TopicShipped))
}

func TestDispute_PublishesOneEventPerChangeAcrossARestore(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, charge := f.Place(disputedCard)
	intent := f.Succeed(charge).ProviderRef
	restore := f.Backup()
	publish := func(statuses string) (types []string) {
		for status := range strings.FieldsSeq(statuses) {
			syncDisputeAs(f, intent, status)
		}
		f.InTx(func(tx pgx.Tx) error {
			rows, _ := tx.Query(t.Context(), `
				SELECT id, topic, subject_type, subject_id, payload
				FROM outbox_messages
				WHERE topic LIKE 'dispute.%'
				ORDER BY id`)
			messages, err := pgx.CollectRows(rows, pgx.RowToStructByNameLax[outbox.Message])
			require.NoError(t, err)
			_, err = webhooks.Publish(t.Context(), tx, messages)
			return err
		})
		events, err := webhooks.Events(t.Context(), f.Pool, orders.DefaultMerchant, "", 20)
		require.NoError(t, err)
		for _, e := range events {
			types = append(types, strings.TrimPrefix(e.Type, "dispute."))
		}
		return types
	}

	want := []string{"opened", "updated", "updated", "updated", "closed", "closed"}
	require.Equal(t, want, publish("needs_response under_review under_review needs_response under_review lost won won"))
	restore() // keeps the events, as the merchant does
	require.Equal(t, want, publish("won"))
}
