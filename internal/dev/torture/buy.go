package torture

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/PuerkitoBio/goquery"
)

// buyAsProgram orders through the API: one key for the purchase, sent again with
// the same key and body until there is an answer, and sometimes once more after it.
func (r *run) buyAsProgram(ctx context.Context, p *purchase, rnd *rand.Rand) {
	s := r.newShopper(rnd, nil)
	wish := map[string]any{"email": p.Email, "name": p.Name, "payment_method": p.Card, "lines": []map[string]any{{"sku": p.SKU, "quantity": p.Pieces}}}
	if p.Held {
		wish["capture_method"] = "manual"
	}
	body, err := json.Marshal(wish)
	if err != nil {
		r.book.problem(p, "writing its request: %v", err)
		return
	}
	header := http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + r.w.APIKey},
		"Idempotency-Key": {fmt.Sprintf("torture-%d-%d", r.Seed, p.N)}}
	note := func(a reply) {
		var placed struct {
			ID    string `json:"id"`
			Total int64  `json:"total"`
		}
		if a.status != http.StatusCreated || json.Unmarshal(a.body, &placed) != nil || placed.ID == "" {
			r.book.problem(p, "the API answered %d %s", a.status, short(a.body))
			return
		}
		r.book.answer(p, placed.ID, placed.Total)
	}
	order := request{method: http.MethodPost, path: "/api/v1/orders", header: header, body: string(body), each: note}
	r.insist(ctx, s, order)
	if rnd.IntN(10) == 0 { // a program that lost its notes
		r.insist(ctx, s, order)
	}
	if p.Held && p.ID != "" {
		r.endHold(ctx, s, p, header)
	}
	r.goToTheBank(ctx, s, p) // the program shows its shopper the link
}

// endHold takes the money that is held for a purchase, or gives the hold up, with
// one key for the wish.
func (r *run) endHold(ctx context.Context, s *shopper, p *purchase, header http.Header) {
	charge := r.heldCharge(ctx, s, p, header)
	if charge == "" {
		return // it stays held, which is an end too
	}
	end := request{method: http.MethodPost, path: "/api/v1/charges/" + charge + "/captures", header: header.Clone(), body: "{}"}
	wanted := "paid"
	if s.rnd.IntN(4) == 0 {
		end.path, wanted = "/api/v1/charges/"+charge+"/voids", "canceled"
	}
	end.header.Set("Idempotency-Key", header.Get("Idempotency-Key")+"-end")
	p.EndSent = true
	if a := r.insist(ctx, s, end); a.status == http.StatusAccepted {
		p.End = wanted
	} else if a.status != 0 {
		r.book.problem(p, "the end of its hold was answered with %d %s", a.status, short(a.body))
	}
}

// heldCharge waits until the money is held and returns the charge; "" when it is not for half a minute.
func (r *run) heldCharge(ctx context.Context, s *shopper, p *purchase, header http.Header) string {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		a := s.send(ctx, s.webs[s.rnd.IntN(len(s.webs))], request{method: http.MethodGet, path: "/api/v1/orders/" + p.ID + "/charges", header: header})
		var list struct {
			Data []struct {
				ID    string `json:"id"`
				State string `json:"state"`
			} `json:"data"`
		}
		if a.status == http.StatusOK && json.Unmarshal(a.body, &list) == nil && len(list.Data) == 1 && list.Data[0].State == "authorized" {
			return list.Data[0].ID
		}
		pause(ctx, time.Second)
	}
	return ""
}

