package storefront

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"

	"github.com/gin-gonic/gin"
	"github.com/jackc/pgx/v5"

	"once"
	"once/oncehttp"
	"shop/internal/orders"
	"shop/internal/payments"
	"shop/internal/payments/stripe"
	"shop/internal/platform/apperr"
	"shop/internal/platform/money"
	"shop/internal/requests"
	"shop/internal/web/httpx"
	views "shop/templates/storefront"
	"shop/templates/ui"
)

// errStaleForm means that a form was ignored because an earlier submission superseded it.
var errStaleForm = errors.New("the form is stale")

// placeOrder turns the cart into an order. Every submission with the same checkout token redirects to that order.
//
// The order, its outbox message, the emptied cart and the stored redirect commit together. A crash before the commit
// leaves the cart as it was. After the commit, a resubmission is a replay.
func (s *storefront) placeOrder(c *gin.Context) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	checkout, err := s.parseCheckout(c, form)
	if err != nil {
		return s.rejectCheckout(c, form, err)
	}

	place := func(ctx context.Context, tx pgx.Tx, key once.Key) (oncehttp.Response, error) {
		checkout.PublicID = s.orderID(key, checkout.Buyer)
		if err := s.countAttempt(ctx, c, tx, checkout.PublicID, 1); err != nil {
			return oncehttp.Response{}, err
		}
		order, err := s.Orders.PlaceCart(ctx, tx, checkout)
		if err == nil && s.Scenarios != nil {
			err = s.Scenarios.Start(ctx,
				Submission{OrderID: order.PublicID, Operation: key, Form: form, Cookie: c.GetHeader("Cookie")})
		}
		return redirectTo(order), err
	}
	// A key cannot be empty. Without a token, place finds that the form matches no cart, and nothing is stored.
	location, err := s.submit(c, cmp.Or(checkout.CheckoutToken, "missing"), form, place)
	// The token has an order if this is a second tab with another card or address, or if its submission was purged.
	if errors.Is(err, errStaleForm) || apperr.KindOf(err) == apperr.Conflict {
		switch order, err := s.Orders.OrderByCheckoutToken(c.Request.Context(), checkout.CheckoutToken); {
		case err == nil:
			s.deleteDraft(c)
			return s.redirectStaleForm(c, order)
		case apperr.KindOf(err) != apperr.NotFound:
			return err
		}
	}
	if apperr.KindOf(err) == apperr.Conflict { // a restore may have lost the cart along with the paid order
		_, lost, err := payments.FindLostOrder(c.Request.Context(), s.Pool, checkout.PublicID)
		if err != nil {
			return err
		}
		if lost {
			s.deleteDraft(c)
			return httpx.SeeOther(c, orderURL(checkout.PublicID))
		}
	}
	if err != nil {
		return s.rejectCheckout(c, form, err)
	}

	s.deleteDraft(c)
	s.setCookie(c, lastOrderCookie, path.Base(location))
	return httpx.SeeOther(c, location)
}

// orderID derives an order's public ID from the checkout's operation key, which covers the cart's contents.
//
// A restore can bring back a cart that was already paid for. If the same buyer checks it out again, the order gets its
// original ID and so its original payment. The card is left out, because Stripe.js makes a new token on every click.
func (s *storefront) orderID(key once.Key, buyer orders.Buyer) string {
	return s.Installation.DeriveID("ord", fmt.Sprint(key, ":", strings.ToLower(strings.TrimSpace(buyer.Email))))
}

