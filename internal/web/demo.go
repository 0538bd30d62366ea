package web

import (
	"github.com/gin-gonic/gin"

	"shop/templates/ui"
)

// markDemo returns middleware that makes pages render as part of the demo.
func markDemo(config Config) gin.HandlerFunc {
	demo := ui.Demo{LabURL: config.LabURL, InboxURL: config.InboxURL, StripeURL: config.StripeURL}
	return func(c *gin.Context) { c.Request = c.Request.WithContext(ui.WithDemo(c.Request.Context(), demo)) }
}
