package torture

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Shipments counts fulfillments as customers and the merchant saw them.
type Shipments struct {
	Requests  int `json:"requests"` // accepted, each with its own idempotency key
	Made      int `json:"made"`
	Duplicate int `json:"duplicate"` // a second email or event, or one that was never requested
	Lost      int `json:"lost"`
}

// shipRecentOrder ships a paid order, which other clients may be shipping too.
func (c *client) shipRecentOrder(ctx context.Context, p *purchase) {
	ids, _ := c.queryStrings(ctx, `
		SELECT public_id
		FROM orders o
		WHERE state = 'paid' AND NOT EXISTS (SELECT FROM refunds WHERE order_id = o.id)
		ORDER BY id DESC
		LIMIT 10`) // the database may be restarting
	if len(ids) > 0 {
		c.ship(ctx, p, pick(c.rnd, ids...))
	}
}

// ship requests a shipment twice, with different idempotency keys.
func (c *client) ship(ctx context.Context, p *purchase, orderID string) (accepted bool) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	c.history.shipmentsSent.add(orderID, 1)
	for i := range 2 {
		q := c.apiPost(p, "/orders/"+orderID+"/shipments", object{"carrier": "UPS"}).
			withKey(fmt.Sprintf("torture-ship-%d-%d", p.number, i))
		if c.expectStatus(p, "shipping "+orderID, c.sendUntilFinal(ctx, q), http.StatusAccepted) {
			c.history.shipmentsAccepted.add(orderID, 1)
			accepted = true
		}
	}
	return accepted
}

// checkShipments requires one Message-ID in the inbox and one webhook-id at the merchant per shipped order.
// checkReceipts limits the copies that share a Message-ID.
func (a *auditor) checkShipments(ctx context.Context) error {
	inbox, err := a.listInbox(ctx)
	if err != nil {
		return fmt.Errorf("reading emails: %w", err)
	}
	emails, events, seen := map[string]int{}, map[string]int{}, map[string]bool{}
	for _, m := range inbox {
		if id := cmp.Or(m.EntityRef, m.MessageID); strings.HasSuffix(m.Subject, "has shipped") && !seen[id] {
			seen[id] = true
			emails[strings.Join(m.To, ",")]++
		}
	}
	a.merchant.mu.Lock()
	defer a.merchant.mu.Unlock()
	for _, event := range a.merchant.received {
		if event.Type == "order.shipped" {
			events[event.Data.Order]++
		}
	}

	counts, sent, accepted := &a.report.Shipments, a.history.shipmentsSent.all(), a.history.shipmentsAccepted.all()
	for _, o := range a.orders {
		const format = "order %d got %d shipment emails and %d events after %d accepted requests"
		emailed, announced, requests := emails[o.Email], events[o.PublicID], accepted[o.PublicID]
		counts.Requests += requests
		counts.Made += announced
		switch {
		case max(emailed, announced) > min(sent[o.PublicID], 1):
			a.fail(&counts.Duplicate, format, o.ID, emailed, announced, requests)
		case requests > 0 && announced == 0, emailed != announced && !strings.HasPrefix(o.Email, undeliverablePrefix):
			a.fail(&counts.Lost, format, o.ID, emailed, announced, requests)
		}
	}
	return nil
}
