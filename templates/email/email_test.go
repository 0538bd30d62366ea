package email

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

var (
	testTime  = time.Date(2026, time.November, 30, 18, 53, 0, 0, time.UTC)
	testOrder = Order{
		Number: "1042", PublicID: "ord_1", Name: "Ada", OrderURL: "http://localhost/orders/ord_1",
		ShopName: "Once",
	}
	testLines = []ui.LineItem{{Name: "Enamel mug", Quantity: 2, UnitPrice: usd(2400), Total: usd(4800)}}
)

func usd(cents int64) money.Money { return money.Money{Amount: cents, Currency: "usd"} }

func ExampleReceipt() {
	v := ReceiptView{Order: testOrder, PaidAt: testTime, Lines: testLines, Total: usd(4800), Captured: usd(4800)}
	fmt.Print(Receipt(v).Text())
	// Output:
	// ONCE
	//
	// Hello Ada.
	//
	// Payment received. This is your receipt for order 1042, paid on
	// November 30, 2026, 18:53 UTC.
	//
	// ----------------------------------------------------------------
	// 2 x Enamel mug                                            $48.00
	//     $24.00 each
	// ----------------------------------------------------------------
	// Amount paid                                               $48.00
	//
	// View order: http://localhost/orders/ord_1
	// Order ID:   ord_1
}

func TestMessage_TextAndHTMLAgree(t *testing.T) {
	t.Parallel()
	order, total, tags := testOrder, usd(4800), regexp.MustCompile(`<[^>]*>`)
	order.FooterNote = "Closed on Sundays."
	order.Zone = time.FixedZone("CET", 3600)
	expiry := testTime
	for subject, tt := range map[string]struct {
		message Message
		want    []string
	}{
		"receipt for order 1042, $30.00": {
			Receipt(ReceiptView{Order: order, Lines: testLines, Total: total, Captured: usd(3000)}),
			[]string{"Enamel mug", "$24.00", "Order total $48.00", "Amount paid $30.00"},
		},
		"tip for order 1042, $5.00": {
			Charge(ChargeView{Order: order, Tip: true, Amount: usd(500), Total: total}),
			[]string{"Order total $48.00", "Tip $5.00"},
		},
		"additional payment for order 1042, $5.00": {
			Charge(ChargeView{Order: order, Amount: usd(500), Total: total}),
			[]string{"Additional payment $5.00"},
		},
		"refund for order 1042, $10.00": {
			Refund(RefundView{Order: order, Amount: usd(1000), Paid: total, Net: usd(1800)}),
			[]string{"Amount paid $48.00 This refund -$10.00 Previous refunds -$20.00", "Adjusted total $18.00"},
		},
		"refund not completed for order 1042, $48.00": {
			RefundFailed(RefundFailedView{Order: order, Amount: total}),
			[]string{"disregard the receipt", "Not refunded $48.00"},
		},
		"reminder for order 1042, $48.00 due": {
			Reminder(ReminderView{Order: order, Total: total, Until: expiry}),
			[]string{"If you have not paid since", "until November 30, 2026, 19:53 CET", "Amount due $48.00"},
		},
	} {
		require.Equal(t, "Once: "+subject, tt.message.Subject)
		var markup strings.Builder
		require.NoError(t, tt.message.HTML().Render(t.Context(), &markup))
		require.Contains(t, markup.String(), `href="`+order.OrderURL+`"`)
		for _, want := range append(tt.want, "Hello Ada.", order.FooterNote) {
			require.Contains(t, oneLine(tt.message.Text()), want)
			require.Contains(t, oneLine(tags.ReplaceAllString(markup.String(), " ")), want)
		}
	}
}

func TestRefund_FirstRefundOmitsPreviousRefunds(t *testing.T) {
	t.Parallel()
	require.NotContains(t, Refund(RefundView{Amount: usd(100), Paid: usd(300), Net: usd(200)}).Text(), "Previous")
}

func TestText_WrapsLongNamesAndAlignsByRune(t *testing.T) {
	t.Parallel()
	yen := money.Money{Amount: 14400, Currency: "jpy"}
	item := ui.LineItem{Name: strings.Repeat("wörd\n", 30) + strings.Repeat("Ö", 90), Quantity: 1, Total: yen}
	text := Receipt(ReceiptView{Lines: []ui.LineItem{item}, Total: yen, Captured: yen}).Text()
	require.NotRegexp(t, `.{65}`, text)
	require.Len(t, regexp.MustCompile(`(?m)^.{57}¥14,400$`).FindAllString(text, -1), 2)
}

func TestGreeting_RejectsInjectedContent(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"":                            "Hello.",
		"Win at casino.example now":   "Hello.",
		"https://x.y":                 "Hello.",
		"Claim your refund at t.me":   "Hello.",
		"To cancel call 888 555 0142": "Hello.",
		"Eve\n\nTotal  nothing":       "Hello Eve Total nothing.",
		"李小龍":                         "Hello 李小龍.",
		"Siobhán O’Neill-Smith":       "Hello Siobhán O’Neill-Smith.",
		"J.R.R. Tolkien":              "Hello J.R.R. Tolkien.",
		"Dr. Ada":                     "Hello Dr. Ada.",
	} {
		require.Contains(t, Message{order: Order{Name: name}}.Text(), "\n"+want+"\n")
	}
}
