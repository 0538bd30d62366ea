//go:build slow

package admin_test

import (
	"context"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"once"
	"once/onceadmin"
	"once/oncestripe"
	"shop/internal/backoffice/auth"
	"shop/internal/dev/testutil/simtest"
	"shop/internal/orders"
	"shop/internal/payments"
	pt "shop/internal/payments/paymentstest"
	"shop/internal/payments/reconcile"
	"shop/internal/payments/stripe"
	"shop/internal/platform/mail"
	"shop/internal/receipts"
	"shop/internal/requests"
	"shop/internal/webhooks"
)

// waitReasons are the declared reasons with which no operation is ever stuck. The last line has those of what the
// shop does not use: Sync, RouteTo and a start time that can change. Nor does it call Create.
var waitReasons = strings.Fields(`
	outcome_unknown unknown_params
	requires_action processing searching provider_busy provider_unavailable
	awaiting_capture unmatched_event endpoint_slow endpoint_failing awaiting_probe
	mail_unavailable mail_configuration mail_refused recipient_unavailable render_failed
	syncing sync_paced conflicting_event since_too_late unlisted_object`)

// An exit is one way out of one stuck state.
type exit struct {
	reason once.Reason
	name   string
	// reach makes an operation stuck. Three days later, fix removes the cause, unless it is nil.
	reach func(f *fixture) (key once.Key, fix func())
	// actions are the buttons to press on the operation's page, or with "order/" on its order's. Workers run after
	// each.
	actions           string
	outcome           once.Outcome
	charged, refunded []int64 // at Stripe, in the end
}

