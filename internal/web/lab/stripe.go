package lab

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	views "shop/templates/lab"
	"shop/templates/ui"
)

var switchClient = &http.Client{Timeout: 5 * time.Second}

// misbehave lets the local Stripe go wrong at the next confirm.
func (l *lab) misbehave(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	kind := form.Get("kind")
	if l.StripeURL == "" || !slices.ContainsFunc(stripeFaults,
		func(f views.CrashStripe) bool { return f.Kind == kind }) {
		return apperr.New(apperr.Invalid, "The local Stripe does not misbehave like that.")
	}
	rule, err := json.Marshal(map[string]any{"kind": kind, "count": 1, "delay_ms": 12_000,
		"match": map[string]string{"endpoint": "POST /v1/payment_intents/{id}/confirm"}})
	if err != nil {
		return fmt.Errorf("encoding a fault of the local Stripe: %w", err)
	}
	req, err := http.NewRequestWithContext(c.Request.Context(), http.MethodPost, l.StripeURL+"/_sim/faults",
		bytes.NewReader(rule))
	if err != nil {
		return fmt.Errorf("asking the local Stripe to misbehave: %w", err)
	}
	resp, err := switchClient.Do(req)
	if err != nil {
		return apperr.New(apperr.Unavailable, "The local Stripe does not answer.").Because(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("asking the local Stripe to misbehave: %s", resp.Status)
	}
	return l.crash(c, http.StatusOK, ui.Notice{Kind: ui.NoticeInfo,
		Title: "The local Stripe waits for the next payment", Text: "Buy something, and look at its order."})
}
