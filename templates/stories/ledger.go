package stories

import (
	"time"

	"shop/templates/admin"
	"shop/templates/ui"
)

// ledgerStories are what passed between the shop and others: its buyers, the
// provider of payments, and the merchants who want to be told.
func ledgerStories() []Story {
	buyer := func(name, email string) admin.Cell { return admin.Cell{Text: name, Note: email} }
	order := func(number, id string) admin.Cell {
		c := orderCell(number)
		c.Code, c.Copy = ui.ShortKey(id), id
		return c
	}
	back := func(state string, tone ui.NoticeKind, note string) admin.Cell {
		c := stateCell(state, tone)
		c.Note = note
		return c
	}
	onOrder := []admin.FilterField{{Name: "order", Label: "Order", Hint: "1042"}}

	orders := storyList("orders", "Orders", "What was bought, and whether it is paid.",
		admin.Section{Name: "orders", Table: storyTable("Order, Buyer, State, #Total, #Paid, #Placed",
			[]admin.Cell{order("1042", "ord_01jdy3m2q8"), buyer("Ada Lovelace", "ada@example.com"),
				stateCell("placed", ""), textCell("$285.00"), {}, agoCell(4 * time.Second)},
			[]admin.Cell{order("1041", "ord_01jdy3m2q7"), buyer(hostileName(), "grace@example.com"), back("paid",
				ui.NoticeOK, "partly refunded"), textCell("¥8,000"), agoCell(3 * time.Minute), agoCell(3 * time.Minute)},
			[]admin.Cell{order("1039", "ord_01jdy3m2q5"), buyer("Joan Clarke", "joan@example.com"),
				back("payment failed", ui.NoticeWarn, "Your bank declined the card."), textCell("$48.00"), {},
				agoCell(26 * time.Hour)},
			[]admin.Cell{order("1038", "ord_01jdy3m2q4"), buyer("Mary Shaw", "mary@example.com"),
				back("needs review", ui.NoticeDanger, "The payment is larger than the order."), textCell("$24.00"), {},
				agoCell(27 * time.Hour)})})
	orders.Fields = []admin.FilterField{{Name: "q", Label: "Search", Hint: "Number, ord_…, req_… or e-mail"},
		{Name: "state", Label: "State", Any: "Any state", Options: []admin.FilterOption{{"paid", "Paid"}}}}
	orders.Sections[0].Foot.Total, orders.Sections[0].Foot.OlderURL = "about 333,000 orders",
		"/admin/orders?after=story"

	refunds := storyList("refunds", "Refunds",
		"Money that goes back. A row is made when somebody asks, before the provider is asked.",
		admin.Section{Name: "refunds",
			Table: storyTable("Refund, Order, State, #Amount, Reason, At the provider, #Asked, #Settled",
				[]admin.Cell{idCell("rfd_01jdy3m2q8"), orderCell("1041"), stateCell("requested", ui.NoticeWarn),
					textCell("¥1,535"), {Text: "one mug was broken", Note: "by Ada Lovelace"}, {},
					agoCell(time.Minute), {}},
				[]admin.Cell{idCell("rfd_01jdy3m2q7"), orderCell("1040"), stateCell("succeeded", ui.NoticeOK),
					textCell("$285.00"), {Text: hostileName(), Note: "by api key_7f3a"}, idCell("re_3QkR2eKZvKYlo7A"),
					agoCell(40 * time.Minute), agoCell(39 * time.Minute)},
				[]admin.Cell{idCell("rfd_01jdy3m2q6"), orderCell("1037"),
					back("failed", ui.NoticeDanger, "the bank of the card did not take the money"), textCell("$24.00"),
					{Text: "came too late", Note: "by Ada Lovelace"}, idCell("re_3QkR2eKZvKYlo9X"),
					agoCell(50 * time.Hour), agoCell(49 * time.Hour)})})
	refunds.Fields = onOrder

	letter := func(kind, id, number, to string, ago time.Duration) []admin.Cell {
		return []admin.Cell{{Text: kind, URL: "/admin/receipts/" + id, Code: id}, orderCell(number), textCell(to),
			textCell("250 2.0.0 taken"), operationCell(2), agoCell(ago)}
	}
	receipts := storyList("receipts", "Receipts", "The letters that left, each once.",
		admin.Section{Name: "receipts", Table: storyTable("Letter, Order, To, The server said, Operation, #Sent",
			letter("Refund", "8", "1040", "ada@example.com", 39*time.Minute),
			letter("Paid", "7", "1040",
				"a.very.long.address.that.somebody.chose.for.reasons.of.their.own@mail.department.example.com",
				40*time.Minute))})
	receipts.Fields = onOrder

	event := func(kind, id string, standing, ledTo admin.Cell, problem string) []admin.Cell {
		return []admin.Cell{{Text: kind, URL: "/admin/operations/story", Code: id, Copy: id},
			idCell("pi_3QkR2eKZvKYlo2C"), standing, ledTo, {Text: "1"}, {Text: problem, Error: true},
			agoCell(5 * time.Minute), agoCell(5 * time.Minute)}
	}
	parked := back("parked", ui.NoticeDanger, "API version 2020-08-27, not ours")
	parked.Until, parked.UntilLabel = storyNow.Add(20*time.Second), "next try"
	inbox := storyList("webhooks", "Webhook inbox",
		"What the provider reported. Only signed events come in; each is handled once, and none is believed: the provider is asked how it stands.",
		admin.Section{Name: "webhooks",
			Table: storyTable("Event, About, Standing, Led to, #Repeats, Problem, #Made, #Came in",
				event("payment_intent.succeeded", "evt_1QkR2eK", stateCell("handled", ui.NoticeOK),
					idCell(storyRows()[0].Key), ""), event("charge.refunded", "evt_1QkR2eL", parked, admin.Cell{}, ""),
				event("payment_intent.succeeded", "evt_1QkR2eM", stateCell("orphan", ui.NoticeDanger), admin.Cell{},
					"no order of ours asked for pi_3QkR2eKZvKYlo2C"))})
	inbox.Fields = []admin.FilterField{{Name: "q", Label: "Search", Hint: "evt_… or pi_…"}}

	failing := stateCell("waiting", ui.NoticeWarn)
	failing.Until, failing.UntilLabel = storyNow.Add(3*time.Minute), "next try"
	again := idCell("evt_k3f7aq2mzxb4c5dm2n3p4q5r6s")
	again.Note = "asked for again"
	outgoing := storyList("outgoing", "Outgoing webhooks",
		"What merchants are told. Each event goes to each endpoint once, under an id by which a receiver knows a repeat.",
		admin.Section{Name: "deliveries", Heading: "Deliveries",
			Table: storyTable("Delivery, Endpoint, State, #Tries, Last error, #Age",
				[]admin.Cell{again, idCell("we_k3f7aq2mzxb4c5dm2n3p4q5r6s"), failing, textCell("3"),
					{Text: "the endpoint answered 503", Error: true}, agoCell(9 * time.Minute)},
				[]admin.Cell{idCell("evt_m2n3p4q5r6sk3f7aq2mzxb4c5d"), idCell("we_k3f7aq2mzxb4c5dm2n3p4q5r6s"),
					{Text: "done", Badge: true, Tone: ui.NoticeOK, Extra: "succeeded"}, textCell("1"), {},
					agoCell(time.Hour)})},
		admin.Section{Name: "endpoints", Heading: "Endpoints", Lead: "Where merchants want to be told.",
			Table: storyTable("Endpoint, Merchant, Address, State, Events, Last error, #Failing for, #Last success, #Made",
				[]admin.Cell{idCell("we_k3f7aq2mzxb4c5dm2n3p4q5r6s"), textCell("acme-prints"),
					textCell("https://merchant.example/hooks/" + hostileName()), stateCell("enabled", ui.NoticeOK),
					textCell("order.paid, order.refunded"),
					{Text: "the endpoint answered 503", Error: true}, agoCell(9 * time.Minute), agoCell(time.Hour),
					agoCell(90 * time.Hour)},
				[]admin.Cell{idCell("we_m2n3p4q5r6sk3f7aq2mzxb4c5d"), textCell("store"),
					textCell("https://old.example/"), back("disabled", ui.NoticeDanger,
						"it refused every delivery for 5 days"), textCell("all"), {}, {}, {}, agoCell(900 * time.Hour)})})

	return []Story{
		{"orders", "Dashboard", admin.ListPage(orders)},
		{"refunds", "Dashboard", admin.ListPage(refunds)},
		{"receipts", "Dashboard", admin.ListPage(receipts)},
		{"webhook inbox", "Dashboard", admin.ListPage(inbox)},
		{"outgoing webhooks", "Dashboard", admin.ListPage(outgoing)},
		{"one order", "Dashboard", admin.DetailPage(storyOrder())},
		{"message that can be published again", "Dashboard", admin.DetailPage(storyMessage())},
	}
}

