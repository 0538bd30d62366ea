package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/stripe/stripe-go/v85"
	"gorm.io/gorm"

	"once/oncestripe"
)

// signedIn passes the visitor's account to a handler. It stands in for your own sessions.
func (s *service) signedIn(handle func(http.ResponseWriter, *http.Request, account)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		token := strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")
		if _, password, ok := r.BasicAuth(); ok && r.Method == http.MethodGet {
			token = password // a browser that comes back from Checkout cannot send a bearer token
		}
		hash := sha256.Sum256([]byte(token))
		a, err := gorm.G[account](s.db).Where("token_hash = ?", hash[:]).Take(r.Context())
		switch {
		case errors.Is(err, gorm.ErrRecordNotFound):
			w.Header().Set("WWW-Authenticate", `Basic realm="credits"`)
			http.Error(w, "Send your token as Authorization: Bearer.", http.StatusUnauthorized)
		case err != nil:
			unavailable(w, err)
		default:
			handle(w, r, a)
		}
	}
}

func unavailable(w http.ResponseWriter, err error) {
	log.Print(oncestripe.Redact(err.Error()))
	http.Error(w, "Try again later.", http.StatusServiceUnavailable)
}

func (s *service) checkout(w http.ResponseWriter, r *http.Request, a account) {
	ctx, cancel := context.WithTimeout(r.Context(), 30*time.Second) // the customer's operation goes on regardless
	defer cancel()
	opened, err := s.openSession(ctx, a, r.FormValue("plan") == "pro")
	switch {
	case errors.Is(err, errSubscribed):
		http.Error(w, "You already have this plan.", http.StatusConflict)
	case errors.Is(err, errEmailRefused):
		http.Error(w, "Correct your email address, and try again.", http.StatusUnprocessableEntity)
	case err != nil:
		unavailable(w, err)
	default:
		http.Redirect(w, r, opened.URL, http.StatusSeeOther)
	}
}

// openSession needs no operation for the session, because one that nobody pays has no effect.
func (s *service) openSession(ctx context.Context, a account, pro bool) (*stripe.CheckoutSession, error) {
	customerID, err := s.ensureCustomer(ctx, a)
	if err != nil {
		return nil, err
	}
	if pro {
		if err := s.checkNotSubscribed(ctx, a, customerID); err != nil {
			return nil, err
		}
	}

	// Only the server can set metadata. A visitor can set client_reference_id, in the URL of a Payment Link.
	metadata := map[string]string{"account": a.ID, "credits": "100", "installation": s.payments.Installation()}
	item := &stripe.CheckoutSessionCreateLineItemParams{Price: new(os.Getenv("PACK_PRICE")), Quantity: new(int64(1))}
	params := &stripe.CheckoutSessionCreateParams{
		Mode: new("payment"), Customer: &customerID, SuccessURL: new("http://" + address + "/thanks"),
		LineItems: []*stripe.CheckoutSessionCreateLineItemParams{item}, Metadata: metadata,
	}
	if pro { // a subscription and its invoices do not inherit the session's metadata
		params.Mode, item.Price, metadata["credits"] = new("subscription"), new(os.Getenv("PRO_PRICE")), "1000"
		params.SubscriptionData = &stripe.CheckoutSessionCreateSubscriptionDataParams{Metadata: metadata}
	}
	return s.sdk.V1CheckoutSessions.Create(ctx, params)
}

// thanks is Checkout's success page. The customer can get here before the subscription's event does, so it asks for a
// sync. If that fails or is slow, it shows the stored plan, which the event will bring up to date.
func (s *service) thanks(w http.ResponseWriter, r *http.Request, a account) {
	ctx, cancel := context.WithTimeout(r.Context(), s.syncWait)
	defer cancel()
	customerID, err := s.storedCustomer(ctx, a)
	if customerID != "" {
		err = s.events.SyncAndWait(ctx, "plan", customerID)
	}
	if err != nil {
		log.Print(oncestripe.Redact(err.Error()))
	}

	b, err := s.balanceOf(r.Context(), a) // ctx may have ended
	if err != nil {
		unavailable(w, err)
		return
	}
	fmt.Fprintf(w, "Your plan is %s, and you have %d credits. A payment can take a while to show.\n", b.Plan, b.Credits)
}
