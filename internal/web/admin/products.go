package admin

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once/oncehttp"
	"shop/internal/backoffice/actions"
	"shop/internal/backoffice/audit"
	"shop/internal/backoffice/auth"
	"shop/internal/orders"
	"shop/internal/web/httpx"
	views "shop/templates/admin"
	"shop/templates/ui"
)

func productURL(sku string) string { return "/admin/products/" + url.PathEscape(sku) }

func (a *Admin) readProducts(ctx context.Context, q query) (listResult, error) {
	search := searchField(q, "Name or SKU", "Search by any part of a product's name or SKU.")
	state := stateField(q, "active", "inactive")
	filter := orders.ProductFilter{Search: search.Value, After: q.after(), Limit: q.limit + 1}
	if state.Value != "" {
		filter.Active = new(state.Value == "active")
	}
	products, err := a.Orders.ListProducts(ctx, filter)
	products, next := paginate(products, q.limit, func(p orders.Product) string { return p.SKU })

	sections := oneSection("products", tableOf(products, productFields), "No products yet.")
	return listResult{fields: filters(search, state), next: next, sections: sections}, err
}

func productFields(p orders.Product) []field {
	state, stock := badgeCell("inactive"), cell{Text: "Not tracked", Muted: true}
	if p.Active {
		state = cell{Value: "active", Text: "active", Badge: true, Tone: ui.NoticeOK}
	}
	if p.Stock != nil {
		stock = numberCell(int64(*p.Stock))
	}
	return []field{
		col("name", "Product", linkCell(p.Name, productURL(p.SKU))),
		col("sku", "SKU", idCell(p.SKU, "")),
		col("state", "State", state),
		num("stock", "Stock", stock),
		// Not "price": an import would read these minor units as major units.
		num("unit_amount", "Price", moneyCell(p.Price)),
		data("currency", p.Price.Currency),
	}
}

// productForm returns the values that the form showed and the values that were submitted.
func productForm(c *gin.Context) (shown, edited orders.Fields) {
	shown, edited = orders.Fields{}, orders.Fields{}
	for name := range (orders.Product{}).EditableFields() {
		shown[name], edited[name] = formOf(c).Get("old_"+name), strings.TrimSpace(formOf(c).Get(name))
	}
	return shown, edited
}

func (a *Admin) updateProduct(c *gin.Context) error {
	sku := c.Param("sku")
	shown, edited := productForm(c)
	snapshot := func(p orders.Product) audit.Fields {
		return audit.Fields{"price": p.Price.Format(), "stock": p.Stock, "active": p.Active}
	}

	result, err := a.submit(c, func(ctx context.Context, tx pgx.Tx) (oncehttp.Response, error) {
		before, after, err := orders.EditProduct(ctx, tx, sku, shown, edited)
		if err == nil {
			_, err = actorOf(c).Audit(ctx, tx, audit.Entry{
				Action: "product.update", Reason: formOf(c).Get("reason"), SubjectType: "product", SubjectID: sku,
				Before: snapshot(before), After: snapshot(after),
			})
		}
		return redirectTo(productURL(sku) + doneNow), err
	})
	if err != nil {
		return a.renderProduct(c, err)
	}
	return httpx.SeeOther(c, result.Location)
}

func (a *Admin) product(c *gin.Context) error { return a.renderProduct(c, nil) }

// renderProduct shows a product's form, with the error of a rejected submission, if any.
func (a *Admin) renderProduct(c *gin.Context, rejection error) error {
	problem, err := asFormError(rejection)
	if err != nil {
		return err
	}
	p, err := a.Orders.AnyProduct(c.Request.Context(), c.Param("sku"))
	if err != nil {
		return err
	}
	if isAPI(c) {
		return writeJSON(c, fieldsObject(productFields(p)))
	}

	v := views.ProductView{
		Shell: a.shell(c), ActionID: actions.NewID(), CanEdit: actorOf(c).Role.Covers(auth.Operator),
		SKU: p.SKU, Title: p.Name, Currency: p.Price.Currency, Current: p.EditableFields(), Values: p.EditableFields(),
		Notice: problem.notice(), Reason: formOf(c).Get("reason"),
	}
	v.EventsURL = ""
	shown, edited := productForm(c)
	for name, current := range v.Current {
		if rejection != nil && shown[name] == current { // keep input unless it is based on an outdated value
			v.Values[name] = edited[name]
		}
	}
	if problem.status == http.StatusOK && "?"+c.Request.URL.RawQuery == doneNow {
		v.Notice = ui.Notice{Kind: ui.NoticeOK, Title: "Product saved", Text: "Existing orders are not affected."}
	}
	return httpx.Render(c, problem.status, views.ProductPage(v))
}
