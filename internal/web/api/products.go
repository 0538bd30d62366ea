package api

import (
	"github.com/gin-gonic/gin"

	"shop/internal/backoffice/auth"
)

type productBody struct {
	SKU      string `json:"sku"`
	Name     string `json:"name"`
	Price    int64  `json:"price"` // minor units
	Currency string `json:"currency"`
}

// products lists what is sold; all merchants sell the same catalogue.
func (a *API) products(c *gin.Context, _ auth.Credential) error {
	products, err := a.Orders.Products(c.Request.Context())
	if err != nil {
		return err
	}
	data := make([]productBody, len(products))
	for i, p := range products {
		data[i] = productBody{SKU: p.SKU, Name: p.Name, Price: p.Price.Amount, Currency: p.Price.Currency}
	}
	return respond(c, map[string]any{"data": data})
}
