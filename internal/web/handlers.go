package web

import (
	"bytes"
	"errors"
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"once/oncestripe"
	"shop/internal/payments/stripe"
	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/web/httpx"
)

// signatureAlert is not cleared by a valid event, because only one endpoint or web process may be misconfigured.
var signatureAlert = alerts.Alert{
	Code: "stripe_signature_invalid", MinCount: 3, TTL: 2 * time.Hour,
	Message: "Stripe webhooks are failing signature verification. Check STRIPE_WEBHOOK_SECRET and the host's clock.",
}

// stripeWebhook verifies a Stripe event and stores it unless it is redundant. It responds with 200 only after the
// commit, so Stripe redelivers an event that a crash interrupted.
func stripeWebhook(secrets []string, installationID string, d Deps) httpx.Handler {
	return func(c *gin.Context) error {
		body, err := httpx.Body(c)
		if err != nil {
			return err
		}
		signature := c.GetHeader("Stripe-Signature")
		if err := oncestripe.VerifySignature(body, signature, secrets...); err != nil {
			// Anyone can send a bad signature, but only Stripe has the installation ID, in our payments' metadata.
			if bytes.Contains(body, []byte(installationID)) {
				err = errors.Join(err, alerts.Raise(c.Request.Context(), d.Pool, signatureAlert))
			}
			return apperr.New(apperr.Malformed, "The Stripe-Signature header is invalid or expired.").WithCause(err)
		}
		event, err := stripe.ParseEvent(body)
		if err != nil {
			return apperr.New(apperr.Malformed, "The body must be a JSON object.").WithCause(err)
		}

		relevant, err := d.Events.ReceiveFrom(c.Request.Context(), opstore.SourceWebhook, event)
		if err != nil {
			return err
		}
		if relevant {
			d.Wake()
		}
		c.JSON(http.StatusOK, gin.H{"received": event.ID})
		return nil
	}
}
