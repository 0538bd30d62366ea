package client_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"shop/client"
)

// This example places an order with the cart ID as its idempotency key, handles 3D Secure and issues a partial
// refund.
func Example() {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	shop, err := client.New("https://shop.example/api/v1", os.Getenv("SHOP_API_KEY"))
	if err != nil {
		log.Fatal(err)
	}

	order, _, err := shop.PlaceOrder(ctx, client.OrderRequest{
		Email: "ada@example.com", Name: "Ada", PaymentMethod: "pm_card_visa",
		Lines: []client.Line{{SKU: "enamel-mug", Quantity: 2}},
	}, client.WithKey("cart-4711"))
	for err == nil && !order.Done() {
		if order.Action != nil {
			fmt.Println("redirect the customer to", order.Action.URL)
		}
		order, err = client.Poll(ctx, shop, order)
	}
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(order.State, order.Lines[0].Name, order.AmountCaptured)

	charges, err := shop.Charges(ctx, order.ID)
	if err != nil || len(charges) == 0 {
		log.Fatal("no charges: ", err)
	}
	refund, _, err := shop.Refund(ctx, charges[0].ID, client.AdjustmentRequest{Amount: 500, Reason: "a scratch"},
		client.WithKey("cart-4711-scratch"))
	if err != nil {
		log.Fatal(err)
	}
	if refund, err = client.Poll(ctx, shop, refund); err != nil {
		log.Fatal(err)
	}
	fmt.Println(refund.State, refund.Amount)
}
