package stories

import (
	"time"

	"shop/templates/admin"
)

// operationStories are one operation in each of its states, with what is safe to
// do then and why the rest is not. The sentences are those that the dashboard says.
func operationStories() []Story {
	shell := admin.Shell{Demo: true, SignedIn: true, Name: "Ada Lovelace", Role: "operator",
		Path: "/admin/operations/story"}
	const (
		unpaid = "It has made no payment, so there is nothing to give back."
		held   = "worker-2@shop-7 is working on it and holds the lease until 18:53:26 UTC."
		passed = "Its lease has passed; release it instead."
	)
	running := storyOperation(shell)
	running.Actions = []admin.ActionForm{cannot("Replay", held), cannot("Look up at the provider", held),
		cannot("Release the lease", held),
		cannot("Give up", "Somebody holds it. Release the lease first, when it has passed."), cannot("Refund", unpaid)}

	silent := running
	silent.Operation.LeaseUntil, silent.DueAt = storyNow.Add(-9*time.Second), storyNow.Add(-9*time.Second)
	silent.Why = "worker-2@shop-7 holds the lease under fence 2 and has not written a result yet. That is 9 s overdue: look whether a worker runs, since every worker sweeps once a second."
	silent.Next = "worker-2@shop-7 is working on it. If it falls silent, its lease passes at 18:52:51 UTC and another worker takes over; what it has done meanwhile counts, what it writes afterwards is refused."
	silent.Actions = []admin.ActionForm{cannot("Replay", passed), cannot("Look up at the provider", passed),
		can("Release the lease",
			"Takes the lease from worker-2@shop-7, which let it pass. Another worker goes on under the same key; what the old one still writes is refused."),
		running.Actions[3], running.Actions[4]}

	waiting := storyOperation(shell)
	waiting.Operation, waiting.DueAt = storyRows()[1], storyNow.Add(40*time.Second)
	waiting.Why = "The provider's last answer did not tell whether the effect happened. That is no failure: the key and the parameters are kept, and the provider is asked before anything is sent again."
	waiting.Next, waiting.OutcomeUnknown = "It is tried again with the same key at 18:53:40 UTC.", false
	waiting.Actions = []admin.ActionForm{
		can("Replay",
			"Delivers the operation again under the same key. The provider is asked first what became of the first try; only what it does not know is sent again, and charges $285.00 at most."),
		can("Look up at the provider",
			"Asks the provider what became of it and records the answer. If it has not happened, it goes on under the same key, and charges $285.00 at most."),
		cannot("Give up", "Nobody knows whether it happened. Find out first: look it up at the provider."),
		cannot("Refund", unpaid)}

	stuck := storyOperation(shell)
	stuck.Operation, stuck.DueAt, stuck.FirstSentAt, stuck.OutcomeUnknown = storyRows()[3], time.Time{},
		storyNow.Add(-27*time.Hour), false
	stuck.Why = "The program cannot go on by itself without risking a second effect or a wrong one: " +
		stuck.Operation.LastError + ". Whether the effect happened is not known."
	stuck.Next = "Nothing happens by itself. A person has to decide."
	stuck.Actions = []admin.ActionForm{
		cannot("Replay",
			"Its outcome is unknown, and the key was first sent more than 20 hours ago: the provider may have forgotten it, so nothing is sent again. Look it up instead."),
		can("Look up at the provider",
			"Asks the provider what became of it and records the answer. Nothing is sent again: the key is older than the provider's memory. A payment that was begun and not confirmed is canceled."),
		waiting.Actions[2], waiting.Actions[3]}

	done := storyOperation(shell)
	done.Operation, done.DueAt, done.OutcomeUnknown = storyRows()[2], time.Time{}, false
	done.Why, done.Next = "It happened, once. It was asked for again 2 times and answered from the stored result each time.", "Nothing more happens. Every repeat is answered from the stored result."
	done.Result = `{"payment_intent":"pi_3QkR2eKZvKYlo2C","amount":28500,"currency":"usd"}`
	refund := can("Refund",
		"Gives money back to the card that was charged, as a refund operation of its own with its own key. Of $285.00, $285.00 can be given back.")
	refund.Final = true
	done.Actions = []admin.ActionForm{can("Replay",
		"Answers from the stored result. Nothing is sent to anybody; the repeat is counted."),
		cannot("Look up at the provider", "It is done, and the stored result says how."), refund}

	over := func(row admin.OperationRow, outcome, why, problem, result string) admin.OperationView {
		v := done
		v.Operation = row
		v.Operation.State, v.Operation.Outcome, v.Operation.Reason, v.Operation.Owner, v.Operation.LeaseUntil,
			v.Operation.LastError = "done", outcome, "", "", time.Time{}, problem
		v.Why, v.Result = why+": "+problem+".", result
		v.Actions = []admin.ActionForm{done.Actions[0], done.Actions[1], cannot("Refund", unpaid)}
		return v
	}
	declined := over(storyRows()[5], "declined", "It was refused definitely, so it did not happen",
		"402 card_error card_declined insufficient_funds: Your card has insufficient funds",
		`{"amount":28500,"currency":"usd","decline_code":"insufficient_funds"}`)
	declined.Why += " Another attempt has a key of its own."
	canceled := over(storyRows()[1], "canceled", "It was taken back before it happened",
		"the shopper did not confirm with the bank in time",
		`{"amount":28500,"currency":"usd","decline_code":"authentication_abandoned"}`)
	refunded := storyRows()[2]
	refunded.Kind, refunded.Replays = "refund", 0
	failed := over(refunded, "failed", "It cannot happen", "the provider says that the refund failed",
		`{"refund":"re_3QkR2eKZvKYlo7A","amount":28500,"currency":"usd"}`)
	failed.Actions = failed.Actions[:2]

	event := done
	event.Operation, event.ProviderRef, event.FirstSentAt, event.ShopURL = storyRows()[4], "", time.Time{}, ""
	event.Operation.State, event.Operation.Outcome, event.Why = "done", "succeeded", "It happened, once."
	event.Identity, event.Params, event.Result = `{"eventId":"evt_1QkR2eK"}`,
		`{"id":"evt_1QkR2eK","type":"payment_intent.succeeded"}`, `{"charge":"9f2c"}`
	event.Event = `{"id":"evt_1QkR2eK","object":"event","type":"payment_intent.succeeded","data":{"object":{"id":"pi_3QkR2eKZvKYlo2C","amount":28500,"client_secret":"[removed]","metadata":{"note":"` +
		"a note that nobody has broken into lines, as programs write them, and which is longer than any screen is wide: " + storyNow.Format(time.RFC3339) + `"}}}}`
	event.Actions = []admin.ActionForm{done.Actions[0], can("Check again",
		"Looks once more for the payment that the event is about, and makes a worker compare it with the provider.")}

	return []Story{
		{"operation running", "Dashboard", admin.OperationPage(running)},
		{"operation running, its lease has passed", "Dashboard", admin.OperationPage(silent)},
		{"operation waiting", "Dashboard", admin.OperationPage(waiting)},
		{"operation stuck", "Dashboard", admin.OperationPage(stuck)},
		{"operation done", "Dashboard", admin.OperationPage(done)},
		{"operation declined", "Dashboard", admin.OperationPage(declined)},
		{"operation failed", "Dashboard", admin.OperationPage(failed)},
		{"operation canceled", "Dashboard", admin.OperationPage(canceled)},
		{"webhook with its event", "Dashboard", admin.OperationPage(event)},
	}
}

// can is an action that is safe now.
func can(label, does string) admin.ActionForm {
	return admin.ActionForm{Label: label, Does: does, URL: "/admin/operations/story/actions/story"}
}

// cannot is an action that is not.
func cannot(label, why string) admin.ActionForm { return admin.ActionForm{Label: label, Why: why} }
