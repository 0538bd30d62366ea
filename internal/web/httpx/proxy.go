package httpx

import (
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"shop/internal/platform/alerts"
	"shop/internal/platform/postgres"
	"shop/internal/platform/ratelimit"
)

// Proxies are the networks that may set X-Forwarded-For.
type Proxies []netip.Prefix

// ParseProxies parses IP addresses and CIDR ranges.
func ParseProxies(list []string) (Proxies, error) {
	var proxies Proxies
	for _, text := range list {
		network, err := netip.ParsePrefix(text)
		if addr, addrErr := netip.ParseAddr(text); addrErr == nil {
			network, err = addr.Prefix(addr.BitLen())
		}
		if err != nil {
			return nil, fmt.Errorf("parsing a trusted proxy: %w", err)
		}
		if addr := network.Addr(); addr.Is4In6() {
			network = netip.PrefixFrom(addr.Unmap(), network.Bits()-96)
		}
		proxies = append(proxies, network)
	}
	return proxies, nil
}

// ResolveClient replaces a request's RemoteAddr with the client's address, which gin's ClientIP then returns if
// ForwardedByClientIP is off. It logs an unreadable header and raises an alert, at most once a minute.
func (p Proxies) ResolveClient(pool *pgxpool.Pool, log *slog.Logger) gin.HandlerFunc {
	reports := ratelimit.New(1.0/60, 1)
	return func(c *gin.Context) {
		peer, ok := parseHop(c.Request.RemoteAddr)
		if !ok {
			return
		}
		client, readable := p.client(peer, c.Request.Header.Values("X-Forwarded-For"))
		ctx := c.Request.Context()
		c.Request = c.Request.WithContext(ctx) // a handler must not modify the server's request
		c.Request.RemoteAddr = netip.AddrPortFrom(client, 0).String()
		if readable || !reports.Allow("") {
			return
		}

		// The header is left out, because it may identify a shopper.
		alert := alerts.Alert{
			Code: "unreadable_forwarded_for",
			Message: fmt.Sprintf("The proxy at %s sent an X-Forwarded-For entry that is not an IP address, so its "+
				"clients share one limit for sign-ins, forms and declined cards. Make it append the client's address.",
				client),
		}
		log.WarnContext(ctx, "unreadable X-Forwarded-For: the proxy must append the client's IP address",
			"proxy", client)
		if err := postgres.InTx(ctx, pool, func(tx pgx.Tx) error { return alerts.Raise(ctx, tx, alert) }); err != nil {
			log.WarnContext(ctx, "reporting an unreadable X-Forwarded-For", "error", err)
		}
	}
}

// client reads the header's lines from the right, up to the first address that is not a trusted proxy. The client may
// have forged anything further left, so an unreadable entry is never skipped: the result is the proxy that added it.
func (p Proxies) client(peer netip.Addr, lines []string) (client netip.Addr, readable bool) {
	if len(lines) == 0 {
		return peer, true
	}
	client = peer
	for _, entry := range slices.Backward(strings.Split(strings.Join(lines, ","), ",")) {
		if !slices.ContainsFunc(p, func(network netip.Prefix) bool { return network.Contains(client) }) {
			break
		}
		next, ok := parseHop(strings.TrimSpace(entry))
		if !ok {
			return client, false
		}
		client = next
	}
	return client, true
}

// parseHop parses an IP address with an optional port, brackets and zone, and drops those. It unmaps an IPv4 address.
func parseHop(text string) (netip.Addr, bool) {
	addr, err := netip.ParseAddr(strings.Trim(text, "[]"))
	if colon := strings.LastIndexByte(text, ':'); err != nil && colon >= 0 {
		if _, portErr := strconv.ParseUint(text[colon+1:], 10, 16); portErr == nil {
			addr, err = netip.ParseAddr(strings.Trim(text[:colon], "[]"))
		}
	}
	return addr.WithZone("").Unmap(), err == nil
}
