package lab

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// Print writes the table, and in two sentences what was seen and why.
func (r Result) Print(w io.Writer) error {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n%s\n\n", r.Title, r.Question)
	table := tabwriter.NewWriter(&b, 0, 0, 3, ' ', 0)
	fmt.Fprint(table, "  ")
	for _, c := range r.Columns {
		fmt.Fprintf(table, "\t%s", strings.ReplaceAll(c, "_", " "))
	}
	fmt.Fprintln(table)
	for _, v := range r.Variants {
		fmt.Fprintf(table, "  %s", v.Name)
		for _, c := range r.Columns {
			fmt.Fprintf(table, "\t%d", v.Numbers[c])
		}
		fmt.Fprintln(table)
	}
	_ = table.Flush() // it writes into memory
	fmt.Fprintf(&b, "\nSeen: %s\nWhy:  %s\n", r.Seen, r.Why)
	_, err := io.WriteString(w, b.String())
	return err
}
