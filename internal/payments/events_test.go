package payments_test

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
)

func succeededEvent(f *paymentstest.Fixture, orderID string) stripe.Event {
	return stripe.Event{
		ID: "evt_1", Type: "payment_intent.succeeded", APIVersion: stripe.APIVersion,
		PaymentIntent: "pi_1", Installation: f.Installation.ID, Order: orderID, Payment: orderID,
		Body: []byte(`{"client_secret":"pi_1_secret_x"}`),
	}
}

// https://github.com/Pinelab-studio/pinelab-vendure-plugins/issues/620
// https://github.com/webrenew/unicon/issues/56
// https://github.com/webrenew/memories/issues/396
func TestEvents_DeduplicatesConcurrentDeliveries(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, _ := f.Place(paymentstest.Visa)

	var wg sync.WaitGroup
	for range 10 {
		wg.Go(func() {
			err := once.ErrInFlight
			for errors.Is(err, once.ErrInFlight) {
				err = f.Events().Receive(t.Context(), succeededEvent(f, order.PublicID))
			}
			assert.NoError(t, err)
		})
	}
	wg.Wait()

	fromOtherEndpoint := succeededEvent(f, order.PublicID)
	fromOtherEndpoint.APIVersion = "2015-02-18"
	op := f.Receive(fromOtherEndpoint)
	require.True(t, op.Succeeded())
	require.EqualValues(t, 9, op.Replays)
	require.Equal(t, 1, f.Messages(payments.TopicCheck))
}

func TestEvents_DropsOnlyRedundantEvents(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.Visa)
	intent := f.Succeed(key).ProviderRef

	events := f.StripeEvents()
	require.Len(t, events, 2)
	for _, e := range events {
		require.NoError(t, f.Events().Receive(t.Context(), e))
		f.InTx(func(tx pgx.Tx) error {
			_, err := f.Events().ReceiveFetched(t.Context(), tx, e)
			return err
		})
	}
	created := succeededEvent(f, order.PublicID)
	created.Type = "payment_intent.created"
	require.NoError(t, f.Events().Receive(t.Context(), created))
	require.Zero(t, f.Count(`SELECT count(*) FROM operations WHERE kind = 'stripe-event'`))

	_, manual := f.PlaceWith("", payments.Method{PaymentMethod: paymentstest.Visa, Capture: payments.CaptureManual})
	for name, e := range map[string]stripe.Event{
		"second PaymentIntent": {Type: "charge.succeeded", PaymentIntent: "pi_other"},
		"refund":               {Type: "charge.refunded", PaymentIntent: intent},
		"capture": {
			Type: "payment_intent.succeeded", PaymentIntent: f.Succeed(manual).ProviderRef,
		},
	} {
		e.Order, e.Payment = order.PublicID, order.PublicID
		require.True(t, f.Receive(e).Succeeded(), name)
	}
}

func TestEvents_WakesChargeThatReadOlderStatus(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.ThreeDSecure)
	event := succeededEvent(f, order.PublicID)
	event.PaymentIntent = f.Run(key).ProviderRef
	afterNextResponse(f, http.MethodGet, func() {
		f.Authenticate(event.PaymentIntent, "approve")
		assert.NoError(t, f.Events().Receive(t.Context(), event))
	})

	require.Equal(t, payments.ReasonRequiresAction, f.Run(key).Reason)
	f.RunSyncs()
	f.RequirePaidOnce(order, key)
}

