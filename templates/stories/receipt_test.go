package stories

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"shop/templates/email"
	"shop/templates/ui"
)

func storyReceipt() email.ReceiptView {
	return email.ReceiptView{Order: storyMail(), PaidAt: storyNow, Lines: storyLines(), Total: storyTotal(),
		Taken: storyTotal()}
}

func storyMail() email.Order {
	return email.Order{Number: "1042", PublicID: "ord_01jdy3m2q8", Name: "Ada Lovelace",
		OrderURL: "http://localhost:8080/orders/ord_01jdy3m2q8", Demo: true}
}

const wantReceipt = `ONCE

Hello Ada Lovelace.

Paid, thank you. This is the receipt for order 1042, paid on 30
November 2026, 18:53 UTC.

----------------------------------------------------------------
1 x Steel scissors                                        $48.00
2 x Enamel mug                                            $48.00
    $24.00 each
1 x Brass lamp                                           $189.00
----------------------------------------------------------------
Total                                                    $285.00

Your order: http://localhost:8080/orders/ord_01jdy3m2q8
Order id:   ord_01jdy3m2q8

Demo shop: no real money moved.
`

func TestReceiptText_IsAligned(t *testing.T) {
	t.Parallel()
	require.Equal(t, wantReceipt, email.ReceiptText(storyReceipt()))
}

func TestReceiptText_InYenHasNoDecimals(t *testing.T) {
	t.Parallel()
	v := storyReceipt()
	v.Lines, v.Total = yenLines(), jpy(14400)
	text := email.ReceiptText(v)
	require.Contains(t, text, "¥14,400\n")
	require.NotContains(t, text, ".00")
	for _, row := range rowsWith(text, "¥14,400") {
		require.Equal(t, 64, utf8.RuneCountInString(row), "counted in characters, not bytes")
	}
}

func TestReceiptText_BreaksLongNamesAndKeepsTheColumn(t *testing.T) {
	t.Parallel()
	v := storyReceipt()
	v.Lines = []ui.LineItem{{Name: strings.Repeat("word ", 30) + strings.Repeat("W", 90), Quantity: 1,
		UnitPrice: usd(100), Total: usd(100)}}
	v.Name = "Eve\n\nTotal  nothing"
	text := email.ReceiptText(v)
	for row := range strings.SplitSeq(text, "\n") {
		require.LessOrEqual(t, utf8.RuneCountInString(row), 64, row)
	}
	require.Len(t, rowsWith(text, "$1.00"), 1)
	require.Contains(t, text, "Hello Eve Total nothing.\n", "a name cannot write lines of its own")
}

// A stranger orders in the name of an advertisement, with somebody else's address.
func TestReceiptText_CarriesNoLinkOfAStranger(t *testing.T) {
	t.Parallel()
	v := storyReceipt()
	for name, greeting := range map[string]string{"Win at casino.example now": "Hello.", "https://x.y": "Hello.",
		"Your refund waits at t.me":   "Hello.",
		"To cancel call 888 555 0142": "Hello.", "李小龍": "Hello 李小龍.",
		"Siobhán O’Neill-Smith": "Hello Siobhán O’Neill-Smith.", "J.R.R. Tolkien": "Hello J.R.R. Tolkien.",
		"Dr. Ada": "Hello Dr. Ada."} {
		v.Name = name
		require.Contains(t, email.ReceiptText(v), "\n"+greeting+"\n")
	}
}

func TestReceiptText_GreetsNobodyByNoName(t *testing.T) {
	t.Parallel()
	v := storyReceipt()
	v.Name, v.Demo = "", false
	text := email.ReceiptText(v)
	require.Contains(t, text, "Hello.\n")
	require.NotContains(t, text, "Demo")
}

func TestReceiptSubject_NamesOrderAndTotal(t *testing.T) {
	t.Parallel()
	require.Equal(t, "Once: receipt for order 1042, $285.00", email.ReceiptSubject(storyReceipt()))
}

func TestReceiptHTML_SaysWhatTheTextSays(t *testing.T) {
	t.Parallel()
	doc := page(t, email.ReceiptHTML(storyReceipt()))
	text := strings.Join(strings.Fields(doc.Find("body").Text()), " ")
	for _, want := range []string{
		"Hello Ada Lovelace.", "order 1042", "30 November 2026, 18:53 UTC", "2 × $24.00", "$189.00",
		"Total$285.00", "no real money moved",
	} {
		require.Contains(t, text, want)
	}
	require.Equal(t, "http://localhost:8080/orders/ord_01jdy3m2q8", attr(t, doc, "a", "href"))
	require.Contains(t, doc.Find("style").Text(), "prefers-color-scheme: dark")
}

func rowsWith(text, part string) []string {
	var rows []string
	for row := range strings.SplitSeq(text, "\n") {
		if strings.Contains(row, part) {
			rows = append(rows, row)
		}
	}
	return rows
}

const wantRefund = `ONCE

Hello Ada Lovelace.

$48.00 goes back to you. We gave it back on 30 November 2026,
18:53 UTC, to the card that paid for order 1042. Banks show it
within five to ten business days.

----------------------------------------------------------------
Order 1042                                               $285.00
This refund                                              -$48.00
Refunded before                                          -$20.00
----------------------------------------------------------------
Remains paid                                             $217.00

Your order: http://localhost:8080/orders/ord_01jdy3m2q8
Order id:   ord_01jdy3m2q8

Demo shop: no real money moved.
`

func TestRefundText_AddsUp(t *testing.T) {
	t.Parallel()
	v := email.RefundView{Order: storyMail(), RefundedAt: storyNow, Amount: usd(4800), Paid: storyTotal(),
		Kept: usd(21700)}
	require.Equal(t, wantRefund, email.RefundText(v))
	require.Equal(t, "Once: refund for order 1042, $48.00", email.RefundSubject(v))
	doc := page(t, email.RefundHTML(v))
	text := strings.Join(strings.Fields(doc.Find("body").Text()), " ")
	for _, want := range []string{
		"$48.00 goes back to you.", "−$48.00", "−$20.00", "Remains paid$217.00", "order 1042",
	} {
		require.Contains(t, text, want)
	}
	v.Kept = usd(23700)
	require.NotContains(t, email.RefundText(v), "Refunded before", "the first refund has none before it")
}

func TestReminderText_SaysUntilWhenAndHow(t *testing.T) {
	t.Parallel()
	berlin, err := time.LoadLocation("Europe/Berlin")
	require.NoError(t, err)
	v := email.ReminderView{Order: storyMail(), Lines: storyLines(), Total: storyTotal(), Until: storyNow.In(berlin)}
	text := email.ReminderText(v)
	require.Contains(t, strings.Join(strings.Fields(text), " "),
		"nothing was charged. You can pay with another card until 30 November 2026, 19:53 CET;")
	require.Contains(t, text, "To pay                                                   $285.00\n")
	require.Contains(t, text, "http://localhost:8080/orders/ord_01jdy3m2q8")
	for row := range strings.SplitSeq(text, "\n") {
		require.LessOrEqual(t, utf8.RuneCountInString(row), 64, row)
	}
	doc := page(t, email.ReminderHTML(v))
	require.Equal(t, v.OrderURL, attr(t, doc, "a", "href"))
	require.Equal(t, "Once: reminder for order 1042, $285.00 is not paid yet", email.ReminderSubject(v))
}
