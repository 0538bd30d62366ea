package stripesim

import (
	"crypto/subtle"
	"net/http"
	"net/url"
)

// Errors related to 3D Secure.
var (
	authRequired = outcome{
		code:    "authentication_required",
		decline: "authentication_required",
		message: "Your card was declined. This transaction requires authentication.",
	}
	authNotHandled = outcome{
		code:    "authentication_required",
		decline: "authentication_not_handled",
		message: "Your card was declined. This transaction requires authentication.",
	}
	authFailureText = "The provided PaymentMethod has failed authentication. You can provide payment_method_data " +
		"or a new PaymentMethod to attempt to fulfill this PaymentIntent again."
)

// requireAction moves a PaymentIntent that needs 3D Secure to requires_action. It declines the payment instead if
// off_session or error_on_requires_action is set.
func (c *call) requireAction(pi *intent, m *method, conf confirmation) (any, *apiError) {
	if conf.offSession {
		return c.declineOffSession(pi, m)
	}
	if conf.errorOnAction {
		e := executionError(authNotHandled.code, "", authNotHandled.message)
		e.status, e.Type, e.DeclineCode, e.PaymentMethod = 402, typeCard, authNotHandled.decline, &m.apiPaymentMethod
		kept := *e
		pi.Status, pi.PaymentMethod, pi.LastPaymentError = needsMethod, nil, &kept
		c.put(pi)
		c.emit("payment_intent.payment_failed", pi)
		return nil, e.withIntent(pi)
	}

	pi.Status, pi.AmountCapturable = needsAction, 0
	pi.NextAction = c.nextAction(pi.ID, pi.ClientSecret, conf)
	c.put(pi)
	c.emit("payment_intent.requires_action", pi)
	return c.show(pi), nil
}

// declineOffSession declines a payment with authentication_required, because the card needs 3D Secure and the customer
// is not there to complete it. The PaymentIntent can be confirmed again.
func (c *call) declineOffSession(pi *intent, m *method) (any, *apiError) {
	ch, _ := c.authorize(pi, m)
	ch.Paid, ch.ReceiptURL = false, nil
	ch.PaymentMethodDetails.Card.AmountAuthorized = nil
	ch.decline(authRequired)
	pi.LatestCharge = &ch.ID
	pi.Status, pi.PaymentMethod = needsMethod, nil
	pi.LastPaymentError = lastError(authRequired, ch, m)
	c.put(ch)
	c.put(pi)
	c.emit("charge.failed", ch)
	c.emit("payment_intent.payment_failed", pi)
	return nil, declineError(authRequired, ch, pi, m)
}

// nextAction builds a next_action that points to the simulator's 3D Secure page.
func (c *call) nextAction(id, secret string, conf confirmation) *nextAction {
	page := c.origin + "/_sim/3ds/" + c.acct.name + "/" + id + "?s=" + url.QueryEscape(secret)
	if conf.sdk || conf.returnURL == "" {
		return &nextAction{
			Type:         "use_stripe_sdk",
			UseStripeSDK: &sdkAction{Source: id, JS: page, Type: "three_d_secure_redirect"},
		}
	}
	return &nextAction{Type: "redirect_to_url", RedirectToURL: &redirectAction{ReturnURL: conf.returnURL, URL: page}}
}

// finishChallenge applies the result of a 3D Secure challenge to a PaymentIntent.
func (c *call) finishChallenge(stored *intent, approved bool) {
	pi := stored.edit()
	pi.NextAction = nil
	m := c.acct.methods.get(deref(pi.PaymentMethod))
	if !approved {
		e := invalid("", authFailureText).withCode("payment_intent_authentication_failure")
		e.PaymentMethod = &m.apiPaymentMethod
		pi.Status, pi.PaymentMethod, pi.LastPaymentError = needsMethod, nil, e
		c.put(pi)
		c.emit("payment_intent.payment_failed", pi)
		return
	}

	pi.Sim.Authenticated = m.ID
	if pi.ConfirmationMethod == "manual" {
		pi.Status = needsConfirmation // the merchant must confirm again
		c.put(pi)
		return
	}

	_, _ = c.chargeIntent(pi, m) // a decline is reported through last_payment_error and events
}

