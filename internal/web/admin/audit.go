package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

func (a *Admin) readEntry(c *gin.Context) (audit.Entry, error) {
	id, err := strconv.ParseInt(c.Param("id"), 10, 64)
	if err != nil {
		return audit.Entry{}, apperr.New(apperr.NotFound, "There is no such entry.")
	}
	e, err := audit.Get(c.Request.Context(), a.Pool, id)
	if errors.Is(err, audit.ErrNotFound) {
		return e, apperr.New(apperr.NotFound, "There is no such entry.")
	}
	return e, err
}

func (a *Admin) auditEntryJSON(c *gin.Context) error {
	e, err := a.readEntry(c)
	if err != nil {
		return err
	}
	t := auditTable([]audit.Entry{e})
	return writeJSON(c, rowObject(t, t.Rows[0]))
}

// auditEntry shows one entry. After an action it says what happens next.
func (a *Admin) auditEntry(c *gin.Context) error {
	e, err := a.readEntry(c)
	if err != nil {
		return err
	}
	v := templates.AdminAuditEntryView{AdminShell: a.shell(c), Row: auditRow(e), Changes: changes(e.Before, e.After)}
	switch c.Query("done") {
	case "now":
		v.Notice = templates.Notice{Kind: templates.NoticeOK, Title: "Done, and written down", Text: whatNext(e)}
	case "before":
		v.Notice = templates.Notice{Kind: templates.NoticeInfo, Title: "This was done before", Text: "The same form was sent more than once. It was done one time."}
	}
	return httpx.Render(c, http.StatusOK, templates.AdminAuditEntryPage(v))
}

// whatNext says what happens by itself after an action.
func whatNext(e audit.Entry) string {
	var after struct {
		AnsweredFrom string `json:"answered_from"`
	}
	if json.Unmarshal(e.After, &after) == nil && after.AnsweredFrom != "" {
		return "The operation is done, so the repeat was answered from the stored result. Nothing was sent."
	}
	switch actions.Name(e.Action) {
	case actions.Replay, actions.LookUp, actions.Release:
		return "A worker takes the operation within a second or two, under the same key. Its page shows how it goes on."
	case actions.Refund, actions.GiveBack:
		return "The refund is an operation of its own now; a worker sends it to the provider."
	case actions.Capture, actions.Void:
		return "It is an operation of its own now; a worker sends it to the provider."
	case actions.GiveUp:
		return "The operation is over. Every later delivery is answered with this outcome."
	case actions.Publish:
		return "The relay takes the message within a second. Whoever receives it answers from the stored result."
	case actions.ResendReceipt:
		return "The letter is an operation of its own now; a worker sends it."
	case actions.Recheck:
		return "A worker compares the payment with the provider within a second or two."
	}
	return ""
}

func auditRow(e audit.Entry) templates.AuditRow {
	return templates.AuditRow{ID: e.ID, At: e.At, Actor: e.ActorName, Role: e.ActorRole, Action: e.Action, Reason: e.Reason,
		Subject: e.SubjectType + " " + e.SubjectID, SubjectURL: auditSubjectURL(e), OpKey: text(e.OpKey), BulkID: text(e.BulkID), RequestID: e.RequestID}
}

// auditSubjectURL leads to the page of what an entry is about; empty when it has none.
func auditSubjectURL(e audit.Entry) string {
	switch {
	case e.SubjectType == "message":
		return "/admin/outbox/" + e.SubjectID
	case e.SubjectType == "key":
		return "/admin/api-keys"
	case e.SubjectType == "bulk":
		return "/admin/bulk/" + e.SubjectID
	case e.SubjectType == "user":
		return "/admin/people"
	case e.SubjectType == "payment_intent" && e.OpKey == nil:
		return giveBackURL(e.SubjectID) // asked for, or decided about
	case e.OpKey != nil:
		return subjectURL(e.SubjectType, e.SubjectID)
	}
	return ""
}

// changes lists what differs between before and after, by name.
func changes(before, after json.RawMessage) []templates.AuditChange {
	var b, a map[string]any
	if decodeExactly(before, &b) != nil || decodeExactly(after, &a) != nil {
		return nil
	}
	names := map[string]bool{}
	for name := range b {
		names[name] = true
	}
	for name := range a {
		names[name] = true
	}
	var list []templates.AuditChange
	for _, name := range slices.Sorted(maps.Keys(names)) {
		was, is := plain(b[name]), plain(a[name])
		if was != is {
			list = append(list, templates.AuditChange{Name: strings.ReplaceAll(name, "_", " "), Before: was, After: is})
		}
	}
	return list
}

func plain(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	}
	return fmt.Sprint(v)
}

// decodeExactly keeps each number as it is written: an amount of more than 2^53
// minor units would be another one after it has been a float.
func decodeExactly(raw json.RawMessage, into *map[string]any) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber()
	return d.Decode(into)
}