// retryPayment tries another card after a failed attempt. The number of that attempt is the idempotency key.
func (s *storefront) retryPayment(c *gin.Context, order orders.Order) error {
	form, err := httpx.Form(c)
	if err != nil {
		return err
	}
	method, err := s.parseMethod(form)
	if err != nil && order.State != orders.PaymentFailed {
		return httpx.SeeOther(c, orderURL(order.PublicID))
	}
	if err != nil {
		return s.renderOrder(c, http.StatusUnprocessableEntity, order, err)
	}

	attempt := parseInt(form.Get("attempt"))
	retry := func(ctx context.Context, tx pgx.Tx, _ once.Key) (oncehttp.Response, error) {
		// Lock the attempt counter before the products, as placeOrder does, or the two could deadlock.
		limitErr := s.countAttempt(ctx, c, tx, order.PublicID, attempt+1)
		started, err := payments.RequestRetry(ctx, tx, s.Ops, s.Orders, order, attempt, method)
		if err != nil {
			return oncehttp.Response{}, err
		}
		if !started {
			return oncehttp.Response{}, errStaleForm
		}
		return redirectTo(order), limitErr
	}
	location, err := s.submit(c, strconv.Itoa(attempt), form, retry)
	if errors.Is(err, errStaleForm) {
		return s.redirectStaleForm(c, order)
	}
	if apperr.KindOf(err) == apperr.Conflict {
		return s.renderOrder(c, http.StatusConflict, order, err)
	}
	if err != nil {
		return err
	}
	return httpx.SeeOther(c, location)
}

// submit runs handler once per key and returns the stored redirect. It returns errStaleForm if the key was used with
// another buyer or card. A handler error stores nothing, so the shopper can correct the form and submit it again.
func (s *storefront) submit(c *gin.Context, key string, form url.Values, handler oncehttp.Handler) (string, error) {
	// The body is stored, so it holds only the fields that identify the buyer and the card token.
	body := map[string]string{"payment": cmp.Or(form.Get("confirmation_token"), form.Get("payment_method"))}
	for _, name := range []string{"name", "email"} {
		if form.Has(name) {
			body[name] = strings.TrimSpace(form.Get(name))
		}
	}
	if form.Has("line1") {
		body["address"] = fmt.Sprintf("%q", parseAddress(form))
	}

	result, err := s.runThrottled(c, requests.Request{
		HTTP: c.Request, Scope: orders.DefaultMerchant, Key: key, Body: body, ID: httpx.RequestID(c),
	}, handler)
	switch appErr, ok := errors.AsType[*apperr.Error](err); {
	case ok && appErr.Type == oncehttp.CodeKeyReused:
		return "", errStaleForm
	case ok && appErr.Type == oncehttp.CodeKeyInUse:
		return "", apperr.New(apperr.Unavailable, "The first submission is still running.").WithCause(err)
	case err != nil:
		return "", err
	}
	s.Wake()
	return result.Location, nil
}

func redirectTo(order orders.Order) oncehttp.Response {
	return oncehttp.Response{Status: http.StatusSeeOther, Location: orderURL(order.PublicID)}
}

func (s *storefront) redirectStaleForm(c *gin.Context, order orders.Order) error {
	s.setCookie(c, staleFormCookie(order), "1")
	return httpx.SeeOther(c, orderURL(order.PublicID))
}

func (s *storefront) parseCheckout(c *gin.Context, form url.Values) (orders.Checkout, error) {
	method, err := s.parseMethod(form)
	if err != nil {
		return orders.Checkout{}, err
	}
	method.Capture = s.Capture
	address := parseAddress(form)
	payment, err := json.Marshal(method)
	return orders.Checkout{
		CartID:        cartCookie.get(c),
		CheckoutToken: form.Get("checkout_token"),
		Buyer:         orders.Buyer{Name: form.Get("name"), Email: form.Get("email"), Address: &address},
		ExpectedTotal: int64(parseInt(form.Get("expected_total"))),
		Payment:       payment,
	}, err
}

func parseAddress(form url.Values) orders.Address {
	return orders.Address{
		Line1: form.Get("line1"), Line2: form.Get("line2"), City: form.Get("city"),
		State: form.Get("state"), PostalCode: form.Get("postal_code"), Country: form.Get("country"),
	}
}

// parseMethod accepts only tokens from Stripe.js, never a card number.
func (s *storefront) parseMethod(form url.Values) (payments.Method, error) {
	method := payments.Method{ConfirmationToken: form.Get("confirmation_token"), ShopURL: s.ShopURL}
	if method.ConfirmationToken == "" {
		method.PaymentMethod = form.Get("payment_method")
	}
	token := cmp.Or(method.ConfirmationToken, method.PaymentMethod)
	if payments.IsPaymentMethodID(token) {
		return method, nil
	}

	problem := "The card details could not be read. Enter them again."
	if token == "" {
		problem = "Enter a card to pay with."
	}
	return method, apperr.InvalidField("payment", "%s", problem)
}

