package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/PuerkitoBio/goquery"
)

// payAsStranger lets somebody pay into the shop's account, or hold money there, whom
// no order knows: another program that uses the account, or a person by hand.
func payAsStranger(ctx context.Context, s *storm, rnd *rand.Rand) {
	s.say("a stranger pays")
	wish := url.Values{"amount": {text(700 + int64(rnd.IntN(100)))}, "currency": {"usd"}, "payment_method_types[]": {"card"}, "payment_method": {goodCard},
		"confirm": {"true"}, "capture_method": {choose(rnd, "automatic", "automatic", "manual")}}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.run.w.StripeSim.URL()+"/v1/payment_intents", strings.NewReader(wish.Encode()))
	if err != nil {
		return
	}
	// A key as another store on the account would send it.
	req.Header = http.Header{"Authorization": {"Bearer " + s.run.w.StripeKey}, "Content-Type": {"application/x-www-form-urlencoded"},
		"Idempotency-Key": {fmt.Sprintf("5742a46e7a11.%064x:create", rnd.Uint64())}}
	if answerOf(req, nil) == nil { // without an answer the money may have moved all the same
		s.count(strangerPays)
	}
}

// aboutStrangers are the events about payments that no charge here is known for. They
// are kept for ten minutes in case that the order is late, and not waited for. o is
// the operation.
const aboutStrangers = `o.kind = 'stripe-event' AND NOT EXISTS (SELECT FROM operations c WHERE c.kind = 'charge'
	AND (c.provider_ref = o.subject_id OR c.op_key = o.params ->> 'operation'))`

// returnMoney gives money back that no order asked for, when some is on the list.
func (c *clicker) returnMoney(ctx context.Context, r *run, s *storm) {
	if list := c.nobodys(ctx); len(list) > 0 {
		c.carryOut(ctx, r, s, "", choose(c.rnd, list...), "give_back")
	}
}

// nobodys are the addresses at which the money on the list is given back.
func (c *clicker) nobodys(ctx context.Context) (list []string) {
	c.read(ctx, "/admin/payments").Find(`a[href$="/actions/give_back"]`).Each(func(_ int, link *goquery.Selection) {
		list = append(list, link.AttrOr("href", ""))
	})
	slices.Sort(list)
	return slices.Compact(list)
}

// judgeStrangers wants the money back that no order asked for, and nothing left on
// the shop's own list of it.
func (r *run) judgeStrangers(ctx context.Context, rep *Report, theirs money) error {
	rep.Strangers.Payments, rep.Strangers.Kept = theirs.charges, theirs.amount-theirs.refunded+theirs.held
	if rep.Strangers.Kept != 0 {
		rep.problem("%d strangers paid %d, of which %d went back, and %d are still held", theirs.charges, theirs.amount, theirs.refunded, theirs.held)
	}
	var listed int
	if err := r.pool.QueryRow(ctx, `SELECT count(*) FROM orphan_payments WHERE finalized_at IS NULL`).Scan(&listed); err != nil {
		return fmt.Errorf("reading the list of money that no order asked for: %w", err)
	}
	if listed > 0 {
		rep.problem("%d payments are still listed as money that no order asked for", listed)
	}
	return nil
}
