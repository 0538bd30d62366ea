package jobs_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/idempotency"
	"shop/internal/operations"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/fault"
	"shop/internal/platform/postgres"
	"shop/internal/receipts"
)

// traveller does by hand, in one goroutine, what the processes do, so that this
// goroutine can be ended or held at any point.
type traveller struct {
	s    *shop
	name string // what it buys and asks for bears this name: letters, digits and dashes

	cart   orders.Cart // what the browser's order is placed from
	placed struct{ browser, program, held, freed, declined orders.Order }
	nobody []string // PaymentIntents with money, or a hold, that no order asked for
	cancel bool     // one more order is placed, whose card is declined

	tipAsked func() // is told that from now on the charge is the further one
}

// TestFaultMatrix_Sample injects one fault per mode into a charge.
// TestEveryPointInEveryMode runs the full matrix with -tags slow.
func TestFaultMatrix_Sample(t *testing.T) {
	t.Parallel()
	fault.Enable(nil)
	s := newShopOn(t, impatientPool(t))
	const point = "charge.confirm.after"
	for _, mode := range fault.Modes {
		if !t.Run(string(mode), func(t *testing.T) { s.strike(t, point, mode, false) }) {
			return // Unfinished operations would fail the remaining cases.
		}
	}
	s.requireWhole(t)
}