func (s *storefront) showCheckout(c *gin.Context) error {
	cart, err := s.cart(c)
	if err != nil {
		return err
	}
	if len(cart.Lines) > 0 {
		view := views.CheckoutView{Scenario: s.scenarioChoice(c.Query("scenario"))}
		if s.Hooks.Checkout != nil {
			s.Hooks.Checkout(cart, &view)
		}
		restoreDraft(c, &view)
		return s.renderCheckout(c, http.StatusOK, cart, view)
	}

	// Pressing Back during a payment returns to the order.
	last, err := s.lastOrder(c)
	if err != nil {
		return err
	}
	if last.State == orders.Placed {
		return httpx.SeeOther(c, orderURL(last.PublicID))
	}
	return httpx.SeeOther(c, "/cart")
}

// rejectCheckout shows the form again if the shopper can correct cause, and otherwise returns cause.
func (s *storefront) rejectCheckout(c *gin.Context, form url.Values, cause error) error {
	s.saveDraft(c, form)
	appErr, ok := errors.AsType[*apperr.Error](cause)
	if !ok || appErr.Kind != apperr.Invalid && appErr.Kind != apperr.Conflict {
		return cause
	}
	status := http.StatusUnprocessableEntity
	if appErr.Kind == apperr.Conflict {
		status = http.StatusConflict
	}
	view := views.CheckoutView{Name: form.Get("name"), Email: form.Get("email"), Errors: fieldErrors(cause)}
	view.Address = views.Address(parseAddress(form))
	view.Scenario = s.scenarioChoice(form.Get("scenario"))
	if len(view.Errors) == 0 {
		view.Notice = warning("Checkout could not continue", appErr.Message+" "+alreadyPaid)
	}
	if appErr.Type == orders.TypeOutOfStock {
		notice := warning("Out of stock", appErr.Message+" Update your cart to continue. "+alreadyPaid)
		return s.renderCart(c, status, notice, nil)
	}

	cart, err := s.cart(c)
	if err != nil {
		return err
	}
	if len(cart.Lines) == 0 {
		return s.renderCart(c, status, view.Notice, nil)
	}
	return s.renderCheckout(c, status, cart, view)
}

func (s *storefront) renderCheckout(c *gin.Context, status int, cart orders.Cart, view views.CheckoutView) error {
	if cart.MixedCurrencies() {
		return httpx.SeeOther(c, "/cart") // the cart page explains why
	}
	view.Shell, view.Lines, view.Total = s.shell(cart), cartLines(cart), cart.Total
	view.CheckoutToken, view.ExpectedTotal = cart.CheckoutToken, cart.Total
	view.Countries = orders.Countries()
	view.Card = s.cardView(cart.Total, s.Capture, "/cart")

	s.setCookie(c, checkoutCookie, cart.CheckoutToken)
	return httpx.Render(c, status, views.CheckoutPage(view))
}

func (s *storefront) cardView(total money.Money, capture payments.CaptureMethod, returnPath string) views.CardView {
	view := views.CardView{
		StripeJS: s.StripeJS, PublishableKey: s.PublishableKey, ReturnURL: s.ShopURL + returnPath,
		APIVersion: stripe.APIVersion, Amount: total, ManualCapture: capture == payments.CaptureManual,
	}
	if s.TestCards {
		view.TestCards = views.TestCards()
	}
	return view
}

func fieldErrors(err error) (fields []ui.FieldError) {
	if appErr, ok := errors.AsType[*apperr.Error](err); ok {
		for _, field := range appErr.Fields {
			id := strings.TrimPrefix(field.Name, orders.AddressFieldPrefix)
			fields = append(fields, ui.FieldError{Field: id, Message: field.Problem})
		}
	}
	return fields
}
