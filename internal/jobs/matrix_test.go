package jobs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"once"
	"once/oncehttp"
	"once/oncestripe"
	"shop/internal/dev/fault"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/requests"
)

// TestFaultMatrix_Full, behind the slow tag, covers every point.
func TestFaultMatrix_Sample(t *testing.T) {
	testFaultPoint(t, faultCase{point: "charge.confirm.after"})
}

type faultCase struct {
	point string
	onTip bool // skip the initial charges and inject into the additional charge
}

// testFaultPoint injects a fault in each mode, and checks that another worker then completes every effect once.
func testFaultPoint(t *testing.T, c faultCase) {
	f := newFixture(t)
	f.sweep() // takes the turn of the event fetch, which would park the orphans' events for ten minutes
	for _, mode := range fault.Modes {
		t.Log("mode:", mode)
		newScenario(f, string(mode)).inject(c, mode)
	}
	f.requireInvariants()
}

// scenario exercises every fault point on one goroutine, which stands in for a process. Each step is idempotent, so
// running it again finishes whatever a crash left undone.
type scenario struct {
	*fixture
	name     string
	requests map[string]orders.Request // by what happens to the order
	orphans  []string                  // PaymentIntent IDs
}

func newScenario(f *fixture, name string) *scenario {
	email := name + "@example.com"
	manual := payments.Method{PaymentMethod: visa, Capture: payments.CaptureManual}
	s := &scenario{fixture: f, name: name, requests: map[string]orders.Request{
		"refunded": orderRequest(email, payments.Method{PaymentMethod: visa}),
		"declined": orderRequest(email, payments.Method{PaymentMethod: declinedCard}),
		"captured": orderRequest(email, manual),
		"voided":   orderRequest(email, manual),
	}}

	for _, manualCapture := range []bool{false, true} {
		payment := oncestripe.Payment{
			ID: fmt.Sprint("orphan-", name, manualCapture), Amount: 777, Currency: "usd", PaymentMethod: visa,
			ManualCapture: manualCapture,
		}
		requests := f.gateway.Client().Requests()
		pi, _, err := requests.CreateIntent(f.ctx, payment, 1)
		require.NoError(f.t, err)
		_, _, err = requests.ConfirmIntent(f.ctx, payment.ID, pi.ID, payment)
		require.NoError(f.t, err)
		require.NoError(f.t, f.services.Payments.SyncIntent(f.ctx, pi.ID)) // records the orphan
		s.orphans = append(s.orphans, pi.ID)
	}
	return s
}

func (s *scenario) inject(c faultCase, mode fault.Mode) {
	const rejectedWrites = `operation_events WHERE type = 'fenced_off'`
	rejected := s.count(rejectedWrites)
	if c.onTip {
		require.NoError(s.t, s.payOrders(s.ctx))
	}

	frozen, resume := context.WithCancel(s.ctx)
	defer resume()
	paused := make(chan error, 2)
	source := &onPoint{name: c.point, do: func() (err error) {
		defer s.timeOutOpenTransaction().Stop()
		switch mode {
		case fault.Error:
			err = fault.ErrInjected
		case fault.Delay:
			_, err = s.pool.Exec(s.ctx, makeOverdue) // equivalent to outlasting the lease
		case fault.Freeze:
			paused <- nil
			<-frozen.Done()
		case fault.Exit:
			runtime.Goexit()
		}
		return err
	}}
	go func() {
		defer close(paused)
		paused <- s.run(fault.With(s.ctx, source))
	}()

	err := <-paused
	require.True(s.t, source.used.Load(), "the fault point was not reached: %v", err)
	s.finish()
	if mode == fault.Freeze {
		resume()
		<-paused //nolint:errcheck // only waits for the goroutine
		s.finish()
	}

	writesLater := !strings.Contains(c.point, ".commit.") && !strings.Contains(c.point, ".complete.")
	if writesLater && (mode == fault.Freeze || mode == fault.Delay) {
		require.Greater(s.t, s.count(rejectedWrites), rejected, "a write under an expired lease was not rejected")
	}
	s.requireComplete()
}

// timeOutOpenTransaction ends the transaction that is open now, if any, after two seconds. A short
// idle_in_transaction_session_timeout would also end healthy transactions on a slow machine.
func (s *scenario) timeOutOpenTransaction() *time.Timer {
	var now time.Time
	assert.NoError(s.t, s.pool.QueryRow(s.ctx, `SELECT now()`).Scan(&now))
	return time.AfterFunc(2*time.Second, func() {
		_, _ = s.pool.Exec(s.ctx, `
			SELECT pg_terminate_backend(pid)
			FROM pg_stat_activity
			WHERE datname = current_database() AND state = 'idle in transaction' AND xact_start < $1`, now)
	})
}

// finish acts as another process: it lets leases expire and reruns the scenario until no work is left.
func (s *scenario) finish() {
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		s.exec(makeOverdue)
		s.sweep()
		require.NoError(t, s.run(s.ctx))
		require.Zero(t, s.count(unfinished))
	}, time.Minute, 20*time.Millisecond)
}

