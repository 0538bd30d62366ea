package admin

import (
	"shop/internal/platform/money"
	"shop/templates"
)

// rowObject is a row for programs.
func rowObject(t templates.Table, row []cell) (o object) {
	for i, column := range t.Columns {
		o = append(o, member{column.Name, row[i].Value})
	}
	return o
}

// rowObjects are all rows of a table for programs.
func rowObjects(t templates.Table) []object {
	rows := make([]object, len(t.Rows))
	for i, row := range t.Rows {
		rows[i] = rowObject(t, row)
	}
	return rows
}

// sumJSON is an amount in minor units with its currency; null for no money.
func sumJSON(m money.Money) any {
	if m.Amount == 0 {
		return nil
	}
	return object{{"amount", m.Amount}, {"currency", m.Currency}}
}

// sumsJSON are amounts of several currencies.
func sumsJSON(sums []money.Money) []any {
	all := make([]any, len(sums))
	for i, m := range sums {
		all[i] = sumJSON(m)
	}
	return all
}
