package stories

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"shop/templates/email"
)

// What the text of a letter says, its HTML says too.
func TestLettersAboutFurtherMoneySayTheSameInBothParts(t *testing.T) {
	t.Parallel()
	mail := storyReceipt().Order
	tip := email.ChargeView{Order: mail, ChargedAt: storyNow, Tip: true, Amount: usd(500), Total: storyTotal()}
	balance := tip
	balance.Tip = false
	failed := email.RefundFailedView{Order: mail, FailedAt: storyNow, Amount: usd(4800)}
	for name, l := range map[string]struct {
		subject, text, html string
		says                []string
	}{
		"tip": {email.ChargeSubject(tip), email.ChargeText(tip),
			page(t, email.ChargeHTML(tip)).Find("body").Text(),
			[]string{"Paid, thank you.", "receipt of your tip for order 1042", "$5.00", "Tip", "$285.00"}},
		"balance": {email.ChargeSubject(balance), email.ChargeText(balance),
			page(t, email.ChargeHTML(balance)).Find("body").Text(),
			[]string{"receipt of a further payment for order 1042", "This payment, of that"}},
		"refund": {email.RefundFailedSubject(failed), email.RefundFailedText(failed),
			page(t, email.RefundFailedHTML(failed)).Find("body").Text(), []string{"Your refund did not arrive.",
				"did not take the refund of $48.00", "another way to give it back", "Still to be given back"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			require.Contains(t, l.subject, "order 1042, $")
			require.NotContains(t, l.subject, " for order", "shop verify counts receipts of orders by that")
			for _, want := range l.says {
				require.Contains(t, strings.Join(strings.Fields(l.text), " "), want)
				require.Contains(t, strings.Join(strings.Fields(l.html), " "), want)
			}
		})
	}
}
