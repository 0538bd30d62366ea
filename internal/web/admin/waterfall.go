package admin

import (
	"fmt"
	"math"
	"slices"
	"time"

	"once/onceadmin"
	views "shop/templates/admin"
	"shop/templates/ui"
)

// pointLanes maps the categories of entries that are drawn as points to the labels of their lanes.
var pointLanes = map[string]string{"webhook": "Stripe webhooks", "replay": "Replays", "operator": "Operator actions"}

// waterfall lays out the timeline as a chart, which is empty if no operation has held a lease.
func (t *timeline) waterfall() (w views.Waterfall) {
	histories := slices.DeleteFunc(slices.Clone(t.histories), func(h history) bool { return len(h.leases) == 0 })
	if len(histories) == 0 {
		return w
	}
	slices.SortStableFunc(histories, func(a, b history) int { return a.CreatedAt.Compare(b.CreatedAt) })
	points := slices.DeleteFunc(slices.Clone(t.sorted()), func(e timelineEntry) bool {
		return pointLanes[e.Category] == ""
	})
	axis := newTimeAxis(histories, points)
	w.Ticks = axis.ticks()

	for _, h := range histories {
		rows := workerRows(h, axis)
		if len(t.histories) > 1 {
			rows[0].Heading, rows[0].URL = operationLabel(h.Operation), operationURL(h.Key)
		}
		w.Rows = append(w.Rows, rows...)
		for _, l := range h.leases {
			if l.replaces != nil {
				w.Summary = summarizeTakeover(l)
			}
		}
	}

	var lanes rowSet
	for _, e := range points {
		lanes.add(pointLanes[e.Category], "", views.Mark{
			Shape: views.ShapePoint, X: axis.x(e.At), Title: sentence(e.Title, e.Note),
		})
	}
	for _, lane := range lanes {
		lane.Note = ui.CountOf(int64(len(lane.Marks)), "event", "events")
	}
	if len(t.histories) > 1 { // at the bottom, these lanes would appear to belong to the last operation
		w.Rows = append(lanes, w.Rows...)
	} else {
		w.Rows = append(w.Rows, lanes...)
	}
	return w
}

func summarizeTakeover(l *leaseSpan) string {
	text := fmt.Sprintf("A lease expired, and %s took over with fencing token %d.", l.owner, l.fence)
	if !l.replaces.rejectedAt.IsZero() {
		text += fmt.Sprintf(" A late write with fencing token %d was rejected.", l.replaces.fence)
	}
	return text
}

// rowSet puts marks with the same description in one row, so that retries do not make the chart taller.
type rowSet []*views.WaterfallRow

func (s *rowSet) add(label, note string, m views.Mark) {
	for _, row := range *s {
		if row.Label == label && row.Note == note {
			row.Marks = append(row.Marks, m)
			return
		}
	}
	*s = append(*s, &views.WaterfallRow{Label: label, Note: note, Marks: []views.Mark{m}})
}

// workerRows returns a lane for each worker, followed by the rows of its calls.
func workerRows(h history, axis timeAxis) (rows rowSet) {
	laneIndex := map[string]int{}
	for _, l := range h.leases {
		if _, ok := laneIndex[l.owner]; !ok {
			laneIndex[l.owner] = len(rows)
			own := slices.DeleteFunc(slices.Clone(h.leases), func(o *leaseSpan) bool { return o.owner != l.owner })
			rows = slices.Concat(rows, rowSet{leaseLane(own, axis)}, callRows(h.Kind, own, axis))
		}
		if l.replaces == nil {
			continue
		}

		// Each row is a separate SVG, so the takeover line needs a segment in every row that it crosses.
		from, to := laneIndex[l.replaces.owner], laneIndex[l.owner]
		for i := min(from, to); i <= max(from, to); i++ {
			m := views.Mark{Shape: views.ShapeTakeover, Tone: ui.NoticeWarn, X: axis.x(l.start), Title: "Takeover"}
			if i == to && m.X > 20 && rows[i].Marks[0].X == m.X { // there is room to the left
				m.Labels = []string{"Takeover →"}
			}
			rows[i].Marks = append(rows[i].Marks, m)
		}
	}
	return rows
}

