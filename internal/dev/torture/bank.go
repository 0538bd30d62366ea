package torture

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Cards that ask the bank first; the second is refused after the bank has agreed.
const (
	bankCard         = "pm_card_threeDSecure2Required"
	bankDeclinedCard = "pm_card_threeDSecureRequiredChargeDeclined"
)

// What a shopper does at the bank.
const (
	approves = "approve"
	refuses  = "fail"
	leaves   = "" // closes the page and does not come back
)

// bankPatience is how long a shopper looks for the link to the bank.
const bankPatience = 30 * time.Second

// goToTheBank follows the link of the order to the bank's page and decides there.
// Until the bank has said that the payment succeeded, the purchase may end either
// way: the shop may have given it up meanwhile.
func (r *run) goToTheBank(ctx context.Context, s *shopper, p *purchase) {
	if p.ID == "" || p.Card != bankCard && p.Card != bankDeclinedCard || p.AtBank == leaves {
		return
	}
	p.Open = p.AtBank == approves && p.Card == bankCard
	ctx, cancel := context.WithTimeout(ctx, bankPatience)
	defer cancel()
	for ; ctx.Err() == nil; pause(ctx, time.Second) {
		link := s.send(ctx, choose(s.rnd, s.webs...), page("/orders/"+p.ID+"/authenticate"))
		if !strings.Contains(link.location, "/_sim/3ds/") {
			continue // the charge has not come as far, or the bank has answered already
		}
		said := s.send(ctx, "", form(link.location, url.Values{"result": {p.AtBank}}, nil))
		if said.status != http.StatusSeeOther {
			continue
		}
		r.book.atBank.Add(1)
		back, err := url.Parse(said.location)
		if err != nil {
			r.book.problem(p, "the bank sends the shopper to %q: %v", said.location, err)
			return
		}
		if back.Query().Get("redirect_status") == "succeeded" {
			p.Open, p.Paying = false, true
		}
		r.insist(ctx, s, page(back.RequestURI()))
		return
	}
}
