package torture

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/PuerkitoBio/goquery"
)

// clicker is an operator at the dashboard who presses whatever is offered there.
type clicker struct {
	*shopper
	email, password string
}

// accountPatience is how long the commands for an account may take.
const accountPatience = 30 * time.Second

// newClicker gives somebody an account, as the person who runs the server does.
func (r *run) newClicker(ctx context.Context, rnd *rand.Rand) (*clicker, error) {
	ctx, cancel := context.WithTimeout(ctx, accountPatience)
	defer cancel()
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, fmt.Errorf("making a cookie jar: %w", err)
	}
	c := &clicker{shopper: r.newShopper(rnd, jar), email: "operator@example.com", password: "pass-" + r.w.APIKey}
	add := r.w.Command(ctx, "user", "add", c.email, "--name", "Torture", "--role", "operator", "--password-file", "-")
	add.Stdin = strings.NewReader(c.password + "\n")
	out, err := add.CombinedOutput()
	if err == nil {
		return c, nil
	}
	// The command may have died after it had added the account.
	again := r.w.Command(ctx, "user", "reset-password", c.email, "--reason", "torture", "--password-file", "-")
	again.Stdin = strings.NewReader(c.password + "\n")
	if more, resetErr := again.CombinedOutput(); resetErr != nil {
		return nil, fmt.Errorf("adding an operator: %w\n%s%s", err, out, more)
	}
	return c, nil
}

// pressed are the actions that an operator presses on the page of an operation, and
// seldom those that give money or letters out, or end for good what would have gone well.
var (
	pressed = []string{"replay", "look_up", "release", "recheck", "redeliver", "give_up", "refund", "resend_receipt"}
	seldom  = []string{"give_up", "refund", "resend_receipt"}
	// pressedElsewhere are the buttons of other pages, and the command for a refund.
	pressedElsewhere = []string{"publish", "give_back", "many at once", "shop refund"}
)

// click opens an operation and does one of the things that its page offers, often
// by a double click on both servers.
func (c *clicker) click(ctx context.Context, r *run, s *storm, key string) {
	doc := c.read(ctx, "/admin/operations/"+key)
	var offered []string
	doc.Find(`a.button[href*="/actions/"]`).Each(func(_ int, link *goquery.Selection) {
		href := link.AttrOr("href", "")
		if _, name, _ := strings.Cut(href, "/actions/"); slices.Contains(pressed, name) {
			offered = append(offered, href)
		}
	})
	if len(offered) == 0 {
		return
	}
	action := choose(c.rnd, offered...)
	_, name, _ := strings.Cut(action, "/actions/")
	if slices.Contains(seldom, name) && s.tally()["an operator: "+name] > 0 && c.rnd.IntN(5) > 0 {
		return
	}
	c.carryOut(ctx, r, s, key, action, name)
}

// publish has the relay take a message once more that it has moved already.
func (c *clicker) publish(ctx context.Context, r *run, s *storm) {
	var id string
	if r.pool.QueryRow(ctx, `SELECT id::text FROM (SELECT id FROM outbox_messages WHERE dispatched_at IS NOT NULL ORDER BY id DESC LIMIT 300) newest
		ORDER BY md5(id::text || $1) LIMIT 1`, lot(c.rnd)).Scan(&id) == nil {
		c.carryOut(ctx, r, s, "", "/admin/outbox/"+id+"/actions/publish", "publish")
	}
}

// carryOut fills the form of an action and sends it.
func (c *clicker) carryOut(ctx context.Context, r *run, s *storm, key, action, name string) {
	fields, err := readForm([]byte(c.html(ctx, action)), action)
	if err != nil || fields.Get("action_id") == "" {
		return // it is not offered any more
	}
	fields.Set("reason", "torture")
	fields.Set("sure", "yes") // where it cannot be undone, and money that went back does not come again
	s.say("an operator presses %s", name)
	if name == "give_up" {
		fields.Set("outcome", choose(c.rnd, "failed", "canceled"))
		r.book.giveUp(key) // it may be carried out without an answer
	}
	switch name {
	case "refund":
		c.giveBack(ctx, r, key, action, fields)
	case "resend_receipt":
		c.writeAgain(ctx, r, key, action, fields)
	default:
		if c.press(ctx, form(action, fields, nil)) {
			s.clicked(name)
		}
	}
}

func (s *storm) clicked(name string) {
	s.clicks.Add(1)
	s.count("an operator: " + name)
}

