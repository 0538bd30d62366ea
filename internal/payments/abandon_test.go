package payments_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
)

func TestAbandon_WaitsForTheRetryBudget(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	_, key := f.Place(pt.Visa)
	f.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
		http.Error(w, `{"error": {"type": "invalid_request_error"}}`, http.StatusUnauthorized)
		return true
	})
	for runs := 0; f.Gateway.AllowRetry() == nil; runs++ {
		require.Less(t, runs, 1000, "failed calls do not use up the budget")
		f.Run(key)
	}

	require.NoError(t, onceadmin.NewCommands(f.Pool).Abandon(t.Context(), f.Op(key), nil))
	op, err := f.Ops.Run(t.Context(), key, nil)
	require.NoError(t, err)
	require.Equal(t, once.Waiting, op.State, op.Error)
	require.True(t, op.CancelRequested)
}

// Stripe executes the request, but the handler is interrupted before it gets the response.
func TestAbandon_RecordsARequestThatWasInFlight(t *testing.T) {
	t.Parallel()
	for suffix, request := range map[string]func(*pt.Fixture) once.Key{
		"/confirm": func(f *pt.Fixture) once.Key { _, key := f.Place(pt.Visa); return key },
		"/refunds": func(f *pt.Fixture) once.Key { return f.RequestRefund(f.Paid(), "rfd_1", 500) },
		"/capture": func(f *pt.Fixture) once.Key { return f.RequestCapture(f.Authorized(), "cap_1", 900) },
		"/cancel":  func(f *pt.Fixture) once.Key { return f.RequestVoid(f.Authorized(), "void_1") },
	} {
		t.Run(suffix[1:], func(t *testing.T) {
			t.Parallel()
			f := pt.New(t)
			key := request(f)
			var intercepted atomic.Bool
			f.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
				if r.Method != http.MethodPost || !strings.HasSuffix(r.URL.Path, suffix) || intercepted.Swap(true) {
					return false
				}
				forward, _ := http.NewRequest(r.Method, f.StripeURL+r.URL.Path, r.Body)
				forward.Header = r.Header
				if response, err := http.DefaultClient.Do(forward); assert.NoError(t, err) {
					response.Body.Close()
				}
				assert.NoError(t, onceadmin.NewCommands(f.Pool).Abandon(t.Context(), f.Op(key), nil))
				<-r.Context().Done()
				return true
			})

			op := f.Run(key)
			require.NotEqual(t, once.Done, op.State, op.Error)
			require.True(t, op.OutcomeUnknown)
			require.True(t, f.Succeed(key).CancelRequested)
			f.RequireInvariants()
		})
	}
}

func TestCompareIntent_KeepsARequestToAbandon(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order, key := f.Place(pt.Visa)
	intent := f.Intent(f.LoseResponse(key, pt.ConfirmIntent).ProviderRef)
	f.Exec(`UPDATE operations SET state = 'stuck', due_at = NULL, error = 'rejected', cancel_requested = true`)

	_, err := payments.NewComparer(f.Pool, f.Ops, f.Gateway, f.Log).CompareIntent(t.Context(), intent)
	require.NoError(t, err)
	require.Equal(t, once.Pending, f.Op(key).State)
	require.True(t, f.Succeed(key).CancelRequested)
	f.RequirePaidOnce(order, key)
}

func TestRequestShipment_KeepsARequestToAbandon(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	order := f.Authorized()
	key := f.RequestShipment(order)
	f.Abandon(latestCapture(f, order))
	require.Equal(t, once.Stuck, f.Run(key).State)
	f.Exec(`UPDATE operations SET cancel_requested = true WHERE op_key = $1`, key)

	require.ErrorContains(t, tryShip(f, order), "abandoned")
	require.True(t, f.Op(key).CancelRequested)
}

func TestAbandon_OfADeletedPaymentNeedsConsent(t *testing.T) {
	t.Parallel()
	f := pt.New(t)
	respond := func(status int, code string) {
		f.Intercept(func(w http.ResponseWriter, _ *http.Request) bool {
			http.Error(w, `{"error": {"type": "invalid_request_error", "code": "`+code+`"}}`, status)
			return true
		})
	}
	consentTo := func(op once.Operation) *onceadmin.Consent {
		return &onceadmin.Consent{By: "ada", Token: onceadmin.Available(op, op.UpdatedAt).Abandon.ConsentToken}
	}
	commands := onceadmin.NewCommands(f.Pool)
	_, key := f.Place(pt.Visa)
	f.LoseResponse(key, pt.ConfirmIntent)

	respond(http.StatusNotFound, "resource_missing")
	require.Equal(t, once.Stuck, f.Run(key).State)
	f.Exec(`UPDATE operations SET needs_consent = true`)
	op := f.Op(key)
	require.NoError(t, commands.Retry(t.Context(), op, consentTo(op)))
	require.Equal(t, once.Stuck, f.Run(key).State, "consent to retry is not consent to abandon")
	op = f.Abandon(key)
	require.Equal(t, once.Stuck, op.State)

	require.NoError(t, commands.Abandon(t.Context(), op, consentTo(op)))
	respond(http.StatusTooManyRequests, "rate_limit")
	require.Equal(t, once.Waiting, f.Run(key).State, "the payment may exist")
	respond(http.StatusNotFound, "resource_missing")
	require.Equal(t, once.Canceled, f.Run(key).Outcome)
}
