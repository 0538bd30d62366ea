package api_test

import (
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"shop/internal/dev/testutil/dbtest"
	"shop/internal/operations"
	"shop/internal/web/api"
)

// Whatever is asked for has a state and an address to follow from the first
// answer on, before any relay or worker has seen it; when the relay comes by it
// finds the operation as it plans it.
func TestWhatIsAskedForCanBeFollowedAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	ctx := context.Background()
	order, charge := w.paid("k")
	hold := func(key string) string {
		r := w.post("/orders?wait=30s", key, strings.Replace(good, `"pm_card_visa"`, `"pm_card_visa","capture_method":"manual"`, 1))
		require.Equal(t, "authorized", r.text(t, "state"), r.raw)
		return w.get("/orders/" + r.text(t, "id") + "/charges").json(t)["data"].([]any)[0].(map[string]any)["id"].(string)
	}
	taken, given := hold("h1"), hold("h2")
	failed := w.declined("d")
	endpoint := w.register(newReceiver(t), `,"types":["refund.failed"]`)
	require.Eventually(t, func() bool { return w.count(`SELECT count(*) FROM merchant_events WHERE type = 'order.paid'`) == 1 }, 60*time.Second, 20*time.Millisecond)
	event := w.get("/events").json(t)["data"].([]any)[0].(map[string]any)["id"].(string)
	w.stop()

	c := w.client(&lossy{})
	for path, body := range map[string]string{
		endpoint + "/redeliveries":        `{"event":"` + event + `"}`,
		"/charges/" + charge + "/refunds": `{"amount":100}`,
		"/charges/" + taken + "/captures": "",
		"/charges/" + given + "/voids":    "",
		"/orders/" + order + "/charges":   `{"purpose":"tip","amount":100,"payment_method":"pm_card_visa"}`,
		"/orders/" + failed + "/charges":  anotherCard,
	} {
		r := w.post(path, "follow", body)
		require.Equal(t, http.StatusAccepted, r.status, "%s: %s", path, r.raw)
		require.NotEmpty(t, r.text(t, "state"), path)
		require.Equal(t, http.StatusOK, w.get(strings.TrimPrefix(r.header.Get("Location"), api.Base)).status, path)
		operation, err := c.FindOperation(ctx, r.text(t, "operation"))
		require.NoError(t, err, path)
		require.Equal(t, "pending", operation.State, path)
		require.Equal(t, "http", operation.Timeline[0].Source, path)
	}
	before := w.count(`SELECT count(*) FROM operations`)
	_, err := w.relay.RunOnce(ctx)
	require.NoError(t, err)
	require.Zero(t, w.count(`SELECT count(*) FROM outbox_messages WHERE dispatched_at IS NULL`))
	require.Equal(t, before, w.count(`SELECT count(*) FROM operations`), "the relay planned the very same")
}

// A wait for an operation ends with it, whatever it belongs to.
func TestAWaitEndsWithADelivery(t *testing.T) {
	t.Parallel()
	pool, ear := dbtest.Listen(t, dbtest.New(t))
	w := newWorld(t, options{still: true, pool: pool})
	ctx := context.Background()
	w.register(newReceiver(t), "")
	w.post("/orders", "k", good)
	_, err := w.relay.RunOnce(ctx)
	require.NoError(t, err)
	key := w.deliveries()[0].Key
	ear.Trips()
	answers := make(chan reply, 1)
	go func() {
		r, err := w.ask(ctx, "shop_house", http.MethodGet, "/operations/"+string(key)+"?wait=30s", "", nil)
		assert.NoError(t, err)
		answers <- r
	}()
	require.Eventually(t, func() bool { // it has looked, and nothing was done yet
		return strings.Contains(strings.Join(ear.Trips(), ";"), "FROM operation_events")
	}, 30*time.Second, 5*time.Millisecond)
	require.NoError(t, w.deliver(ctx, key, operations.DoOptions{}))
	r := <-answers
	require.Equal(t, "succeeded", r.text(t, "outcome"), r.raw)
	require.Zero(t, w.waitTimeouts.Load(), "no long poll timed out")
}

// Who asks for a redelivery and waits is told how it ended.
func TestARedeliveryIsWaitedFor(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{})
	path := w.register(newReceiver(t), "")
	w.post("/orders?wait=30s", "k", good)
	event := w.get("/events?limit=1").raw
	id := regexp.MustCompile(`evt_[0-9A-Za-z]+`).FindString(event)
	require.NotEmpty(t, id, event)
	r := w.post(path+"/redeliveries?wait=30s", "again", `{"event":"`+id+`"}`)
	require.Equal(t, http.StatusAccepted, r.status, r.raw)
	require.Equal(t, "done", r.text(t, "state"), r.raw)
	require.Equal(t, r.raw, w.post(path+"/redeliveries?wait=30s", "again", `{"event":"`+id+`"}`).raw)
}

// A wait may last longer than the server lets an answer take.
func TestAWaitOutlastsTheWriteTimeout(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true, write: 300 * time.Millisecond})
	r := w.post("/orders?wait=900ms", "k", good)
	require.Equal(t, http.StatusCreated, r.status, r.raw)
	require.Equal(t, http.StatusOK, w.get("/orders/"+r.text(t, "id")+"?wait=900ms").status)
}

func TestWait_ReportsTimeout(t *testing.T) {
	t.Parallel()
	w := newWorld(t, options{still: true})
	w.post("/orders?wait=1ms", "k", good)
	require.EqualValues(t, 1, w.waitTimeouts.Load())
}
