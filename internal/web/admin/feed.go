package admin

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"once"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/orders"
	"shop/internal/outbox"
	"shop/internal/payments"
	"shop/internal/platform/alerts"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/verify"
	"shop/internal/web/live"
)

var (
	anyChange      = live.Subject{Type: "dashboard"}
	approvalChange = live.Subject{Type: "approvals"} // every page shows the number of pending approvals
)

// NewFeed returns the hub for Deps.Feed. The caller must run it.
func NewFeed(db postgres.DB, log *slog.Logger) *live.Hub {
	sources := map[live.Subject]live.Source{
		anyChange:      func(ctx context.Context) (any, error) { return dashboardVersion(ctx, db) },
		approvalChange: func(ctx context.Context) (any, error) { return actions.ApprovalsVersion(ctx, db) },
	}
	return live.NewHub(db, live.Options{Interval: time.Second, Sources: sources, Log: log})
}

// dashboardVersion returns a value that changes when anything on the dashboard does.
func dashboardVersion(ctx context.Context, db postgres.DB) (string, error) {
	invariants, err := verify.LoadStatus(ctx, db)
	if err != nil {
		return "", err
	}
	events, eventsErr := opstore.NewQueries(db).Version(ctx)
	messages, messagesErr := outbox.NewQueries(db).Version(ctx)
	entries, auditErr := audit.Version(ctx, db)
	approvals, approvalsErr := actions.ApprovalsVersion(ctx, db)
	health, healthErr := payments.Health(ctx, db)
	attention, _, attentionErr := opstore.NewQueries(db).Count(ctx, opstore.Filter{NeedsAttention: true})
	raised, alertsErr := alerts.Active(ctx, db)

	parts := []any{events, messages, entries, approvals, attention}
	for _, r := range raised {
		parts = append(parts, r.Code)
	}
	for _, p := range health.Processes {
		parts = append(parts, p.Owner, p.Breaker)
	}
	parts = append(parts, invariants.AttemptedAt)
	return fmt.Sprintln(parts...),
		errors.Join(eventsErr, messagesErr, auditErr, approvalsErr, healthErr, attentionErr, alertsErr)
}

// eventsURL returns the event stream for an operation's page, which also shows related operations and webhooks.
func eventsURL(op once.Operation) string {
	return withQuery("/admin/events", url.Values{"subject": {
		live.OperationType + " " + string(op.Key),
		op.SubjectType + " " + op.SubjectID,
		payments.SubjectPaymentIntent + " " + operationScope(op).intent,
	}})
}

// events sends a server-sent event whenever the page should be fetched again.
// The optional subject parameters, such as "order 1042", limit this to the given subjects.
func (a *Admin) events(c *gin.Context) error {
	if a.Feed == nil {
		return apperr.New(apperr.NotFound, "Live updates are disabled. Reload the page to see changes.")
	}
	changed, stop := a.Feed.Watch(feedSubjects(c.QueryArray("subject"))...)
	defer stop()

	stream, err := live.NewStream(c.Writer)
	if err != nil {
		return err
	}
	for stream.Wait(c.Request.Context(), changed) {
		stream.Send("changed", "")
	}
	return nil
}

func feedSubjects(params []string) []live.Subject {
	if len(params) == 0 {
		return []live.Subject{anyChange}
	}
	subjects := []live.Subject{approvalChange}
	for _, text := range params {
		// Other subjects, such as a merchant, have too many operations to poll.
		switch subjectType, id, _ := strings.Cut(text, " "); subjectType {
		case live.OperationType, orders.SubjectType, payments.SubjectPaymentIntent:
			subjects = append(subjects, live.Subject{Type: subjectType, ID: id})
		}
	}
	return subjects
}
