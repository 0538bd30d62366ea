package admin

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"shop/internal/operations"
	views "shop/templates/admin"
	"shop/templates/ui"
)

const attentionURL = "/admin/operations?state=" + stateNeedsAttention + "&sort=oldest"

// describeAttention returns a group's line in the overview's banner.
func describeAttention(g operations.AttentionGroup, now time.Time) string {
	count, status := ui.CountOf(g.Count, "operation is", "operations are"), "past the deadline"
	if g.Stuck {
		status = "stuck"
	}
	return fmt.Sprintf("%s: %s %s (oldest %s). Cause: %s",
		kindLabel(g.Kind), count, status, formatDuration(now.Sub(g.Oldest)), brief(g.Cause()))
}

// brief shortens a message to one line that ends a sentence.
func brief(message string) string {
	line := strings.Join(strings.Fields(message), " ")
	if short := fmt.Sprintf("%.300s", line); short != line {
		return short + "…"
	}
	return strings.TrimSuffix(line, ".") + "."
}

func (o overviewData) attentionStat() views.Stat {
	var total int64
	for _, g := range o.attention {
		total += g.Count
	}
	s := countStat(stateNeedsAttention, "Attention", total)
	s.Note, s.URL = formatInt(o.unfinished[operations.Stuck])+" stuck", attentionURL
	if total > 0 {
		s.Tone = ui.NoticeDanger
	}
	return s
}

func (o overviewData) undeliveredWithin(d time.Duration) (n int64) {
	for _, op := range o.undelivered {
		if o.now.Sub(*op.FinishedAt) < d {
			n++
		}
	}
	return n
}

func (o overviewData) emailSection() views.Section {
	latest := o.undelivered[:min(len(o.undelivered), maxAttentionShown)]
	return views.Section{
		Name: "undelivered", Heading: "Undelivered emails",
		Lead: "The latest failures of the last seven days that have not been resent.",
		Table: tableOf(latest, func(op operations.Operation) []field {
			return append(identifyOperation(op.Kind, op.Key, op.SubjectType, op.SubjectID),
				col("error", "Error", errorCell(op.Error)),
				num("finished_at", "Age", optionalAgeCell(op.FinishedAt)),
			)
		}),
	}
}

// badgeCount formats a count for the navigation. It is empty for 0.
func badgeCount(n int64) string {
	switch {
	case n > 99:
		return "99+"
	case n > 0:
		return strconv.FormatInt(n, 10)
	}
	return ""
}
