package storefront

import (
	"strings"

	"shop/templates/ui"
)

// APIView is the data of APIPage.
type APIView struct {
	ui.Shell
	Base     string // such as https://shop.example/api/v1
	Groups   []APIGroup
	Problems []APIProblem
	Events   []string
}

// APIGroup is a set of related endpoints.
type APIGroup struct {
	Name      string
	Endpoints []APIEndpoint
}

// APIEndpoint documents one method of one path.
type APIEndpoint struct {
	ID       string
	Method   string
	Path     string
	Summary  string
	Text     string
	Params   []APIField
	Body     []APIField
	Status   string // HTTP status on success
	Response []APIField
}

// APIField is a parameter or a field of a request or response body.
type APIField struct {
	Name     string
	Type     string
	Required bool
	Text     string
}

// APIProblem is an RFC 9457 problem type.
type APIProblem struct{ Name, Title, Text string }

func methodClass(method string) string { return "api-" + strings.ToLower(method) }

func apiExample(base string) string {
	return `curl ` + base + `/orders \
  -H "Authorization: Bearer $API_KEY" \
  -H "Idempotency-Key: $(uuidgen)" \
  -d '{"email": "ada@example.com", "name": "Ada", "payment_method": "pm_card_visa",
       "lines": [{"sku": "enamel-mug", "quantity": 2}]}'`
}