var (
	paid, five = []int64{3600}, []int64{500}

	exits = []exit{
		{"permission_denied", "charge", failing(charge, "permission_denied", pt.CreateIntent), "Retry",
			once.Canceled, nil, nil}, // the customer no longer expects it
		{"permission_denied", "capture", failing(capture, "permission_denied", pt.CaptureIntent), "Retry",
			once.Succeeded, paid, nil},
		{"permission_denied", "void", failing(void, "permission_denied", pt.CancelIntent), "Retry",
			once.Succeeded, nil, nil},
		{"permission_denied", "refund sent", failing(refund, "permission_denied", pt.CreateRefund), "Retry, Retry",
			once.Succeeded, paid, five},
		{"permission_denied", "refund ended", failing(refund, "permission_denied", pt.CreateRefund), "Abandon, Abandon",
			once.Canceled, paid, nil},
		{"permission_denied", "return", failing(orphanReturn, "permission_denied", pt.CreateRefund), "Retry, Retry",
			once.Succeeded, []int64{777}, []int64{777}},

		{"refund_unconfirmed", "429, sent", unconfirmed("rate_limit"), "Check status, Retry",
			once.Succeeded, paid, five},
		{"refund_unconfirmed", "429, ended", unconfirmed("rate_limit"), "Abandon", once.Canceled, paid, nil},
		{"refund_unconfirmed", "500, sent", unconfirmed(stored500), "Retry", once.Succeeded, paid, five},
		{"refund_unconfirmed", "500, ended", unconfirmed(stored500), "Abandon", once.Canceled, paid, nil},
		{"server_error", "sent", abandonedAfter500, "Retry", once.Succeeded, paid, five},
		{"server_error", "ended", abandonedAfter500, "Abandon", once.Canceled, paid, nil},
		{"metadata_full", "refund", fullMetadata, "Retry", once.Succeeded, paid, five},

		{"request_rejected", "charge", failing(charge, "invalid_request", pt.CreateIntent), "Abandon",
			once.Canceled, nil, nil},
		{"request_rejected", "capture", failing(capture, "invalid_request", pt.CaptureIntent), "Retry",
			once.Succeeded, paid, nil},
		{"request_rejected", "refund", failing(refund, "invalid_request", pt.CreateRefund), "Retry, Retry",
			once.Succeeded, paid, five},
		{"request_rejected", "refund of a deleted payment", missingPayment(refund), "Abandon, Abandon",
			once.Canceled, paid, nil},
		{"request_rejected", "capture of a deleted payment", missingPayment(capture), "Abandon, Abandon",
			once.Canceled, nil, nil},

		{"amount_mismatch", "charge", wrongCharge, "Check status", once.Canceled, []int64{3610}, []int64{3610}},
		{"amount_mismatch", "refund", wrongRefund, "Abandon", once.Succeeded, paid, []int64{400}},
		{"amount_mismatch", "capture", wrongCapture, "Abandon", once.Failed, []int64{3000}, nil},
		{"unexpected_status", "charge", onlyAuthorized, "Check status", once.Succeeded, paid, nil},
		{"customer_mismatch", "charge", paidByACustomer, "Check status", once.Succeeded, paid, nil},

		{"invalid_params", "refund", damaged(`params = '"?"'`), "Retry", once.Succeeded, paid, five},
		{"invalid_result", "refund", damaged(`checkpoint = '{"oncestripe:refund": 1}'`), "Abandon", once.Canceled,
			paid, nil},
		{"step_skipped", "refund", refundSavedByOldWorker, "Retry", once.Succeeded, paid, five},
		{"too_many_failures", "refund", damaged(`failures = 50`), "Retry", once.Succeeded, paid, five},
		{"abandoned", "capture, sent", abandonedCapture, "Retry", once.Succeeded, paid, nil},
		{"abandoned", "capture, ended", abandonedCapture, "Abandon", once.Canceled, nil, nil},
		{"abandoned", "refund", damaged(`params = params || '{"new": 1}', cancel_requested = true`), "Abandon",
			once.Canceled, paid, nil},
		{"invalid_params", "event", undecodable(payments.EventKind), "Abandon", once.Failed, nil, nil},
		{"invalid_params", "webhook", undecodable(webhooks.DeliveryKind), "Abandon", once.Failed, nil, nil},
		{"invalid_params", "notice", undecodable(webhooks.NoticeKind), "Abandon", once.Failed, nil, nil},
		{"transaction_ended", "request", committedEarly, "Abandon", once.Failed, nil, nil},
		{"key_expired", "sent", step("send"), "Retry", once.Succeeded, nil, nil},
		{"key_expired", "found", step("send"), "Resolve", once.Succeeded, nil, nil},
		{"key_expired", "ended", step("send"), "Abandon", once.Canceled, nil, nil},
		{"invalid_step", "ended", step(""), "Abandon, Abandon", once.Canceled, nil, nil},

		{"unrouted_event", "stored", unroutedEvent, "Retry", once.Succeeded, paid, nil},
		{"unrouted_event", "ended", unroutedEvent, "Abandon", once.Failed, paid, nil},
		{"events_expired", "ended", expiredEvents, "Abandon", once.Failed, nil, nil},

		{"possibly_delivered", "sent", email("accept_then_drop", 0), "Retry", once.Succeeded, paid, nil},
		{"possibly_delivered", "found", email("accept_then_drop", 0), "Mark as delivered", once.Succeeded, paid, nil},
		{"possibly_delivered", "ended", email("accept_then_drop", 0), "Abandon", once.Failed, paid, nil},
		{"mail_retries_exhausted", "sent", email("tempfail", 31*day), "Retry", once.Succeeded, paid, nil},

		{"not_paid", "shipped", failedCapture, "order/Ship", once.Succeeded, paid, nil},
		{"not_paid", "ended", failedCapture, "Abandon", once.Failed, nil, nil},
		{"out_of_stock", "shipped", soldOut, "order/Ship", once.Succeeded, []int64{3600, 3600}, nil},
		{"disputed", "ended", disputed, "Abandon", once.Failed, paid, nil},
		{"payment_in_doubt", "shipped", refundedInStripe, "order/Ship", once.Succeeded, paid, five},
	}
)

const day, stored500 = 24 * time.Hour, "error_500_without_effect"

