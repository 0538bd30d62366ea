package stories

import (
	"strings"
	"time"

	"shop/templates/admin"
	"shop/templates/ui"
)

// storyDesk is the frame of a page as an operator sees it.
func storyDesk(path string) admin.Shell {
	return admin.Shell{Demo: true, SignedIn: true, Name: "Ada Lovelace", Role: "operator", Path: path}
}

// storyList is a page of tables, with the ways to their data.
func storyList(path, title, lead string, sections ...admin.Section) admin.ListView {
	v := admin.ListView{Shell: storyDesk("/admin/" + path), Now: storyNow, Title: title, Lead: lead,
		Path: "/admin/" + path, Sections: sections}
	for i, s := range sections {
		part := path
		if i > 0 {
			part += "/" + s.Name
		}
		if i == 0 || len(s.Table.Rows) > 0 {
			sections[i].Foot = admin.ListFooter{CSVURL: "/admin/" + part + ".csv", JSONURL: "/admin/api/" + part}
		}
	}
	return v
}

func textCell(s string) admin.Cell { return admin.Cell{Text: s} }

func agoCell(d time.Duration) admin.Cell { return admin.Cell{At: storyNow.Add(-d)} }

func orderCell(number string) admin.Cell {
	return admin.Cell{Text: number, URL: "/admin/orders/" + number}
}

// idCell is an id that people pass on.
func idCell(s string) admin.Cell {
	return admin.Cell{Code: ui.ShortKey(s), URL: "/admin/operations/story", Copy: s}
}

func stateCell(state string, tone ui.NoticeKind) admin.Cell {
	return admin.Cell{Text: state, Badge: true, Tone: tone}
}

func operationCell(row int) admin.Cell {
	r := storyRows()[row]
	return admin.Cell{Text: ui.Label(r.Kind), URL: r.URL, Code: ui.ShortKey(r.Key), Copy: r.Key}
}

// storyTable has columns such as "Subject" and, for figures, "#Fence".
func storyTable(columns string, rows ...[]admin.Cell) admin.Table {
	t := admin.Table{Rows: rows}
	for column := range strings.SplitSeq(columns, ", ") {
		label, figures := strings.CutPrefix(column, "#")
		t.Columns = append(t.Columns, admin.Column{Label: label, Number: figures})
	}
	return t
}
