package actions_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/platform/apperr"
)

var tenDollars = map[string]int64{"usd": 1000}

func (f *fixture) requestRefundApproval(key once.Key, amount int64) string {
	f.T.Helper()
	return f.submit(refund(key, amount)).ID
}

func TestDualApproval_CountsEarlierRefunds(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	key := f.paidCharge()
	threshold := func() int64 { return f.describe(actions.Refund, key).ApprovalThreshold.Amount }
	require.EqualValues(t, 1000, threshold())
	require.False(t, f.perform(refund(key, 600)).AwaitingApproval)
	require.EqualValues(t, 400, threshold())
	withdrawn := f.requestRefundApproval(key, 401)
	require.False(t, f.perform(refund(key, 400)).AwaitingApproval)
	require.Zero(t, threshold())
	large := f.requestRefundApproval(key, 1500)
	f.drain()
	require.ElementsMatch(t, []int64{600, 400}, f.Refunded())

	require.NoError(t, f.step(f.approve, large, bob))
	require.NoError(t, f.step(f.actions.Reject, withdrawn, ada))
	requireKind(t, apperr.Conflict, f.step(f.approve, withdrawn, bob))
	requireKind(t, apperr.NotFound, f.step(f.approve, "act_missing", bob))
	f.drain()
	require.ElementsMatch(t, []int64{600, 400, 1500}, f.Refunded())
	require.Equal(t, 1, f.audited(`action = 'refund' AND actor_name = 'Ada' AND after ->> 'approved_by' = 'Bob'`))
}

func TestDualApproval_CoversPartialCapturesAndUnlistedCurrencies(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	capture := request(actions.Capture, chargeOf(f.Authorized()))
	capture.Amount = 100
	require.True(t, f.perform(capture).AwaitingApproval)
	require.Zero(t, f.describe(actions.Capture, capture.Key).ApprovalThreshold)
	require.ErrorIs(t, f.try(capture), actions.ErrTokenReused)
	for _, invalid := range []int64{-1, 3601} {
		capture.ID, capture.Amount = actions.NewID(), invalid
		requireKind(t, apperr.Invalid, f.try(capture))
	}
	void := request(actions.Void, capture.Key)
	void.Amount = 100
	require.EqualValues(t, 3600, f.submit(void).Amount, "a void cannot be partial")

	f = newFixtureWithLimits(t, map[string]int64{"eur": 1000})
	f.requestRefundApproval(f.paidCharge(), 1)
}

func TestApprove_RequiresAnIndependentOperator(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	id := f.requestRefundApproval(f.paidCharge(), 1500)
	for _, approver := range []auth.Actor{ada, vic} {
		requireKind(t, apperr.Forbidden, f.step(f.approve, id, approver))
	}
	requireKind(t, apperr.Forbidden, f.step(f.actions.Reject, id, vic))
	require.NoError(t, f.step(f.approve, id, bob))
}

func TestApprove_DecidesOnce(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	approved := 0
	for range 4 {
		id := f.requestRefundApproval(f.paidCharge(), 1500)
		steps := []stepFunc{f.actions.Reject, f.approve}
		winners := race(t, 8, func(i int) error { return f.step(steps[i%2], id, bob) })
		require.Len(t, winners, 1)
		approved += winners[0] % 2
	}
	f.drain()
	require.Len(t, f.Refunded(), approved)
}

func TestApprove_RechecksAvailability(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	key := f.paidCharge()
	id := f.requestRefundApproval(key, 3600)
	require.Contains(t, f.describe(actions.Refund, key).Unavailable, "awaiting approval")

	f.Exec(`UPDATE approval_requests SET requested_at = now() - interval '25 hours'`)
	rival := f.requestRefundApproval(key, 3600)
	f.Exec(`UPDATE approval_requests SET requested_at = now()`)
	require.NoError(t, f.step(f.approve, rival, bob))
	requireKind(t, apperr.Conflict, f.step(f.approve, id, bob))
	require.NoError(t, f.step(f.actions.Reject, id, bob), "a failed approval leaves the request pending")
	f.drain()
	require.Equal(t, []int64{3600}, f.Refunded())
}