// impatientPool is a pool on a database of its own that ends a transaction after a
// second of silence, so that the rows of a frozen process do not stay locked for the
// 15 s that they do in the shop.
func impatientPool(t *testing.T) *pgxpool.Pool {
	t.Helper()
	address, err := url.Parse(dbtest.Clone(t))
	require.NoError(t, err)
	settings := address.Query()
	settings.Set("idle_in_transaction_session_timeout", "1s")
	address.RawQuery = settings.Encode()
	pool, err := postgres.Open(context.Background(), address.String(), postgres.Options{Name: "test"})
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// striker gives its fault out once.
type striker struct {
	fault fault.Fault
	used  chan struct{} // closed when it has struck
	armed atomic.Bool   // before, the journey comes by the point unharmed
}

func (k *striker) Take(_ context.Context, point string) (fault.Fault, bool) {
	if point != k.fault.Point || !k.armed.Load() {
		return fault.Fault{}, false
	}
	select {
	case <-k.used:
		return fault.Fault{}, false
	default:
	}
	close(k.used)
	return k.fault, true
}

// strike travels into one fault, lets others go on, and looks at what is left. At
// the tip it lets the first charges pass and waits for the further one.
func (s *shop) strike(t *testing.T, point string, mode fault.Mode, atTip bool) {
	ctx := context.Background()
	k := &striker{fault: fault.Fault{Point: point, Mode: mode}, used: make(chan struct{})}
	thaw := make(chan struct{})
	switch mode {
	case fault.Exit:
		k.fault.Do = func() error { runtime.Goexit(); return nil }
	case fault.Freeze:
		k.fault.Do = func() error { <-thaw; return nil }
	case fault.Delay:
		k.fault.Do = func() error { return s.outlast(ctx) }
	}
	refused := s.refusals()
	k.armed.Store(!atTip)
	j := &traveller{s: s, name: fmt.Sprintf("%s-%s-%t", strings.ReplaceAll(point, ".", "-"), mode, atTip), cancel: cancels(point), tipAsked: func() { k.armed.Store(true) }}
	j.prepare(t)
	ended := make(chan struct{})
	struck := *j
	var told error
	go func() {
		defer close(ended)
		told = struck.travel(fault.With(ctx, k)) // what it could not do, others do
	}()
	select {
	case <-k.used:
	case <-ended:
		require.Fail(t, "the journey does not come by the point", "it ended with: %v\nwhat is left:\n%s", told, s.left())
	case <-time.After(60 * time.Second):
		require.Fail(t, "the journey never came to the point")
	}
	if mode == fault.Freeze {
		// It sleeps past its lease, and another process does its work meanwhile.
		s.goOn(t, j)
		close(thaw)
	}
	select {
	case <-ended:
	case <-time.After(60 * time.Second):
		require.Fail(t, "the journey does not end")
	}
	s.goOn(t, j)
	if (mode == fault.Freeze || mode == fault.Delay) && holds(point) {
		require.Greater(t, s.refusals(), refused, "it went on after its lease and was not refused")
	}
	j.arrived(t)
}

// requireWhole asks once for the invariants of all that was done: what is broken stays
// broken. It says which orders are of which journey.
func (s *shop) requireWhole(t *testing.T) {
	t.Helper()
	defer func() {
		if !t.Failed() {
			return
		}
		rows, _ := s.pool.Query(context.Background(), `SELECT format('%s: orders %s to %s', name, min(id), max(id)) FROM orders GROUP BY name ORDER BY min(id)`)
		journeys, err := pgx.CollectRows(rows, pgx.RowTo[string])
		t.Logf("the journeys (%v):\n%s", err, strings.Join(journeys, "\n"))
	}()
	s.requireInvariants()
}

// outlast is a delay that is longer than every lease, without the wait for it. In the
// middle of a transaction it lasts until PostgreSQL ends that.
func (s *shop) outlast(ctx context.Context) error {
	_, err := s.pool.Exec(ctx, `UPDATE operations SET lease_until = clock_timestamp() - interval '1 millisecond' WHERE state = 'running'`)
	return err
}

// holds says whether somebody stands at a point with a lease in the hand and a
// write to come.
func holds(point string) bool {
	return !strings.Contains(point, ".commit.") && !strings.Contains(point, ".complete.")
}

// cancels says whether only a declined charge comes by a point.
func cancels(point string) bool { return strings.HasPrefix(point, "charge.cancel.") }

// refusals counts the writes that were refused for their fence.
func (s *shop) refusals() int {
	return s.count(`SELECT count(*) FROM operation_events WHERE type = 'fenced_off'`)
}

// goOn is another process that starts now: what the dead one held passes, and
// everything that is open is done through the same doors.
func (s *shop) goOn(t *testing.T, j *traveller) {
	t.Helper()
	ctx := context.Background()
	for began := time.Now(); ; {
		// Time passes: leases, pauses and pending deadlines are over.
		_, err := s.pool.Exec(ctx, `UPDATE operations SET lease_until = lease_until - interval '1 minute',
			retry_at = retry_at - interval '1 hour', start_by = start_by - interval '1 minute' WHERE state IN ('pending', 'running', 'waiting')`)
		require.NoError(t, err)
		last := j.travel(ctx)
		if last == nil && s.count(`SELECT (SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL)
			+ (SELECT count(*) FROM operations WHERE state IN ('pending', 'running', 'waiting'))`) == 0 {
			return
		}
		if time.Since(began) > time.Minute {
			require.Fail(t, "it never comes to its end", "the last error: %v\nwhat is left:\n%s", last, s.left())
		}
	}
}

// left tells what is not done, for a test that waits in vain.
func (s *shop) left() string {
	rows, _ := s.pool.Query(context.Background(), `
		SELECT format('%s of %s %s: %s, claims %s, unknown %s, %s', kind, subject_type, subject_id, state, claims, outcome_unknown, error)
		FROM operations WHERE state <> 'done'
		UNION ALL SELECT format('message %s %s: %s attempts, %s', id, topic, attempts, last_error) FROM outbox_messages WHERE dispatched_at IS NULL
		UNION ALL SELECT format('order %s: %s', id, state) FROM orders WHERE state NOT IN ('paid', 'canceled')`)
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err.Error()
	}
	return strings.Join(lines, "\n")
}

