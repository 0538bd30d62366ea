package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"once"
	"once/onceadmin"
)

// completeKey expands c.key, which may be a prefix, to the full key of the only operation that matches. It does nothing
// for a command that takes no key.
func (c *cli) completeKey(ctx context.Context) error {
	if c.key == "" {
		return nil
	}
	ops, err := c.queries.List(ctx, onceadmin.Filter{KeyPrefix: string(c.key), Limit: 2})
	switch {
	case err != nil:
		return err
	case len(ops) == 0:
		return once.ErrNotFound
	case len(ops) > 1:
		return fmt.Errorf("the prefix %s is ambiguous; give more digits. It matches at least %s and %s",
			c.key, ops[0].Key, ops[1].Key)
	}
	c.key = ops[0].Key
	return nil
}

func (c *cli) attention(ctx context.Context) error {
	groups, err := c.queries.Attention(ctx)
	if err != nil {
		return err
	}
	var count int64
	rows := table{{"KIND", "COUNT", "STATUS", "REASON", "OLDEST", "LATEST CAUSE"}}
	for _, g := range groups {
		status := "past deadline"
		if g.Stuck {
			status = "stuck"
		}
		count += g.Count
		rows = append(rows, []any{g.Kind, g.Count, status, g.Reason, g.OldestKey, g.Cause()})
	}
	summary := object{"count": count, "groups": groups}
	if count == 0 {
		return c.print(summary, table{{"Nothing needs attention."}})
	}
	return cmp.Or(c.print(summary, rows), errAttention)
}

func (c *cli) list(ctx context.Context) error {
	ops, err := c.queries.List(ctx, c.filter)
	if err != nil {
		return err
	}
	objects, rows := []object{}, table{{"KEY", "KIND", "STATE", "DETAIL", "CREATED", "IDENTITY", "CAUSE"}}
	for _, op := range ops {
		described, _ := describe(op)
		objects = append(objects, described)
		detail := cmp.Or(string(op.Outcome), string(op.Reason))
		rows = append(rows, []any{op.Key, op.Kind, op.State, detail, op.CreatedAt, op.Identity, cause(op)})
	}
	if len(ops) > 0 && len(ops) == c.filter.Limit {
		defer fmt.Fprintln(c.stderr, "There may be more. Raise --limit to see them.")
	}
	return c.print(objects, rows)
}

// cause returns an operation's latest error or, if it is past its deadline, what "once attention" says about it.
func cause(op once.Operation) string {
	if op.DueAt == nil || time.Now().Before(op.DeadlineAt) {
		return op.Error
	}
	unclaimed := op.Claims == 0 || time.Since(*op.DueAt) > time.Minute
	return onceadmin.AttentionGroup{Reason: op.Reason, Error: op.Error, Unclaimed: unclaimed}.Cause()
}

func (c *cli) show(ctx context.Context) error {
	op, err := c.queries.Get(ctx, c.key)
	if err != nil {
		return err
	}
	events, err := c.queries.Timeline(ctx, c.key)
	if err != nil {
		return err
	}
	var now time.Time
	if err := c.pool.QueryRow(ctx, `SELECT clock_timestamp()`).Scan(&now); err != nil {
		return err
	}
	described, fields := describe(op)
	// Show the token if Retry or Abandon accepts consent. Abandon does whenever Retry does, so one check covers both.
	if v := onceadmin.Available(op, now).Abandon; v.AcceptsConsent {
		described["consent_token"], fields = v.ConsentToken, append(fields, []any{"consent_token", v.ConsentToken})
	}
	timeline, rows := []object{}, table{{"TIME", "EVENT", "FENCE", "SOURCE", "OWNER", "DETAIL"}}
	for _, e := range events {
		timeline = append(timeline, object{
			"at": e.At, "type": e.Type, "fence": e.Fence, "source": e.Source, "owner": e.Owner, "detail": e.Detail,
		})
		rows = append(rows, []any{e.At, e.Type, e.Fence, e.Source, e.Owner, detailText(e.Detail)})
	}
	return c.print(object{"operation": described, "timeline": timeline}, append(append(fields, nil), rows...))
}

// detailText formats the members of an event's detail as "name: value; name: value", in the order of their names.
func detailText(detail json.RawMessage) string {
	var (
		members map[string]json.RawMessage
		items   []json.RawMessage
		text    string
		parts   []string
	)
	switch {
	case json.Unmarshal(detail, &members) == nil:
		for _, name := range slices.Sorted(maps.Keys(members)) {
			if value := detailText(members[name]); value != "" {
				parts = append(parts, strings.ReplaceAll(name, "_", " ")+": "+value)
			}
		}
		return strings.Join(parts, "; ")
	case json.Unmarshal(detail, &items) == nil:
		for _, item := range items {
			parts = append(parts, "("+detailText(item)+")")
		}
		return strings.Join(parts, " ")
	case json.Unmarshal(detail, &text) == nil:
		return text
	}
	return string(detail)
}

// describe returns an operation's fields in two forms: all of them for JSON output, and only those that are set for a
// table.
func describe(op once.Operation) (all object, set table) {
	all = object{}
	for _, field := range []struct {
		name  string
		value any
	}{
		{"key", op.Key}, {"kind", op.Kind}, {"identity", op.Identity}, {"params", op.Params},
		{"subject_type", op.SubjectType}, {"subject_id", op.SubjectID},
		{"state", op.State}, {"reason", op.Reason}, {"error", op.Error}, {"owner", op.Owner},
		{"outcome", op.Outcome}, {"result", op.Result}, {"outcome_unknown", op.OutcomeUnknown},
		{"cancel_requested", op.CancelRequested}, {"provider_ref", op.ProviderRef}, {"checkpoint", op.Checkpoint},
		{"attempts", op.Attempts}, {"created_at", op.CreatedAt}, {"first_sent_at", op.FirstSentAt},
		{"due_at", op.DueAt}, {"deadline_at", op.DeadlineAt}, {"finished_at", op.FinishedAt},
	} {
		all[field.name] = field.value
		if !reflect.ValueOf(field.value).IsZero() {
			set = append(set, []any{field.name, field.value})
		}
	}
	return all, set
}

type (
	object = map[string]any
	table  = [][]any // rows of cells; the rows after an empty row are aligned separately
)

// print writes value if --json is set, and otherwise rows.
func (c *cli) print(value any, rows table) error {
	if c.json {
		encoded, err := json.Marshal(value)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintln(c.stdout, escape(string(encoded)))
		return err
	}
	columns := tabwriter.NewWriter(c.stdout, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		var cells []string
		for _, value := range row {
			cells = append(cells, cmp.Or(escape(format(value)), "-"))
		}
		fmt.Fprintln(columns, strings.Join(cells, "\t"))
	}
	return columns.Flush()
}

func format(value any) string {
	switch value := value.(type) {
	case *time.Time:
		return format(*value)
	case time.Time:
		return value.UTC().Format(time.RFC3339)
	case json.RawMessage:
		return string(value)
	}
	return fmt.Sprint(value)
}

// escape replaces the characters that could control a terminal or reorder its text. It uses JSON's notation, so
// compact JSON keeps its meaning.
func escape(text string) string {
	var escaped strings.Builder
	for _, r := range text {
		if unicode.In(r, unicode.Cc, unicode.Bidi_Control) {
			fmt.Fprintf(&escaped, `\u%04x`, r)
		} else {
			escaped.WriteRune(r)
		}
	}
	return escaped.String()
}
