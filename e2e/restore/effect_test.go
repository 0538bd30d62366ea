//go:build slow

package restore

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/app"
)

// TestAddedEffect follows "Add an effect" in CONTRIBUTING.md. Each subtest starts with the unedited program.
func TestAddedEffect(t *testing.T) {
	t.Parallel()
	edited := buildWithDocumentedEdits(t)

	t.Run("is off without settings, and needs both", func(t *testing.T) {
		s := newShop(t)
		s.binary = edited
		s.start("--with-worker")
		s.orderParcel("ada")
		s.requireTotals(totals{captured: price, emails: 1})
		require.Equal(t, "0", s.query(`SELECT count(*)`+fromLabels))
		for _, command := range []string{"web", "worker", "verify"} {
			require.Contains(t, s.fail(command, "--carrier-url=http://localhost"), "LABELS_SINCE is not set")
		}
		require.Contains(t, s.fail("verify", "--labels-since=2027-01-15T12:00:00Z"), "CARRIER_URL is not set")
	})

	t.Run("happens once", func(t *testing.T) {
		s := newShop(t)
		c := s.configureLabels(edited)
		s.start("--with-worker")
		s.signIn("operator")

		s.republishPaid(s.orderParcel("duplicate"))
		s.requireLabels(c, 1, "duplicate")

		c.loseNextResponse(func(*http.Request) {})
		s.orderParcel("lost")
		s.requireLabels(c, 2, "duplicate", "lost")

		c.loseNextResponse(func(r *http.Request) { <-r.Context().Done() })
		s.orderParcel("killed")
		require.Eventually(t, func() bool { return len(c.names()) == 3 }, time.Minute, 25*time.Millisecond)
		s.start("--with-worker")
		s.requireLabels(c, 3, "duplicate", "lost", "killed")

		s.backUp()
		s.orderParcel("restored")
		s.waitIdle()
		s.restore(pastKeyWindow)
		s.start("--with-worker")
		s.orderParcel("restored")
		s.requireLabels(c, 4, "duplicate", "lost", "killed", "restored")
	})

	t.Run("starts at Since", func(t *testing.T) {
		s := newShop(t)
		s.signIn("operator")
		early := s.orderParcel("early")
		s.waitIdle()
		c := s.configureLabels(edited)
		s.run("verify")

		missed := s.orderParcel("missed") // the old process is still running
		s.waitIdle()
		s.start("--with-worker")
		require.Regexp(t, "message "+s.paidMessage(missed)+`\b.*republish.*shipping-label`, s.fail("verify"))
		s.republishPaid(early)
		s.republishPaid(missed)
		s.requireLabels(c, 2, "missed")
		s.run("verify", "--strict", "--inbox-url", s.inboxURL) // not even a second copy of a receipt
	})

	t.Run("can be awaited", func(t *testing.T) { testAwaitLabel(t, edited) })

	t.Run("can be removed", func(t *testing.T) {
		s := newShop(t)
		env := slices.Clone(s.env)
		c := s.configureLabels(edited)
		s.start("--with-worker")
		s.signIn("operator")
		c.forbidden.Store(true)
		open := s.orderParcel("open")
		s.awaitOperation("shipping-label", open, "stuck")

		s.env = append(s.env, "LABELS_SINCE=9999-01-01T00:00:00Z")
		s.start("--with-worker")
		c.forbidden.Store(false)
		s.orderParcel("late")
		page := s.labelPage(open)
		require.Contains(t, string(s.body(s.browser.Get(s.url+"/admin/operations?kind=shipping-label"))), page)
		s.act(page + "/actions/retry")
		s.requireLabels(c, 2, "open")

		s.binary, s.env = binary, env
		s.start("--with-worker")
		s.republishPaid(open)
		s.requireLabels(c, 2, "open")
		s.body(s.browser.Get(s.url + page))
		s.run("verify")
	})

	t.Run("is found by Abandon, and leaves no address", func(t *testing.T) {
		s := newShop(t)
		c := s.configureLabels(edited)
		s.start("--with-worker")
		s.signIn("operator")

		c.loseNextResponse(func(*http.Request) { c.forbidden.Store(true) })
		s.orderParcel("marchbanks")
		require.Eventually(t, func() bool {
			return s.query(`SELECT ARRAY(SELECT state FROM operations WHERE state <> 'done')`) == "{stuck}"
		}, time.Minute, 25*time.Millisecond)
		erase := []string{"customer", "erase", "marchbanks@example.com", "--yes"}
		require.Contains(t, s.fail(erase...), "shipping-label")

		c.forbidden.Store(false)
		s.act("/admin/operations/" + s.query(`SELECT op_key`+fromLabels) + "/actions/abandon")
		s.requireLabels(c, 1, "marchbanks")

		s.run(erase...)
		s.runPostgresTool("pg_dump", "--file", s.dumpFile, s.databaseURL)
		require.Empty(t, regexp.MustCompile(`(?i).*(marchbanks|larkspur).*`).FindString(readFile(t, s.dumpFile)))
	})
}

