package stories

import (
	"time"

	"github.com/a-h/templ"

	"shop/templates/lab"
	"shop/templates/ui"
)

func labStories() []Story {
	page := func(e lab.Experiment) templ.Component { return lab.ExperimentPage(e, ui.Notice{}) }
	retries, benchmark := retriesExperiment(), benchmarkExperiment()
	notRun := lab.Experiment{Name: "claim", Title: "Concurrent claims", Question: "How many workers succeed?"}

	return []Story{
		{"experiments", "Lab", lab.IndexPage([]lab.Experiment{retries, notRun, benchmark})},
		{"not run yet", "Lab", page(notRun)},
		{"result", "Lab", page(retries)},
		{"benchmark", "Lab", page(benchmark)},
		{"busy", "Lab", lab.ExperimentPage(notRun, lab.BusyNotice)},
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

func takeoverSteps() []lab.Step {
	return []lab.Step{
		{Actor: "worker 14630", Text: "claims the operation with fencing token 1"},
		{At: 15 * time.Second, Actor: "sweeper", Kind: "bad", Text: "detects the expired lease"},
		{At: 16 * time.Second, Actor: "worker 15190", Kind: "good", Text: "takes over with fencing token 2"},
	}
}