func (s *scenario) run(ctx context.Context) error {
	if err := s.payOrders(ctx); err != nil {
		return err
	}
	if err := s.requestChanges(ctx); err != nil {
		return err
	}
	return s.runJobs(ctx)
}

func (s *scenario) payOrders(ctx context.Context) error {
	// This event arrives before its charge exists, so it is deferred.
	early := stripeEvent("payment_intent.processing", "pi_"+s.name)
	early.ID, early.Installation = "evt_early_"+s.name, s.installationID
	early.Order, early.Payment = s.requests["refunded"].PublicID, s.requests["refunded"].PublicID
	if s.count(`operations WHERE identity ->> 'eventId' = $1`, early.ID) == 0 {
		if err := s.services.Events.Receive(ctx, early); err != nil {
			return err
		}
	}

	for i, label := range []string{"refunded", "declined", "captured", "voided"} {
		kind := []string{requests.FormKind, requests.RequestKind}[i%2]
		identity := oncehttp.Identity{Scope: "store", Endpoint: "POST /orders", Key: s.name + label}
		_, err := oncehttp.NewStore(s.ops, &oncehttp.Options{Kind: kind, StoreBody: true}).Do(ctx,
			oncehttp.Request{Identity: identity},
			func(ctx context.Context, tx pgx.Tx, _ once.Key) (oncehttp.Response, error) {
				_, err := s.orders.Place(ctx, tx, s.requests[label])
				return oncehttp.Response{Status: http.StatusCreated}, err
			})
		if err != nil {
			return err
		}
	}
	return s.runJobs(ctx)
}

func (s *scenario) order(label string) orders.Order {
	order, err := s.orders.Order(s.ctx, s.requests[label].PublicID)
	require.NoError(s.t, err)
	return order
}

func (s *scenario) requestChanges(ctx context.Context) error {
	paid := s.order("refunded")
	if paid.State != orders.Paid {
		return errors.New("the order is not paid yet")
	}
	charge := s.lastCharge(paid)
	event := stripeEvent("payment_intent.succeeded", charge.ProviderRef)
	event.ID = "evt_" + s.name

	errs := []error{
		s.services.Events.Receive(ctx, event),
		request(s.fixture, payments.RequestRefund, payments.RefundRequest{
			ID: "rfd_" + s.name, OrderID: paid.ID, Amount: 100, Reason: "test", Actor: "ada",
		}),
		request(s.fixture, payments.RequestCapture, payments.CaptureRequest{
			ID: "cap_" + s.name, OrderID: s.order("captured").ID, Reason: "test", Actor: "ada",
		}),
		request(s.fixture, payments.RequestVoid, payments.VoidRequest{
			ID: "void_" + s.name, OrderID: s.order("voided").ID, Reason: "test", Actor: "ada",
		}),
		request(s.fixture, payments.RequestAdditionalCharge, payments.ChargeRequest{
			ID: "pay_" + s.name, OrderID: paid.ID, Purpose: payments.Tip, Amount: 300, Actor: "ada",
			Method: payments.Method{PaymentMethod: visa},
		}),
	}
	for _, intent := range s.orphans {
		err := postgres.InTx(ctx, s.pool, func(tx pgx.Tx) error {
			_, err := payments.RequestReturn(ctx, tx, s.ops, intent, s.name)
			return err
		})
		if apperr.KindOf(err) != apperr.Conflict { // already returned
			errs = append(errs, err)
		}
	}

	// Deferred events and orphan returns get their jobs from the sweeper.
	s.exec(makeOverdue + ` AND kind = 'stripe-event'`)
	s.sweep()
	return errors.Join(errs...)
}

func (s *scenario) requireComplete() {
	s.requireRows(len(s.requests), `orders WHERE email = $1`, s.name+"@example.com")
	require.Equal(s.t, orders.PaymentFailed, s.order("declined").State)
	require.Equal(s.t, orders.Canceled, s.order("voided").State)
	for _, order := range []orders.Order{s.order("refunded"), s.order("captured")} {
		require.Equal(s.t, orders.Paid, order.State)
		s.requireRows(1, `receipts WHERE order_id = $1 AND kind = 'paid'`, order.ID)
	}

	s.requireRows(1, `refunds WHERE public_id = $1 AND state = 'succeeded'`, "rfd_"+s.name)
	s.requireRows(1, `charges WHERE public_id = $1 AND state = 'succeeded'`, "pay_"+s.name)
	s.requireRows(1, `payments WHERE order_id = $1 AND purpose = 'tip' AND amount = 300`, s.order("refunded").ID)
	s.requireRows(2, `operations WHERE identity ->> 'eventId' LIKE $1 AND result ? 'charge'`, "%_"+s.name)
	s.requireRows(2, `operations WHERE subject_id = ANY($1) AND outcome = 'succeeded'`, s.orphans)
	s.requireRows(2, `unclaimed_intents WHERE provider_ref = ANY($1) AND finalized_at IS NOT NULL`, s.orphans)
}
