package payments_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
)

// Each fault hits each write. The operation must wait rather than guess, and then take effect exactly once.
// https://github.com/stripe/stripe-php/issues/637, https://github.com/beam-community/stripity-stripe/issues/564
// https://github.com/stripe/stripe-ruby/issues/431
func TestService_SurvivesEveryFault(t *testing.T) {
	t.Parallel()
	faults := []string{
		"drop_before", "drop_after", "truncate", "broken_json", "reset", "html_502", "html_502_with_effect",
		"error_500_with_effect", "rate_limit", "conflict", "unavailable", "unauthorized",
	}
	type plan func(f *pt.Fixture, id string) (orders.Order, once.Key)
	initial := func(f *pt.Fixture, _ string) (orders.Order, once.Key) { return f.Place(pt.Visa) }
	tip := func(f *pt.Fixture, id string) (orders.Order, once.Key) {
		order := f.Paid()
		return order, f.RequestCharge(order, "pay_"+id, payments.Tip, 700)
	}
	capture := func(f *pt.Fixture, id string) (orders.Order, once.Key) {
		order := f.Authorized()
		return order, f.RequestCapture(order, "cap_"+id, 1200)
	}
	void := func(f *pt.Fixture, id string) (orders.Order, once.Key) {
		order := f.Authorized()
		return order, f.RequestVoid(order, "void_"+id)
	}
	refund := func(f *pt.Fixture, id string) (orders.Order, once.Key) {
		order := f.Paid()
		return order, f.RequestRefund(order, "rfd_"+id, 500)
	}

	for name, tc := range map[string]struct {
		plan              plan
		endpoint, call    string // call is empty if each lease has its own key
		state             orders.State
		charged, refunded []int64
	}{
		"create":      {initial, pt.CreateIntent, "create", orders.Paid, []int64{3600}, nil},
		"confirm":     {initial, pt.ConfirmIntent, "confirm", orders.Paid, []int64{3600}, nil},
		"tip create":  {tip, pt.CreateIntent, "create", orders.Paid, []int64{3600, 700}, nil},
		"tip confirm": {tip, pt.ConfirmIntent, "confirm", orders.Paid, []int64{3600, 700}, nil},
		"capture":     {capture, pt.CaptureIntent, "", orders.Paid, []int64{1200}, nil},
		"void":        {void, pt.CancelIntent, "", orders.Canceled, nil, nil},
		"refund":      {refund, pt.CreateRefund, "refund", orders.Paid, []int64{3600}, []int64{500}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := pt.New(t)
			faults := faults
			if tc.call != "refund" {
				faults = slices.Concat(faults, []string{"error_500_without_effect"})
			}
			for _, fault := range faults {
				order, key := tc.plan(f, fault)
				before := len(f.Requests())
				runWithFault(f, key, fault, tc.endpoint)
				require.Equal(t, order.State, f.Order(order).State, fault)

				f.Succeed(key)
				require.Equal(t, tc.state, f.Order(order).State, fault)
				keys := map[string]bool{}
				for _, r := range f.Requests()[before:] {
					// Only a stored error may lead to the next generation.
					if r.Endpoint == tc.endpoint && tc.call != "" && !strings.HasPrefix(fault, "error_500") {
						keys[r.Key] = true
						require.Contains(t, r.Key, ":"+tc.call, fault)
						require.Len(t, keys, 1, fault)
					}
				}
			}
			require.ElementsMatch(t, slices.Repeat(tc.charged, len(faults)), f.Charged())
			require.ElementsMatch(t, slices.Repeat(tc.refunded, len(faults)), f.Refunded())
			f.RequireInvariants()
		})
	}
}

func TestAbandon_ReleasesTheAmount(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	abandon := func(key once.Key) { require.Equal(t, once.Canceled, f.Abandon(key).Outcome) }

	order, key := f.Place(pt.Visa)
	abandon(key)
	require.Equal(t, orders.PaymentFailed, f.Order(order).State)

	_, key = f.Place(pt.ThreeDSecure)
	intent := f.Run(key).ProviderRef
	abandon(key)
	require.Equal(t, sdk.PaymentIntentStatusCanceled, f.Intent(intent).Status)
	require.Empty(t, f.Charged())

	order = f.Authorized()
	abandon(f.RequestCapture(order, "cap_1", 0))
	abandon(f.RequestVoid(order, "void_1"))
	f.Succeed(f.RequestCapture(order, "cap_2", 1000))
	abandon(f.RequestRefund(order, "rfd_1", 600))
	f.Succeed(f.RequestRefund(order, "rfd_2", 1000))
	abandon(f.RequestCharge(order, "pay_1", payments.Balance, 0))
	f.Succeed(f.RequestCharge(order, "pay_2", payments.Balance, 0))

	require.Equal(t, order.Total, f.Order(order).AmountCaptured)
	require.Equal(t, 4, f.Count(`
		SELECT count(*)
		FROM outbox_messages
		WHERE (topic, payload ->> 'amount') IN
			(('capture.failed', '3600'), ('void.failed', '0'), ('refund.failed', '600'), ('charge.failed', '2600'))`))
	f.RequireInvariants()
}

// runWithFault runs an operation that must end up waiting because of the fault, and then removes the fault.
func runWithFault(f *pt.Fixture, key once.Key, fault, endpoint string) once.Operation {
	f.T.Helper()
	f.Fault(fault, endpoint, 0) // unlimited, because net/http itself retries on a broken connection
	op := f.Run(key)
	require.Equal(f.T, once.Waiting, op.State, "%s: %s", fault, op.Error)
	f.ClearFaults()
	f.Configure(stripe.Config{})
	return op
}

// writesDuring returns the endpoints of the POST requests that fn sends.
func writesDuring(f *pt.Fixture, fn func()) (endpoints []string) {
	before := len(f.Requests())
	fn()
	for _, r := range f.Requests()[before:] {
		if r.Method == http.MethodPost {
			endpoints = append(endpoints, r.Endpoint)
		}
	}
	return endpoints
}

// rejectWrites makes Stripe respond with an invalid_request_error to POST requests whose path has the suffix.
func rejectWrites(f *pt.Fixture, suffix, message string) {
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, suffix) {
			return false
		}
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, `{"error": {"type": "invalid_request_error", "message": %q}}`, message)
		return true
	})
}

// freezeReads makes every read return a PaymentIntent with the given status.
func freezeReads(f *pt.Fixture, status string) {
	f.Intercept(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet {
			writeIntent(w, path.Base(r.URL.Path), status)
		}
		return r.Method == http.MethodGet
	})
}

func writeIntent(w http.ResponseWriter, id, status string) {
	fmt.Fprintf(w, `{"id": %q, "status": %q, "amount": 3600, "currency": "usd", "created": %d}`,
		id, status, time.Now().Unix())
}
