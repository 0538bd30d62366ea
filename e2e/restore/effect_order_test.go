//go:build slow

package restore

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// voidEffect is the source of an effect that follows a refund. Its handler only calls awaitLabel.
const voidEffect = `
var void = once.NewKind[params, label]("void-label", func(p params) once.ID { return once.ID{"id": p.OrderPublicID} })

func VoidRoute(since time.Time) effects.Route {
	return effects.NewRoute(payments.TopicRefunded, void, since, func(r payments.Refunded) params {
		return params{r.OrderID, r.OrderPublicID}
	})
}

func RegisterVoid(c *once.Client, db postgres.DB, since time.Time) {
	void.Handle(c, func(ctx context.Context, _ *once.Op, p params) (label, error) {
		return awaitLabel(ctx, c, outbox.NewQueries(db), since, p)
	})
}
`

// addVoidEffect adds voidEffect, and awaitLabel from CONTRIBUTING.md, to the files of a build overlay.
func addVoidEffect(t *testing.T, root string, replace map[string]string) {
	const labels = "internal/effects/labels/labels.go"
	snippet := regexp.MustCompile("(?s)```go\n(.*?)```").FindStringSubmatch(readFile(t, root+"CONTRIBUTING.md"))
	require.NotNil(t, snippet)
	replace[root+labels] = filepath.Join(t.TempDir(), "labels.go")
	extended := readFile(t, root+labels) + snippet[1] + voidEffect
	require.NoError(t, os.WriteFile(replace[root+labels], []byte(extended), 0o600))

	insert := func(file, before, text string) {
		source := strings.Replace(readFile(t, replace[root+file]), before, text+before, 1)
		require.NoError(t, os.WriteFile(replace[root+file], []byte(source), 0o600))
	}
	for _, name := range []string{"outbox", "payments", "platform/postgres"} {
		insert(labels, `"bytes"`, `"shop/internal/`+name+`";`)
	}
	insert("internal/effects/kinds.go", `{Name: "shipping-label"`, `{Name: "void-label"},`)
	insert("internal/app/effects.go", "labels.Route(", "labels.VoidRoute(c.LabelsSince),")
	insert("internal/app/effects.go", "labels.Register(", "labels.RegisterVoid(p.ops, p.Pool, c.LabelsSince);")
}

// testAwaitLabel follows "Make one effect wait for another" in CONTRIBUTING.md.
func testAwaitLabel(t *testing.T, edited string) {
	s := newShop(t)
	s.signIn("operator")
	early := s.orderParcel("early")
	s.waitIdle()
	c := s.configureLabels(edited)
	missed := s.orderParcel("missed") // the old process requests no label
	message := s.paidMessage(missed)
	s.start("--with-worker")

	refund := func(order, want string) {
		charge := s.query(`SELECT p.public_id FROM payments p JOIN orders o ON o.id = p.order_id
			WHERE o.public_id = $1`, order)
		s.post("refund-"+order, "/charges/"+charge+"/refunds", `{}`)
		s.awaitOperation("void-label", order, want)
	}
	refund(early, "canceled")
	refund(missed, "snoozed")

	c.forbidden.Store(true)
	failed, resolved := s.orderParcel("failed"), s.orderParcel("resolved")
	for order, outcome := range map[string]string{failed: "failed", resolved: "succeeded"} {
		s.awaitOperation("shipping-label", order, "stuck")
		refund(order, "snoozed")
		values := url.Values{"outcome": {outcome}, "reason": {"checked"}, "confirm": {"yes"}}
		s.form(s.labelPage(order)+"/actions/resolve", values)(http.StatusOK)
	}
	c.forbidden.Store(false)
	s.act("/admin/outbox/" + message + "/actions/republish")

	s.awaitOperation("void-label", missed, "succeeded")
	s.awaitOperation("void-label", failed, "canceled")
	s.awaitOperation("void-label", resolved, "stuck")
}

// awaitOperation waits until want is the state, reason or outcome of an order's operation.
func (s *shop) awaitOperation(kind, orderID, want string) {
	s.t.Helper()
	require.EventuallyWithT(s.t, func(t *assert.CollectT) {
		assert.Contains(t, s.query(`SELECT ARRAY(
			SELECT concat_ws(' ', state, reason, outcome)
			FROM operations
			WHERE kind = $1 AND params ->> 'order_public_id' = $2)`, kind, orderID), want)
	}, time.Minute, 25*time.Millisecond)
}

func (s *shop) labelPage(orderID string) string {
	return "/admin/operations/" + s.query(`SELECT op_key`+fromLabels+` AND params ->> 'order_public_id' = $1`, orderID)
}
