package stories

import "shop/templates/storefront"

// apiStories are the states of the page about the API.
func apiStories() []Story {
	return []Story{{Name: "reference", Group: "API",
		Component: storefront.APIPage(storefront.APIView{Base: "https://once.example/api/v1",
			Events: []string{"order.placed", "order.paid"},
			Groups: []storefront.APIGroup{{Name: "Orders", Endpoints: []storefront.APIEndpoint{
				{ID: "placeOrder", Method: "POST", Path: "/orders", Summary: "Place an order and charge it",
					Text: "The order and its charge commit together.", Status: "201",
					Params: []storefront.APIField{{Name: "Idempotency-Key", Type: "string in the header",
						Required: true, Text: "Names this request."}},
					Body: []storefront.APIField{{Name: "email", Type: "string", Required: true,
						Text: "Where the receipt goes."}},
					Answer: []storefront.APIField{{Name: "id", Type: "string", Required: true}}},
				{ID: "listOrders", Method: "GET", Path: "/orders", Summary: "List orders, newest first", Status: "200"},
			}}, {Name: "Events", Endpoints: []storefront.APIEndpoint{{ID: "deleteEndpoint", Method: "DELETE",
				Path: "/webhook_endpoints/{id}", Summary: "Delete a webhook endpoint", Status: "204"}}}},
			Problems: []storefront.APIProblem{{Name: "conflict", Title: "The state does not allow it",
				Text: "Ask again when things have changed."}}})}}
}