func TestExits_CoverEveryDeclaredReason(t *testing.T) {
	declaration := regexp.MustCompile(`\b[Rr]eason\w+ +(?:once\.)?Reason += "(\w+)"|StuckError\{\s*Reason: +"(\w+)"`)
	var declared []string
	// An added effect's reasons need no entry, because Resolve ends its operations whatever they are stuck for.
	for _, root := range []string{"../../../once", "../../payments", "../../receipts", "../../webhooks"} {
		require.NoError(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if path == "../../effects" { // an added effect has the library's exits, whatever its reasons
				return fs.SkipDir
			}
			if err != nil || filepath.Ext(path) != ".go" || strings.HasSuffix(path, "_test.go") {
				return err
			}
			source, err := os.ReadFile(path)
			for _, match := range declaration.FindAllStringSubmatch(string(source), -1) {
				declared = append(declared, match[1]+match[2])
			}
			return err
		}))
	}
	covered := slices.Clone(waitReasons)
	for _, e := range exits {
		covered = append(covered, string(e.reason))
	}
	slices.Sort(covered)
	require.ElementsMatch(t, declared, slices.Compact(covered), "add an exit for each reason, or list it as a wait")
}

func TestExits_EndTheOperationFromTheDashboard(t *testing.T) {
	for _, e := range exits {
		t.Run(fmt.Sprint(e.reason, "/", e.name), func(t *testing.T) {
			t.Parallel()
			f := newFixtureWithoutApproval(t)
			key, fix := e.reach(f)
			require.Equal(t, []any{once.Stuck, e.reason}, []any{f.Op(key).State, f.Op(key).Reason}, f.Op(key).Error)
			f.Advance(3 * day)
			if fix != nil {
				fix()
			}

			ada := f.newUser("ada", auth.Operator)
			page := ada.get("/admin/operations/" + string(key)).want(200)
			require.NotContains(t, page.Find("h1").Text(), ":", "the kind has a label")
			page.Find("#all-events").Remove()
			require.Equal(t, 1, strings.Count(page.Text(), strings.TrimSuffix(f.Op(key).Error, ".")), "the error")
			for label := range strings.SplitSeq(e.actions, ", ") {
				ada.press(f.Op(key), label)
				f.work()
			}

			require.Equal(t, e.outcome, f.Op(key).Outcome, f.Op(key).Error)
			require.Equal(t, e.charged, f.Charged())
			require.Equal(t, e.refunded, f.Refunded())
			require.Zero(t, f.Count(`SELECT count(*) FROM operations WHERE state <> 'done'`))
			require.Zero(t, f.Count(`SELECT count(*) FROM refunds WHERE state = 'requested'`), "no amount is reserved")
			f.Configure(stripe.Config{})
			f.RequireInvariants()
		})
	}
}

// press submits an action from the page of an operation or of its order.
func (b *browser) press(op once.Operation, label string) {
	b.T.Helper()
	path := "/admin/operations/" + string(op.Key)
	if action, ok := strings.CutPrefix(label, "order/"); ok {
		path, label = "/admin/orders/"+op.SubjectID, action
	}
	b.submitAction(b.get(path).want(200), label)
}

// submitAction follows a button on page, and submits its form with the given fields, every box checked and the first
// of any choice.
func (b *browser) submitAction(page response, label string, fields ...string) {
	b.T.Helper()
	link := page.href(fmt.Sprintf("main a[href*='/actions/']:matches(^%s$)", label))
	require.NotEmpty(b.T, link, "%s is not offered", label)

	page = b.get(link).want(200)
	form := with(page.form(link, "reason", "checked in Stripe"), fields...)
	for _, box := range page.Find("main [type=checkbox], main #outcome").EachIter() {
		form.Set(box.AttrOr("name", ""), box.AttrOr("value", ""))
	}
	b.post(link, form).want(303)
}

// work runs operations and syncs until none is due.
func (f *fixture) work() {
	for range 5 {
		for _, state := range []once.State{once.Pending, once.Waiting} {
			ops, err := onceadmin.NewQueries(f.Pool).List(f.T.Context(), onceadmin.Filter{State: state})
			require.NoError(f.T, err)
			for _, op := range ops {
				opts := &once.RunOptions{Early: state == once.Waiting}
				_, err := f.Ops.Run(f.T.Context(), op.Key, opts)
				require.NoError(f.T, err)
			}
		}
		f.RunSyncs()
	}
}

