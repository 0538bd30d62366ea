package storefront

import (
	"strings"

	"shop/templates/ui"
)

// APIView is the page that explains the API.
type APIView struct {
	ui.Shell
	Base     string // origin and path, such as https://shop.example/api/v1
	Groups   []APIGroup
	Problems []APIProblem
	Events   []string // types of events
}

// APIGroup is the endpoints that belong together.
type APIGroup struct {
	Name      string
	Endpoints []APIEndpoint
}

// APIEndpoint is one method of one address.
type APIEndpoint struct {
	ID      string // names it in addresses
	Method  string
	Path    string
	Summary string
	Text    string
	Params  []APIField
	Body    []APIField
	Status  string // of the answer when all goes well
	Answer  []APIField
}

// APIField is a parameter, or a member of a body.
type APIField struct {
	Name     string
	Type     string
	Required bool
	Text     string
}

// APIProblem is a kind of problem.
type APIProblem struct{ Name, Title, Text string }

// apiMethod is the class by which a method has its colour.
func apiMethod(method string) string { return "api-" + strings.ToLower(method) }

// apiExample is the first request that somebody tries.
func apiExample(base string) string {
	return `curl ` + base + `/orders \
  -H "Authorization: Bearer $API_KEY" \
  -H "Idempotency-Key: $(uuidgen)" \
  -d '{"email": "ada@example.com", "name": "Ada", "payment_method": "pm_card_visa",
       "lines": [{"sku": "enamel-mug", "quantity": 2}]}'`
}