func TestApprove_UsesTheRequestersCurrentRole(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	key := f.paidCharge()
	id := f.requestRefundApproval(key, 1500)
	for _, change := range []string{`role = 'viewer'`, `role = 'admin', disabled_at = now()`} {
		f.Exec(`UPDATE users SET ` + change + ` WHERE id = 'usr_ada'`)
		requireKind(t, apperr.Forbidden, f.step(f.approve, id, bob))
	}
	require.Zero(t, f.Count(`SELECT count(*) FROM refunds`))

	f.Exec(`UPDATE users SET disabled_at = NULL`)
	require.NoError(t, f.step(f.approve, id, bob))
	require.Equal(t, 1, f.audited(`actor_id = 'usr_ada' AND actor_role = 'admin'`))
}

func TestPendingApprovals_ExpireButStayListed(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	ids := []string{f.requestRefundApproval(f.paidCharge(), 0), f.requestRefundApproval(f.paidCharge(), 0)}
	f.Advance(25 * time.Hour)
	ids = append(ids, f.requestRefundApproval(f.paidCharge(), 0))

	var cursor actions.ApprovalCursor
	for i, id := range ids {
		page, err := f.actions.PendingApprovals(t.Context(), cursor, 1)
		require.NoError(t, err)
		require.Equal(t, id, page[0].ID)
		require.Equal(t, i < 2, page[0].Expired)
		cursor = actions.ApprovalCursor{RequestedAt: page[0].RequestedAt, ID: id}
	}
	count, err := f.actions.CountPendingApprovals(t.Context(), 100)
	require.NoError(t, err)
	require.Equal(t, 3, count)

	require.ErrorContains(t, f.step(f.approve, ids[1], bob), "expired")
	require.NoError(t, f.step(f.actions.Reject, ids[0], bob))
}

func TestDualApproval_CoversTheCaptureOfAShipment(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	order := f.Authorized()
	ship := request(actions.Ship, chargeOf(order))
	ship.Actor, ship.Tracking.Carrier = vic, "UPS"
	requireKind(t, apperr.Forbidden, f.try(ship))
	ship.Actor = ada
	require.True(t, f.perform(ship).AwaitingApproval)
	require.Zero(t, f.Count(`SELECT count(*) FROM operations WHERE kind <> 'charge'`))

	require.NoError(t, f.step(f.approve, ship.ID, bob))
	require.Equal(t, 1, f.Count(`SELECT count(*) FROM captures`))
	require.Equal(t, ship.Tracking, f.Order(order).Shipment.Tracking)
	require.False(t, f.perform(request(actions.Ship, f.paidCharge())).AwaitingApproval, "no money moves")
}

func TestDualApproval_FullRefundHoldsTheShipmentUntilItIsDecided(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)

	// Two requests add up to the payment, and they hold it even after they have expired.
	order := f.Paid()
	key := chargeOf(order)
	f.requestRefundApproval(key, 2000)
	rest := f.requestRefundApproval(key, 1600)
	requireConflict(t, "full refund awaits approval", f.try(request(actions.Ship, key)))
	f.Advance(25 * time.Hour)
	requireConflict(t, "full refund awaits approval", f.shipByAPI(order))
	require.NoError(t, f.step(f.actions.Reject, rest, bob))
	require.NoError(t, f.shipByAPI(order))

	// A reissue is the same money as its debt.
	order, _ = f.owed(1800)
	f.requestRefundApproval(chargeOf(order), 1800)
	require.NoError(t, f.shipByAPI(order))

	// A request for the rest still holds the order if the earlier refund fails.
	order = f.Paid()
	earlier := f.Succeed(f.RequestRefund(order, "rfd_1", 600))
	f.requestRefundApproval(chargeOf(order), 3000)
	f.SetRefundStatus(earlier.ProviderRef, "failed", "unknown")
	f.sync(f.IntentID(order))
	requireConflict(t, "full refund awaits approval", f.shipByAPI(order))

	// The same goes for a refund that was made after the request.
	order = f.Paid()
	f.requestRefundApproval(chargeOf(order), 3000)
	f.SetRefundStatus(f.Succeed(f.RequestRefund(order, "rfd_2", 600)).ProviderRef, "failed", "unknown")
	f.sync(f.IntentID(order))
	requireConflict(t, "full refund awaits approval", f.shipByAPI(order))

	// A shipment that was requested earlier stops, and that does not make the refund outdated.
	order = f.Paid()
	shipment := f.RequestShipment(order)
	full := f.requestRefundApproval(chargeOf(order), 0)
	require.Equal(t, payments.ReasonNotPaid, f.Run(shipment).Reason)
	require.NoError(t, f.step(f.approve, full, bob))
}