// buildWithDocumentedEdits builds shopdev with the diffs in CONTRIBUTING.md, and leaves the checkout unchanged.
func buildWithDocumentedEdits(t *testing.T) (binary string) {
	const root = "../../"
	if reflect.TypeFor[app.EffectsConfig]().NumField() > 0 ||
		strings.Contains(readFile(t, root+"internal/app/effects.go"), "/internal/effects/") {
		t.Skip("the documented edits are for a shop that has no added effect yet")
	}

	dir, replace := t.TempDir(), map[string]string{}
	diffs := regexp.MustCompile("(?s)```diff\n\\+{3} (\\S+)\n@@\n(.*?)```")
	for _, diff := range diffs.FindAllStringSubmatch(readFile(t, root+"CONTRIBUTING.md"), -1) {
		file := root + diff[1]
		source := readFile(t, file)
		for hunk := range strings.SplitSeq(diff[2], "@@\n") {
			before := regexp.MustCompile(`(?m)^( |\+.*\n)`).ReplaceAllString(hunk, "")
			after := regexp.MustCompile(`(?m)^[ +]`).ReplaceAllString(hunk, "")
			require.Equal(t, 1, strings.Count(source, before), "occurrences of %q in %s", before, file)
			source = strings.Replace(source, before, after, 1)
		}
		replace[file] = filepath.Join(dir, filepath.Base(file))
		require.NoError(t, os.WriteFile(replace[file], []byte(source), 0o600))
	}
	require.Len(t, replace, 2)
	addVoidEffect(t, root, replace)

	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	require.NoError(t, err)
	overlayFile, binary := filepath.Join(dir, "overlay.json"), filepath.Join(dir, "shopdev")
	require.NoError(t, os.WriteFile(overlayFile, overlay, 0o600))
	out, err := exec.Command("go", "build", "-overlay", overlayFile, "-o", binary, root+"cmd/shopdev").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return binary
}

func readFile(t *testing.T, name string) string {
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(content)
}

const fromLabels = ` FROM operations WHERE kind = 'shipping-label'`

// configureLabels starts a carrier. Later processes and commands use binary, with the present time as Since.
func (s *shop) configureLabels(binary string) *carrier {
	c := &carrier{t: s.t}
	server := httptest.NewUnstartedServer(c)
	server.Config.SetKeepAlivesEnabled(false) // on a reused connection, net/http itself would resend a lost request
	server.Start()
	s.t.Cleanup(func() { s.kill(); server.Close() })
	s.binary = binary
	s.env = append(s.env, "SHOP_LEASE=5s", "CARRIER_URL="+server.URL,
		"LABELS_SINCE="+s.query(`to_json(clock_timestamp()) #>> '{}'`))
	return c
}

func (s *shop) orderParcel(name string) string {
	key := fmt.Sprintf("%x", sha256.Sum256([]byte(name))) // erasure keeps a name in an idempotency key
	return s.post(key, "/orders", fmt.Sprintf(`{"email":"%s@example.com","name":%[1]q,"payment_method":"pm_card_visa",
		"shipping_address":{"line1":"9 Larkspur Lane","city":"Dublin","country":"IE"},
		"lines":[{"sku":"wall-clock","quantity":1}]}`, name))
}

func (s *shop) paidMessage(orderID string) string {
	s.waitIdle()
	return s.query(`SELECT id FROM outbox_messages
		WHERE topic = 'order.paid' AND payload ->> 'public_id' = $1`, orderID)
}

func (s *shop) republishPaid(orderID string) {
	s.act("/admin/outbox/" + s.paidMessage(orderID) + "/actions/republish")
}

// act submits an action on the dashboard.
func (s *shop) act(path string) {
	s.form(path, url.Values{"reason": {"checked"}, "confirm": {"yes"}})(http.StatusOK)
}

// requireLabels checks that each paid order has one receipt, and that exactly the named buyers have one label each.
func (s *shop) requireLabels(c *carrier, paid int, names ...string) {
	s.t.Helper()
	s.requireTotals(totals{captured: paid * price, emails: paid})
	require.Equal(s.t, names, c.names())
	require.Equal(s.t, fmt.Sprint(len(names)),
		s.query(`SELECT count(DISTINCT result ->> 'id')`+fromLabels+` AND outcome = 'succeeded'`))
}

// carrier sells labels. It treats every idempotency key as expired, so any repeated request buys a second label.
type carrier struct {
	t          *testing.T
	forbidden  atomic.Bool
	beforeLoss atomic.Pointer[func(*http.Request)]

	mu     sync.Mutex
	labels []label
}

type label struct {
	ID, Reference, Name string
	Address             struct{ Line1 string }
}

// loseNextResponse makes the carrier sell the next label, call fn and then close the connection.
func (c *carrier) loseNextResponse(fn func(*http.Request)) { c.beforeLoss.Store(&fn) }

func (c *carrier) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch {
	case c.forbidden.Load():
		w.WriteHeader(http.StatusForbidden)
	case r.Method == http.MethodGet:
		isOther := func(l label) bool { return l.Reference != r.FormValue("reference") }
		_ = json.NewEncoder(w).Encode(slices.DeleteFunc(c.sold(), isOther))
	default:
		l := c.sell(r)
		if fn := c.beforeLoss.Swap(nil); fn != nil {
			(*fn)(r)
			panic(http.ErrAbortHandler)
		}
		_ = json.NewEncoder(w).Encode(l)
	}
}

func (c *carrier) sell(r *http.Request) (l label) {
	assert.NoError(c.t, json.NewDecoder(r.Body).Decode(&l))
	assert.Equal(c.t, "9 Larkspur Lane", l.Address.Line1)
	assert.Equal(c.t, l.Reference, r.Header.Get("Idempotency-Key"))
	c.mu.Lock()
	defer c.mu.Unlock()
	l.ID = fmt.Sprint("lbl_", len(c.labels))
	c.labels = append(c.labels, l)
	return l
}

func (c *carrier) sold() []label {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.labels)
}

func (c *carrier) names() (names []string) {
	for _, l := range c.sold() {
		names = append(names, l.Name)
	}
	return names
}
