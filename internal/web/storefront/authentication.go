package storefront

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/postgres"
	"shop/internal/web/httpx"
)

// startAuthentication redirects to the 3D Secure page. Its URL contains a secret, so it is fetched rather than stored.
func (s *storefront) startAuthentication(c *gin.Context, order orders.Order) error {
	ctx := c.Request.Context()
	charges, err := payments.OpenCharges(ctx, s.Pool, order.ID)
	if err != nil {
		return err
	}
	if len(charges) == 0 {
		return httpx.SeeOther(c, orderURL(order.PublicID))
	}

	intentID := charges[0].PaymentIntent
	actionURL, err := s.actionURLs.get(intentID, func() (string, error) {
		intent, _, err := s.Gateway.RetrieveIntent(context.WithoutCancel(ctx), intentID) // other requests share it
		if err != nil {
			return "", err
		}
		return stripe.ActionURL(intent), nil
	})
	if err != nil {
		return apperr.New(apperr.Unavailable, "3D Secure is unavailable.").WithCause(err)
	}
	if actionURL == "" {
		return s.finishAuthentication(c, order)
	}
	c.Header("Cache-Control", "no-store")
	c.Redirect(http.StatusSeeOther, actionURL) // another site, named by Stripe
	return nil
}

// finishAuthentication serves the 3D Secure return URL. The query string can be forged, so the handler ignores it and
// only requests an early status check.
func (s *storefront) finishAuthentication(c *gin.Context, order orders.Order) error {
	ctx := c.Request.Context()
	charges, err := payments.OpenCharges(ctx, s.Pool, order.ID)
	if err != nil {
		return err
	}
	for _, charge := range charges {
		// Also during a check, which may have read the payment before the shopper authenticated.
		if charge.Reason != payments.ReasonRequiresAction || !s.checkLimit.Allow(string(charge.OpKey)) {
			continue
		}
		err := postgres.InTx(ctx, s.Pool, func(tx pgx.Tx) error { return payments.RequestCheck(ctx, tx, charge) })
		if err != nil {
			return err
		}
		s.Wake()
	}
	return httpx.SeeOther(c, orderURL(order.PublicID))
}

const urlCacheTTL = 5 * time.Second

// urlCache keeps a client that reloads a page from using up the Stripe rate limit.
type urlCache struct{ fetches sync.Map }

// get calls fetch at most once per key and TTL. Other callers share its result, including an error.
func (c *urlCache) get(key string, fetch func() (string, error)) (string, error) {
	shared, found := c.fetches.LoadOrStore(key, sync.OnceValues(fetch))
	if !found {
		time.AfterFunc(urlCacheTTL, func() { c.fetches.Delete(key) })
	}
	return shared.(func() (string, error))()
}
