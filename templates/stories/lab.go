package stories

import (
	"time"

	"shop/templates/lab"
	"shop/templates/ui"
)

func labStories() []Story {
	lesson := lab.Lesson{Name: "retries", Title: "Pay, and five retries",
		Question: "The answer is lost five times. How often does the shopper pay?", URL: "/lab/retries"}
	ran := lesson
	ran.Ran = true
	second := lab.Lesson{Name: "claim", Title: "Several workers and one message",
		Question: "Eight workers look whether the work is free, and take it. How many have it?", URL: "/lab/claim"}
	bench := lab.Lesson{Name: "bench", Title: "The textbook’s benchmark",
		Question: "What does a first time cost, and what a replay of it?", URL: "/lab/bench", Ran: true}
	quiet := storyCrash()
	quiet.Armed, quiet.Struck, quiet.Recovered, quiet.Moving = nil, nil, nil, false
	broken := storyCrash()
	broken.Score[0].OK, broken.Score[0].Broken = false, 1
	broken.ScoreNote = "It could not be worked out just now; this is how it was before."
	shell := ui.Shell{Demo: true, Lab: true}
	return []Story{
		{"experiments", "Lab",
			lab.IndexPage(lab.IndexView{Shell: shell, Crash: true, Lessons: []lab.Lesson{ran, second, bench}})},
		{"not run yet", "Lab", lab.LessonPage(lab.LessonView{Shell: shell, Lesson: lesson})},
		{"result", "Lab", lab.LessonPage(lab.LessonView{Shell: shell, Lesson: ran, Result: storyLabResult()})},
		{"benchmark", "Lab", lab.LessonPage(lab.LessonView{Shell: shell, Lesson: bench, Result: storyLabBench()})},
		{"another is running", "Lab",
			lab.LessonPage(lab.LessonView{Shell: shell, Lesson: lesson, Notice: ui.Notice{Kind: ui.NoticeWarn,
				Title: "Another experiment is running", Text: "It takes a few seconds. Run this one when it is over."}})},
		{"nothing armed", "Crash lab", lab.CrashPage(quiet)},
		{"recovering", "Crash lab", lab.CrashPage(storyCrash())},
		{"scoreboard not green", "Crash lab", lab.CrashPage(broken)},
	}
}

func storyLabResult() *lab.Result {
	ms := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
	return &lab.Result{Columns: []string{"requests", "charges", "replays"}, At: storyNow, Took: ms(423),
		Seen: "Without a key the card was charged 6 times; with one key it was charged once, and 5 retries were answered with the same charge: ch_3QA0.",
		Why:  "To Stripe a request without a key is a new wish; with a key it is the same wish again, and the stored answer comes back.",
		Variants: []lab.Variant{
			{Name: "naive", Numbers: []string{"6", "6", "0"},
				Steps: []lab.Step{{ms(0), "client", "", "pay, attempt 1, no key"}, {ms(9), "Stripe", "bad",
					"no usable answer (HTTP 502): was it charged?"}, {ms(21), "Stripe", "effect", "charged: pi_3QA0"}}},
			{Name: "keyed", Good: true, Numbers: []string{"6", "1", "5"}, Steps: []lab.Step{{ms(0), "client", "",
				"pay, attempt 1, key 9030bc76"}, {ms(18), "Stripe", "good", "the stored answer again: pi_3QA0"}}},
		}}
}

func storyLabBench() *lab.Result {
	return &lab.Result{Columns: []string{"50,000 first times", "50,000 replays", "ratio"}, At: storyNow,
		Took: 4100 * time.Millisecond,
		Seen: "A first time took 175.00 times as long as a replay in memory, and 2.06 times as long in PostgreSQL.",
		Why:  "A first time makes and stores an effect; a replay reads one row that is there.",
		Variants: []lab.Variant{
			{Name: "published, in memory, 30 runs", Numbers: []string{"28.4 ms", "1.7 ms", "16.56×"}},
			{Name: "in memory, 5 runs", Numbers: []string{"137.7 ms", "0.8 ms", "175.00×"}},
			{Name: "PostgreSQL, 1 run", Good: true, Numbers: []string{"1670.0 ms", "809.0 ms", "2.06×"}},
		}}
}

func storyCrash() lab.CrashView {
	return lab.CrashView{Shell: ui.Shell{Demo: true, Lab: true}, Lease: 15 * time.Second, Moving: true,
		Armed: []lab.CrashArmed{{"the id of the PaymentIntent is stored", "freeze"}},
		Struck: []lab.CrashStruck{{At: storyNow, Where: "the money has moved, nothing is stored", Mode: "exit",
			Role: "worker", PID: 14630,
			Cut: "The next holder reads the PaymentIntent and books it.", Operation: "Charge of order 1001",
			URL: "/admin/operations/9030bc76"}},
		Recovered: []lab.CrashOperation{{Title: "charge of order 1001", State: "done",
			Steps: []lab.Step{{0, "worker 14630", "", "claims it, fence 1"},
				{15 * time.Second, "worker 15190", "good", "takes it over, fence 2"},
				{15100 * time.Millisecond, "worker 14630", "bad", "wakes up and is refused: fence 1 is old"}}}},
		Score: []lab.CrashScore{{ID: "I1", Title: "a paid order has exactly one succeeded PaymentIntent", OK: true,
			Checked: 12},
			{ID: "I2", Title: "no succeeded PaymentIntent lacks a paid order", OK: true, Checked: 12, Pending: 1}},
		Groups: []lab.CrashGroup{{Title: "The order", How: "Buy something.",
			Points: []lab.CrashPoint{{"order.commit.before", "before the order commits",
				"The cart is as it was; the shopper presses Pay again.", true}}},
			{Title: "A program’s request",
				How:   "Order as a program does, and repeat the same line when no answer comes.",
				Lines: `curl "$SHOP_URL/api/v1/orders" -H "Authorization: Bearer $SHOP_API_KEY"`,
				Points: []lab.CrashPoint{{"http-request.commit.after",
					"after a program's request has committed, before the answer",
					"The stored answer; the same key gets it.", true}}},
			{Title: "The charge", How: "Buy something.",
				Points: []lab.CrashPoint{{"charge.claim.after", "the charge is claimed",
					"A lease that nobody renews; the sweeper sends the charge round again.", false},
					{"charge.confirm.after", "the money has moved, nothing is stored",
						"The next holder reads the PaymentIntent and books it.", false}}}},
		Stripe:    []lab.CrashStripe{{"html_502_with_effect", "Charges, but a gateway answers 502"}},
		StripeURL: "http://127.0.0.1:8081"}
}
