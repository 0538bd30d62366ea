package admin

import (
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"shop/internal/platform/money"
	"shop/internal/platform/spreadsheet"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const csvPageTimeout = 30 * time.Second

func (a *Admin) exportRoutes(r gin.IRouter, k *httpx.Kit, l listing) {
	r.GET("/"+l.path+".csv", k.Page(func(c *gin.Context) error { return a.listCSV(c, l) }))
	r.GET("/api/"+l.path, k.JSON(func(c *gin.Context) error { return a.listJSON(c, l) }))
}

// listJSON serves one page. Its rows are in "data", and "next" is the after parameter for the next page, if any.
func (a *Admin) listJSON(c *gin.Context, l listing) error {
	q, err := a.query(c, pageSize)
	if err != nil {
		return err
	}
	if limit, _ := strconv.Atoi(q.Get("limit")); limit >= 1 && limit <= maxPageSize {
		q.limit = limit
	} else if q.Get("limit") != "" {
		q.reject("limit", fmt.Sprintf("Use an integer from 1 to %d.", maxPageSize))
	}
	result, err := l.readExtended(c.Request.Context(), q)
	if err != nil {
		return err
	}
	if err := q.validate(result.fields); err != nil {
		return err
	}

	var body, summary object
	result.sections[0].Name = "data"
	for _, s := range result.sections {
		body = append(body, member{s.Name, rowObjects(s.Table)})
	}
	for _, s := range result.stats {
		summary = append(summary, member{s.Name, s.Value})
	}
	if summary != nil {
		body = append(body, member{"summary", summary})
	}
	if result.total != "" {
		body = append(body, member{"total", result.total})
	}
	if result.next != "" {
		body = append(body, member{"next", result.next})
	}
	return writeJSON(c, append(body, member{"at", q.now}))
}

// listCSV streams every row that matches the filter, holding one page in memory at a time.
func (a *Admin) listCSV(c *gin.Context, l listing) error {
	ctx := c.Request.Context()
	q, err := a.query(c, maxPageSize)
	if err != nil {
		return err
	}
	result, err := l.read(ctx, q)
	if err != nil {
		return err
	}
	if err := q.validate(result.fields); err != nil {
		return err
	}

	name := strings.ReplaceAll(l.path, "/", "-") + q.now.In(ui.Zone(ctx)).Format("-2006-01-02-150405")
	c.Header("Content-Type", "text/csv; charset=utf-8")
	c.Header("Content-Disposition", "attachment; filename="+name+".csv")
	c.Header("Cache-Control", "no-store")
	w := spreadsheet.NewWriter(c.Writer)

	for records := csvRecords(result.sections[0].Table); ; records = csvRecords(result.sections[0].Table)[1:] {
		if err := http.NewResponseController(c.Writer).SetWriteDeadline(time.Now().Add(csvPageTimeout)); err != nil {
			return fmt.Errorf("extending the write deadline: %w", err)
		}
		if w.WriteAll(records) != nil || result.next == "" {
			return nil // a write error means that the client has disconnected
		}
		c.Writer.Flush()

		q.Set("after", result.next)
		if result, err = l.read(ctx, q); err != nil {
			a.Log.ErrorContext(ctx, "CSV export failed", "list", l.path, "error", err)
			panic(http.ErrAbortHandler) // abort the response, so that a partial file does not look complete
		}
	}
}

// csvRecords returns a table's header and rows.
func csvRecords(t views.Table) [][]string {
	records := make([][]string, len(t.Rows)+1)
	for i, column := range t.Columns {
		records[0] = append(records[0], column.Name)
		for r, row := range t.Rows {
			records[r+1] = append(records[r+1], csvText(row[i].Value))
		}
	}
	return records
}

// csvText formats a value. It escapes text that a spreadsheet would evaluate as a formula.
func csvText(value any) string {
	v := reflect.Indirect(reflect.ValueOf(value))
	if !v.IsValid() || v.Kind() == reflect.Slice && v.IsNil() {
		return ""
	}
	if t, ok := v.Interface().(time.Time); ok {
		return t.UTC().Format(time.RFC3339Nano)
	}
	if v.Kind() == reflect.String {
		return spreadsheet.Escape(v.String())
	}
	encoded, _ := json.Marshal(value) // cell values always encode
	if v.CanInt() || v.CanFloat() {
		return string(encoded) // a negative number is not a formula
	}
	return spreadsheet.Escape(string(encoded))
}

func writeJSON(c *gin.Context, body any) error {
	encoded, err := json.Marshal(body)
	if err != nil {
		return fmt.Errorf("encoding the response: %w", err)
	}
	c.Header("Cache-Control", "no-store")
	c.Data(http.StatusOK, "application/json; charset=utf-8", encoded)
	return nil
}

// object is a JSON object that keeps its members in order.
type object []member

type member struct {
	name  string
	value any
}

// MarshalJSON implements json.Marshaler.
func (o object) MarshalJSON() ([]byte, error) {
	members := make([]string, len(o))
	for i, m := range o {
		value, err := json.Marshal(m.value)
		if err != nil {
			return nil, fmt.Errorf("encoding %s: %w", m.name, err)
		}
		members[i] = strconv.Quote(m.name) + ":" + string(value)
	}
	return []byte("{" + strings.Join(members, ",") + "}"), nil
}

func fieldsObject(fields []field) (o object) {
	for _, f := range fields {
		o = append(o, member{f.column.Name, f.cell.Value})
	}
	return o
}

func rowObjects(t views.Table) []object {
	objects := make([]object, len(t.Rows))
	for r, row := range t.Rows {
		for i, column := range t.Columns {
			objects[r] = append(objects[r], member{column.Name, row[i].Value})
		}
	}
	return objects
}

// moneyJSON returns an amount in minor units with its currency, or nil if it is zero.
func moneyJSON(m money.Money) any {
	if m.Amount == 0 {
		return nil
	}
	return object{{"amount", m.Amount}, {"currency", m.Currency}}
}

func actionsJSON(forms []views.ActionForm) []object {
	all := make([]object, len(forms))
	for i, f := range forms {
		all[i] = actionJSON(f)
	}
	return all
}

func actionJSON(f views.ActionForm) object {
	return object{
		{"name", f.Name}, {"label", f.Label}, {"available", f.Unavailable == ""}, {"description", orNil(f.Description)},
		{"unavailable_reason", orNil(f.Unavailable)}, {"final", f.Irreversible},
		{"requires_approval", f.RequiresApproval}, {"approval_threshold", moneyJSON(f.ApprovalThreshold)},
		{"amount", moneyJSON(f.MaxAmount)}, {"outcomes", f.Outcomes},
		{"consent", orNil(f.Consent)}, {"needs_consent", f.NeedsConsent}, {"url", f.URL},
	}
}
