package oncestripe

import (
	"testing"
	"time"
)

func TestSearch_MissesNoPayment(t *testing.T) {
	t.Parallel()
	purchaseCases{
		"on a later page of the customer's list": func(p *purchase) {
			p.signUp()
			p.plant(goodCard)
			p.plant(withoutCard)
			p.pageSize = "1"
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded", "canceled")
		},
		"weeks before the scan, in a second that fills several pages": func(p *purchase) {
			p.plant(goodCard)
			for range 3 {
				createIntent(p.t, p.sim, paid)
			}
			p.Advance(21 * 24 * time.Hour)
			p.startScanNow()
			p.pageSize = "1"
			p.try(goodCard, "succeeded")
			p.requireIntents("succeeded")
		},
		"made since the run's first search": func(p *purchase) {
			p.Advance(25 * time.Hour)
			p.after("list", func(map[string]any) error {
				p.plant(goodCard)
				return nil
			})
			p.try(withoutCard, "succeeded")
		},
		"of a guest, when only the process remembers the scan": func(p *purchase) {
			p.try(goodCard, "succeeded")
			p.erase()
			p.Advance(25 * time.Hour)
			p.signUp()
			p.payment.Since = time.Time{}
			p.try(goodCard, "stuck customer_mismatch")
		},
		"of a guest who paid through another process": func(p *purchase) {
			p.try(goodCard, "succeeded")
			p.client = newClient(p.sim, Config{})
			p.Advance(25 * time.Hour)
			p.signUp()
			p.payment.Since = time.Time{}
			p.try(secureCard, "stuck customer_mismatch")
		},
		"that an unfinished pass has skipped": func(p *purchase) {
			p.stopAfter("create", goodCard)
			p.Advance(time.Hour)
			p.Exec(`UPDATE once_stripe_scans SET pass = jsonb_build_object('newest', $1::bigint) WHERE scope <> ''`,
				p.Now().Unix())
			p.try(goodCard, "succeeded")
			p.requireIntents("canceled", "succeeded")
		},
		"when the list is refused": func(p *purchase) {
			p.refuse("list", Error{})
			p.try(withoutCard, "stuck request_rejected")
		},
	}.run(t)
}