// buyAsBrowser fills a cart, reads the checkout page and submits its form, as a
// browser without scripts does.
func (r *run) buyAsBrowser(ctx context.Context, p *purchase, rnd *rand.Rand) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		r.book.problem(p, "making a cookie jar: %v", err)
		return
	}
	s := r.newShopper(rnd, jar)
	r.insist(ctx, s, page("/"))
	add, err := readForm(r.insist(ctx, s, page("/products/"+p.SKU)).body, "/cart/items")
	if err != nil {
		r.book.problem(p, "reading the page of %s: %v", p.SKU, err)
		return
	}
	add.Set("quantity", strconv.Itoa(p.Pieces))
	if a := r.insist(ctx, s, form("/cart/items", add, nil)); a.status != http.StatusSeeOther {
		if a.status != 0 {
			r.book.problem(p, "the cart answered %d", a.status)
		}
		return
	}
	checkout := r.insist(ctx, s, page("/checkout"))
	fields, total, err := readCheckout(checkout.body)
	if err != nil {
		if checkout.status != 0 {
			r.book.problem(p, "reading the checkout page (%d, to %q): %v", checkout.status, checkout.location, err)
		}
		return
	}
	fill := func() string {
		fields.Set("name", p.Name)
		fields.Set("email", p.Email)
		fields.Set("payment_method", p.Card)
		return fields.Encode()
	}
	fill()
	pay := form("/checkout", fields, func(a reply) {
		id, isOrder := strings.CutPrefix(a.location, "/orders/")
		if a.status != http.StatusSeeOther || !isOrder {
			r.book.problem(p, "the checkout answered %d, to %q", a.status, a.location)
			return
		}
		r.book.answer(p, id, total)
	})
	// A click of a moment ago may have changed the cart only now: look again, and
	// pay what the page shows. An empty cart means that the order is placed.
	pay.conflict = func() string {
		again := s.send(ctx, s.webs[0], page("/checkout"))
		if shown, sum, err := readCheckout(again.body); err == nil {
			fields, total = shown, sum
		}
		return fill()
	}
	r.insist(ctx, s, pay)
	if p.ID == "" {
		return
	}
	if rnd.IntN(10) == 0 { // Back, and the form once more
		pay.body = fields.Encode()
		r.insist(ctx, s, pay)
	}
	r.insist(ctx, s, page("/orders/"+p.ID))
	r.goToTheBank(ctx, s, p)
	if (p.Card == declinedCard || p.Card == noMoneyCard) && rnd.IntN(2) == 0 {
		r.tryAnotherCard(ctx, s, p)
	}
}

// tryAnotherCard pays with a good card when the first one has been refused.
func (r *run) tryAnotherCard(ctx context.Context, s *shopper, p *purchase) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	for ctx.Err() == nil {
		order := s.send(ctx, s.webs[0], page("/orders/"+p.ID))
		doc, err := goquery.NewDocumentFromReader(bytes.NewReader(order.body))
		if err == nil {
			if attempt, offered := doc.Find(`form[action$="/pay"] input[name="attempt"]`).Attr("value"); offered {
				p.Retried = true // it may be carried out without an answer
				r.insist(ctx, s, form("/orders/"+p.ID+"/pay", url.Values{"attempt": {attempt}, "payment_method": {goodCard}}, func(a reply) {
					p.Paying = p.Paying || a.status == http.StatusSeeOther
				}))
				return
			}
		}
		pause(ctx, 500*time.Millisecond)
	}
}

// readForm reads the hidden fields of the form that goes to an address.
func readForm(html []byte, action string) (url.Values, error) {
	doc, err := goquery.NewDocumentFromReader(bytes.NewReader(html))
	if err != nil {
		return nil, fmt.Errorf("reading the page: %w", err)
	}
	return hidden(doc.Find(`form[action="` + action + `"]`)), nil
}

func hidden(form *goquery.Selection) url.Values {
	fields := url.Values{}
	form.Find(`input[type="hidden"]`).Each(func(_ int, field *goquery.Selection) {
		fields.Set(field.AttrOr("name", ""), field.AttrOr("value", ""))
	})
	return fields
}

// readCheckout reads the hidden fields of the form and the total that it shows.
func readCheckout(html []byte) (url.Values, int64, error) {
	fields, err := readForm(html, "/checkout")
	if err != nil {
		return nil, 0, err
	}
	total, err := strconv.ParseInt(fields.Get("expected_total"), 10, 64)
	if err != nil {
		return nil, 0, fmt.Errorf("it has no form with a total: %w", err)
	}
	return fields, total, nil
}

func short(body []byte) string { return string(body[:min(len(body), 200)]) }
