package admin

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/operations"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

// readStory reads an operation, the database's time and what happened to the
// operation; a NotFound error when there is no operation with this key.
func (a *Admin) readStory(ctx context.Context, key string) (op operations.Operation, now time.Time, lines []entryLine, err error) {
	op, err = a.Ops.Get(ctx, operations.Key(key))
	if errors.Is(err, operations.ErrNotFound) {
		err = apperr.New(apperr.NotFound, "There is no operation with this key.")
	}
	if err != nil {
		return op, now, nil, err
	}
	if now, err = a.Ops.Now(ctx); err != nil {
		return op, now, nil, err
	}
	lines, err = a.timeline(ctx, op)
	return op, now, lines, err
}

func (a *Admin) operation(c *gin.Context) error {
	ctx := c.Request.Context()
	op, now, lines, err := a.readStory(ctx, c.Param("key"))
	if err != nil {
		return err
	}
	order, err := a.subjectOrder(ctx, op)
	if err != nil {
		return err
	}
	forms, err := a.ActionForms(c, op)
	if err != nil {
		return err
	}
	event, err := a.readEvent(ctx, op)
	if err != nil {
		return err
	}
	v := templates.AdminOperationView{AdminShell: a.shell(c), Now: now, Operation: a.facts(op), Why: why(op, now), Next: next(op, now),
		Identity: indent(op.Identity), Params: indent(op.Params), Result: indent(op.Result), Fingerprint: op.Fingerprint,
		ProviderRef: text(op.ProviderRef), ProviderURL: a.providerURL(text(op.ProviderRef)), OutcomeUnknown: op.OutcomeUnknown && !saysUnknown(op),
		Timeline: lines, Actions: forms, JSONURL: "/admin/api/operations/" + string(op.Key)}
	if op.Kind == payments.EventKind {
		v.Event = cmp.Or(event.show(), "It is not kept. A comparison with the provider has found it, or it came before events were kept.")
	}
	v.EventsURL = eventsOf(op)
	if order != nil {
		v.Operation.SubjectURL, v.ShopURL = orderURL(order.ID), "/orders/"+order.PublicID
	}
	if op.DueAt != nil {
		v.DueAt = *op.DueAt
	}
	if op.FirstSentAt != nil {
		v.FirstSentAt = *op.FirstSentAt
	}
	return httpx.Render(c, http.StatusOK, templates.AdminOperationPage(v))
}

// operationJSON is the page of an operation for programs.
func (a *Admin) operationJSON(c *gin.Context) error {
	op, now, lines, err := a.readStory(c.Request.Context(), c.Param("key"))
	if err != nil {
		return err
	}
	forms, err := a.ActionForms(c, op)
	if err != nil {
		return err
	}
	event, err := a.readEvent(c.Request.Context(), op)
	if err != nil {
		return err
	}
	var body object
	for i, column := range operationTable(nil).Columns {
		body = append(body, member{column.Name, operationRow(op)[i].Value})
	}
	if op.Kind == payments.EventKind {
		body = append(body, member{"event", event.value()})
	}
	return writeJSON(c, append(body, member{"why", why(op, now)}, member{"next", next(op, now)}, member{"identity", op.Identity},
		member{"params", op.Params}, member{"fingerprint", op.Fingerprint}, member{"result", op.Result},
		member{"outcome_unknown", op.OutcomeUnknown}, member{"first_sent_at", op.FirstSentAt},
		member{"provider_url", orNil(a.providerURL(text(op.ProviderRef)))}, member{"actions", actionsJSON(forms)},
		member{"timeline", lines}, member{"at", now}))
}

// rawEvent is an event of the provider as it came.
type rawEvent struct{ payments.EventBody }

// readEvent reads the event that an operation handles; an empty one for any other.
func (a *Admin) readEvent(ctx context.Context, op operations.Operation) (e rawEvent, err error) {
	if op.Kind == payments.EventKind {
		e.EventBody, err = payments.ReadEventBody(ctx, a.Pool, op.Key)
	}
	return e, err
}

func (e rawEvent) show() string {
	if e.Cut() {
		return e.Text + fmt.Sprintf("… (%d bytes in all)", e.Size)
	}
	return indent(json.RawMessage(e.Text))
}

// value is the event for programs: JSON, a text when its end is missing, or null.
func (e rawEvent) value() any {
	if json.Valid([]byte(e.Text)) {
		return json.RawMessage(e.Text)
	}
	return orNil(e.Text)
}

// actionsJSON says of each action what it would do, or why it cannot be done now.
func actionsJSON(forms []templates.AdminActionForm) []object {
	all := make([]object, len(forms))
	for i, f := range forms {
		all[i] = actionJSON(f)
	}
	return all
}

func actionJSON(f templates.AdminActionForm) object {
	return object{{"name", f.Name}, {"label", f.Label}, {"possible", f.Why == ""}, {"does", orNil(f.Does)}, {"why_not", orNil(f.Why)}, {"final", f.Final},
		{"second_person", f.SecondPerson}, {"alone", sumJSON(f.Alone)}, {"moves", sumJSON(f.Moves)}, {"outcomes", f.Outcomes}, {"url", f.URL}}
}

func (a *Admin) facts(op operations.Operation) templates.OperationRow {
	r := templates.OperationRow{Key: string(op.Key), URL: operationURL(op.Key), Kind: op.Kind,
		Subject: op.SubjectType + " " + op.SubjectID, State: string(op.State), Reason: text(op.WaitReason), Owner: text(op.Owner),
		Outcome: text(op.Outcome), Fence: op.Fence, Claims: op.Claims, Replays: op.Replays, LastError: text(op.Error), CreatedAt: op.CreatedAt}
	if op.LeaseUntil != nil {
		r.LeaseUntil = *op.LeaseUntil
	}
	return r
}

func orderURL(id int64) string { return fmt.Sprintf("/admin/orders/%d", id) }

// providerURL leads to where something of the provider can be looked at, by
// its id; empty for what has no page there.
func (a *Admin) providerURL(id string) string {
	kind, _, _ := strings.Cut(id, "_")
	page := map[string]string{"pi": "payments", "ch": "payments", "py": "payments", "re": "refunds", "pyr": "refunds", "evt": "events", "du": "disputes", "dp": "disputes"}[kind]
	switch {
	case page == "":
		return ""
	case a.StripeURL != "":
		return a.StripeURL + "/_sim/objects/" + a.StripeAccount + "/" + id
	case a.TestMode:
		return "https://dashboard.stripe.com/test/" + page + "/" + id
	}
	return "https://dashboard.stripe.com/" + page + "/" + id
}

// requestURL leads to the provider's log of one request; the local Stripe has
// none by id.
func (a *Admin) requestURL(id string) string {
	switch {
	case a.StripeURL != "":
		return ""
	case a.TestMode:
		return "https://dashboard.stripe.com/test/logs/" + id
	}
	return "https://dashboard.stripe.com/logs/" + id
}

// maxShown is how much of a stored JSON value a page shows, in bytes.
const maxShown = 16 << 10

// indent lays JSON out for reading. What is very long, or would become so by
// being laid out, is cut.
func indent(raw json.RawMessage) string {
	if len(raw) == 0 {
		return ""
	}
	text := string(raw)
	var buf bytes.Buffer
	if len(raw) <= maxShown && json.Indent(&buf, raw, "", "  ") == nil && buf.Len() <= 4*maxShown {
		text = buf.String()
	}
	if len(text) > 4*maxShown {
		text = strings.ToValidUTF8(text[:maxShown], "") + fmt.Sprintf("… (%d bytes in all)", len(raw))
	}
	return text
}