type reach = func(*fixture) (key once.Key, fix func())

func charge(f *fixture) once.Key  { _, key := f.Place(pt.Visa); return key }
func capture(f *fixture) once.Key { return f.RequestCapture(f.Authorized(), "cap_1", 3600) }
func void(f *fixture) once.Key    { return f.RequestVoid(f.Authorized(), "void_1") }
func refund(f *fixture) once.Key  { return f.RequestRefund(f.Paid(), "rfd_1", 500) }

func orphanReturn(f *fixture) (key once.Key) {
	intent := f.PayInStripe("")
	require.NoError(f.T, f.Service.SyncIntent(f.T.Context(), intent))
	f.InTx(func(tx pgx.Tx) (err error) {
		key, err = payments.RequestReturn(f.T.Context(), tx, f.Ops, intent, "ret_1")
		return err
	})
	return key
}

func failing(request func(*fixture) once.Key, fault, endpoint string) reach {
	return func(f *fixture) (once.Key, func()) {
		key := request(f)
		f.Fault(fault, endpoint, 0)
		return f.Run(key).Key, f.ClearFaults
	}
}

func unconfirmed(fault string) reach {
	return func(f *fixture) (once.Key, func()) {
		key, fix := failing(refund, fault, pt.CreateRefund)(f)
		f.Advance(21 * time.Hour)
		return f.Run(key).Key, fix
	}
}

func abandonedAfter500(f *fixture) (once.Key, func()) {
	key, fix := failing(refund, stored500, pt.CreateRefund)(f)
	return f.Abandon(key).Key, fix
}

func abandonedCapture(f *fixture) (once.Key, func()) {
	key, fix := failing(capture, stored500, pt.CaptureIntent)(f)
	return f.Abandon(key).Key, fix
}

func fullMetadata(f *fixture) (once.Key, func()) {
	order, form := f.Paid(), url.Values{}
	intent := f.Intent(f.IntentID(order))
	for i := range 50 - len(intent.Metadata) {
		form.Set(fmt.Sprintf("metadata[note%d]", i), "x")
	}
	update := func(form url.Values) { f.API(http.MethodPost, "/v1/payment_intents/"+intent.ID, form, nil) }
	update(form)
	return f.Run(f.RequestRefund(order, "rfd_1", 500)).Key, func() { update(url.Values{"metadata[note0]": {""}}) }
}

// missingPayment has a cause that nobody can remove.
func missingPayment(request func(*fixture) once.Key) reach {
	return func(f *fixture) (once.Key, func()) {
		key := request(f)
		f.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
			r.URL.Path = "/v1/payment_intents/pi_deleted"
			return false
		})
		return f.Run(key).Key, nil
	}
}

// confirmedAs runs a charge whose PaymentIntent has already been confirmed with other parameters.
func confirmedAs(f *fixture, change func(*oncestripe.Payment)) (_ once.Key, intentID string) {
	key := charge(f)
	p, requests := f.Params(key).Payment(), f.Gateway.Client().Requests()
	change(&p)
	intent, _, err := requests.CreateIntent(f.T.Context(), p, 1)
	require.NoError(f.T, err)
	_, _, err = requests.ConfirmIntent(f.T.Context(), key.Call("confirm"), intent.ID, p)
	require.NoError(f.T, err)
	return key, intent.ID
}

func wrongCharge(f *fixture) (once.Key, func()) {
	key, intent := confirmedAs(f, func(p *oncestripe.Payment) { p.Amount = 3610 })
	return f.Run(key).Key, func() { f.RefundInStripe(intent, 3610) }
}

func onlyAuthorized(f *fixture) (once.Key, func()) {
	key, intent := confirmedAs(f, func(p *oncestripe.Payment) { p.ManualCapture = true })
	return f.Run(key).Key, func() { f.CaptureInStripe(intent, 3600) }
}

