package storefront

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"shop/internal/orders"
	"shop/internal/platform/apperr"
	"shop/internal/web/httpx"
	labviews "shop/templates/lab"
)

// tryScenario redirects to checkout with a scenario selected. It adds a product if the cart is empty.
func (s *storefront) tryScenario(c *gin.Context) error {
	scenario, ok := labviews.FindScenario(c.Param("name"))
	if !ok {
		return apperr.New(apperr.NotFound, "Scenario not found.")
	}
	cart, err := s.cart(c)
	if err != nil {
		return err
	}

	if len(cart.Lines) == 0 {
		id, err := s.Orders.AddToCart(c.Request.Context(), cartCookie.get(c), orders.NewToken(), "enamel-mug", 1)
		if apperr.KindOf(err) == apperr.NotFound {
			return apperr.New(apperr.NotFound, "The sample product is inactive. Add a product to your cart first.")
		}
		if err != nil {
			return err
		}
		s.setCookie(c, cartCookie, id)
	}
	return httpx.SeeOther(c, "/checkout?scenario="+scenario.Name)
}

// showScenario serves the part of the order page that lab.js polls.
func (s *storefront) showScenario(c *gin.Context, order orders.Order) error {
	report, err := s.Scenarios.Report(c.Request.Context(), order)
	if err != nil {
		return err
	}
	if report == nil {
		return apperr.New(apperr.NotFound, "This order has no scenario.")
	}
	return httpx.Render(c, http.StatusOK, labviews.ReportProgress(report))
}

// scenarioChoice returns the scenario to select at checkout, or nil outside the demo.
func (s *storefront) scenarioChoice(name string) *labviews.Scenario {
	if s.Scenarios == nil {
		return nil
	}
	scenario, _ := labviews.FindScenario(name)
	return &scenario
}
