package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/stripe/stripe-go/v85"
	"gorm.io/gorm"

	"once"
	"once/oncestripe"
)

func (s *service) checkout(w http.ResponseWriter, r *http.Request) {
	token := sha256.Sum256([]byte(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")))
	opened, err := s.openSession(r.Context(), token[:], r.FormValue("plan") == "pro")
	switch {
	case errors.Is(err, gorm.ErrRecordNotFound):
		http.Error(w, "Send your token as Authorization: Bearer.", http.StatusUnauthorized)
	case err != nil:
		log.Print(oncestripe.Redact(err.Error()))
		http.Error(w, "Try again later.", http.StatusServiceUnavailable)
	default:
		http.Redirect(w, r, opened.URL, http.StatusSeeOther)
	}
}

// openSession needs no operation for the session, because one that nobody pays has no effect.
func (s *service) openSession(ctx context.Context, tokenHash []byte, pro bool) (*stripe.CheckoutSession, error) {
	a, err := gorm.G[account](s.db).Where("token_hash = ?", tokenHash).Take(ctx)
	if err != nil {
		return nil, err
	}
	key, err := customer.Enqueue(ctx, s.ops, a, &once.Options{RunAt: time.Unix(a.CreatedAt, 0)})
	if err != nil && !errors.Is(err, once.ErrFingerprint) { // which only means that the email has changed since
		return nil, err
	}
	customerID, err := customer.Wait(ctx, s.ops, key)
	if err != nil {
		return nil, err
	}
	// Only the server can set metadata. A visitor can set client_reference_id, in the URL of a Payment Link.
	metadata := map[string]string{"account": a.ID, "credits": "100", "installation": s.payments.Installation()}
	item := &stripe.CheckoutSessionCreateLineItemParams{Price: new(os.Getenv("PACK_PRICE")), Quantity: new(int64(1))}
	params := &stripe.CheckoutSessionCreateParams{
		Mode: new("payment"), Customer: &customerID, SuccessURL: new("https://example.com/thanks"),
		LineItems: []*stripe.CheckoutSessionCreateLineItemParams{item}, Metadata: metadata,
	}
	if pro { // a subscription and its invoices do not inherit the session's metadata
		params.Mode, item.Price, metadata["credits"] = new("subscription"), new(os.Getenv("PRO_PRICE")), "1000"
		params.SubscriptionData = &stripe.CheckoutSessionCreateSubscriptionDataParams{Metadata: metadata}
	}
	return s.sdk.V1CheckoutSessions.Create(ctx, params)
}
