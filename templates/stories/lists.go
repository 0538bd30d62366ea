package stories

import (
	"strings"
	"time"

	"shop/templates/admin"
	"shop/templates/ui"
)

// listStories are the lists that look unlike that of the operations: with figures,
// several tables, ids to copy or nothing in them.
func listStories() []Story {
	leases := storyList("leases", "Leases",
		"Who works on what, until when by the database's clock, and what became of those who fell silent.",
		admin.Section{Name: "leases", Heading: "Held now",
			Empty: "Nobody holds a lease. Either there is nothing to do, or it is done faster than you look.",
			Table: storyTable("Operation, Subject, Holder, Lease ends, #Fence, #Renewed",
				[]admin.Cell{operationCell(0), orderCell("1042"), textCell("worker-2@shop-7"),
					{Until: storyNow.Add(26 * time.Second)}, textCell("2"), agoCell(4 * time.Second)},
				[]admin.Cell{operationCell(1), orderCell("1041"), textCell("worker-1@shop-7"),
					{Until: storyNow.Add(-3 * time.Second)}, textCell("3"), agoCell(33 * time.Second)})},
		admin.Section{Name: "takeovers", Heading: "Leases taken over",
			Lead:  "Their holder fell silent, and another process went on under the next fence.",
			Empty: "No lease had to be taken over in the last day.",
			Table: storyTable("Operation, Subject, By, #Fence, Detail, #When",
				[]admin.Cell{operationCell(0), orderCell("1042"), textCell("worker-2@shop-7"), textCell("2"),
					{Code: `{"from":"worker-1@shop-7"}`}, agoCell(5 * time.Second)})},
		admin.Section{Name: "fenced_off", Heading: "Writes that were fenced off",
			Empty: "No worker came back too late in the last day. When one does, its write changes nothing and is listed here."})
	leases.Stats = []admin.Stat{{Label: "Held now", Text: "2"},
		{Label: "Expired now", Text: "1", Tone: ui.NoticeWarn, Note: "taken over within about a second"},
		{Label: "Leases taken over", Text: "1", Note: "in the last day", URL: "#takeovers"}}
	free := leases
	free.Stats = []admin.Stat{{Label: "Held now", Text: "0"},
		{Label: "Expired now", Text: "0", Note: "taken over within about a second"},
		{Label: "Leases taken over", Text: "0", Note: "in the last day", URL: "#takeovers"}}
	free.Sections = nil
	for i, s := range leases.Sections {
		s.Table = admin.Table{}
		if i > 0 {
			s.Foot = admin.ListFooter{}
		}
		free.Sections = append(free.Sections, s)
	}

	taken := leases.Sections[1]
	taken.Heading, taken.Lead = "", ""
	takeovers := storyList("leases/takeovers", "Leases taken over", leases.Sections[1].Lead, taken)

	replays := storyList("replays", "Replays",
		"Every repeat of the last day that was answered from the stored result, and the effect that it would have had.",
		admin.Section{Name: "replays", Heading: "One by one",
			Table: storyTable("Operation, Subject, Came by, Not done again, #When",
				[]admin.Cell{operationCell(2), orderCell("1040"), textCell("http"), textCell("charge over ¥8,000"),
					agoCell(2 * time.Minute)},
				[]admin.Cell{operationCell(5), orderCell("1039"), textCell("queue"), {}, agoCell(3 * time.Hour)})})
	replays.Stats = []admin.Stat{{Label: "Charge", Text: "5 charges not made again", Note: "¥40,000",
		Tone: ui.NoticeOK}, {Label: "Receipt email", Text: "1 receipt not made again", Tone: ui.NoticeOK}}

	payment := func(number, pi, state string, tone ui.NoticeKind, back string) []admin.Cell {
		return []admin.Cell{idCell("pay_" + strings.ToLower(pi)), orderCell(number),
			{Code: "pi_" + pi, URL: "http://localhost:8082/pi_" + pi, Copy: "pi_" + pi},
			{Text: state, Badge: true, Tone: tone}, textCell("$285.00"), textCell(back), agoCell(40 * time.Minute)}
	}
	payments := storyList("payments", "Payments",
		"Money that was held or taken, and what did not come or stay as agreed.",
		admin.Section{Name: "payments", Heading: "In the books",
			Table: storyTable("Payment, Order, At the provider, State, #Taken, #Given back, #Booked",
				payment("1042", "3QkR2eKZvKYlo2C", "captured", ui.NoticeOK, ""),
				payment("1041", "3QkR2eKZvKYlo9X", "authorized", ui.NoticeInfo, ""),
				payment("1040", "3QkR2eKZvKYlo7A", "captured", ui.NoticeOK, "$285.00"))},
		admin.Section{Name: "disputes", Heading: "Disputes",
			Table: storyTable("Dispute, Order, State, #Amount, Reason, Evidence due, #Opened",
				[]admin.Cell{idCell("dp_1QkR2eKZvKYlo2C"), orderCell("1038"),
					{Text: "needs response", Badge: true, Tone: ui.NoticeDanger}, textCell("$285.00"),
					textCell("product not received"), {Until: storyNow.AddDate(0, 0, 6)}, agoCell(26 * time.Hour)})},
		admin.Section{Name: "orphans", Heading: "Money that no order asked for",
			Lead:  "Never booked by guesswork: a person decides. The note leads to giving it back.",
			Empty: "None. Whatever the provider took, an order here asked for."})
	payments.Fields = []admin.FilterField{{Name: "order", Label: "Order", Hint: "1042"},
		{Name: "state", Label: "State", Any: "Any state", Options: []admin.FilterOption{{"captured", "Captured"}}}}
	further := payments
	first := payments.Sections[0]
	first.Foot.NewestURL, first.Foot.OlderURL = "/admin/payments", "/admin/payments?after=story"
	further.Sections = []admin.Section{first}

	const onTheirWay = "Facts on their way. Each was committed together with its cause, and leads to an operation that recognises a repeat."
	outbox := storyList("outbox", "Outbox", onTheirWay, admin.Section{Name: "messages",
		Table: storyTable("Message, Subject, Status, #Failures, Last error, #Published, #Written, Request",
			[]admin.Cell{{Text: "order.placed", URL: "/admin/outbox/78", Code: "78"}, orderCell("1042"),
				{Text: "parked", Badge: true, Tone: ui.NoticeDanger, Until: storyNow.Add(2 * time.Minute),
					UntilLabel: "next try"},
				textCell("3"), {Text: hostileName(), Error: true}, {}, agoCell(9 * time.Minute), idCell("req_01jdy3m2q8")},
			[]admin.Cell{{Text: "order.paid", URL: "/admin/outbox/77", Code: "77"}, orderCell("1041"),
				{Text: "published", Badge: true, Tone: ui.NoticeOK},
				{Text: "0", Usual: true}, {}, {At: storyNow.Add(-time.Hour), Note: "after 14 ms"}, agoCell(time.Hour),
				idCell("req_01jdy3m2q7")})})
	outbox.Stats = []admin.Stat{{Label: "Pending", Text: "0", URL: "/admin/outbox?status=pending"},
		{Label: "Lag", Text: "0 ms", Note: "how long the oldest has waited"},
		{Label: "Parked", Text: "1", Note: "could not be dispatched; tried again by itself", Tone: ui.NoticeWarn,
			URL: "/admin/outbox?status=parked"}}
	refused := storyList("outbox", "Outbox", onTheirWay)
	refused.Fields, refused.Filtered = []admin.FilterField{{Name: "order", Label: "Order", Hint: "1042",
		Value: "the one of Ada"}}, true
	refused.Notice = ui.Notice{Kind: ui.NoticeWarn, Title: "This filter cannot be used",
		Text: `Order: "the one of Ada" is not the number of an order; write it like 1042.`}

	return []Story{
		{"leases", "Dashboard", admin.ListPage(leases)},
		{"leases, nobody holds one", "Dashboard", admin.ListPage(free)},
		{"leases taken over", "Dashboard", admin.ListPage(takeovers)},
		{"replays", "Dashboard", admin.ListPage(replays)},
		{"payments", "Dashboard", admin.ListPage(payments)},
		{"payments, a further page", "Dashboard", admin.ListPage(further)},
		{"outbox", "Dashboard", admin.ListPage(outbox)},
		{"outbox, refused filter", "Dashboard", admin.ListPage(refused)},
		{"letter as it was sent", "Dashboard", admin.DetailPage(storyLetter())},
	}
}

// storyLetter frames a letter; the letter is a story beside this one.
func storyLetter() admin.DetailView {
	return admin.DetailView{Shell: storyDesk("/admin/receipts/7"), Now: storyNow, BackURL: "/admin/receipts",
		Back: "Receipts", Title: "Paid 7", Subject: "Your order 1042",
		Lead: "This is the letter as it was sent: its content has the hash that the ledger keeps.",
		Sections: []admin.Section{{Name: "ledger", Heading: "In the ledger",
			Table: storyTable("Letter, Order, To, The server said, #Sent",
				[]admin.Cell{{Text: "Paid", Code: "7"}, {Text: "1042", URL: "/admin/orders/1042"},
					{Text: "ada@example.com"}, {Text: "250 2.0.0 taken"}, {At: storyNow.Add(-time.Hour)}})}},
		FrameURL: "receipt-mail-plain", Frame: "The letter",
		Texts: []admin.TextBlock{{"text", "As text", "Your order 1042 is paid.\n\n2 × Enamel mug   $48.00"},
			{"ids", "Message-ID and hash", "<9f2c9f2c@once.example>\n" + strings.Repeat("d3", 32)}},
		JSONURL: "/admin/api/receipts/7"}
}