// needsAuthentication reports whether this confirmation requires 3D Secure.
func needsAuthentication(pi *intent, m *method, conf confirmation) bool {
	if pi.Sim.Authenticated == m.ID {
		return false
	}
	switch m.card().auth {
	case authAlways:
		return true
	case authUnlessSetUp:
		return !m.Sim.SetUp || !conf.offSession
	case authOptional:
		ask := pi.PaymentMethodOptions.Card.RequestThreeDSecure
		return ask == "any" || ask == "challenge"
	}
	return false
}

// threeDSPage is the data for threeds.html.
type threeDSPage struct {
	ID, Amount, Action, Card string
	Done                     string // the intent's status, if it no longer requires action
}

// challenge is the 3D Secure state of a PaymentIntent or SetupIntent.
type challenge struct {
	secret, status, returnURL, amount, card string
	finish                                  func(c *call, approved bool)
	query                                   string // name of the query parameter carrying the ID
}

// findChallenge looks an intent up by ID and client secret.
func (a *account) findChallenge(id, secret string) (challenge, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var found challenge
	if pi := a.intents.get(id); pi != nil {
		found = challenge{
			secret:    pi.ClientSecret,
			status:    pi.Status,
			returnURL: pi.Sim.ReturnURL,
			query:     "payment_intent",
			amount:    formatMoney(pi.Amount, pi.Currency),
			card:      a.lastFour(pi.PaymentMethod),
		}
		found.finish = func(c *call, ok bool) {
			if pi := a.intents.get(id); pi.Status == needsAction {
				c.finishChallenge(pi, ok)
			}
		}
	} else if si := a.setups.get(id); si != nil {
		found = challenge{
			secret:    si.ClientSecret,
			status:    si.Status,
			returnURL: si.Sim.ReturnURL,
			query:     "setup_intent",
			amount:    "Save card",
			card:      a.lastFour(si.PaymentMethod),
		}
		found.finish = func(c *call, ok bool) {
			if si := a.setups.get(id); si.Status == needsAction {
				c.finishSetupChallenge(si, ok)
			}
		}
	}
	return found, found.secret != "" && subtle.ConstantTimeCompare([]byte(found.secret), []byte(secret)) == 1
}

func (a *account) lastFour(id *string) string {
	if m := a.methods.get(deref(id)); m != nil {
		return m.Card.Last4
	}
	return ""
}

// serveThreeDS shows the challenge page on GET. On POST it applies the result and redirects to return_url.
func (s *Server) serveThreeDS(w http.ResponseWriter, r *http.Request) {
	allowOrigin(w.Header())
	a := s.existingAccount(r.PathValue("account"))
	id, secret := r.PathValue("id"), r.URL.Query().Get("s")
	if a == nil {
		http.Error(w, "No such payment. Go back to the shop and try again.", http.StatusNotFound)
		return
	}

	found, ok := a.findChallenge(id, secret)
	if !ok {
		http.Error(w, "No such payment, or the link is incomplete. Go back to the shop and try again.",
			http.StatusNotFound)
		return
	}

	page := threeDSPage{ID: id, Amount: found.amount, Card: found.card, Action: r.URL.RequestURI()}
	if r.Method == http.MethodPost {
		approved := r.FormValue("result") == "approve"
		if err := s.mutate(a, s.origin(r), func(c *call) { found.finish(c, approved) }); err != nil {
			http.Error(w, "Could not save the authentication result: "+err.Error(), http.StatusInternalServerError)
			return
		}
		found, _ = a.findChallenge(id, secret)
		if target := returnTarget(found, id); target != "" && r.FormValue("stay") == "" {
			http.Redirect(w, r, target, http.StatusSeeOther)
			return
		}
	}

	if found.status != needsAction {
		page.Done = found.status
	}
	s.render(w, "threeds.html", page)
}

// returnTarget returns return_url with Stripe's query parameters added, or "" if there is none.
func returnTarget(found challenge, id string) string {
	if found.returnURL == "" {
		return ""
	}

	u, err := url.Parse(found.returnURL)
	if err != nil {
		return ""
	}

	status := "succeeded"
	if found.status != succeeded && found.status != needsCapture && found.status != needsConfirmation {
		status = "failed"
	}

	q := u.Query()
	q.Set(found.query, id)
	q.Set(found.query+"_client_secret", found.secret)
	q.Set("redirect_status", status)
	u.RawQuery = q.Encode()
	return u.String()
}
