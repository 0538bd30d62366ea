package actions_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
)

// scene is a payment of $36.00 and a request that needs approval.
type scene struct {
	*fixture
	order    orders.Order
	intent   string
	refundID string   // Stripe's ID of an earlier refund, if any
	earlier  once.Key // an unfinished refund, if any
	request  actions.Request
}

func (s *scene) use(order orders.Order) once.Key {
	s.order, s.intent = order, s.IntentID(order)
	return chargeOf(order)
}

func (s *scene) refundInStripe(amount int64) {
	s.Advance(time.Minute) // Stripe dates refunds in seconds, and only one that follows a failure pays its debt
	s.refundID = s.RefundInStripe(s.intent, amount)
	s.sync(s.intent)
}

func (s *scene) requestRefund(amount int64) once.Key {
	return s.RequestRefund(s.order, "rfd_"+orders.NewToken(), amount)
}

// retryAfter returns a request to retry an operation whose run has met a fault.
func (s *scene) retryAfter(key once.Key, fault, endpoint string) actions.Request {
	s.Fault(fault, endpoint, 1)
	require.NotEqual(s.T, once.Done, s.Run(key).State)
	return request(actions.Retry, key)
}

func (s *scene) orphan(overrides string) actions.Request {
	s.intent = s.PayInStripe("amount=3600&" + overrides)
	s.sync(s.intent)
	return returnOf(s.intent)
}

var sceneRequests = map[string]func(*scene) actions.Request{
	"refund": func(s *scene) actions.Request { return refund(s.use(s.Paid()), 1500) },
	"second refund": func(s *scene) actions.Request {
		key := s.use(s.Paid())
		s.refundInStripe(500)
		return refund(key, 1500)
	},
	"refund while shipping": func(s *scene) actions.Request {
		key := s.use(s.Paid())
		s.RequestShipment(s.order)
		return refund(key, 1500)
	},
	"refund while one is pending": func(s *scene) actions.Request {
		key := s.use(s.Paid())
		s.earlier = s.requestRefund(500)
		return refund(key, 1500)
	},
	"reissue": func(s *scene) actions.Request {
		order, _ := s.owed(1500)
		return refund(s.use(order), 1500)
	},
	"ship":    func(s *scene) actions.Request { return request(actions.Ship, s.use(s.Authorized())) },
	"capture": func(s *scene) actions.Request { return request(actions.Capture, s.use(s.Authorized())) },
	"void":    func(s *scene) actions.Request { return request(actions.Void, s.use(s.Authorized())) },
	"retry a charge": func(s *scene) actions.Request {
		return s.retryAfter(s.pendingCharge(), "rate_limit", paymentstest.ConfirmIntent)
	},
	"retry a refund": func(s *scene) actions.Request {
		s.use(s.Paid())
		return s.retryAfter(s.requestRefund(1500), "rate_limit", paymentstest.CreateRefund)
	},
	"retry a full refund": func(s *scene) actions.Request {
		s.use(s.Paid())
		return s.retryAfter(s.requestRefund(3600), "permission_denied", paymentstest.CreateRefund)
	},
	"return":               func(s *scene) actions.Request { return s.orphan("") },
	"return if uncaptured": func(s *scene) actions.Request { return s.orphan("capture_method=manual") },
	"return the rest": func(s *scene) actions.Request {
		r := s.orphan("")
		s.refundInStripe(3000) // what is left is over the limit only together with this refund
		return r
	},
	"settle": func(s *scene) actions.Request {
		order, intent := s.owed(1500)
		s.use(order)
		return s.settleForm(intent, 1500)
	},
	"undo": func(s *scene) actions.Request {
		order, intent := s.owed(1500)
		s.use(order)
		_, err := s.Settle(intent, 0)
		require.NoError(s.T, err)
		_, r := s.undoForm()
		return r
	},
}

