package jobs_test

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/verify"
)

// becomes waits until an order is in a state and returns it.
func (s *shop) becomes(o orders.Order, want orders.State) (got orders.Order) {
	s.t.Helper()
	require.Eventually(s.t, func() (ok bool) {
		var err error
		got, err = s.orders.Order(context.Background(), o.PublicID)
		return err == nil && got.State == want
	}, 60*time.Second, 20*time.Millisecond, "order %d becomes %s", o.ID, want)
	return got
}

func (s *shop) placeHeld(email string) (order orders.Order) {
	s.t.Helper()
	ctx := context.Background()
	payment, err := json.Marshal(payments.Method{PaymentMethod: "pm_card_visa", Capture: payments.CaptureManual})
	require.NoError(s.t, err)
	require.NoError(s.t, pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) (err error) {
		order, err = s.orders.PlaceRequest(ctx, tx, orders.Request{Buyer: orders.Buyer{Email: email, Name: "Ada"},
			Lines: []orders.RequestLine{{SKU: "enamel-mug", Quantity: 2}}, Payment: payment})
		return err
	}))
	s.relay.Wake()
	return order
}

// The whole way of held money: set aside, taken in part, charged further, given
// back; nothing is said to be paid before it is, and the receipt says what was taken.
func TestHeldMoneyGoesItsWholeWay(t *testing.T) {
	t.Parallel()
	ctx := context.Background()
	s := newShop(t)
	s.run()
	order := s.placeHeld("held@example.com")
	s.becomes(order, orders.Authorized)
	s.settled()
	require.Empty(t, s.mails("held@example.com"), "nothing was taken, so there is no receipt")
	require.Zero(t, s.charges())

	_, _, err := dbtest.InTx(ctx, s.pool, payments.EnterCapture, payments.CaptureRequest{ID: "cap_1", OrderID: order.ID, Amount: 2000, Reason: "one mug was sent", Actor: "ada"})
	require.NoError(t, err)
	s.relay.Wake()
	require.Equal(t, int64(2000), s.becomes(order, orders.Paid).Taken.Amount)
	s.settled()
	require.Len(t, s.mails("held@example.com"), 1)
	require.Contains(t, s.newestMail("held@example.com"), "$20.00")

	for _, more := range []payments.FurtherCharge{
		{ID: "pay_tip", Purpose: payments.Tip, Amount: 300}, {ID: "pay_rest", Purpose: payments.Balance},
	} {
		more.OrderID, more.Actor, more.Method = order.ID, "ada", payments.Method{PaymentMethod: "pm_card_visa"}
		_, _, err = dbtest.InTx(ctx, s.pool, payments.EnterCharge, more)
		require.NoError(t, err)
	}
	s.relay.Wake()
	require.Eventually(t, func() bool { return s.count(`SELECT count(*) FROM additional_charges WHERE state = 'succeeded'`) == 2 }, 60*time.Second, 20*time.Millisecond)
	_, _, err = dbtest.InTx(ctx, s.pool, payments.EnterRefund, payments.RefundRequest{ID: "rfd_1", OrderID: order.ID, Payment: "pay_tip", Reason: "by mistake", Actor: "ada"})
	require.NoError(t, err)

	other := s.placeHeld("void@example.com")
	s.becomes(other, orders.Authorized)
	_, _, err = dbtest.InTx(ctx, s.pool, payments.EnterVoid, payments.VoidRequest{ID: "void_1", OrderID: other.ID, Reason: "out of stock", Actor: "ada"})
	require.NoError(t, err)
	s.relay.Wake()
	s.becomes(other, orders.Canceled)
	s.settled()
	require.Empty(t, s.mails("void@example.com"))
	report, err := verify.Run(ctx, verify.Sources{Pool: s.pool, Provider: s.gateway, InboxURL: s.inbox, Simulator: verify.Simulator{URL: s.stripe, Account: "journey"}})
	require.NoError(t, err)
	require.NoError(t, report.Err())
	require.True(t, report.Drained)
}

// newestMail is the newest letter to an address, as the inbox shows it to programs.
func (s *shop) newestMail(to string) string {
	s.t.Helper()
	var list struct{ Messages []struct{ ID int64 } }
	s.getJSON(s.inbox+"/api/messages?to="+to, &list)
	require.NotEmpty(s.t, list.Messages)
	raw, err := json.Marshal(list.Messages[0].ID)
	require.NoError(s.t, err)
	resp, err := http.Get(s.inbox + "/api/messages/" + string(raw))
	require.NoError(s.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	require.NoError(s.t, err)
	return string(body)
}
