package webhooks

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"syscall"
	"time"

	"code.dny.dev/ssrf"

	"shop/internal/platform/apperr"
)

const requestTimeout = 8 * time.Second

// Guard prevents server-side request forgery by blocking private, loopback and other special-purpose addresses.
// It checks the resolved address of each connection, so DNS rebinding cannot bypass it.
type Guard struct {
	guardian    *ssrf.Guardian
	development bool
}

// NewGuard returns a Guard that exempts the allowed networks. Exemptions are meant for development, so any
// exemption also permits plain HTTP and all ports.
func NewGuard(allowed []netip.Prefix) Guard {
	if len(allowed) == 0 {
		return Guard{guardian: ssrf.New(ssrf.WithPorts(443, 8443))}
	}
	var v4, v6 []netip.Prefix
	for _, p := range allowed {
		if p.Addr().Is4() {
			v4 = append(v4, p)
		} else {
			v6 = append(v6, p)
		}
	}
	guardian := ssrf.New(ssrf.WithAllowedV4Prefixes(v4...), ssrf.WithAllowedV6Prefixes(v6...), ssrf.WithAnyPort())
	return Guard{guardian: guardian, development: true}
}

// checkURL returns an apperr.Invalid error if the URL is not acceptable. It does not resolve host names.
func (g Guard) checkURL(raw string) error {
	u, err := url.Parse(raw)
	switch {
	case err != nil || u.Hostname() == "" || len(raw) > 2000:
		return apperr.InvalidField("url", "Must be a URL, such as https://example.com/webhooks.")
	case u.User != nil || u.Fragment != "":
		return apperr.InvalidField("url", "Must not contain credentials or a fragment.")
	case u.Scheme != "https" && (u.Scheme != "http" || !g.development):
		return apperr.InvalidField("url", "Must begin with https://.")
	case !g.development && !slices.Contains([]string{"", "443", "8443"}, u.Port()):
		return apperr.InvalidField("url", "The port must be 443 or 8443.")
	}
	if ip, err := netip.ParseAddr(u.Hostname()); err == nil && g.guardian.SafeAddr(ip.Unmap()) != nil {
		return apperr.InvalidField("url", "Must be a public address.")
	}
	return nil
}

// client returns a guarded HTTP client. It follows no redirects and uses no proxy, which would bypass the guard.
func (g Guard) client() *http.Client {
	dialer := &net.Dialer{Timeout: 5 * time.Second, Control: g.guardian.Safe}
	return &http.Client{
		Timeout:       requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{
			DialContext:            dialer.DialContext,
			TLSHandshakeTimeout:    5 * time.Second,
			IdleConnTimeout:        30 * time.Second,
			MaxResponseHeaderBytes: 16 << 10,
		},
	}
}

// publicError describes a failed request to the merchant. The raw error would reveal internal addresses, and
// distinguishing blocked from unknown hosts would let a merchant map the internal network.
func publicError(err error) string {
	netErr, isNetErr := errors.AsType[net.Error](err)
	switch {
	case errors.As(err, new(*net.DNSError)), errors.Is(err, ssrf.ErrProhibitedIP),
		errors.Is(err, ssrf.ErrProhibitedNetwork), errors.Is(err, ssrf.ErrProhibitedPort):
		return "the endpoint does not resolve to a public address"
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.As(err, new(tls.RecordHeaderError)):
		return "the TLS handshake failed; check the endpoint's certificate"
	case isNetErr && netErr.Timeout():
		return "the endpoint timed out"
	case errors.Is(err, syscall.ECONNREFUSED):
		return "the endpoint refused the connection"
	}
	return "the connection to the endpoint failed"
}