var sceneChanges = map[string]func(*scene){
	"a sync":              func(s *scene) { s.sync(s.intent) },
	"a refund in Stripe":  func(s *scene) { s.refundInStripe(100) },
	"a refund by the API": func(s *scene) { s.requestRefund(1500) },
	"an abandoned refund": func(s *scene) { s.Abandon(s.requestRefund(100)) },
	"a refused refund": func(s *scene) { // only the debt changes
		s.Exec(`
			UPDATE refunds
			SET state = 'failed', failure_code = 'balance_insufficient', finalized_at = clock_timestamp()
			WHERE op_key = $1`, s.requestRefund(100))
	},
	"a refund's failure": func(s *scene) {
		s.SetRefundStatus(s.refundID, "failed", "unknown")
		s.sync(s.intent)
	},
	"a refund that fails": func(s *scene) {
		s.refundInStripe(1500)
		s.SetRefundStatus(s.refundID, "failed", "lost_or_stolen_card")
		s.sync(s.intent)
	},
	"a refunded tip": func(s *scene) {
		s.perform(refund(s.Succeed(s.RequestCharge(s.order, "pay_"+orders.NewToken(), payments.Tip, 500)).Key, 100))
	},
	"a chargeback": func(s *scene) {
		s.SetDispute(s.intent, "needs_response", 500)
		s.Notify("charge.dispute.created", s.intent)
	},
	"a requested shipment": func(s *scene) { s.RequestShipment(s.order) },
	"a shipment": func(s *scene) {
		_, err := s.Ops.Run(s.T.Context(), s.RequestShipment(s.order), nil)
		require.NoError(s.T, err)
	},
	"a held shipment": func(s *scene) {
		s.CaptureInStripe(s.intent, 2000)
		s.Notify("payment_intent.succeeded", s.intent)
		require.Equal(s.T, payments.ReasonPaymentInDoubt, s.Run(s.RequestShipment(s.order)).Reason)
	},
	"a requested capture": func(s *scene) { s.RequestCapture(s.order, "cap_"+orders.NewToken(), 100) },
	"a capture in Stripe": func(s *scene) {
		s.CaptureInStripe(s.intent, 3600)
		s.Notify("payment_intent.succeeded", s.intent)
	},
	"another return": func(s *scene) {
		require.NoError(s.T, s.step(s.approve, s.submit(returnOf(s.intent)).ID, bob))
	},
	"an automatic retry": func(s *scene) {
		s.retryAfter(s.request.Key, "rate_limit", "")
	},
	"a need for consent": func(s *scene) { s.set(s.markStuck(s.request.Key), `needs_consent = true`) },
	"a refund's success": func(s *scene) { s.Succeed(s.earlier) },
	"its success":        func(s *scene) { s.Succeed(s.request.Key) },
	"Abandon":            func(s *scene) { s.perform(request(actions.Abandon, s.request.Key)) },
	"another request":    func(s *scene) { s.submit(refund(s.request.Key, 1100)) },
	"23 hours":           func(s *scene) { s.Advance(23 * time.Hour) },
	"a request by 0.5.0": func(s *scene) { s.Exec(`UPDATE approval_requests SET version = DEFAULT`) },
}

func TestApprove_AppliesOnlyToTheStateThatWasRequested(t *testing.T) {
	t.Parallel()
	for name, changes := range map[string]struct{ outdating, harmless []string }{
		"refund": {
			[]string{
				"a refund in Stripe", "a refund by the API", "a refused refund", "a chargeback", "a requested shipment",
				"a request by 0.5.0",
			},
			[]string{"a sync", "an abandoned refund", "a refunded tip", "another request", "23 hours"},
		},
		"second refund":               {[]string{"a refund's failure"}, []string{"a sync"}},
		"refund while shipping":       {[]string{"a shipment"}, nil},
		"refund while one is pending": {nil, []string{"a refund's success"}},
		"reissue":                     {[]string{"a refund in Stripe", "a refund that fails"}, []string{"a sync"}},
		"ship":                        {[]string{"a held shipment", "a requested capture"}, []string{"a sync"}},
		"capture":                     {[]string{"a capture in Stripe"}, []string{"a sync"}},
		"void":                        {[]string{"a requested capture"}, nil},
		"retry a charge": {
			[]string{"Abandon", "its success", "a need for consent"}, []string{"an automatic retry"},
		},
		"retry a refund": {
			[]string{"a refund in Stripe", "a shipment"}, []string{"an automatic retry", "a sync"},
		},
		"retry a full refund": {[]string{"a refund in Stripe"}, nil},
		"return": {
			[]string{"a refund in Stripe", "a refund that fails", "a chargeback", "another return"}, []string{"a sync"},
		},
		"return if uncaptured": {[]string{"a capture in Stripe"}, nil},
		"return the rest":      {[]string{"a refund's failure"}, nil},
		"settle":               {[]string{"a refund in Stripe", "a request by 0.5.0"}, []string{"a sync"}},
		"undo":                 {[]string{"a refund in Stripe", "a shipment"}, []string{"a sync"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixtureWithLimits(t, tenDollars)
			submit := func() *scene {
				s := &scene{fixture: f}
				s.request = sceneRequests[name](s)
				s.submit(s.request)
				return s
			}
			for _, change := range changes.outdating {
				s := submit()
				sceneChanges[change](s)
				require.True(t, f.isOutdated(s.request.ID), change)
				requireKind(t, apperr.Conflict, f.step(f.approve, s.request.ID, bob))
				require.NoError(t, f.step(f.actions.Reject, s.request.ID, bob), change)
				require.False(t, f.isOutdated(s.request.ID), "it has been decided")
			}

			s := submit()
			for _, change := range changes.harmless {
				sceneChanges[change](s)
				require.False(t, f.isOutdated(s.request.ID), change)
			}
			require.NoError(t, f.step(f.approve, s.request.ID, bob))
		})
	}
}

