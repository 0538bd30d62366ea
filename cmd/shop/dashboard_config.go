package main

import (
	"fmt"
	"net/netip"
	"strings"

	"shop/internal/platform/money"
)

// dashboardConfig is about the people at the dashboard.
type dashboardConfig struct {
	SessionIdle    duration `name:"session-idle" env:"SHOP_SESSION_IDLE" default:"1h" help:"How long somebody stays signed in to the dashboard without doing anything."`
	SessionMax     duration `name:"session-max" env:"SHOP_SESSION_MAX" default:"12h" help:"How long somebody stays signed in to the dashboard at most."`
	TrustedProxies []string `name:"trusted-proxies" env:"SHOP_TRUSTED_PROXIES" placeholder:"NETWORKS" help:"Addresses of the proxies in front, such as 10.0.0.0/8; only they may say whose address a request comes from. Sign-in and the forms of shoppers are limited by that address."`
}

// Validate is called by the parser.
func (c dashboardConfig) Validate() error {
	if c.SessionIdle > c.SessionMax {
		return &configError{"SHOP_SESSION_IDLE", fmt.Sprint(c.SessionIdle), "it is longer than SHOP_SESSION_MAX", "1h"}
	}
	for _, proxy := range c.TrustedProxies {
		if _, err := netip.ParsePrefix(proxy); err == nil {
			continue
		}
		if _, err := netip.ParseAddr(proxy); err != nil {
			return &configError{"SHOP_TRUSTED_PROXIES", proxy, "it is not an address or a network", "10.0.0.0/8"}
		}
	}
	return nil
}

// amounts holds an amount in minor units by currency.
type amounts map[string]int64

// UnmarshalText reads amounts such as usd=500.00,jpy=50000.
func (a *amounts) UnmarshalText(text []byte) error {
	read := amounts{}
	for part := range strings.SplitSeq(string(text), ",") {
		if part = strings.TrimSpace(part); part == "" {
			continue
		}
		currency, amount, ok := strings.Cut(part, "=")
		m, err := money.Parse(amount, strings.TrimSpace(currency))
		if !ok || err != nil {
			return fmt.Errorf("%q is not an amount of a currency; write it like usd=500.00,jpy=50000", part)
		}
		read[m.Currency] = m.Amount
	}
	*a = read
	return nil
}
