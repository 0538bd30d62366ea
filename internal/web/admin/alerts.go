package admin

import (
	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/backoffice/audit"
	"shop/internal/platform/alerts"
	"shop/internal/platform/postgres"
	"shop/internal/web/httpx"
)

// dismissAlert ends an alert until its condition recurs. It needs no form token: a duplicate finds nothing to dismiss.
func (a *Admin) dismissAlert(c *gin.Context) error {
	ctx := c.Request.Context()
	err := postgres.InTx(ctx, a.Pool, func(tx pgx.Tx) error {
		r, found, err := alerts.Dismiss(ctx, tx, c.Param("code"))
		if err != nil || !found {
			return err
		}
		_, err = actorOf(c).Audit(ctx, tx, audit.Entry{
			Action: "alert.dismiss", Reason: "dismissed on the overview", SubjectType: "alert", SubjectID: r.Code,
			Before: audit.Fields{"error": r.Message, "count": r.Count, "first_seen_at": r.FirstSeenAt},
		})
		return err
	})
	if err != nil {
		return err
	}
	return httpx.SeeOther(c, "/admin")
}