// prepare fills the cart from which the browser orders, and lets a stranger pay.
func (j *traveller) prepare(t *testing.T) {
	t.Helper()
	ctx := context.Background()
	id, err := j.s.orders.AddToCart(ctx, "", "enamel-mug", 2)
	require.NoError(t, err)
	j.cart, err = j.s.orders.GetCart(ctx, id)
	require.NoError(t, err)
	for _, capture := range []payments.CaptureMethod{payments.CaptureAutomatic, payments.CaptureManual} {
		p := payments.ChargeParams{Amount: 777, Currency: "usd", MethodTypes: []string{"card"}, Capture: capture, Method: payments.Method{PaymentMethod: "pm_card_visa"}}
		foreign := operations.Key("foreign-" + j.name + "-" + string(capture))
		pi, _, err := j.s.gateway.CreateIntent(ctx, foreign, p)
		require.NoError(t, err)
		_, _, err = j.s.gateway.ConfirmIntent(ctx, foreign, pi.ID, p)
		require.NoError(t, err)
		require.NoError(t, j.s.refunds().Sync(ctx, pi.ID)) // puts it on the list
		j.nobody = append(j.nobody, pi.ID)
	}
}

// travel goes the whole way; called again it finds what is done and does the rest.
func (j *traveller) travel(ctx context.Context) error {
	for _, leg := range []func(context.Context) error{j.orderAsBrowser, j.orderAsProgram, j.orderOnHold, j.orderToFree, j.orderInVain, j.hearEarly, j.relayAndWork, j.askBack, j.returnToNobody, j.askMore, j.hear, j.relayAndWork} {
		if err := leg(ctx); err != nil {
			return err
		}
	}
	return nil
}

func method(m payments.Method) json.RawMessage {
	raw, err := json.Marshal(m)
	if err != nil {
		panic(err) // a struct of strings
	}
	return raw
}

func (j *traveller) orderAsBrowser(ctx context.Context) (err error) {
	j.placed.browser, _, err = j.s.orders.Place(ctx, orders.Checkout{CartID: j.cart.ID, CheckoutToken: j.cart.CheckoutToken,
		Buyer: orders.Buyer{Email: "browser@example.com", Name: j.name}, Shown: j.cart.Total.Amount, Payment: method(payments.Method{PaymentMethod: "pm_card_visa"})})
	return err
}

// orderAsProgram places an order as the API does, under a key of its own.
func (j *traveller) orderAsProgram(ctx context.Context) (err error) {
	j.placed.program, err = j.order(ctx, "program", payments.Method{PaymentMethod: "pm_card_visa"})
	return err
}

func (j *traveller) orderOnHold(ctx context.Context) (err error) {
	j.placed.held, err = j.order(ctx, "held", payments.Method{PaymentMethod: "pm_card_visa", Capture: payments.CaptureManual})
	return err
}

func (j *traveller) orderToFree(ctx context.Context) (err error) {
	j.placed.freed, err = j.order(ctx, "freed", payments.Method{PaymentMethod: "pm_card_visa", Capture: payments.CaptureManual})
	return err
}

func (j *traveller) orderInVain(ctx context.Context) (err error) {
	if j.cancel {
		j.placed.declined, err = j.order(ctx, "declined", payments.Method{PaymentMethod: "pm_card_visa_chargeDeclined"})
	}
	return err
}

func (j *traveller) order(ctx context.Context, what string, m payments.Method) (o orders.Order, err error) {
	asked := idempotency.New(j.s.ops, idempotency.Times{Patience: time.Second})
	outcome, err := asked.Once(ctx, idempotency.Request{ID: "req_" + j.name, Credential: "1", Merchant: "1", Endpoint: "POST /api/v1/orders", Key: j.name + what, Body: []byte("{}")},
		func(ctx context.Context, tx pgx.Tx) (idempotency.Answer, error) {
			placed, err := j.s.orders.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: what + "@example.com", Name: j.name},
				Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: method(m)})
			return idempotency.Answer{Status: http.StatusCreated, ContentType: "text/plain", Body: placed.PublicID}, err
		}, func(refusal error) idempotency.Answer {
			return idempotency.Answer{Status: http.StatusConflict, Body: refusal.Error()}
		})
	if err != nil {
		return o, err
	}
	return j.s.orders.Order(ctx, outcome.Body)
}

