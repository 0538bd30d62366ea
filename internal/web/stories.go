package web

import (
	"net/http"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// healthTimeout is how long the database may take to answer a health check.
const healthTimeout = 2 * time.Second

// mailPolicy lets a letter be seen as mail programs show it: its own styles, and
// nothing else. The story of the page that frames a letter shows one of them.
const mailPolicy = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'; frame-ancestors 'self'"

// stories lists every page in every state, with canned data.
func stories(r gin.IRouter, k *httpx.Kit, c Config) {
	const prefix = "/dev/stories/"
	told := templates.StoriesWith(c.StripeJS, c.PublishableKey)
	r.GET("/dev/stories", k.Page(func(c *gin.Context) error {
		return httpx.Render(c, http.StatusOK, templates.StoriesPage(templates.StoryLinks(prefix)))
	}))
	r.GET(prefix+":slug", k.Page(func(c *gin.Context) error {
		for _, s := range told {
			if s.Slug() == c.Param("slug") {
				if s.Mail() {
					c.Header("Content-Security-Policy", mailPolicy)
					c.Writer.Header().Del("Cross-Origin-Opener-Policy") // or browsers refuse to show it in a sandbox
				}
				return httpx.Render(c, http.StatusOK, s.Component)
			}
		}
		return apperr.New(apperr.NotFound, "There is no such story.")
	}))
}
