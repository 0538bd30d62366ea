package main

import (
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/time/rate"

	"shop/internal/idempotency"
	"shop/internal/web/api"
	"shop/internal/webhooks"
)

// apiConfig bounds what programs may ask of the API.
type apiConfig struct {
	APIRate     count    `name:"api-rate" env:"SHOP_API_RATE" default:"1000" help:"Requests a second that one API key may send to this process in the long run."`
	APIBurst    count    `name:"api-burst" env:"SHOP_API_BURST" default:"2000" help:"Requests that one API key may send at once."`
	APIPatience duration `name:"api-patience" env:"SHOP_API_PATIENCE" default:"2s" help:"How long a request waits for another with the same Idempotency-Key before it is told to come again."`
}

const (
	// minPatience is the shortest wait that the database can tell from none at all.
	minPatience = time.Millisecond
	// maxPatience keeps a request that waits from being cut off by the server.
	maxPatience = 20 * time.Second
)

// Validate is called by the parser.
func (c apiConfig) Validate() error {
	if c.APIRate < 1 {
		return &configError{"SHOP_API_RATE", fmt.Sprint(c.APIRate), "it must be 1 or more", "1000"}
	}
	if c.APIBurst < 1 {
		return &configError{"SHOP_API_BURST", fmt.Sprint(c.APIBurst), "it must be 1 or more", "2000"}
	}
	if d := time.Duration(c.APIPatience); d < minPatience || d > maxPatience {
		return &configError{"SHOP_API_PATIENCE", d.String(), fmt.Sprintf("it must be from %s to %s", minPatience, maxPatience), "2s"}
	}
	return nil
}

func (c apiConfig) limits() api.Limits {
	return api.Limits{Rate: rate.Limit(c.APIRate), Burst: int(c.APIBurst)}
}

func (c apiConfig) times() idempotency.Times {
	return idempotency.Times{Patience: time.Duration(c.APIPatience)}
}

// guardConfig says which networks webhooks may reach.
type guardConfig struct {
	WebhookAllow []string `name:"webhook-allow" env:"SHOP_WEBHOOK_ALLOW" placeholder:"NETWORK" help:"Private or local networks that webhooks may reach all the same, such as 127.0.0.0/8; for development, where http and other ports are taken too."`
}

// Validate is called by the parser.
func (c guardConfig) Validate() error {
	for _, text := range c.WebhookAllow {
		if _, err := netip.ParsePrefix(text); err != nil {
			return &configError{"SHOP_WEBHOOK_ALLOW", text, "it is not a network", "127.0.0.0/8,::1/128"}
		}
	}
	return nil
}

func (c guardConfig) guard() webhooks.Guard {
	var allowed []netip.Prefix
	for _, text := range c.WebhookAllow {
		if p, err := netip.ParsePrefix(text); err == nil {
			allowed = append(allowed, p.Masked())
		}
	}
	return webhooks.NewGuard(allowed)
}