func (f *fixture) isOutdated(id string) bool {
	a, err := f.actions.Approval(f.T.Context(), id)
	require.NoError(f.T, err)
	outdated, err := f.actions.IsOutdated(f.T.Context(), a)
	require.NoError(f.T, err)
	return outdated
}

func TestPerform_DoesNotRequestApprovalFromAnOutdatedForm(t *testing.T) {
	t.Parallel()
	s := &scene{fixture: newFixtureWithLimits(t, tenDollars)}
	form := refund(s.use(s.Paid()), 1500)
	form.Version = s.describe(actions.Refund, form.Key).Version
	s.refundInStripe(1500)
	requireConflict(t, "changed since this form was opened", s.try(form))
}

func TestShip_RefusesAFormThatShowedAnotherHold(t *testing.T) {
	t.Parallel()
	s := &scene{fixture: newFixture(t)}
	form := request(actions.Ship, s.use(s.Paid()))
	shipment := s.RequestShipment(s.order)
	s.RefundInStripe(s.intent, 100)
	require.Equal(t, payments.ReasonPaymentInDoubt, s.Run(shipment).Reason)

	form.Version = s.describe(actions.Ship, form.Key).Version
	s.set(shipment, `error = 'Radar placed the payment in review.'`) // moves no money
	requireConflict(t, "changed since this form was opened", s.try(form))
}

func TestShip_WaitsForAConcurrentChangeToTheHold(t *testing.T) {
	t.Parallel()
	s := &scene{fixture: newFixture(t)}
	form := request(actions.Ship, s.use(s.Authorized()))
	sceneChanges["a held shipment"](s)
	form.Version = s.describe(actions.Ship, form.Key).Version

	shipped := make(chan error, 1)
	s.InTx(func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `UPDATE operations SET error = 'In review.' WHERE kind = 'shipment'`)
		go func() { shipped <- s.try(form) }()
		s.awaitLockWaiter()
		return err
	})
	requireConflict(t, "changed since this form was opened", <-shipped)
}

func TestApprove_WaitsForAConcurrentChangeToThePayment(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	for _, name := range []string{"retry a refund", "ship"} {
		s := &scene{fixture: f}
		pending := s.submit(sceneRequests[name](s))
		approved := make(chan error, 1)
		s.InTx(func(tx pgx.Tx) (err error) {
			if name == "ship" {
				_, _, err = payments.RequestCapture(t.Context(), tx, s.Ops,
					payments.CaptureRequest{ID: "cap_1", OrderID: s.order.ID, Amount: 100, Actor: "api", Reason: "x"})
			} else {
				_, _, err = payments.RequestRefund(t.Context(), tx, s.Ops,
					payments.RefundRequest{ID: "rfd_1", OrderID: s.order.ID, Amount: 100, Actor: "api", Reason: "x"})
			}
			go func() { approved <- s.step(s.approve, pending.ID, bob) }()
			s.awaitLockWaiter()
			return err
		})
		requireConflict(t, "changed since this request", <-approved)
	}
}

// A version covers only what has been recorded, and without webhooks a refund made in Stripe is recorded late.
func TestApprove_WarnsLaterOfARefundThatWasNotYetRecorded(t *testing.T) {
	t.Parallel()
	s := &scene{fixture: newFixtureWithLimits(t, tenDollars)}
	pending := s.submit(refund(s.use(s.Paid()), 1500))
	s.RefundInStripe(s.intent, 1500)
	s.Advance(5 * time.Minute)
	require.NoError(t, s.step(s.approve, pending.ID, bob))
	refunds, err := payments.ListRefunds(t.Context(), s.Pool, payments.ListFilter{Limit: 1})
	require.NoError(t, err)
	s.Succeed(refunds[0].OpKey)
	s.sync(s.intent)

	active, err := alerts.Active(t.Context(), s.Pool)
	require.NoError(t, err)
	require.Len(t, active, 1)
	require.Equal(t, s.order.ID, active[0].OrderID())
}