func TestEvents_StoresRedactedBody(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, _ := f.Place(paymentstest.Visa)
	event := succeededEvent(f, order.PublicID)
	op := f.Receive(event)
	require.NotContains(t, string(op.Params), "secret")

	body, err := payments.ReadEventBody(t.Context(), f.Pool, op.Key)
	require.NoError(t, err)
	require.Equal(t, payments.EventBody{Text: `{"client_secret":"pi_1[redacted]"}`, Size: len(event.Body)}, body)

	event.ID = "evt_personal"
	event.Body = []byte(`{"a": [{"billing_details": {"name": "Al"}, "b": "name"}], "email": null, "name": "A\"l"}`)
	body, err = payments.ReadEventBody(t.Context(), f.Pool, f.Receive(event).Key)
	require.NoError(t, err)
	require.JSONEq(t, `{"a":[{"billing_details":"[redacted]","b":"name"}],"email":null,"name":"[redacted]"}`, body.Text)

	event.ID, event.Body = "evt_values", []byte(`{"a": "name", "b": ["email", "phone"]}`)
	body, err = payments.ReadEventBody(t.Context(), f.Pool, f.Receive(event).Key)
	require.NoError(t, err)
	require.JSONEq(t, string(event.Body), body.Text, "only the names of members count")

	event.ID, event.Payment, event.Body = "evt_parked", "", []byte(strings.Repeat("€", 30_000))
	body, err = payments.ReadEventBody(t.Context(), f.Pool, f.Receive(event).Key)
	require.NoError(t, err)
	require.True(t, body.Truncated())
	require.InDelta(t, 64<<10, len(body.Text), 3)
}

// https://github.com/HiEventsDev/Hi.Events/issues/598
func TestEvents_FailureStoresNothing(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, _ := f.Place(paymentstest.Visa)
	f.Exec(`ALTER TABLE event_bodies ADD CONSTRAINT broken CHECK (false)`)
	require.Error(t, f.Events().Receive(t.Context(), succeededEvent(f, order.PublicID)))
	require.Zero(t, f.Messages(payments.TopicCheck))

	f.Exec(`ALTER TABLE event_bodies DROP CONSTRAINT broken`)
	require.Zero(t, f.Receive(succeededEvent(f, order.PublicID)).Replays)
	require.Equal(t, 1, f.Messages(payments.TopicCheck))
}

func TestEvents_FinishesChargeAfterLostResponse(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.Visa)
	intent := f.LoseResponse(key, paymentstest.ConfirmIntent).ProviderRef

	f.Notify("payment_intent.succeeded", intent)
	f.RequirePaidOnce(order, key)

	f.Notify("charge.succeeded", intent)
	require.Equal(t, 1, f.Messages(payments.TopicCheck), "a finished charge needs no check")

	// Metadata can be edited in Stripe, so the PaymentIntent decides which charge an event is for.
	other, _ := f.Place(paymentstest.Visa)
	order, key = f.Place(paymentstest.Visa)
	intent = f.LoseResponse(key, paymentstest.ConfirmIntent).ProviderRef
	f.Receive(stripe.Event{
		Type: "charge.succeeded", PaymentIntent: intent, Order: other.PublicID, Payment: other.PublicID,
	})
	f.RunSyncs()
	require.Equal(t, orders.Paid, f.Order(order).State)
}

// https://github.com/duncanmcclean/statamic-cargo/issues/190
// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/2536
func TestEvents_ParksEventUntilChargeExists(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	orderID := f.Installation.DeriveID("ord", "late")
	event := succeededEvent(f, orderID)
	parked := f.Receive(event).Key
	require.Equal(t, once.Pending, f.Receive(event).State)
	require.Equal(t, payments.ReasonUnmatchedEvent, f.Run(parked).Reason)
	require.Equal(t, once.Waiting, f.Receive(event).State)

	order, key := f.PlaceWith(orderID, payments.Method{PaymentMethod: paymentstest.Visa})
	require.True(t, f.Run(parked).Succeeded())
	f.RunSyncs()
	f.RequirePaidOnce(order, key)
}

// https://github.com/polarsource/polar/pull/10728
func TestEvents_UnmatchedEventBecomesOrphan(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	event := succeededEvent(f, "ord_lost")
	event.PaymentIntent = f.PayInStripe("")
	parked := f.Receive(event).Key
	f.Advance(11 * time.Minute)

	op := f.Run(parked)
	require.Equal(t, once.Failed, op.Outcome)
	require.JSONEq(t, `{"orphan":true}`, string(op.Result))

	f.RunSyncs()
	require.Equal(t, payments.Exceptions{Orphans: 1}, f.Exceptions())
	require.Equal(t, "$7.77", f.Orphans()[0].Amount.String())
	require.Zero(t, f.Count(`SELECT count(*) FROM payments`))
}

