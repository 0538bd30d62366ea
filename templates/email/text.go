package email

import (
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"shop/internal/platform/money"
	"shop/templates/ui"
)

// textWidth is how wide the text of a mail is. Mail programs wrap at 72 to 78.
const textWidth = 64

var (
	// plainName is a name as people have it: no numbers to call, no signs.
	plainName = regexp.MustCompile(`^[\pL\pM][\pL\pM '’.-]{0,59}$`)
	// likeAddress is what mail programs turn into a link.
	likeAddress = regexp.MustCompile(`\pL\.\pL{2,}`)
)

// mailGreeting addresses the buyer, or nobody when there is no name. Who typed it
// may be a stranger who typed somebody else's address as well: our letters carry no
// messages of theirs.
func mailGreeting(v Order) string {
	name := oneLine(v.Name)
	if !plainName.MatchString(name) || likeAddress.MatchString(name) {
		return "Hello."
	}
	return "Hello " + name + "."
}

// storeTime prints a moment in the zone that it carries, to the minute.
func storeTime(t time.Time) string { return t.Format("2 January 2006, 15:04 MST") }

// textMail writes the text part of a mail: a greeting, paragraphs, a table and
// the address of the order's page. Lines end in "\n".
type textMail struct{ strings.Builder }

func (b *textMail) begin(v Order, words string) {
	b.WriteString(strings.ToUpper(ui.ShopName) + "\n\n" + oneLine(mailGreeting(v)) + "\n\n" + wrap(words) + "\n")
	b.rule()
}

func (b *textMail) rule() { b.WriteString(strings.Repeat("-", textWidth) + "\n") }

func (b *textMail) lines(lines []ui.LineItem) {
	for _, l := range lines {
		b.WriteString(textRow(l.QuantityText()+" x "+oneLine(l.Name), l.Total.Format()))
		if l.Quantity > 1 {
			b.WriteString("    " + l.UnitPrice.Format() + " each\n")
		}
	}
}

func (b *textMail) end(v Order, label string, total money.Money) string {
	b.rule()
	b.WriteString(textRow(label, total.Format()) + "\n")
	b.WriteString("Your order: " + v.OrderURL + "\n")
	b.WriteString("Order id:   " + v.PublicID + "\n")
	if v.Demo {
		b.WriteString("\nDemo shop: no real money moved.\n")
	}
	return b.String()
}

// wrap breaks text at spaces so that no line is wider than the mail.
func wrap(text string) string {
	var b strings.Builder
	width := 0
	for i, word := range strings.Fields(text) {
		n := utf8.RuneCountInString(word)
		switch {
		case i == 0:
		case width+1+n > textWidth:
			b.WriteByte('\n')
			width = 0
		default:
			b.WriteByte(' ')
			width++
		}
		b.WriteString(word)
		width += n
	}
	return b.String() + "\n"
}

// textRow sets a label at the left and an amount at the right. A label that
// leaves no room for the amount is broken over lines, at spaces where it has
// any, and the amount stands on the last of them.
func textRow(label, amount string) string {
	room := textWidth - utf8.RuneCountInString(amount) - 2
	var b strings.Builder
	rest := []rune(label)
	for len(rest) > room {
		cut := room
		for i := room; i > room/2; i-- {
			if rest[i] == ' ' {
				cut = i
				break
			}
		}
		b.WriteString(strings.TrimRight(string(rest[:cut]), " ") + "\n")
		rest = []rune("    " + strings.TrimLeft(string(rest[cut:]), " "))
	}
	b.WriteString(string(rest) + strings.Repeat(" ", textWidth-len(rest)-utf8.RuneCountInString(amount)) + amount +
		"\n")
	return b.String()
}

// oneLine keeps a name from writing lines of its own into the text mail.
func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }
