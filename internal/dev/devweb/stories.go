package devweb

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"shop/internal/web/httpx"
	"shop/templates/stories"
)

// emailCSP allows inline styles and nothing else, as an email client does.
const emailCSP = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; " +
	"frame-ancestors 'self'"

// Stories returns routes that serve every page in every state, with sample data, at /dev/stories.
func Stories(stripeJS, publishableKey string) func(gin.IRouter, *httpx.Kit) {
	all := stories.All(stripeJS, publishableKey)
	return func(r gin.IRouter, k *httpx.Kit) {
		r.GET("/dev/stories", k.Page(func(c *gin.Context) error {
			return httpx.Render(c, http.StatusOK, stories.IndexPage(all))
		}))
		for _, story := range all {
			r.GET(story.Path(), k.Page(func(c *gin.Context) error {
				if story.IsEmail() {
					c.Header("Content-Security-Policy", emailCSP)
					c.Writer.Header().Del("Cross-Origin-Opener-Policy") // incompatible with a sandboxed frame
				}
				return httpx.Render(c, http.StatusOK, story.Component)
			}))
		}
	}
}