// relayAndWork moves messages and does every open operation until none is left
// that can be done now.
func (j *traveller) relayAndWork(ctx context.Context) error {
	for range 4 {
		if _, err := j.s.relay.RunOnce(ctx); err != nil {
			return err
		}
		rows, _ := j.s.pool.Query(ctx, `SELECT op_key, kind FROM operations WHERE state IN ('pending', 'running', 'waiting') ORDER BY created_at, op_key`)
		type open struct {
			Key  operations.Key
			Kind string
		}
		all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[open])
		if err != nil {
			return err
		}
		for _, op := range all {
			if err := j.s.work(ctx, op.Kind, op.Key); err != nil {
				return err
			}
		}
	}
	return nil
}

// work does what the job of an operation does.
func (s *shop) work(ctx context.Context, kind string, key operations.Key) error {
	o := operations.ClaimOptions{Source: operations.SourceQueue}
	switch kind {
	case payments.ChargeKind:
		return payments.NewService(s.ops, s.orders, s.gateway, payments.Policy{}, quiet).Charge(ctx, key, o)
	case payments.RefundKind:
		return s.refunds().Refund(ctx, key, o)
	case payments.ReturnKind:
		return s.refunds().Return(ctx, key, o)
	case payments.CaptureKind:
		return payments.NewHolds(s.pool, s.ops, s.orders, s.gateway, payments.Policy{}, quiet).Capture(ctx, key, o)
	case payments.VoidKind:
		return payments.NewHolds(s.pool, s.ops, s.orders, s.gateway, payments.Policy{}, quiet).Void(ctx, key, o)
	case receipts.Kind, receipts.ChargeKind, receipts.RefundKind, receipts.FailureKind:
		return receipts.NewService(s.ops, s.orders, s.mailer, receipts.Config{ShopURL: "http://shop.example", From: "Once <orders@once.example>"}, quiet).Send(ctx, key, o)
	case payments.EventKind:
		return s.events.Apply(ctx, key)
	}
	return fmt.Errorf("nobody does operations of the kind %s", kind)
}

func (s *shop) refunds() *payments.Refunds {
	return payments.NewRefunds(s.pool, s.ops, s.gateway, payments.Policy{}, quiet)
}

// askBack asks for a refund of one order, for the held money of another, and for
// the end of the hold of a third.
func (j *traveller) askBack(ctx context.Context) error {
	if o, err := j.s.orders.OrderByID(ctx, j.placed.browser.ID); err != nil || o.State != orders.Paid {
		return errors.Join(err, errNotYet)
	}
	if _, _, err := dbtest.InTx(ctx, j.s.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_" + j.name, OrderID: j.placed.browser.ID, Amount: 100, Reason: "matrix", Actor: "ada"}); err != nil {
		return err
	}
	if _, _, err := dbtest.InTx(ctx, j.s.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_" + j.name, OrderID: j.placed.held.ID, Reason: "matrix", Actor: "ada"}); err != nil {
		return err
	}
	_, _, err := dbtest.InTx(ctx, j.s.pool, payments.EnterVoid, payments.VoidRequest{ID: "void_" + j.name, OrderID: j.placed.freed.ID, Reason: "matrix", Actor: "ada"})
	return err
}

// returnToNobody has the money go back that no order asked for. Asked again after
// that, it is told that nothing is left to give back.
func (j *traveller) returnToNobody(ctx context.Context) error {
	for _, intent := range j.nobody {
		err := pgx.BeginFunc(ctx, j.s.pool, func(tx pgx.Tx) error {
			_, err := payments.EnterReturn(ctx, tx, j.s.ops, intent, j.name)
			return err
		})
		if err != nil && apperr.KindOf(err) != apperr.Conflict {
			return err
		}
	}
	return nil
}

var errNotYet = errors.New("the order is not paid yet")

// askMore asks for a tip on the first order. Its name is the same each time, as
// that of a form which is sent again.
func (j *traveller) askMore(ctx context.Context) error {
	_, _, err := dbtest.InTx(ctx, j.s.pool, payments.EnterCharge, payments.FurtherCharge{ID: j.tip(), OrderID: j.placed.browser.ID,
		Purpose: payments.Tip, Amount: 300, Method: payments.Method{PaymentMethod: "pm_card_visa"}, Actor: "ada"})
	if err == nil {
		j.tipAsked()
	}
	return err
}