// storyOrder is the page of an order, as somebody sees it who was asked about it.
func storyOrder() admin.DetailView {
	return admin.DetailView{Shell: storyDesk("/admin/orders/1042"), Now: storyNow, BackURL: "/admin/orders",
		Back: "Orders", Title: "Order 1042", Subject: hostileName(), ID: "ord_01jdy3m2q8",
		Badge: stateCell("paid", ui.NoticeOK), JSONURL: "/admin/api/orders/1042", Timeline: storyTimeline(),
		Stats: []admin.Stat{{Label: "Total", Text: "$285.00"},
			{Label: "Buyer", Text: "Ada Lovelace", Note: "ada@example.com", URL: "/admin/orders?q=ada@example.com"},
			{Label: "In the shop", Text: "Order page", Note: "as the buyer sees it", URL: "/orders/ord_story"},
			{Label: "Placed", Text: "3 h ago", Moment: storyNow.Add(-3 * time.Hour)}},
		Sections: []admin.Section{{Name: "operations", Heading: "Operations",
			Table: storyTable("Operation, State, #Age",
				[]admin.Cell{operationCell(2), stateCell("done", ui.NoticeOK), agoCell(3 * time.Hour)})},
			{Name: "refunds", Heading: "Refunds", Empty: "Nothing was given back."}}}
}

// storyMessage is a message that nobody could dispatch, which a person may send round again.
func storyMessage() admin.DetailView {
	again := can("Publish again",
		"The relay takes the message once more, within a second. An operation that it led to is not done again: it answers from its stored result.")
	return admin.DetailView{Shell: storyDesk("/admin/outbox/78"), Now: storyNow, BackURL: "/admin/outbox",
		Back: "Outbox", Title: "Message 78", Subject: "order.placed",
		Badge: stateCell("parked", ui.NoticeDanger), Actions: []admin.ActionForm{again},
		JSONURL: "/admin/api/outbox/78",
		Sections: []admin.Section{{Name: "message", Heading: "Where it stands",
			Table: storyTable("Message, Subject, #Failures, Last error, #Written",
				[]admin.Cell{{Text: "order.placed", Code: "78"}, orderCell("1042"), textCell("3"),
					{Text: "planning a charge: the connection was lost", Error: true}, agoCell(9 * time.Minute)})},
			{Name: "operations", Heading: "Operations of the same subject", Empty: "None yet."}},
		Texts: []admin.TextBlock{{"payload", "Payload", `{"order_id":1042}`}}}
}
