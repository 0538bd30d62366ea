package verify_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v76"

	"once"
	"once/onceadmin"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/jobs"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/payments/paymentstest"
	"shop/internal/payments/stripe"
	"shop/internal/platform/mail"
	"shop/internal/receipts"
	"shop/internal/verify"
)

const (
	day          = 24 * time.Hour
	firstOrder   = "order 1001"
	unknownOrder = "ord_unknown"
)

var unknownKey = once.Key(strings.Repeat("a", 64))

// fixture adds a relay and email to the payments fixture. Nothing runs until a test calls drain.
type fixture struct {
	*paymentstest.Fixture
	sources  verify.Sources
	relay    *outbox.Relay
	smtpAddr string
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	t.Parallel()
	f := &fixture{Fixture: paymentstest.New(t)}
	f.sources = verify.Sources{
		Pool: f.Pool, Provider: f.Gateway, Simulator: verify.Simulator{URL: f.StripeURL, Account: paymentstest.Account},
	}
	f.sources.InboxURL, f.smtpAddr = simtest.Inbox(t)

	queue, err := jobs.NewQueue(f.Pool, f.Ops, f.Log)
	require.NoError(t, err)
	f.relay = outbox.NewRelay(f.Pool, queue.Dispatch, outbox.RelayOptions{IdleTimeout: time.Minute})

	const from = "Once <orders@once.example>"
	transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + f.smtpAddr, From: from})
	require.NoError(t, err)
	sender := receipts.NewSender(transport, from, f.Installation)
	receipts.NewService(f.Pool, f.Orders, sender, receipts.Config{ShopURL: "http://shop.example"}).Register(f.Ops)
	return f
}

// drain dispatches messages and runs operations until none is pending.
func (f *fixture) drain() {
	f.T.Helper()
	ctx := f.T.Context()
	for {
		_, err := f.relay.RunOnce(ctx)
		require.NoError(f.T, err)
		pending, err := onceadmin.NewQueries(f.Pool).List(ctx, onceadmin.Filter{State: once.Pending})
		require.NoError(f.T, err)
		if len(pending) == 0 {
			return
		}
		for _, op := range pending {
			_, err := f.Ops.Run(ctx, op.Key, nil)
			require.NoError(f.T, err)
		}
	}
}

func (f *fixture) order(card string) orders.Order {
	order, _ := f.Place(card)
	f.drain()
	return order
}

func (f *fixture) paid() orders.Order     { return f.order(paymentstest.Visa) }
func (f *fixture) declined() orders.Order { return f.order(paymentstest.Declined) }

func (f *fixture) stocked() orders.Order {
	f.Exec(`UPDATE products SET stock = 10, supplied = 10`)
	return f.paid()
}

func (f *fixture) authorized() orders.Order {
	defer f.drain()
	return f.Authorized()
}

func (f *fixture) captured() orders.Order {
	defer f.drain()
	order := f.Authorized()
	f.RequestCapture(order, "cap_1", 1000)
	return order
}

func (f *fixture) tipped() orders.Order {
	defer f.drain()
	order := f.paid()
	f.RequestCharge(order, "pay_tip", payments.Tip, 300)
	return order
}

func (f *fixture) refunded() orders.Order {
	defer f.drain()
	order := f.paid()
	f.RequestRefund(order, "rfd_1", 1000)
	return order
}

// latest returns the newest operation of a kind.
func (f *fixture) latest(kind string) once.Operation {
	f.T.Helper()
	ops, err := onceadmin.NewQueries(f.Pool).List(f.T.Context(), onceadmin.Filter{Kind: kind, Limit: 1})
	require.NoError(f.T, err)
	require.NotEmpty(f.T, ops, "no %s operation", kind)
	return ops[0]
}

func (f *fixture) markStuck(key once.Key) {
	f.Exec(`UPDATE operations SET state = 'stuck', due_at = NULL, error = 'test' WHERE op_key = $1`, key)
}