// press sends a form, often to both servers at once, and says whether it was taken.
func (c *clicker) press(ctx context.Context, q request) bool {
	var answers []reply
	if c.rnd.IntN(2) == 0 {
		answers = c.both(ctx, q)
	} else {
		answers = []reply{c.send(ctx, choose(c.rnd, c.webs...), q)}
	}
	return slices.ContainsFunc(answers, func(a reply) bool { return a.status == http.StatusSeeOther })
}

// pressPatience is how long a form is sent again until it is answered.
const pressPatience = 20 * time.Second

// giveBack refunds a little of a payment. The refund is named after the form, so
// that it is known what has to be there once.
func (c *clicker) giveBack(ctx context.Context, r *run, key, action string, fields url.Values) {
	var order int64
	if r.pool.QueryRow(ctx, `SELECT subject_id::bigint FROM operations WHERE op_key = $1`, key).Scan(&order) != nil {
		return // the database is away
	}
	id, cents := "rfd_"+strings.TrimPrefix(fields.Get("action_id"), "act_"), 100+int64(c.rnd.IntN(400))
	r.book.askForRefund(id)
	fields.Set("amount", fmt.Sprintf("%d.%02d", cents/100, cents%100))
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pressPatience)
	defer cancel()
	if a := r.insist(ctx, c.shopper, form(action, fields, nil)); a.status == http.StatusSeeOther && strings.HasPrefix(a.location, "/admin/audit/") {
		r.book.refunded(id, order, cents)
		r.storm.clicked("refund")
	}
}

// writeAgain sends a receipt once more. Whether or not there is an answer, there
// may be one more letter, and no other.
func (c *clicker) writeAgain(ctx context.Context, r *run, key, action string, fields url.Values) {
	var email string
	if r.pool.QueryRow(ctx, `SELECT o.email FROM operations p JOIN orders o ON o.id::text = p.subject_id WHERE p.op_key = $1`, key).Scan(&email) != nil {
		return // the database is away
	}
	r.book.askForLetter(email)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), pressPatience)
	defer cancel()
	if a := r.insist(ctx, c.shopper, form(action, fields, nil)); a.status == http.StatusSeeOther {
		r.storm.clicked("resend_receipt")
	}
}

// read fetches a page, signing in where that is asked for. A page that cannot be
// had is an empty one.
func (c *clicker) read(ctx context.Context, path string) *goquery.Document {
	doc, err := goquery.NewDocumentFromReader(strings.NewReader(c.html(ctx, path)))
	if err != nil {
		return &goquery.Document{Selection: &goquery.Selection{}}
	}
	return doc
}

func (c *clicker) html(ctx context.Context, path string) string {
	web := choose(c.rnd, c.webs...)
	answer := c.send(ctx, web, page(path))
	if answer.status == http.StatusUnauthorized {
		c.send(ctx, web, form("/admin/sign-in", url.Values{"email": {c.email}, "password": {c.password}, "next": {path}}, nil))
		answer = c.send(ctx, web, page(path))
	}
	if answer.status != http.StatusOK {
		return ""
	}
	return string(answer.body)
}

// clickedOn are the kinds of operations that an operator opens.
var clickedOn = []string{"charge", "refund", "receipt-email", "stripe-event", "webhook-delivery"}

// sitAtTheDashboard clicks on operations, and now and then on something else. Two
// times of three it looks for what is not done, above all for what has lost its holder,
// since soon it has another. Some buttons are only on the page of what is done.
func (s *storm) sitAtTheDashboard(ctx context.Context, rnd *rand.Rand) {
	r := s.run
	c, err := r.newClicker(ctx, rnd)
	for err != nil {
		if pause(ctx, operatorPause); ctx.Err() != nil {
			return
		}
		c, err = r.newClicker(ctx, rnd)
	}
	for ; ctx.Err() == nil; pause(ctx, operatorPause) {
		switch rnd.IntN(20) {
		case 0, 1:
			c.publish(ctx, r, s)
			continue
		case 2, 3:
			c.returnMoney(ctx, r, s)
			continue
		case 4, 5:
			c.actOnMany(ctx, s)
			continue
		}
		var key string
		if r.pool.QueryRow(ctx, `SELECT op_key FROM (SELECT op_key, state, lease_until FROM operations WHERE kind = $2
			ORDER BY created_at DESC LIMIT 300) newest
			ORDER BY $3 AND state = 'done', $3 AND (lease_until < clock_timestamp()) IS NOT TRUE, md5(op_key || $1) LIMIT 1`, lot(rnd), choose(rnd, clickedOn...), rnd.IntN(3) > 0).Scan(&key) == nil {
			c.click(ctx, r, s, key)
		}
	}
}
