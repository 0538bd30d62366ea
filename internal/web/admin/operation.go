package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"once"
	"once/onceadmin"
	"shop/internal/effects"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/platform/opstore"
	"shop/internal/platform/postgres"
	"shop/internal/platform/telemetry"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
)

func (a *Admin) operation(c *gin.Context) error {
	ctx := c.Request.Context()
	op, t, err := a.operationTimeline(ctx, once.Key(c.Param("key")))
	if err != nil {
		return err
	}
	forms, err := a.actionForms(c, op)
	if err != nil {
		return err
	}
	eventText, eventValue, err := a.eventPayload(ctx, op)
	if err != nil {
		return err
	}
	now, err := postgres.Now(ctx, a.Pool)
	if err != nil {
		return err
	}
	status, err := a.operationStatus(ctx, op)
	if err != nil {
		return err
	}
	explanation, next, err := a.explain(ctx, status, now)
	if err != nil {
		return err
	}

	if isAPI(c) {
		return writeJSON(c, append(fieldsObject(operationFields(status)), object{
			{"explanation", explanation}, {"next_step", next},
			{"identity", op.Identity}, {"params", op.Params}, {"fingerprint", op.Fingerprint},
			{"result", op.Result},
			{"outcome_unknown", op.OutcomeUnknown}, {"first_sent_at", op.FirstSentAt}, {"event", eventValue},
			{"provider_url", orNil(a.providerURL(op.Kind, op.ProviderRef))}, {"actions", actionsJSON(forms)},
			{"timeline", t.sorted()}, {"at", now},
		}...))
	}

	unknownExplained := op.State == once.Stuck || currentReason(op) == payments.ReasonOutcomeUnknown
	v := views.OperationView{
		Shell: a.shell(c), Operation: operationSummary(status),
		Explanation: explanation, Next: next,
		OutcomeUnknown: op.OutcomeUnknown && !unknownExplained,
		TooLate:        tooLateToAbandon(op) && status.failedRefund == nil,
		Identity:       indent(op.Identity), Params: indent(op.Params), Result: indent(op.Result), Event: eventText,
		Fingerprint: op.Fingerprint, ProviderRef: op.ProviderRef, ProviderURL: a.providerURL(op.Kind, op.ProviderRef),
		DueAt: deref(op.DueAt), FirstSentAt: deref(op.FirstSentAt),
		Timeline: t.sorted(), Waterfall: t.waterfall(), Actions: forms, JSONURL: jsonURL(operationURL(op.Key)),
	}
	v.EventsURL = eventsURL(op)
	omitShownError(&v)
	if a.Hooks.Operation != nil {
		a.Hooks.Operation(op, &v)
	}
	if span := telemetry.Parse(op.Traceparent); span.IsSampled() {
		v.TraceID = span.TraceID().String()
		v.TraceURL = strings.ReplaceAll(a.TraceURL, "{trace_id}", v.TraceID)
	}
	if op.State == once.Done && op.Result == nil {
		v.Result = "Purged after the retention period."
	}
	if t.order != nil {
		v.Operation.SubjectURL, v.ShopURL = orderURL(t.order.ID), "/orders/"+t.order.PublicID
		order, err := a.orderStatus(ctx, t.order.ID)
		if err != nil {
			return err
		}
		v.OrderBadges = order.badges()
	}
	return httpx.Render(c, http.StatusOK, views.OperationPage(v))
}

// omitShownError removes the operation's error from the rest of the page if the explanation has it.
func omitShownError(v *views.OperationView) {
	shown := v.Operation.LastError
	if shown == "" || !strings.Contains(v.Explanation, strings.TrimSuffix(shown, ".")) {
		return
	}
	v.Operation.LastError = ""
	for i, e := range v.Timeline {
		if e.Error == shown && e.Type != onceadmin.EventProviderCall {
			v.Timeline[i].Error = ""
		}
	}
}

// eventPayload returns the webhook body of a Stripe event, as text for the page and as a value for JSON.
// Both are empty for other kinds of operations.
func (a *Admin) eventPayload(ctx context.Context, op once.Operation) (text string, value any, err error) {
	if op.Kind != payments.EventKind {
		return "", nil, nil
	}
	body, err := payments.ReadEventBody(ctx, a.Pool, op.Key)
	switch raw := json.RawMessage(body.Text); {
	case body.Truncated():
		return truncated(body.Text, body.Size), body.Text, err
	case json.Valid(raw):
		return indent(raw), raw, err
	}
	return cmp.Or(body.Text, "No payload is stored for this event."), orNil(body.Text), err
}

func operationSummary(s operationStatus) views.OperationRow {
	op, state := s.Operation, s.stateCell()
	return views.OperationRow{
		Key: string(op.Key), URL: operationURL(op.Key), Kind: operationLabel(op),
		Subject: op.SubjectType + " " + op.SubjectID,
		State:   state.Text, Reason: state.Note, Outcome: state.Extra,
		Owner: op.Owner, LeaseUntil: deref(dueAtIf(op, once.Running)),
		Fence: op.Fence, Claims: op.Claims, Replays: op.Replays,
		LastError: op.Error, CreatedAt: op.CreatedAt,
	}
}

// inspector derives an operation key from the kind and identity parameters, and looks the operation up.
func (a *Admin) inspector(c *gin.Context) error {
	v := views.InspectorView{Kinds: effects.KindNames(), Kind: c.Query("kind"), Identity: c.Query("identity")}
	render := func(status int) error {
		v.Shell = a.shell(c)
		return httpx.Render(c, status, views.InspectorPage(v))
	}
	if v.Kind == "" && v.Identity == "" && !isAPI(c) {
		return render(http.StatusOK)
	}

	key, canonical, err := opstore.DeriveKey(v.Kind, []byte(v.Identity))
	if !json.Valid([]byte(v.Identity)) {
		v.Error = `Enter valid JSON, such as {"orderId":"ord_…","attempt":1}.`
	} else if err != nil {
		v.Error = sentence("Cannot derive a key", err.Error())
	}
	switch {
	case v.Error != "" && isAPI(c):
		return apperr.New(apperr.Invalid, "%s", v.Error)
	case v.Error != "":
		return render(http.StatusUnprocessableEntity)
	}

	var match any
	v.Key, v.Canonical = string(key), string(canonical)
	if op, err := a.Ops.Get(c.Request.Context(), key); err == nil {
		status, err := a.operationStatus(c.Request.Context(), op)
		if err != nil {
			return err
		}
		v.Operation, match = new(operationSummary(status)), fieldsObject(operationFields(status))
	} else if !errors.Is(err, once.ErrNotFound) {
		return err
	}
	if isAPI(c) {
		return writeJSON(c, object{{"kind", v.Kind}, {"canonical", v.Canonical}, {"key", key}, {"operation", match}})
	}
	return render(http.StatusOK)
}

// renderDetail renders the page of a message or receipt.
func (a *Admin) renderDetail(c *gin.Context, v views.DetailView) (err error) {
	if v.Now, err = postgres.Now(c.Request.Context(), a.Pool); err != nil {
		return err
	}
	v.JSONURL = jsonURL(c.Request.URL.Path)
	return httpx.Render(c, http.StatusOK, views.DetailPage(v))
}

// numericParam returns a path parameter, or 0, which matches no row, if it is not a number.
func numericParam(c *gin.Context, name string) int64 {
	n, _ := strconv.ParseInt(c.Param(name), 10, 64)
	return n
}