func (j *traveller) tip() string { return "pay_" + j.name }

// hearEarly delivers an event about a charge that is not planned yet, so that it is
// kept. It comes once: Stripe was told that it is taken, and whoever goes on has no
// more than what was kept.
func (j *traveller) hearEarly(ctx context.Context) error {
	var kept bool
	if err := j.s.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM operations WHERE kind = 'stripe-event' AND identity ->> 'eventId' = $1)`, j.early()).Scan(&kept); err != nil || kept {
		return err
	}
	charge, _, err := operations.Derive(payments.ChargeKind, map[string]int64{"orderId": j.placed.program.ID, "attempt": 1})
	if err != nil {
		return err
	}
	return j.s.events.Receive(ctx, payments.Event{ID: j.early(), Type: "payment_intent.created", Created: 1, APIVersion: payments.APIVersion,
		Object: "pi_" + j.name, PaymentIntent: "pi_" + j.name, Operation: charge})
}

func (j *traveller) early() string { return "evt_early_" + j.name }

// hear delivers an event about the first charge.
func (j *traveller) hear(ctx context.Context) error {
	var ref string
	if err := j.s.pool.QueryRow(ctx, `SELECT provider_ref FROM payments WHERE order_id = $1 AND purpose = 'order'`, j.placed.browser.ID).Scan(&ref); err != nil {
		return err
	}
	return j.s.events.Receive(ctx, payments.Event{ID: "evt_" + j.name, Type: "payment_intent.succeeded", Created: 1, APIVersion: "2023-10-16", Object: ref, PaymentIntent: ref})
}

// arrived checks that all of it has happened, and once.
func (j *traveller) arrived(t *testing.T) {
	t.Helper()
	s := j.s
	for _, o := range []orders.Order{j.placed.browser, j.placed.program, j.placed.held} {
		now, err := s.orders.OrderByID(context.Background(), o.ID)
		require.NoError(t, err)
		require.Equal(t, orders.Paid, now.State, "order %d", o.ID)
		require.Equal(t, 1, s.count(`SELECT count(*) FROM receipts WHERE order_id = $1 AND kind = 'paid'`, o.ID))
	}
	require.Equal(t, 1, s.count(`SELECT count(*) FROM refunds WHERE public_id = $1 AND state = 'succeeded'`, "rfd_"+j.name))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM additional_charges f JOIN payments p ON p.op_key = f.op_key
		WHERE f.public_id = $1 AND f.state = 'succeeded' AND p.purpose = 'tip' AND p.amount = 300`, j.tip()))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM payments WHERE order_id = $1 AND purpose = 'tip'`, j.placed.browser.ID))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE kind = 'stripe-event' AND identity ->> 'eventId' = $1 AND state = 'done'`, "evt_"+j.name))
	require.Equal(t, 1, s.count(`SELECT count(*) FROM operations WHERE kind = 'stripe-event' AND identity ->> 'eventId' = $1 AND outcome = 'succeeded' AND result ? 'charge'`, j.early()))
	require.Equal(t, 2, s.count(`SELECT count(*) FROM operations o JOIN orphan_payments n ON n.provider_ref = o.subject_id
		WHERE o.kind = 'orphan-return' AND o.outcome = 'succeeded' AND n.finalized_at IS NOT NULL AND n.provider_ref = ANY($1)`, j.nobody))
	freed, err := s.orders.OrderByID(context.Background(), j.placed.freed.ID)
	require.NoError(t, err)
	require.Equal(t, orders.Canceled, freed.State)
	placed := 4
	if j.cancel {
		placed++
		declined, err := s.orders.OrderByID(context.Background(), j.placed.declined.ID)
		require.NoError(t, err)
		require.Equal(t, orders.PaymentFailed, declined.State)
	}
	require.Equal(t, placed, s.count(`SELECT count(*) FROM orders WHERE id >= $1`, min(j.placed.browser.ID, j.placed.program.ID)))
}