// paidByACustomer is a guest's payment that was given a customer in Stripe, and that a restore has erased.
func paidByACustomer(f *fixture) (once.Key, func()) {
	var customer struct{ ID string }
	f.API(http.MethodPost, "/v1/customers", nil, &customer)
	key, intent := confirmedAs(f, func(p *oncestripe.Payment) { p.Customer = customer.ID })
	return f.Run(key).Key, func() { require.NoError(f.T, f.Service.SyncIntent(f.T.Context(), intent)) }
}

// wrongRefund is a request that a restore has erased, and that is repeated with another amount.
func wrongRefund(f *fixture) (once.Key, func()) {
	order := f.Paid()
	restore := f.Backup()
	f.Succeed(f.RequestRefund(order, "rfd_1", 400))
	restore()
	return f.Run(f.RequestRefund(order, "rfd_1", 500)).Key, nil
}

func wrongCapture(f *fixture) (once.Key, func()) {
	order := f.Authorized()
	restore := f.Backup()
	f.Succeed(f.RequestCapture(order, "cap_1", 3000))
	restore()
	return f.Run(f.RequestCapture(order, "cap_1", 3600)).Key, nil
}

// damaged is a refund as another version of the shop might leave it. Restoring it stands for a deployment.
func damaged(change string) reach {
	return func(f *fixture) (once.Key, func()) {
		op := f.Op(refund(f))
		f.Exec(`UPDATE operations SET `+change+` WHERE op_key = $1`, op.Key)
		return f.Run(op.Key).Key, func() {
			f.Exec(`UPDATE operations SET params = $2, checkpoint = NULL WHERE op_key = $1`, op.Key, op.Params)
		}
	}
}

// refundSavedByOldWorker is a pending refund that a 0.3.0 worker checkpointed after the migration had run.
func refundSavedByOldWorker(f *fixture) (once.Key, func()) {
	order, charge := f.Place("pm_card_pendingRefund")
	f.Succeed(charge)
	key := f.Run(f.RequestRefund(order, "rfd_1", 500)).Key
	f.Exec(`
		UPDATE operations
		SET checkpoint = checkpoint - 'oncestripe:refund' || jsonb_build_object('step:refund',
			jsonb_build_object('done', true, 'result', jsonb_build_object('id', provider_ref)))
		WHERE op_key = $1`, key)
	f.Advance(time.Minute)
	f.Run(key)
	return f.Retry(key).Key, nil // without consent, it stays stuck
}

func anyKind(name string) once.Kind[string, string] {
	return once.NewKind[string, string](name, func(id string) once.ID { return once.ID{"id": id} })
}

func undecodable(kind string) reach {
	return func(f *fixture) (once.Key, func()) {
		webhooks.NewService(f.Pool, webhooks.Config{}).Register(f.Ops)
		key, err := anyKind(kind).Enqueue(f.T.Context(), f.Ops, "?", nil)
		require.NoError(f.T, err)
		return f.Run(key).Key, nil
	}
}

func committedEarly(f *fixture) (once.Key, func()) {
	var key once.Key
	_, err := anyKind(requests.RequestKind).RunTx(f.T.Context(), f.Ops, "1", nil,
		func(ctx context.Context, tx pgx.Tx, k once.Key) (string, error) {
			key = k
			_, err := tx.Exec(ctx, `COMMIT`)
			return "", err
		})
	require.Error(f.T, err)
	return key, nil
}

// step is a day-old operation of a kind that uses once.Call, as one added to the shop would.
func step(name string) reach {
	return func(f *fixture) (once.Key, func()) {
		kind := anyKind("shipping-label")
		kind.Handle(f.Ops, func(ctx context.Context, op *once.Op, _ string) (string, error) {
			return once.Call(ctx, op, once.Step[string]{
				Name: name, Send: func(context.Context, *once.CallInfo) (string, error) { return "label", nil },
			})
		})
		key, err := kind.Enqueue(f.T.Context(), f.Ops, "1", &once.Options{RunAt: time.Now().Add(-day)})
		require.NoError(f.T, err)
		return f.Run(key).Key, nil
	}
}