func TestDualApproval_VoidHoldsTheShipmentUntilItIsDecided(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	order := f.Authorized()
	ship := f.submit(request(actions.Ship, chargeOf(order)))
	void := f.submit(request(actions.Void, chargeOf(order)))
	const held = "void its authorization awaits approval"

	requireConflict(t, held, f.shipByAPI(order))
	requireConflict(t, held, f.try(request(actions.Ship, chargeOf(order))))
	requireConflict(t, held, f.step(f.approve, ship.ID, bob))
	require.NoError(t, f.shipByAPI(f.Authorized()), "another order")

	// A client that captures first does not avoid the hold.
	f.Succeed(f.RequestCapture(order, "cap_1", 3600))
	requireConflict(t, held, f.shipByAPI(order))
	require.NoError(t, f.step(f.actions.Reject, void.ID, bob))
	require.NoError(t, f.shipByAPI(order))

	// Once the order is canceled, rejecting the request would not help.
	order = f.Authorized()
	f.submit(request(actions.Void, chargeOf(order)))
	f.Succeed(f.RequestVoid(order, "void_1"))
	requireConflict(t, "was voided", f.shipByAPI(order))
}

func TestDualApproval_PartialCaptureHoldsTheShipmentUntilItIsDecided(t *testing.T) {
	t.Parallel()
	f := newFixtureWithLimits(t, tenDollars)
	requestCapture := func(order orders.Order, amount int64) string {
		r := request(actions.Capture, chargeOf(order))
		r.Amount = amount
		return f.submit(r).ID
	}
	const held = "partial capture awaits approval"

	order := f.Authorized()
	ship := f.submit(request(actions.Ship, chargeOf(order)))
	partial := requestCapture(order, 2000)
	requireConflict(t, held, f.shipByAPI(order))
	requireConflict(t, held, f.step(f.approve, ship.ID, bob))
	require.NoError(t, f.step(f.approve, partial, bob))
	require.NoError(t, f.shipByAPI(order))
	require.Equal(t, 2000, f.Count(`SELECT sum(amount) FROM captures`))

	// An explicit capture is not held. Neither it nor the request's expiry ends the hold.
	order = f.Authorized()
	partial = requestCapture(order, 2000)
	f.Succeed(f.RequestCapture(order, "cap_1", 3600))
	f.Advance(25 * time.Hour)
	requireConflict(t, held, f.shipByAPI(order))

	// Shipping does what a request for the full amount asks for.
	other := f.Authorized()
	requestCapture(other, 3600)
	require.NoError(t, f.shipByAPI(other))

	voided := f.Authorized()
	requestCapture(voided, 2000)
	f.Succeed(f.RequestVoid(voided, "void_1"))

	listed, err := orders.Numbers(t.Context(), f.Pool, orders.Filter{Condition: payments.OnHold, Limit: 10})
	require.NoError(t, err)
	require.Equal(t, []string{order.SubjectID()}, listed)
	require.NoError(t, f.step(f.actions.Reject, partial, bob))
	require.NoError(t, f.shipByAPI(order))
}

// shipByAPI requests a shipment as the API does.
func (f *fixture) shipByAPI(order orders.Order) error {
	r := payments.ShipmentRequest{OrderID: order.ID, Actor: "api"}
	_, _, err := paymentstest.Submit(f.Fixture, payments.RequestShipment, r)
	return err
}
