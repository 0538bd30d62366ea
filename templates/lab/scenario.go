package lab

import "shop/templates/storefront"

// Values of the checkout form's "scenario" field.
const (
	DuplicateSubmit  = "duplicate-submit"
	LostResponse     = "lost-response"
	KillWorker       = "kill-worker"
	FreezeWorker     = "freeze-worker"
	DuplicateWebhook = "duplicate-webhook"
)

// Scenario is a fault that a visitor to the demo can choose for an order.
type Scenario struct {
	Name, Title string
	Fault       string // what goes wrong
	Recovery    string // why that is safe
	Unit, Units string // what the report counts, in addition to charges and receipts
}

var scenarios = []Scenario{
	{
		Name: DuplicateSubmit, Title: "Submit six times", Unit: "request", Units: "requests",
		Fault:    "The form arrives six times at once.",
		Recovery: "The requests share an idempotency key, so one places the order and the others get its response.",
	},
	{
		Name: LostResponse, Title: "Lose Stripe’s response", Unit: "lost response", Units: "lost responses",
		Fault:    "A 502 replaces the charge’s result.",
		Recovery: "The outcome is unknown, so the worker asks Stripe what happened instead of charging again.",
	},
	{
		Name: KillWorker, Title: "Kill the worker", Unit: "killed worker", Units: "killed workers",
		Fault:    "SIGKILL right after the charge.",
		Recovery: "When the lease expires, another worker takes over and retrieves the result from Stripe.",
	},
	{
		Name: FreezeWorker, Title: "Freeze the worker", Unit: "rejected write", Units: "rejected writes",
		Fault: "It resumes after its lease expires.",
		Recovery: "The charge is taken over with a new fencing token, so the database rejects the late write. " +
			"Only this order’s goroutine is frozen, so the same process may take over.",
	},
	{
		Name: DuplicateWebhook, Title: "Duplicate the webhook", Unit: "webhook", Units: "webhooks",
		Fault:    "The same event arrives three times.",
		Recovery: "An event never changes a payment directly. At most, it prompts a status check with Stripe.",
	},
}

// FindScenario returns the scenario with the given name.
func FindScenario(name string) (Scenario, bool) {
	for _, s := range scenarios {
		if s.Name == name {
			return s, true
		}
	}
	return Scenario{}, false
}

// Report is the progress of an order's scenario.
type Report struct {
	Scenario
	URL    string // serves ReportProgress
	Steps  []Step
	Counts string // such as "6 requests, 1 charge, 1 receipt"; empty while the scenario runs
}

func (r *Report) running() bool { return r.Counts == "" }

// ChoicePanel offers the scenarios at checkout, with the named one selected. An unknown name selects none.
func ChoicePanel(name string) *storefront.Panel {
	selected, _ := FindScenario(name)
	return &storefront.Panel{Content: scenarioField(selected), Styles: styles}
}

// ReportPanel shows r on the order page.
func ReportPanel(r *Report) *storefront.Panel {
	return &storefront.Panel{
		Content: reportSection(r), Styles: styles, Scripts: []string{"lab.js"}, Changing: r.running(),
	}
}