// email is a receipt whose two attempts, the given time apart, meet a fault.
func email(fault string, apart time.Duration) reach {
	return func(f *fixture) (once.Key, func()) {
		inbox, addr := simtest.Inbox(f.T)
		transport, err := mail.NewSMTP(mail.SMTPConfig{URL: "smtp://" + addr, From: from})
		require.NoError(f.T, err)
		sender := receipts.NewSender(transport, from, f.Installation)
		receipts.NewService(f.Pool, f.Orders, sender, receipts.Config{}).Register(f.Ops)
		simtest.MailFault(f.T, inbox, fault, 2)

		key := f.planReceipt(f.Paid())
		f.Run(key)
		f.Advance(apart)
		return f.Run(key).Key, nil
	}
}

func failedCapture(f *fixture) (once.Key, func()) {
	order := f.Authorized()
	key := f.RequestShipment(order)
	captures, err := payments.Captures(f.T.Context(), f.Pool, order.ID)
	require.NoError(f.T, err)
	f.Abandon(captures[0].OpKey)
	return f.Run(key).Key, nil
}

func soldOut(f *fixture) (once.Key, func()) {
	stock := func() {
		f.InTx(func(tx pgx.Tx) error { return orders.SetStock(f.T.Context(), tx, "enamel-mug", new(2)) })
	}
	stock()
	order, charge := f.Place("pm_card_refundFail")
	intent, key := f.Succeed(charge).ProviderRef, f.RequestShipment(order)
	f.Succeed(f.RequestRefund(order, "rfd_1", 0))
	f.Paid()
	f.Advance(time.Minute)
	f.Notify("refund.updated", intent)
	_, err := f.Settle(intent, 0) // the customer takes the goods instead
	require.NoError(f.T, err)
	return f.Run(key).Key, stock
}

func disputed(f *fixture) (once.Key, func()) {
	order, charge := f.Place("pm_card_createDispute")
	f.Succeed(charge)
	return f.Run(f.RequestShipment(order)).Key, nil
}

func refundedInStripe(f *fixture) (once.Key, func()) {
	order := f.Paid()
	key := f.RequestShipment(order)
	f.RefundInStripe(f.IntentID(order), 500)
	return f.Run(key).Key, nil
}

// fetchEvents returns the operations that a fetch has set aside.
func fetchEvents(f *fixture) []once.Operation {
	r := reconcile.New(f.Pool, f.Ops, f.Gateway, f.Installation, f.Log)
	require.NoError(f.T, r.FetchInBackground(f.T.Context(), f.Ops))
	require.NoError(f.T, r.FetchEvents(f.T.Context(), new(reconcile.Report)))
	ops, err := onceadmin.NewQueries(f.Pool).List(f.T.Context(), onceadmin.Filter{Kind: payments.EventRetryKind})
	require.NoError(f.T, err)
	require.NotEmpty(f.T, ops)
	return ops
}

// unroutedEvent is an event that could not be stored, and that Stripe then fails to find.
func unroutedEvent(f *fixture) (once.Key, func()) {
	f.Paid()
	var fixed atomic.Bool
	f.Intercept(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.URL.Path, "/v1/events/") && !fixed.Load() {
			r.URL.Path = "/v1/events/evt_missing"
		}
		return false
	})
	f.Exec(`ALTER TABLE charges RENAME TO missing`)
	key := fetchEvents(f)[0].Key
	f.Exec(`ALTER TABLE missing RENAME TO charges`)
	return f.Run(key).Key, func() { fixed.Store(true) }
}

func expiredEvents(f *fixture) (once.Key, func()) {
	r := reconcile.New(f.Pool, f.Ops, f.Gateway, f.Installation, f.Log)
	require.NoError(f.T, r.FetchEvents(f.T.Context(), new(reconcile.Report)))
	f.Advance(31 * day)
	return fetchEvents(f)[0].Key, nil
}