// post sends a request directly to Stripe and returns the ID in the response.
func (f *fixture) post(path, idempotencyKey string, form url.Values) string {
	f.T.Helper()
	req, err := http.NewRequest(http.MethodPost, f.StripeURL+path, strings.NewReader(form.Encode()))
	require.NoError(f.T, err)
	req.SetBasicAuth(paymentstest.SecretKey, "")
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if idempotencyKey != "" {
		req.Header.Set("Idempotency-Key", idempotencyKey)
	}
	resp, err := http.DefaultClient.Do(req)
	require.NoError(f.T, err)
	defer resp.Body.Close()
	require.Equal(f.T, http.StatusOK, resp.StatusCode)

	var object struct{ ID string }
	require.NoError(f.T, json.NewDecoder(resp.Body).Decode(&object))
	return object.ID
}

// plantCharge charges $36.00 directly at Stripe as an order's initial payment.
// overrides are form fields and values.
func (f *fixture) plantCharge(orderID string, overrides ...string) string {
	form := url.Values{
		"amount": {"3600"}, "currency": {"usd"}, "payment_method_types[]": {"card"},
		"payment_method": {paymentstest.Visa}, "confirm": {"true"}, "metadata[installation]": {f.Installation.ID},
		"metadata[order_id]": {orderID}, "metadata[payment_id]": {orderID}, "metadata[generation]": {"1"},
	}
	for pair := range slices.Chunk(overrides, 2) {
		form.Set(pair[0], pair[1])
	}
	return f.post("/v1/payment_intents", "", form)
}

// plantRefund refunds $10.00 directly at Stripe in the name of an operation.
func (f *fixture) plantRefund(order orders.Order, key once.Key) string {
	return f.post("/v1/refunds", "", url.Values{
		"payment_intent": {f.IntentID(order)}, "amount": {"1000"},
		"metadata[operation]": {string(key)}, "metadata[" + stripe.MetadataRefund + "]": {"rfd_1"},
	})
}

func (f *fixture) syncIntent(order orders.Order) {
	require.NoError(f.T, f.Service.SyncIntent(f.T.Context(), f.IntentID(order)))
	f.drain()
}

func (f *fixture) returnOrphan(intentID string) {
	f.InTx(func(tx pgx.Tx) error {
		_, err := payments.RequestReturn(f.T.Context(), tx, f.Ops, intentID, "ret_"+intentID)
		return err
	})
	f.drain()
}

// editedIntents calls edit for each listed PaymentIntent.
type editedIntents struct {
	verify.Provider
	edit func(*sdk.PaymentIntent)
}

func (e editedIntents) PaymentIntents(ctx context.Context, r stripe.Range, fn func(*sdk.PaymentIntent) error) error {
	return e.Provider.PaymentIntents(ctx, r, func(pi *sdk.PaymentIntent) error {
		e.edit(pi)
		return fn(pi)
	})
}

func (f *fixture) verify() verify.Report {
	f.T.Helper()
	report, err := verify.Run(f.T.Context(), f.sources)
	require.NoError(f.T, err)
	require.Len(f.T, report.Results, len(verify.Invariants()))
	return report
}

func (f *fixture) result(id string) verify.Result {
	results := f.verify().Results
	return results[slices.IndexFunc(results, func(r verify.Result) bool { return r.ID == id })]
}

// findings maps invariant IDs to the prefixes of the expected subjects, in report order.
type findings map[string][]string

func (f *fixture) requireClean()                   { f.T.Helper(); f.requireFindings(nil, nil) }
func (f *fixture) requireViolations(want findings) { f.T.Helper(); f.requireFindings(want, nil) }
func (f *fixture) requirePending(want findings)    { f.T.Helper(); f.requireFindings(nil, want) }

// requireFindings checks that the report contains exactly the given findings.
func (f *fixture) requireFindings(violations, pending findings) {
	f.T.Helper()
	matches := func(v verify.Violation, prefix string) bool {
		return strings.HasPrefix(v.Subject, prefix) && v.Detail != ""
	}
	report := f.verify()
	var table strings.Builder
	require.NoError(f.T, report.Print(&table))
	for _, r := range report.Results {
		message := fmt.Sprintf("%s: want violations %q, pending %q\n%s", r.ID, violations[r.ID], pending[r.ID], &table)
		require.True(f.T, slices.EqualFunc(r.Violations, violations[r.ID], matches), message)
		require.True(f.T, slices.EqualFunc(r.PendingItems, pending[r.ID], matches), message)
	}
	require.Equal(f.T, len(violations) > 0, report.Err() != nil)
}

func (f *fixture) shipped() orders.Order {
	order := f.paid()
	f.Succeed(f.RequestShipment(order))
	return order
}