func TestEvents_IgnoresUnrelatedEvents(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	require.JSONEq(t, `{"ignored":true}`, string(f.Receive(stripe.Event{Type: "customer.created"}).Result))
	otherApplication := stripe.Event{Type: "charge.refunded", PaymentIntent: "pi_other"}
	require.JSONEq(t, `{"ignored":true}`, string(f.Receive(otherApplication).Result))

	order, _ := f.Place(paymentstest.Visa)
	event := succeededEvent(f, order.PublicID)
	event.Installation = "other"
	require.JSONEq(t, `{"ignored":true,"installation":"other"}`, string(f.Receive(event).Result))
	require.Zero(t, f.Messages(payments.TopicCheck))
}

var paymentEventTypes = []string{
	"payment_intent.succeeded", "charge.succeeded", "charge.captured", "payment_intent.canceled",
	"payment_intent.payment_failed", "charge.failed", "payment_intent.amount_capturable_updated",
	"payment_intent.requires_action", "payment_intent.created",
}

// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/902
// https://github.com/integrallis/stripe_event/issues/75
// https://github.com/getlago/lago-api/pull/5250
func TestEvents_TypeAndOrderDoNotMatter(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	requireAfterEachEvent := func(order orders.Order, want orders.State) {
		for _, i := range rand.Perm(len(paymentEventTypes)) {
			f.Notify(paymentEventTypes[i], f.IntentID(order))
			require.Equal(t, want, f.Order(order).State, "after %s", paymentEventTypes[i])
		}
	}

	order, key := f.PlaceWith("", payments.Method{
		PaymentMethod: paymentstest.ThreeDSecure, ShopURL: "http://shop.example", Capture: payments.CaptureManual,
	})
	f.Run(key)
	requireAfterEachEvent(order, orders.Placed)

	f.Authenticate(f.IntentID(order), "approve")
	requireAfterEachEvent(order, orders.Authorized)

	f.LoseResponse(f.RequestCapture(order, "cap_1", 0), paymentstest.CaptureIntent)
	requireAfterEachEvent(order, orders.Paid)

	f.RequirePaidOnce(order, key)
	require.Equal(t, 1, f.Messages(orders.TopicAuthorized))
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM captures`))
	f.RequireInvariants()
}

// https://github.com/opengovsg/FormSG/issues/6022
func TestEvents_ConcurrentContradictoryEvents(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, key := f.Place(paymentstest.ThreeDSecure)
	intent := f.Run(key).ProviderRef
	f.Authenticate(intent, "approve")

	var wg sync.WaitGroup
	for _, eventType := range paymentEventTypes {
		wg.Go(func() { f.Notify(eventType, intent) })
	}
	wg.Wait()
	f.RequirePaidOnce(order, key)
}

// https://github.com/tzConnectBerlin/kanvas/pull/197
// https://github.com/woocommerce/woocommerce-gateway-stripe/issues/2660
func TestEvents_PaymentFailedIsNotFinal(t *testing.T) {
	t.Parallel()
	for _, paidBy := range []string{"same PaymentIntent", "next attempt"} {
		t.Run(paidBy, func(t *testing.T) {
			t.Parallel()
			f := paymentstest.New(t)
			order, key := f.Place(paymentstest.ThreeDSecure)
			intent := f.Run(key).ProviderRef
			f.Authenticate(intent, "decline")

			if paidBy == "next attempt" {
				require.Equal(t, once.Declined, f.Run(key).Outcome)
				require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(intent).Status)
				key = f.Succeed(f.RequestRetry(order, 1, paymentstest.Visa)).Key
			} else {
				confirmInStripe(f, intent)
			}
			f.Notify("payment_intent.payment_failed", intent)
			f.RequirePaidOnce(order, key)
		})
	}
}

func TestEvents_RequestTheSyncThatReadsTheChange(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	manual, key := f.PlaceWith("", payments.Method{PaymentMethod: paymentstest.Visa, Capture: payments.CaptureManual})
	f.LoseResponse(key, paymentstest.ConfirmIntent)
	waiting, key := f.Place(paymentstest.ThreeDSecure)
	f.Run(key)
	stuck, key := f.Place(paymentstest.Visa)
	f.Fault("invalid_request", paymentstest.ConfirmIntent, 1)
	require.Equal(t, once.Stuck, f.Run(key).State)
	unsent, key := f.Place(paymentstest.Visa)
	f.Fault("invalid_request", paymentstest.CreateIntent, 0)
	f.Run(key)
	require.Equal(t, once.Canceled, f.Abandon(key).Outcome)
	f.ClearFaults()
	paid := f.Paid()
	queued, _ := f.Place(paymentstest.Visa)

	for i, tc := range []struct {
		order             orders.Order
		eventType, intent string // intent defaults to the order's
		want              outbox.Topic
	}{
		{waiting, "payment_intent.succeeded", "", payments.TopicCheck},
		{manual, "charge.succeeded", "", payments.TopicCheck},
		{manual, "charge.captured", "", payments.TopicSyncAuthorization},
		{f.Authorized(), "charge.updated", "", payments.TopicSyncAuthorization},
		{stuck, "charge.succeeded", "", payments.TopicSyncIntent},
		{waiting, "charge.succeeded", "pi_second", payments.TopicSyncIntent},
		{unsent, "charge.succeeded", "pi_erased", payments.TopicSyncIntent},
		{paid, "charge.refunded", "", payments.TopicSyncIntent},
		{paid, "charge.dispute.created", "", payments.TopicSyncDispute},
		{paid, "charge.updated", "", ""},
		{waiting, "review.opened", "", ""},
		{queued, "charge.succeeded", "", ""}, // a charge without a PaymentIntent
	} {
		f.Exec(`DELETE FROM outbox_messages`)
		f.Receive(stripe.Event{
			Type: tc.eventType, PaymentIntent: cmp.Or(tc.intent, f.IntentID(tc.order)),
			Order: tc.order.PublicID, Payment: tc.order.PublicID,
		})
		var topics outbox.Topic
		require.NoError(t, f.Pool.QueryRow(t.Context(),
			`SELECT coalesce(string_agg(topic, ' '), '') FROM outbox_messages`).Scan(&topics))
		assert.Equal(t, tc.want, topics, "case %d", i)
	}
}

func TestEvents_RecheckNeedsACharge(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	orphan, _ := orphanOfLostOrder(f)
	for _, e := range []stripe.Event{
		{Type: "customer.created"},
		{Type: "charge.refunded", PaymentIntent: orphan},
		{Type: "charge.succeeded", PaymentIntent: "pi_parked", Installation: f.Installation.ID},
	} {
		op := f.Receive(e)
		f.InTx(func(tx pgx.Tx) error {
			_, err := f.Events().Recheck(t.Context(), tx, op)
			assert.Equal(t, apperr.Conflict, apperr.KindOf(err), e.Type)
			return nil
		})
		body, err := payments.ReadEventBody(t.Context(), f.Pool, op.Key)
		require.NoError(t, err)
		require.Zero(t, body)
	}
}

func TestEvents_AcknowledgesNothingThatCanStillRollBack(t *testing.T) {
	t.Parallel()
	f := paymentstest.New(t)
	order, _ := f.Place(paymentstest.Visa)
	matched, parked := succeededEvent(f, order.PublicID), succeededEvent(f, "ord_lost")
	parked.ID = "evt_2"
	tx, err := f.Pool.Begin(t.Context())
	require.NoError(t, err)
	for _, e := range []stripe.Event{matched, parked} {
		_, err := f.Events().ReceiveFetched(t.Context(), tx, e)
		assert.NoError(t, err)
	}
	assert.ErrorIs(t, f.Events().Receive(t.Context(), matched), once.ErrInFlight)
	require.NoError(t, tx.Rollback(t.Context()))
	require.Zero(t, f.Count(`SELECT count(*) FROM operations WHERE kind = $1`, payments.EventKind))
}