// leaseLane draws one worker's leases. An expired lease is split into an active part and an idle part.
func leaseLane(leases []*leaseSpan, axis timeAxis) *views.WaterfallRow {
	lane := &views.WaterfallRow{Label: leases[0].owner}
	for _, l := range leases {
		token, duration := fmt.Sprintf("Fencing token %d", l.fence), formatLatency(l.end.Sub(l.start).Milliseconds())
		lane.Note = fmt.Sprintf("%s: %s after %s", token, l.result, duration)
		bar := views.Mark{
			Shape: views.ShapeLease, Tone: l.tone, X: axis.x(l.start), Width: axis.x(l.end) - axis.x(l.start),
			Labels: []string{token + " · " + l.result, token, fmt.Sprint(l.fence)}, Title: lane.Note,
		}
		if !l.expired {
			lane.Marks = append(lane.Marks, bar)
			continue
		}

		active := bar.Width / 4 // leaves room for the token if no call was recorded
		for _, call := range l.calls {
			if call.At.Before(l.end) {
				active = max(active, axis.x(call.At)-bar.X)
			}
		}
		idle := views.Mark{
			Shape: views.ShapeExpired, Tone: ui.NoticeWarn, X: bar.X + active, Width: bar.Width - active,
			Labels: []string{"Lease expired after " + duration, "Lease expired", "Expired"}, Title: lane.Note,
		}
		bar.Width, bar.Labels = active, bar.Labels[1:]
		lane.Marks = append(lane.Marks, bar, idle)
	}
	if len(leases) > 1 {
		lane.Note = fmt.Sprintf("%d leases. %s", len(leases), lane.Note)
	}
	return lane
}

func callRows(kind string, leases []*leaseSpan, axis timeAxis) (rows rowSet) {
	for _, l := range leases {
		for _, call := range l.calls {
			m := views.Mark{Shape: views.ShapeCall, X: axis.x(l.sentAt(call)), Title: formatLatency(call.DurationMS)}
			m.Width = axis.x(call.At) - m.X
			if call.Error != "" {
				m.Tone = ui.NoticeDanger
			}
			rows.add(providerName(kind)+": "+call.Name, summarizeCall(kind, call.CallInfo), m)
		}
		if !l.rejectedAt.IsZero() {
			rows.add("Write rejected", "stale fencing token", views.Mark{
				Shape: views.ShapeRejected, Tone: ui.NoticeDanger, X: axis.x(l.rejectedAt),
				Title: fmt.Sprintf("Fencing token %d", l.fence),
			})
		}
	}
	for _, row := range rows {
		row.Nested = true
		if len(row.Marks) > 1 {
			row.Note += fmt.Sprintf(" (%d times)", len(row.Marks))
		}
	}
	return rows
}

// sentAt returns the time at which a call started, no earlier than the start of the lease.
func (l *leaseSpan) sentAt(call onceadmin.TimedCall) time.Time {
	return call.At.Add(-min(time.Duration(call.DurationMS)*time.Millisecond, call.At.Sub(l.start)))
}

// timeAxis maps times to positions. It preserves order but not proportion, so milliseconds are visible next to days.
type timeAxis struct {
	times  []time.Time // ascending
	widths []float64   // widths[i] is the relative distance from times[i] to times[i+1]
}

func newTimeAxis(histories []history, points []timelineEntry) (a timeAxis) {
	var notable []*leaseSpan
	for _, h := range histories {
		a.times = append(a.times, h.CreatedAt)
		for i, l := range h.leases {
			a.times = append(a.times, l.start, l.end, l.rejectedAt)
			for _, call := range l.calls {
				a.times = append(a.times, l.sentAt(call), call.At)
			}
			if l.expired || l.replaces != nil || i == len(h.leases)-1 {
				notable = append(notable, l)
			}
		}
	}
	for _, e := range points {
		a.times = append(a.times, e.At)
	}
	slices.SortFunc(a.times, time.Time.Compare)
	a.times = slices.DeleteFunc(slices.CompactFunc(a.times, time.Time.Equal), time.Time.IsZero)

	// A gap's width is the logarithm of its duration in milliseconds. Gaps over a minute count as one minute.
	for i, next := range a.times[1:] {
		a.widths = append(a.widths, math.Log1p(1000*min(next.Sub(a.times[i]), time.Minute).Seconds()))
	}

	// Widen takeovers and final leases to fit their labels, however many retries surround them.
	total := sumWidths(a.widths)
	for _, l := range notable {
		want := total * 0.7
		if l.expired {
			want *= 2
		}
		span := a.widths[a.index(l.start):max(a.index(l.start), a.index(l.end))]
		factor := max(1, want/sumWidths(span))
		for i := range span {
			span[i] *= factor
		}
	}
	return a
}

func sumWidths(widths []float64) (sum float64) {
	for _, w := range widths {
		sum += w
	}
	return sum
}

func (a timeAxis) index(t time.Time) int {
	i, _ := slices.BinarySearchFunc(a.times, t, time.Time.Compare)
	return i
}

// x returns the position of one of the axis's times, from 0 to 100.
func (a timeAxis) x(t time.Time) float64 {
	return 100 * sumWidths(a.widths[:a.index(t)]) / max(sumWidths(a.widths), 1)
}

func (a timeAxis) ticks() []views.WaterfallTick {
	const minSpacing = 16 // percent of the chart's width
	ticks := []views.WaterfallTick{{Label: "0"}}
	for _, t := range a.times {
		tick := views.WaterfallTick{X: a.x(t), Label: formatLatency(t.Sub(a.times[0]).Milliseconds())}
		if last := ticks[len(ticks)-1]; tick.X-last.X >= minSpacing && tick.Label != last.Label {
			ticks = append(ticks, tick)
		}
	}
	return ticks
}
