package stories

import (
	"time"

	"github.com/a-h/templ"

	"shop/templates/lab"
	"shop/templates/ui"
)

var labShell = ui.Shell{Demo: true, Section: ui.DemoLab}

func labStories() []Story {
	page := func(e lab.Experiment) templ.Component { return lab.ExperimentPage(labShell, e, ui.Notice{}) }
	retries, benchmark := retriesExperiment(), benchmarkExperiment()
	notRun := lab.Experiment{Name: "claim", Title: "Concurrent claims", Question: "How many workers succeed?"}

	violated := recoveringStatus()
	violated.Invariants[0].OK, violated.Invariants[0].Failed, violated.InvariantsStale = false, 1, true

	return []Story{
		{"experiments", "Lab", lab.IndexPage(labShell, []lab.Experiment{retries, notRun, benchmark})},
		{"not run yet", "Lab", page(notRun)},
		{"result", "Lab", page(retries)},
		{"benchmark", "Lab", page(benchmark)},
		{"busy", "Lab", lab.ExperimentPage(labShell, notRun, lab.BusyNotice)},
		{"no faults", "Crash lab", crashPage(lab.Status{Invariants: recoveringStatus().Invariants})},
		{"recovering", "Crash lab", crashPage(recoveringStatus())},
		{"invariant violated", "Crash lab", crashPage(violated)},
	}
}

func retriesExperiment() lab.Experiment {
	return lab.Experiment{
		Name: "retries", Title: "Retries after lost responses", Question: "How many times is the card charged?",
		Result: &lab.Result{
			Columns: []string{"requests", "charges", "replays"}, At: storyNow, Duration: 423 * time.Millisecond,
			Summary:     "The card was charged 6 times without an idempotency key and once with one.",
			Explanation: "Without an idempotency key, Stripe treats each retry as a new charge.",
			Variants: []lab.Variant{
				{Name: "naive", Numbers: []string{"6", "6", "0"}, Steps: []lab.Step{
					{Actor: "client", Text: "sends attempt 1 without a key"},
					{At: 9 * time.Millisecond, Actor: "Stripe", Kind: "bad", Text: "HTTP 502: outcome unknown"},
					{At: 21 * time.Millisecond, Actor: "Stripe", Kind: "effect", Text: "charges the card: pi_3QA0"},
				}},
				{Name: "keyed", Recommended: true, Numbers: []string{"6", "1", "5"}, Steps: []lab.Step{
					{Actor: "client", Text: "sends attempt 1 with key 9030bc76"},
					{At: 18 * time.Millisecond, Actor: "Stripe", Kind: "good", Text: "replays the response: pi_3QA0"},
				}},
			},
		},
	}
}

func benchmarkExperiment() lab.Experiment {
	return lab.Experiment{
		Name: "bench", Title: "Benchmark", Question: "What does a replay cost compared with a first request?",
		Result: &lab.Result{
			Columns: []string{"50,000 first requests", "50,000 replays", "ratio"}, At: storyNow, Duration: time.Second,
			Summary:     "A first request took 2.06 times as long as a replay in PostgreSQL.",
			Explanation: "A replay only reads the stored result.",
			Variants: []lab.Variant{
				{Name: "published, in memory, 30 runs", Numbers: []string{"28.4 ms", "1.7 ms", "16.56×"}},
				{Name: "PostgreSQL, 1 run", Recommended: true, Numbers: []string{"1670.0 ms", "809.0 ms", "2.06×"}},
			},
		},
	}
}

func crashPage(status lab.Status) templ.Component {
	return lab.CrashPage(lab.CrashView{
		Shell: labShell, Status: status, Lease: 15 * time.Second, StripeURL: "http://127.0.0.1:8081",
		StripeFaults: []lab.StripeFault{{Kind: "html_502_with_effect", Label: "Charge, then return 502"}},
		Groups: []lab.FaultGroup{{
			Title: "API request", Instructions: "Create an order through the API.",
			Command: `curl "$SHOP_URL/api/v1/orders" -H "Authorization: Bearer $SHOP_API_KEY"`,
			Points: []lab.FaultPoint{{
				Name: "http-request.commit.after", When: "after an API request commits",
				Recovery: "A retry gets the stored response.", InWebServer: true,
			}},
		}},
	})
}

func recoveringStatus() lab.Status {
	return lab.Status{
		Active: true,
		Armed:  []lab.Fault{{Mode: "freeze", When: "after the charge is claimed"}},
		Triggered: []lab.TriggeredFault{{
			Fault: lab.Fault{Mode: "exit", When: "after the card is charged"}, At: storyNow, Process: "worker 14630",
			Recovery:  "The next worker retrieves the PaymentIntent and records the payment.",
			Operation: "Charge for order 1001", OperationURL: "/admin/operations/9030bc76",
		}},
		Recoveries: []lab.Recovery{{Title: "Charge for order 1001", State: "done", Steps: []lab.Step{
			{Actor: "worker 14630", Text: "claims the operation with fence 1"},
			{At: 15 * time.Second, Actor: "sweeper", Kind: "bad", Text: "detects the expired lease"},
			{At: 16 * time.Second, Actor: "worker 15190", Kind: "good", Text: "takes over with fence 2"},
		}}},
		Invariants: []lab.Invariant{
			{Title: "No duplicate charges", OK: true, Checked: 12},
			{Title: "No unrecorded charges", OK: true, Checked: 12, Pending: 1},
		},
	}
}
