package storefront

import (
	"context"
	"net/http"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	"shop/templates"
)

func (s *Storefront) order(c *gin.Context) error {
	order, err := s.Orders.Order(c.Request.Context(), c.Param("id"))
	if err != nil {
		return err
	}
	return s.orderPage(c, http.StatusOK, order, nil)
}

func (s *Storefront) orderPage(c *gin.Context, status int, order orders.Order, problems []templates.FieldError) error {
	view, err := s.view(c.Request.Context(), order)
	if err != nil {
		return err
	}
	cart, err := s.readCart(c)
	if err != nil {
		return err
	}
	view.Shell, view.Errors = s.shell(cart), problems
	if _, err := c.Cookie(oldFormCookie); err == nil {
		view.Notice = templates.Notice{Kind: templates.NoticeWarn, Title: "This was sent before",
			Text: "What you have just entered was not used, and nothing was charged for it. This is how the order stands now."}
		s.noteOldForm(c, order.PublicID, -1)
	}
	return httpx.Render(c, status, templates.OrderPage(view))
}

// oldFormCookie tells the next look at an order that the form before it did nothing.
const oldFormCookie = "old_form"

// noteOldForm sets the cookie of one order for some seconds; -1 takes it back.
func (s *Storefront) noteOldForm(c *gin.Context, order string, seconds int) {
	http.SetCookie(c.Writer, &http.Cookie{Name: oldFormCookie, Value: "1", Path: "/orders/" + order, MaxAge: seconds,
		HttpOnly: true, Secure: s.Secure, SameSite: http.SameSiteLaxMode})
}

// payAgain tries another card on an order whose payment was refused. A second
// click changes nothing and shows the order; so does an old form with another card,
// and the page then says that this card was not tried.
func (s *Storefront) payAgain(c *gin.Context) error {
	ctx := c.Request.Context()
	order, err := s.Orders.Order(ctx, c.Param("id"))
	if err != nil {
		return err
	}
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	method, problem := readMethod(form)
	if problem != "" && order.State == orders.PaymentFailed {
		return s.orderPage(c, http.StatusUnprocessableEntity, order, []templates.FieldError{{Field: "payment", Message: problem}})
	}
	if problem == "" {
		method.ShopURL = s.ShopURL
		failed := number(form.Get("attempt"))
		tried, err := payments.Retry(ctx, s.Pool, s.Orders, s.Ops, order, failed, method)
		if err == nil && !tried {
			tried, err = payments.Asked(ctx, s.Pool, order, failed, method)
		}
		if err != nil {
			return err
		}
		if !tried {
			s.noteOldForm(c, order.PublicID, 60)
		}
		s.Wake()
	}
	return httpx.SeeOther(c, "/orders/"+order.PublicID)
}

// authenticate sends the shopper to the page of the bank. Its address is asked
// for when it is needed and kept for a moment only.
func (s *Storefront) authenticate(c *gin.Context) error {
	ctx := c.Request.Context()
	order, err := s.Orders.Order(ctx, c.Param("id"))
	if err != nil {
		return err
	}
	open, err := payments.OpenCharges(ctx, s.Ops, s.Pool, order.ID)
	if err != nil {
		return err
	}
	// Whoever looks at the charge just now does not matter: the bank still waits.
	if len(open) == 0 {
		return httpx.SeeOther(c, "/orders/"+order.PublicID)
	}
	intent := *open[0].ProviderRef
	address, err := s.banks.of(intent, func() (string, error) {
		pi, _, err := s.Gateway.RetrieveIntent(context.WithoutCancel(ctx), intent) // others wait for the answer too
		return pi.ActionURL, err
	})
	if err != nil {
		return apperr.New(apperr.Unavailable, "The bank's page cannot be reached just now. Try again in a moment.").Because(err)
	}
	if address == "" {
		return s.returned(c)
	}
	return httpx.SeeOther(c, address)
}

// returned is where the bank's page sends the shopper back to. What the query
// says proves nothing; it only makes the charge ask sooner.
func (s *Storefront) returned(c *gin.Context) error {
	ctx := c.Request.Context()
	order, err := s.Orders.Order(ctx, c.Param("id"))
	if err != nil {
		return err
	}
	open, err := payments.OpenCharges(ctx, s.Ops, s.Pool, order.ID)
	if err != nil {
		return err
	}
	for _, charge := range open {
		if !payments.AwaitsShopper(charge) || !s.limits.returns.take(string(charge.Key)) {
			continue // it asks by itself, or was told to a moment ago
		}
		if err := pgx.BeginFunc(ctx, s.Pool, func(tx pgx.Tx) error { return payments.NoteReturn(ctx, tx, charge) }); err != nil {
			return err
		}
		s.Wake()
	}
	return httpx.SeeOther(c, "/orders/"+order.PublicID)
}
