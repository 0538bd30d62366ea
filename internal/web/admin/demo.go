package admin

import (
	"net"
	"net/http"
	"net/url"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
)

func (a *Admin) hasDemoUser() bool { return a.Demo && a.DemoUser != "" }

// signInDemo signs in a browser on this machine without credentials. The Origin check rejects other websites, and
// browsers behind a proxy that rewrites Host.
func (a *Admin) signInDemo(c *gin.Context) error {
	if !isLocal(c.Request) || c.GetHeader("Origin") != "http://"+c.Request.Host {
		return apperr.New(apperr.Forbidden, "Demo sign-in works only on the machine that runs the demo.")
	}
	user, err := a.Auth.SignInDemoUser(c.Request.Context(), a.DemoUser)
	if err != nil {
		return err
	}
	return a.completeSignIn(c, user)
}

// isLocal reports whether r comes directly from this machine. Checking Host prevents DNS rebinding.
func isLocal(r *http.Request) bool {
	for _, name := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Host", "X-Real-IP", "Via"} {
		if len(r.Header.Values(name)) > 0 {
			return false
		}
	}
	return isLoopback(r.RemoteAddr) && isLoopback(r.Host)
}

func isLoopback(hostPort string) bool {
	host := (&url.URL{Host: hostPort}).Hostname()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}
