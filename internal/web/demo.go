package web

import (
	"github.com/gin-gonic/gin"

	"shop/templates/ui"
)

// markDemo returns middleware that makes pages render as part of the demo.
func markDemo(config Config, d Deps) gin.HandlerFunc {
	demo := ui.Demo{InboxURL: config.InboxURL, StripeURL: config.StripeURL}
	if d.Lab != nil {
		demo.LabURL = "/lab"
	}
	return func(c *gin.Context) { c.Request = c.Request.WithContext(ui.WithDemo(c.Request.Context(), demo)) }
}
