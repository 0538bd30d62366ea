package torture

import (
	"context"
	"fmt"
	"net/url"

	"github.com/PuerkitoBio/goquery"
	"github.com/jackc/pgx/v5"
)

// manyAtOnce are the actions that an operator does to many operations. Letters are
// not among them: each would be one more that somebody gets.
var manyAtOnce = []string{"replay", "look_up", "release", "recheck"}

// actOnMany ticks half of the newest operations in some state, has a plan made for
// them, and starts it when there is something in it that can be done.
func (c *clicker) actOnMany(ctx context.Context, s *storm) {
	doc := c.read(ctx, "/admin/act-on-many?state="+choose(c.rnd, "pending", "running", "waiting", "done"))
	fields := hidden(doc.Find(`form[action="/admin/bulk"]`))
	fields.Set("action", choose(c.rnd, manyAtOnce...))
	fields.Set("which", "ticked")
	doc.Find(`input[name="key"]`).Each(func(_ int, box *goquery.Selection) {
		if c.rnd.IntN(2) == 0 {
			fields.Add("key", box.AttrOr("value", ""))
		}
	})
	plan := "/admin/bulk/" + fields.Get("bulk_id")
	if !fields.Has("key") || !c.press(ctx, form("/admin/bulk", fields, nil)) || c.read(ctx, plan).Find(`button[value="start"]`).Length() == 0 {
		return
	}
	s.say("an operator does %s to %d operations", fields.Get("action"), len(fields["key"]))
	if c.press(ctx, form(plan, url.Values{"do": {"start"}, "why": {"torture"}}, nil)) {
		s.clicked("many at once")
	}
}

// judgeBulks looks for what was started for many operations and has not come to all of them.
func (r *run) judgeBulks(ctx context.Context, rep *Report) error {
	rows, _ := r.pool.Query(ctx, `SELECT format('bulk %s is %s, and %s of its operations are open', b.id, b.state, count(i.op_key) FILTER (WHERE i.state = 'open'))
		FROM bulks b JOIN bulk_items i ON i.bulk_id = b.id WHERE b.started_at IS NOT NULL
		GROUP BY b.id HAVING b.state <> 'done' OR bool_or(i.state = 'open')`)
	open, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("looking for bulks that are not over: %w", err)
	}
	for _, one := range open {
		rep.Unfinished++
		rep.problem("%s", one)
	}
	return nil
}
