package stripesim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
)

// statusChange is the body of a control that stands for an action in Stripe's dashboard or at a bank.
type statusChange struct {
	Status        string `json:"status"`
	FailureReason string `json:"failure_reason"` // of a failed refund
	Amount        int64  `json:"amount"`         // of a dispute
}

// serveStatusChange returns a handler that applies a statusChange to the object in the path, and shows the result.
func (s *Server) serveStatusChange(apply func(*call, string, statusChange) (object, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a := s.existingAccount(r.PathValue("account"))
		if a == nil {
			http.Error(w, "no such account", http.StatusNotFound)
			return
		}
		var change statusChange
		body := readControl(r)
		if body.form != nil {
			change.Status = body.form.Get("status")
		} else if err := body.decode(&change); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}

		var changed object
		var refusal error
		err := s.mutate(a, s.origin(r), func(c *call) { changed, refusal = apply(c, r.PathValue("id"), change) })
		switch {
		case err != nil:
			http.Error(w, err.Error(), http.StatusInternalServerError)
		case refusal != nil:
			http.Error(w, refusal.Error(), http.StatusBadRequest)
		default:
			body.respond(w, r, func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, changed.wire()) })
		}
	}
}

// changeRefund sets the status of a refund that has not failed or been canceled.
func (c *call) changeRefund(id string, change statusChange) (object, error) {
	f := c.acct.refunds.get(id)
	switch {
	case f == nil || f.Sim.Released:
		return nil, errors.New("no such refund")
	case f.reversed():
		return nil, fmt.Errorf("the refund's status is %s, which is final", f.Status)
	case !slices.Contains([]string{"pending", succeeded, "failed", canceled}, change.Status):
		return nil, fmt.Errorf("unknown refund status %q", change.Status)
	}
	return c.setRefundStatus(*f, change.Status, change.FailureReason), nil
}

// changeDispute opens or changes the dispute of a PaymentIntent.
func (c *call) changeDispute(intentID string, change statusChange) (object, error) {
	pi := c.acct.intents.get(intentID)
	_, known := disputeStatuses[change.Status]
	switch {
	case pi == nil || pi.Status != succeeded:
		return nil, errors.New("no such succeeded PaymentIntent")
	case !known:
		return nil, fmt.Errorf("unknown dispute status %q", change.Status)
	case change.Amount < 0:
		return nil, errors.New("amount must not be negative")
	}

	ch := c.acct.charges.get(*pi.LatestCharge)
	d := c.disputeOf(ch)
	if d == nil {
		d = c.newDispute(ch, "fraudulent")
	}
	next := *d
	if change.Amount > 0 {
		next.Amount = change.Amount
	}
	return c.setDisputeStatus(next, change.Status), nil
}
